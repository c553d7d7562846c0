using System.Text;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Gateway.Views;
using OpSync.GrainSimulationKit.Hosting;
using OpSync.GrainSimulationKit.WholeService.Sources;
using OpSync.Sync.Chains;

namespace OpSync.GrainSimulationKit.WholeService;

/// <summary>An instance of OpSync with its stores and its supervisor, across the lives of its process.</summary>
internal sealed class Instance
{
    /// <summary>Seconds in which polls show that an op-node advances a client.</summary>
    private const int OpNodeSeconds = 30;

    private static readonly string[] GrainTypes =
    [
        .. GrainAssemblies.Types.SelectMany(static type => type.CustomAttributes)
            .Where(static attribute => attribute.AttributeType == typeof(GrainTypeAttribute))
            .Select(static attribute => (string)attribute.ConstructorArguments[0].Value!),
    ];

    private static readonly string[] NodeChanges =
        [nameof(INodeGrain.Configure), nameof(INodeGrain.Remove), nameof(INodeGrain.Pause)];

    private readonly ServiceWorld _world;
    private readonly Dictionary<TrueChain, TrustedSource[]> _sources;

    public Instance(ServiceWorld world, int index)
    {
        _world = world;
        _sources = world.Chains.ToDictionary(
            static c => c, c => Array.FindAll(world.Sources, s => s.Chain == c && s.Plan.IsUsedBy(index)));
        Index = index;
        Views = world.Replicas.ToDictionary(static r => r, static _ => new ReplicaView());
        Host = new GrainWorld(new WorldPlan
        {
            Seed = (2 * world.Plan.Seed) + index,
            Clock = world.Scheduler,
            Chains = [.. world.Chains.Select(static c => c.Blocks)],
            Peers = [.. world.Chains.Select(SourceOf)],
            PeerOptions = new() { Rate = 1_000, Burst = 1_000 },
            Following = new FollowOptions
            {
                Signer = world.Plan.HasGossip ? new Address(ConfigFiles.SecretOf(1).AsSpan(0, Address.Size)) : null,
                Sources = [.. SourcesOf(world.Chains[0]).Select(static s => s.Endpoint)],
            },
            Starting = OnStarting,
        });
    }

    public int Index { get; }

    public GrainWorld Host { get; private set; }

    /// <summary>Null while the instance is down.</summary>
    public ServiceProcess? Process { get; private set; }

    /// <summary>The process while it accepts requests; otherwise null.</summary>
    public ServiceProcess? Gateway => Process is { IsListening: true } ? Process : null;

    public bool IsListening => Gateway is not null;

    /// <summary>The second in which the process started.</summary>
    public int StartedAt { get; private set; }

    public Dictionary<Replica, ReplicaView> Views { get; }

    /// <summary>For each request whose latest attempts have failed or hang, the second of the first one.</summary>
    public Dictionary<(string Route, Replica? Replica), int> UnansweredSince { get; } = [];

    /// <summary>Seconds for which this instance has had its store, and has been connected to any other one.</summary>
    public int ConnectedFor { get; set; }

    /// <summary>The second in which each chain's fork choice last lost its activation.</summary>
    public Dictionary<TrueChain, int> ForkChoiceLostAt { get; } = [];

    public bool IsStoreHung => Has(ServiceEventKind.StoreHung) || Has(ServiceEventKind.SiloIsolated);

    public bool IsStoreDown => Has(ServiceEventKind.StoreOutage) || IsStoreHung;

    public bool CanWrite => !IsStoreDown && !Has(ServiceEventKind.DiskFull);

    public bool HasWorkingStore => CanWrite && !Has(ServiceEventKind.FlakyStore);

    /// <summary>True while the file has <c>"observe": true</c>, and until its removal has been reloaded.</summary>
    public bool MayObserve => _world.Plan.Events.Any(e => e.Kind == ServiceEventKind.ObserveService && e.AffectsInstance(Index)
        && e.At <= _world.Now && _world.Now <= e.End + ConfigFiles.ReloadSeconds);

    public IEnumerable<Incident> Incidents => Gateway?.Health?.Troubles ?? [];

    /// <summary>The open incidents that send an alert.</summary>
    public IEnumerable<Incident> Warnings => Incidents.Where(static i => i.Level > Severity.Notice);

    public bool Has(ServiceEventKind kind, TrueChain? chain = null)
    {
        foreach (ServiceEvent e in _world.Plan.Events)
        {
            bool isActive = e.Kind == kind && e.IsActiveAt(_world.Now) && e.AffectsInstance(Index);
            if (isActive && (chain is null || _world.Chains[e.Chain] == chain)) return true;
        }

        return false;
    }

    public TrustedSource[] SourcesOf(TrueChain chain) => _sources[chain];

    public bool Reaches(TrustedSource source) => source.IsUp && !Has(ServiceEventKind.SourceLost, source.Chain);

    /// <summary>True while a source serves the sequencer's blocks.</summary>
    public bool CanFetch(TrueChain chain) =>
        !Has(ServiceEventKind.SourceLost, chain) && Array.Exists(SourcesOf(chain), static s => s.IsUp && s.FollowsSequencer);

    /// <summary>True while a chain's stored blocks and its fork choice are available.</summary>
    public bool HasStoreOf(TrueChain chain) =>
        HasWorkingStore && !Has(ServiceEventKind.HeadGrainDown) && !_world.Has(ServiceEventKind.ChainDataLost, chain);

    /// <summary>True for a client that follows the finalized head, until this instance has evidence of one.</summary>
    public bool AwaitsFinalityFor(Replica replica) =>
        replica.Plan.Head == "finalized" && Process?.FindHeads(replica.Chain)?.Finalized is null;

    public bool FailsAllReplicasOf(TrueChain chain)
    {
        IEnumerable<ReplicaView> pool = Views.Where(v => v.Key.Chain == chain && v.Key.Plan.Head is null).Select(v => v.Value);
        return !pool.Any(static v => v.PlainCheck is { Passes: true }) && pool.Any(static v => v.PlainCheck is not null);
    }

    /// <summary>True while the chain's store works, and most of the sources that respond are on the sequencer's branch.</summary>
    public bool HasSourceAndStore(TrueChain chain) => HasStoreOf(chain) && CanFetch(chain) && !HasSourcesOnOldBranch(chain);

    public bool HasSourcesOnOldBranch(TrueChain chain)
    {
        int outdated = SourcesOf(chain).Count(static s => s.IsUp && !s.FollowsSequencer);
        return outdated > 0 && 2 * outdated >= SourcesOf(chain).Count(static s => s.IsUp);
    }

    /// <summary>True while a fault of only this chain makes its stored blocks unavailable.</summary>
    public bool LacksDataOf(TrueChain chain) =>
        _world.Has(ServiceEventKind.ChainDataLost, _world.Plan.Sabotage == Sabotage.G13 ? null : chain);

    public void Kill()
    {
        Host.Silo.ThrowIfFailed();
        Host.Scheduler.EndLife();
        Process = null;
        UnansweredSince.Clear();
        foreach (ReplicaView view in Views.Values) view.OnProcessStopped();
        if (_world.Plan.Sabotage == Sabotage.G8) Host.Disk.Forget(SimSilo.IdOf(Host.Silo.Grains.GetFleet()));
    }

    /// <summary>Applies the events of this second.</summary>
    public void OnSecond()
    {
        Host.Silo.ThrowIfFailed();
        Host.IsDiskFull = !CanWrite;
        foreach (TrueChain chain in _world.Chains)
            Host.StoreOf(chain.Id).Problem = Has(ServiceEventKind.DiskFull) ? "The disk is full." : null;

        int clockError = Has(ServiceEventKind.ClockJump) ? (_world.Find(ServiceEventKind.ClockJump)!.Size % 21) - 10 : 0;
        Host.Time.Set = TimeSpan.FromSeconds(clockError);
        Host.UnwritableChains = [.. _world.Chains.Where(LacksDataOf).Select(static c => c.Id)];
        Host.Disk.FailureShare = Has(ServiceEventKind.FlakyStore) ? 1 / 3.0 : 0;
        if (CanWrite) Host.Disk.Unwritable.Clear();
        else Host.Disk.Unwritable.UnionWith(GrainTypes);

        if (Has(ServiceEventKind.Kill)) Kill();
        else if (Has(ServiceEventKind.GracefulRestart)) Process?.Stop();
        else if (Process is null && CanWrite) Host.Disturb(DisturbanceKind.Restart);

        foreach ((Replica replica, ReplicaView view) in Views)
        {
            bool isGone = replica is { Plan.Origin: ReplicaOrigin.Dns, Address: null }
                || replica.Has(ServiceEventKind.RemoveNode) || (replica.Has(ServiceEventKind.Unpublished) && !replica.IsUp);
            view.HasSeenOpNode |= replica.IsOpNodeRunning && view.Status is { State: NodeState.Standby, IsObserved: false };
            view.OpNodeVisibleFor = CanSeeOpNodeOf(replica) ? view.OpNodeVisibleFor + 1 : 0;
            view.HasSeenOpNode |= view.OpNodeVisibleFor > OpNodeSeconds;
            if (isGone) view.OnRemoved(keepsName: _world.Plan.HasPodNames && replica.Plan.Origin == ReplicaOrigin.Dns);
        }

        if (Process is null) return;

        UpdateSources();
        UpdateHeadGrains();
        foreach (ServiceEvent e in _world.Plan.Events.Where(e => e.At == _world.Now)) DisturbActivations(e);
    }

    /// <summary>Sends the requests of a load balancer and an operator once.</summary>
    public void RefreshViews()
    {
        if (Gateway is not { } process) return;

        NodeHealthChecker checker = process.Get<NodeHealthChecker>();
        foreach ((Replica replica, ReplicaView view) in Views)
        {
            Request("the fail-open check", replica, async () =>
            {
                ulong? readyHead = _world.Sidecars.GetValueOrDefault(replica)?.ReadyHead;
                view.FailOpenCheck =
                    await checker.CheckAsync(replica.Name, default, _world.Plan.Sabotage != Sabotage.G5, readyHead);
                view.HasResponse = true;
            });
            Request(
                "the health check", replica,
                async () => view.PlainCheck = await checker.CheckAsync(replica.Name, default, failsOpen: false));
            if (view.AliasCheck is null && _world.Operator[replica].Alias.At(this) == false) continue;

            string alias = _world.Operator[replica].AliasName;
            process.Run(async () => view.AliasCheck = await checker.CheckAsync(alias, default, failsOpen: true));
        }

        if (_world.Plan.Sabotage == Sabotage.G12 && _world.Now > 30) return;

        Request("the node list", replica: null, async () =>
        {
            IReadOnlyList<NodeReport> nodes = await process.Get<GrainReportReader>().OfNodesAsync(chainId: null);
            foreach ((Replica replica, ReplicaView view) in Views)
            {
                view.PreviousStatus = view.Status;
                view.Status = nodes.FirstOrDefault(n => n.Name == replica.Name);
                view.WasListed = view.Status is not null || (view.WasListed && !replica.Has(ServiceEventKind.ReplacePod));

                NodeReport? alias = nodes.FirstOrDefault(n => n.Name == _world.Operator[replica].AliasName);
                view.HasAliasSeenOpNode |= replica.IsOpNodeRunning && alias is { State: NodeState.Standby, IsObserved: false };
                view.HasAliasSeenOpNode &= alias is not null;
            }
        });
    }

    public override string ToString() => $"instance {Index}";

    /// <summary>One peer serves the blocks for all sources of a chain.</summary>
    private static PeerPlan SourceOf(TrueChain chain) => new()
    {
        Name = $"source-{chain.Id}",
        ChainId = chain.Id,
        Latency = TimeSpan.FromMilliseconds(2),
        Jitter = 0,
        Limits = ServerLimits.None,
        Configured = true,
        Lacks = number => number > chain.Tip.Number,
    };

    private void Request(string route, Replica? replica, Func<Task> send)
    {
        UnansweredSince.TryAdd((route, replica), _world.Now);
        Process!.Run(async () =>
        {
            await send();
            UnansweredSince.Remove((route, replica));
        });
    }

    private bool CanSeeOpNodeOf(Replica replica) =>
        replica is { IsOpNodeRunning: true, Plan.HasLateOpNode: false, IsAtTip: true } && !_world.IsHalted(replica.Chain)
        && _world.Heads.CanDrive(this, replica);

    private void OnStarting(GrainWorld host)
    {
        if (Host is null) Install(host);
        Host = host;
        StartedAt = _world.Now;
        Process = new ServiceProcess(_world, this);
    }

    private void Install(GrainWorld host)
    {
        // An instance's ID is normally random, and determines which instance of a pair is first.
        byte[] pairDocument = Encoding.UTF8.GetBytes($$"""{"Id":"{{Index}}","Decisions":[]}""");
        host.Disk.Put(SimSilo.IdOf(host.Silo.Grains.GetPair()), version: 1, pairDocument);
        foreach (TrueChain chain in _world.Chains)
        {
            host.StoreOf(chain.Id).PayloadOf = chain.Payloads.Find;
            host.StoreOf(chain.Id).Before = (method, _) =>
            {
                bool isWrite = method is nameof(SimStore.RaiseRankAsync) or nameof(SimStore.LowerRankAsync)
                    or nameof(SimStore.SetCanonicalAsync);
                bool isDown = isWrite ? !CanWrite : IsStoreDown;
                if (isDown || LacksDataOf(chain)) throw new IOException("The store is unavailable.");
            };
        }
    }

    private void UpdateSources()
    {
        foreach ((TrueChain chain, PeerRecord source) in _world.Chains.Zip(Host.Records))
        {
            bool isUp = CanFetch(chain);
            if (source.IsReachable != isUp)
                Host.Disturb(isUp ? DisturbanceKind.Reconnect : DisturbanceKind.Disconnect, source.Plan.Name);
        }
    }

    private void UpdateHeadGrains()
    {
        bool isDown = Has(ServiceEventKind.HeadGrainDown) || Has(ServiceEventKind.SiloIsolated);
        foreach (TrueChain chain in _world.Chains) Host.Silo.SetDown(SimSilo.IdOf(Host.Silo.Grains.GetHeads(chain.Id)), isDown);
    }

    private void DisturbActivations(ServiceEvent e)
    {
        IGrainFactory grains = Host.Silo.Grains;
        IEnumerable<IAddressable> nodes = _world.Replicas.Where(r => r.Events.Contains(e)).Select(r => grains.GetNode(r.Name));
        if (e.Kind == ServiceEventKind.DuplicateActivation)
        {
            foreach (IAddressable node in nodes) Host.Silo.Duplicate(SimSilo.IdOf(node));
        }
        else if (e.Kind == ServiceEventKind.LostActivation && e.Size % 3 == 1)
        {
            foreach (GrainId node in nodes.Select(SimSilo.IdOf))
            {
                foreach (string method in NodeChanges) Host.Silo.InterruptNextCall(node, method);
            }
        }
        else if (e.Kind == ServiceEventKind.LostActivation)
        {
            IHeadGrain heads = grains.GetHeads(_world.Chains[e.Chain].Id);
            IAddressable[] shared = [grains.GetFleet(), grains.GetNodeRegistry(), grains.GetHealthMonitor(), heads];
            foreach (IAddressable grain in nodes.Append(shared[e.Size % shared.Length])) Host.Silo.Lose(SimSilo.IdOf(grain));
            if (shared[e.Size % shared.Length] == heads) ForkChoiceLostAt[_world.Chains[e.Chain]] = _world.Now;
        }
    }
}
