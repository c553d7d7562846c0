using OpSync.SimulationKit.Derivation;
using OpSync.Sync.Chains;
using static OpSync.GrainSimulationKit.WholeService.ServiceEventKind;

namespace OpSync.GrainSimulationKit.WholeService.Sources;

/// <summary>Runs a <see cref="DerivingNode"/> on the true chain, and applies its events.</summary>
/// <remarks>The node takes one step per second, so its speeds are per second.</remarks>
internal sealed class TrustedSource
{
    /// <summary>Seconds for which a node is down before its execution-layer sync ends.</summary>
    private const int ResyncSeconds = 10;

    /// <summary>L1 slots for which a restarted node searches for its L1 position.</summary>
    private const int StartDelay = 2;

    private readonly ServiceWorld _world;
    private readonly ServiceEvent[] _events;

    public TrustedSource(ServiceWorld world, TrueChain chain, int index)
    {
        _world = world;
        _events = Array.FindAll(world.Plan.Events, e => e.Source == index && world.Chains[e.Chain] == chain);
        Plan = world.Plan.Sources[index];
        Chain = chain;
        Endpoint = new SourceEndpoint(
            new Uri(ConfigFiles.UrlOf(index == 0 ? "source" : $"source-{index}", Replica.OpNodePort)),
            Plan.Program == SourceProgram.OpSupernode ? SourceKind.Supernode : SourceKind.OpNode, []);
        Node = new DerivingNode(chain.Rollup)
        {
            HasP2P = true,
            IsLight = Plan.Program == SourceProgram.LightOpNode,
            IsSupernode = Plan.Program == SourceProgram.OpSupernode,
            SkipsParentCheck = Plan.Program == SourceProgram.KonaNode,
            HasSafeHeadDatabase = Plan.HasDatabase || Plan.Program == SourceProgram.OpSupernode,
            Confirmations = Plan.Confirmations,
            StartDelay = StartDelay,
            Speed = int.MaxValue,
        };

        // The first step derives the chain's history, and the second finalizes it.
        Node.Step(signed: null);
        Node.Step(chain.Rollup.Tip);
    }

    public SourcePlan Plan { get; }

    public TrueChain Chain { get; }

    public SourceEndpoint Endpoint { get; }

    public DerivingNode Node { get; }

    public bool IsUp { get; private set; } = true;

    /// <summary>True if its client has the sequencer's chain.</summary>
    public bool FollowsSequencer { get; private set; } = true;

    /// <summary>The second from which it has derived every batch when due; null while it has not.</summary>
    public int? CurrentSince { get; private set; } = 0;

    /// <summary>Height of the last block that it has marked as finalized without deriving it; 0 if none.</summary>
    public ulong MarkHeight { get; private set; }

    /// <summary>Seconds by which its derivation trails the L1 head.</summary>
    public int L1Lag => (Chain.Rollup.Slot - Node.CurrentL1.Number) * TrueRollup.L1BlockSeconds;

    public bool ServesProof => Node is { HasSafeHeadDatabase: true, IsLight: false };

    /// <summary>True if its status has the pending safe head, which shows that it has derived its safe head itself.</summary>
    public bool ShowsDerivation => Plan.Program is SourceProgram.OpNode or SourceProgram.OpSupernode;

    /// <summary>Applies the events of this second, and lets the node read L1.</summary>
    public void OnSecond()
    {
        foreach (ServiceEvent e in _events) Apply(e);

        // The operator restores a node from a snapshot if a reorg has replaced its mark, because it cannot recover itself.
        bool hasEvent = Array.Exists(_events, e => e.IsActiveAt(_world.Now));
        if (!hasEvent && !Chain.IsCanonical(Node.Finalized.Ref.Id)) RestoreSnapshot();

        RollupBlock tip = Chain.Rollup.Tip;
        if (IsUp) Node.Step(tip);
        FollowsSequencer = Node.Executed == tip;

        bool hasFault = !IsUp || Array.Exists(_events, e => e.IsActiveAt(_world.Now) && e.Kind != SourceResync);
        bool isCurrent = !hasFault && !Node.IsStarting && Node.CurrentL1.Number >= Chain.Rollup.Slot - Plan.Confirmations;
        if (isCurrent && !hasEvent) Node.L1Speed = int.MaxValue;
        CurrentSince = isCurrent && FollowsSequencer ? CurrentSince ?? _world.Now : null;
    }

    public void OnGossip()
    {
        if (IsUp) Node.ReceiveGossip(Chain.Rollup.Tip);
    }

    private void Apply(ServiceEvent e)
    {
        if (_world.Now == e.At)
        {
            IsUp = e.Kind is not (SourceRestart or SourceResync);
            if (e.Kind == SourceFrozen) Node.L1Speed = 0;
            if (e.Kind == SourceLosesL1) Node.NoL1Until = Rollup.Never;
        }

        if (e.Kind == SourceSlow && e.IsActiveAt(_world.Now))
        {
            int secondsPerBlock = (2 + (e.Size % 3)) * TrueRollup.L1BlockSeconds;
            Node.L1Speed = (_world.Now - e.At) % secondsPerBlock == 0 ? 1 : 0;
        }

        if (_world.Now != (e.Kind == SourceResync ? Math.Min(e.At + ResyncSeconds, e.End) : e.End)) return;

        IsUp = true;
        Node.NoL1Until = 0;
        Node.L1Speed = 1 + (e.Size % 4);
        if (e.Kind is SourceRestart or SourceResync) Node.Restart();
        if (e.Kind == SourceResync) CompleteElSync();
    }

    private void CompleteElSync()
    {
        Node.CompleteElSync(Chain.Rollup.Tip);
        Chain.OnTipMarked();
        MarkHeight = Chain.Tip.Number;
    }

    private void RestoreSnapshot()
    {
        Node.Restore(Chain.Rollup.Finalized);
        Node.Restart();
        MarkHeight = Math.Max(MarkHeight, Chain.Finalized.Number);
    }
}
