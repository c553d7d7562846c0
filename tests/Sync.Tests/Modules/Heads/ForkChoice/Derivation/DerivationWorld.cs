using System.Text.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Driving;
using OpSync.Modules.Heads.ForkChoice;
using OpSync.Modules.Heads.SourceReports;
using OpSync.SimulationKit;
using OpSync.SimulationKit.Following;
using OpSync.Sync.Chains;

namespace OpSync.Sync.Tests.Modules.Heads.ForkChoice.Derivation;

/// <summary>One URL of a trusted source. With several nodes, it is a load balancer.</summary>
internal sealed record DerivingSource(
    string Name, DerivingNode[] Nodes, bool IsExecutionClient = false, bool ServesConfig = false);

/// <summary>Connects a simulated rollup to the production reconciler, and checks its heads after every slot.</summary>
internal sealed class DerivationWorld
{
    private static readonly bool IsTracing = Environment.GetEnvironmentVariable("OPSYNC_TRACE") == "1";

    /// <summary>On a faster chain, several slots pass between two polls.</summary>
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(4);

    private readonly Random _random;
    private readonly SourceResponses _responses;
    private readonly SafeHeadOracle _safeHeads;
    private readonly List<string> _trace = [];
    private RollupBlock _finalized;
    private Dictionary<string, InferenceState> _inference = [];
    private int _startsAt = 1;
    private bool _isRepaired;

    public DerivationWorld(RollupPlan plan, Random random)
    {
        _random = random;
        Rollup = new Rollup(plan, random);
        _responses = new SourceResponses(Rollup);
        Follower = new Follower(Rollup.Tree, Serve);
        Rollup.OnBuilt = block => Follower.SetContent(block.Ref.Id.Hash, block.Transactions.Content);
        _finalized = Rollup.Tip;
        _safeHeads = new SafeHeadOracle(Rollup, Sources);
        Replica = new DrivenReplica((one, other) => Find(one)!.CommonAncestor(Find(other)!).Ref.Id);
    }

    public Rollup Rollup { get; }

    public Follower Follower { get; }

    public DrivenReplica Replica { get; }

    /// <summary>Before this slot, a healthy op-node drives the replica instead of OpSync.</summary>
    public int OpNodeRunsUntil { get; set; }

    public List<DerivingSource> Sources { get; } = [];

    public IEnumerable<DerivingNode> Nodes => Sources.SelectMany(static s => s.Nodes);

    /// <summary>The execution clients; true for one that lacks the hardfork.</summary>
    public bool[] Clients { get; set; } = [];

    /// <summary>Takes effect at the next start. Without a signer, there is no gossip.</summary>
    public FollowOptions Options { get; set; } = new();

    public int NoGossipUntil { get; set; }

    /// <summary>True while every poll of a source fails.</summary>
    public bool SkipsPolls { get; set; }

    /// <summary>False if each poll erases the source's earlier reports, and what inference has learned from them.</summary>
    public bool KeepsHistory { get; init; } = true;

    public int SkewSeconds { get; set; }

    /// <summary>True if the L1 block of a proof is compared with L1.</summary>
    public bool HasL1Endpoint { get; set; }

    /// <summary>
    /// Slots by which the finalized L1 block in a report trails the one that the node used, as with a light op-node, or with an
    /// execution client and no L1 endpoint.
    /// </summary>
    public int FinalizedL1Lag { get; set; }

    /// <summary>True if finalized L1 is estimated from the clock for an execution client, as without an L1 endpoint.</summary>
    public bool EstimatesL1Finality { get; init; }

    /// <summary>The height of OpSync's safe head, or 0.</summary>
    public int SafeHeight => Find(Follower.Heads.Safe?.Id)?.Number ?? 0;

    /// <summary>The highest block that OpSync has finalized.</summary>
    public int FinalizedHeight => _finalized.Number;

    /// <summary>Slots after which rule F1 confirms any block. It counts 12 s for each L1 block of the windows.</summary>
    public int WindowEndSlots => Rollup.SlotsIn(
        TimeSpan.FromSeconds(SequencingWindows.EthereumBlockSeconds * (Rollup.Plan.Window + (2 * Rollup.Plan.ChallengeWindow))));

    private Instant Now => (Instant)Rollup.Chain.TimeOf((ulong)Rollup.Slot);

    /// <summary>Kills OpSync, and starts it again after some slots.</summary>
    public void Restart(int downtime = 0)
    {
        Replica.RestartDriver();
        _inference = [];
        _startsAt = Rollup.Slot + 1 + downtime;
    }

    /// <summary>Restarts fork choice with the sources' evidence, as a reload or a move to another silo does.</summary>
    public void Reload()
    {
        if (Rollup.Slot < _startsAt) return;
        _startsAt = Rollup.Slot + 1;
        _inference = Follower.Reconciler.Sources.SaveInference();
    }

    public void Run(int slots)
    {
        for (; slots > 0; slots--) Step();
    }

    public void RunUntil(int slot) => Run(slot - Rollup.Slot);

    /// <summary>Repairs all faults, and checks that every head catches up.</summary>
    public void Recover()
    {
        RollupPlan plan = Rollup.Plan;
        (Rollup.HaltedUntil, Rollup.BatcherDownUntil, Rollup.L1StalledUntil, Rollup.IgnoresL1Until) = (0, 0, 0, 0);
        (Rollup.NextTransactions, Rollup.OverlapChance) = (null, 0);
        (SkewSeconds, NoGossipUntil, OpNodeRunsUntil) = (0, 0, 0);
        _startsAt = Math.Min(_startsAt, Rollup.Slot + 1);
        for (int settled = Rollup.Slot + plan.BatchBacklog + 10; Rollup.Reference.Safe.Number < settled;) Step();

        Note("repair");
        _isRepaired = true;
        Array.Clear(Clients);
        foreach (DerivingNode node in Nodes)
        {
            node.Repair();
            node.Speed = 200;
            node.L1Speed = int.MaxValue;
        }

        // A canonical block from after the repair must become finalized, which also decides all earlier ones.
        int repairedAt = Rollup.Slot;
        int deadline = repairedAt + (6 * (plan.BatchInterval + plan.BatchBacklog + plan.Epoch)) + plan.ChallengeWindow
            + FinalizedL1Lag + Rollup.SlotsIn(TimeSpan.FromMinutes(EstimatesL1Finality ? 22 : 12));

        // Rare batches that L1 finalizes within 10 minutes can look like repeated execution-layer syncs, unless they are derived.
        bool showsDerivation = Sources.TrueForAll(static s => !s.IsExecutionClient) && Nodes.All(static n => !n.IsLight);
        if (!showsDerivation && plan.BatchInterval > plan.Epoch) deadline += WindowEndSlots;
        while (_finalized.Number < repairedAt && Rollup.Slot < deadline) Step();

        // The new branch can be finalized before its backfill is complete.
        while (Find(Follower.Heads.ContiguousHead)?.Contains(_finalized) != true && Rollup.Slot < deadline) Step();
        Require(_finalized.Number >= repairedAt, "finality stalls");
        Require(Rollup.Reference.Finalized.Contains(_finalized), "dead block finalized");
        RollupBlock safe = Rollup.Reference.Safe.At(Rollup.Reference.Safe.Number - plan.BatchInterval - 8);
        Require(Find(Follower.Heads.Safe?.Id)?.Contains(safe) == true, "safe head stalls");
        Require(Find(Follower.Heads.ContiguousHead)?.Contains(safe) == true, "unsafe head stalls");
        Require(Find(Replica.Tags.Safe)?.Contains(safe) == true, "safe head of the replica stalls");
    }

    public void Note(string text)
    {
        if (IsTracing) _trace.Add($"{Rollup.Slot} {text}");
    }

    public void Require(bool condition, string fault)
    {
        if (!condition)
            throw new SimulationException($"{fault} in slot {Rollup.Slot}, {Rollup.Plan}\n{string.Join('\n', _trace)}");
    }

    private void Step()
    {
        RollupBlock? signed = Rollup.Step();
        foreach (DerivingNode node in Nodes) node.Step(signed);
        Require(!_finalized.Diverges(Rollup.Reference.Finalized), "dead block finalized");
        _safeHeads.OnSlot();
        if (Rollup.Slot >= _startsAt) RunForkChoice(signed);
        DriveReplica();
    }

    private void DriveReplica()
    {
        HeadTags before = Replica.Tags;
        if (Rollup.Slot < OpNodeRunsUntil) FollowOpNode();
        else if (Rollup.Slot >= _startsAt && !IsHeadInvalid()) Replica.Drive(Follower.Heads, Now);
        if (Replica.Tags == before) return;

        (BlockId? safe, BlockId? finalized) = Replica.Tags;
        if (IsTracing) Note($"replica {Names(safe, finalized)}");
        bool isAccepted = Find(safe) is not { } block || _safeHeads.Accept(block);
        if (Rollup.Slot < OpNodeRunsUntil) return;
        Require(isAccepted, "safe head of the replica falls");
        Require(!(finalized?.Number < before.Finalized?.Number), "finalized head of the replica falls");
    }

    /// <summary>An op-node follows the sequencer only on the branch that it has derived.</summary>
    private void FollowOpNode()
    {
        RollupBlock safe = Rollup.Reference.Safe;
        RollupBlock head = Rollup.Tip.Contains(safe) ? Rollup.Tip : safe;
        Replica.FollowOpNode(head.Ref.Id, safe.Ref.Id, Rollup.Reference.Finalized.Ref.Id);
    }

    /// <summary>A client rejects an invalid block, so it accepts no forkchoice update to that branch.</summary>
    private bool IsHeadInvalid() => Find(Follower.Heads.ContiguousHead) is { } head && Rollup.Invalid.Exists(head.Contains);

    private void RunForkChoice(RollupBlock? signed)
    {
        if (Rollup.Slot == _startsAt)
        {
            Follower.Start(Options, Now, [.. Sources.Select(static s => s.Name)]);
            Follower.Reconciler.Sources.RestoreInference(_inference);
            _inference = Follower.Reconciler.Sources.SaveInference();
        }

        if (!KeepsHistory) Follower.Reconciler.Sources.RestoreInference(_inference);
        Follower.Reconciler.ClockAdjustment = TimeSpan.FromSeconds(SkewSeconds);
        bool hasGossip = Options.Signer is not null && Rollup.Slot >= NoGossipUntil && SkewSeconds is >= -5 and <= 60;
        if (signed is not null && hasGossip) Follower.ReceiveGossip(signed.Ref, Now);
        if (Rollup.Slot % Rollup.SlotsIn(PollInterval) != 0) return;
        foreach (DerivingSource source in Sources)
        {
            SourceHeads? heads = Poll(source);
            Follower.Reconciler.Sources.OnResponse(source.Name, heads, Now);
            if (IsTracing && heads is not null)
                Note($"source {source.Name}: {Names([.. heads.Blocks.Select(static b => b?.Id)])}");
        }

        Follower.Tick(Now);
        CheckHeads();
        FeedClients();
    }

    private void CheckHeads()
    {
        var heads = Follower.Heads;
        if (IsTracing) TraceHeads();
        if (Find(heads.Finalized?.Id) is not { } finalized) return;
        Require(finalized.Contains(_finalized), "finalized head reverted");
        bool isComparable = finalized.Ref.Id.Number >= Follower.Persisted.From;
        Require(!isComparable || Find(heads.Safe?.Id)!.Contains(finalized), "safe head does not descend from the finalized head");
        _finalized = finalized;
    }

    private void TraceHeads()
    {
        var heads = Follower.Heads;
        Note($"stored and heads {Names(heads.ContiguousHead, heads.Unsafe?.Id, heads.Safe?.Id, heads.Finalized?.Id)}, "
            + $"waits for {heads.ForkChoice?.FinalityWait}, rejected {Names([.. heads.Rejected])}");
    }

    /// <summary>Applies the parser and the checks of the production client to the response of a node.</summary>
    private SourceHeads? Poll(DerivingSource source)
    {
        DerivingNode[] nodes = Array.FindAll(source.Nodes, n => Rollup.Slot >= n.DownUntil);
        if (nodes.Length == 0 || SkipsPolls) return null;
        return source.IsExecutionClient ? PollExecutionClient(nodes) : PollConsensusClient(source, nodes);
    }

    private SourceHeads? PollConsensusClient(DerivingSource source, DerivingNode[] nodes)
    {
        DerivingNode node = Pick(nodes);
        if (ReadStatus(node) is not { } status) return null;
        return SourceHeads.From(status, Rollup.Chain) with
        {
            Proof = Array.Exists(nodes, static n => n.HasSafeHeadDatabase) ? ReadProof(Pick(nodes), status) : null,
            TrustedBefore = node.IsOutdated && source.ServesConfig ? Rollup.Chain.TimestampOf((ulong)Rollup.Plan.Hardfork) : null,
            IsSupernode = node.IsSupernode,
            SkipsParentCheck = node.SkipsParentCheck,
            HasUnknownImplementation = !source.ServesConfig,
            HasInterop = Rollup.Plan.HasInterop,
        };
    }

    private SourceHeads? PollExecutionClient(DerivingNode[] nodes)
    {
        L2BlockRef safe = ReadBlock(Pick(nodes).Safe);
        L2BlockRef finalized = ReadBlock(Pick(nodes).ReportedFinalized);
        if (finalized.Id.Number > safe.Id.Number) return null;
        ulong finalizedL1Time = EstimatesL1Finality
            ? Rollup.L1TimeOf(Rollup.Slot) - (ulong)ForkChoiceTimeouts.Default.FinalizedAge.TotalSeconds
            : Rollup.L1TimeOf(Math.Max(0, Rollup.FinalizedL1 - FinalizedL1Lag));
        return SourceHeads.FromExecution(ReadBlock(Pick(nodes).Executed), safe, finalized, finalizedL1Time, Rollup.Chain);
    }

    private SyncStatus? ReadStatus(DerivingNode node)
    {
        using JsonDocument response = _responses.SyncStatus(node, Math.Max(0, node.FinalizedL1 - FinalizedL1Lag));
        return SyncStatus.Read(response.RootElement, out SyncStatus? status) is null ? status : null;
    }

    private SafeHeadRecord? ReadProof(DerivingNode node, SyncStatus status)
    {
        if (SafeHeadRecord.FindL1Height(status, Rollup.Chain) is not { } height) return null;
        if (node.FindSafeHead((int)height) is not { } entry) return null;
        using JsonDocument response = _responses.SafeHead(entry.L1, entry.Block);
        if (SafeHeadRecord.Read(response.RootElement, height) is not { } record) return null;
        return !HasL1Endpoint || Rollup.L1[(int)record.L1Block.Number].Id == record.L1Block ? record : null;
    }

    private L2BlockRef ReadBlock(RollupBlock block)
    {
        using JsonDocument response = _responses.Block(block);
        return L2BlockRef.FromRpcBlock(response.RootElement, Rollup.Chain)!.Value;
    }

    /// <summary>Returns the node to which a load balancer sends the next request.</summary>
    private DerivingNode Pick(DerivingNode[] nodes) =>
        nodes[_isRepaired ? Rollup.Slot % nodes.Length : _random.Next(nodes.Length)];

    private void FeedClients()
    {
        if (Find(Follower.Heads.ContiguousHead) is not { } head) return;
        foreach ((int index, bool isOutdated) in Clients.Index())
        {
            RollupBlock? rejected = Rollup.Invalid.Find(head.Contains);
            RollupBlock activation = head.At(Rollup.Plan.Hardfork);
            if (isOutdated && activation.Number == Rollup.Plan.Hardfork && !Rollup.OutdatedActivations.Contains(activation))
                rejected = rejected?.Number < activation.Number ? rejected : activation;
            string name = $"{index}";
            ClientHeadStatus status = new(name, name, name, (rejected?.Parent ?? head).Ref.Id, rejected?.Ref.Id, $"{isOutdated}");
            Follower.Reconciler.OnClientStatus(status, Now);
        }
    }

    /// <summary>Only the sequencer and the sources' clients serve blocks, and only those of their current chains.</summary>
    private L2BlockRef? Serve(Hash32 hash)
    {
        RollupBlock block = Rollup.Blocks[hash];
        return Rollup.Tip.Contains(block) || Nodes.Any(n => n.Executed.Contains(block)) ? block.Ref : null;
    }

    private RollupBlock? Find(BlockId? block) => block is { } id ? Rollup.Blocks[id.Hash] : null;

    /// <summary>Marks the blocks that are not on the sequencer's chain with an apostrophe.</summary>
    private string Names(params BlockId?[] blocks) => string.Join(' ', blocks.Select(id => Find(id) switch
    {
        null => "-",
        var block => Rollup.Tip.Diverges(block) ? $"{block.Number}'" : $"{block.Number}",
    }));
}
