using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using OpSync.Codec.Primitives;
using OpSync.Contracts;
using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;
using OpSync.Grains.Cluster;
using OpSync.Grains.Documents;
using OpSync.Grains.Fetching;
using OpSync.Grains.Peers;
using OpSync.Grains.Ranges;
using OpSync.GrainSimulationKit.Hosting;
using OpSync.Modules.Fleet.Driving;
using OpSync.Modules.Fleet.Nodes;
using OpSync.Modules.Fleet.Pair;
using OpSync.Modules.Heads.Following;
using OpSync.Sync.Fetching;
using OpSync.Sync.Peers;
using OpSync.Sync.Storing;

namespace OpSync.GrainSimulationKit;

/// <summary>
/// Runs the production grains with simulated peers, network, clock and disk. The seed determines the whole run.
/// </summary>
internal sealed class GrainWorld
{
    /// <summary>Origin of the times in a plan. The silo starts 1 second earlier.</summary>
    public static readonly TimeSpan Start = TimeSpan.FromSeconds(1);

    private readonly List<PeerRecord> _records = [];
    private readonly Dictionary<ulong, SimStore> _stores;
    private int _rangesNamed;
    private long _peakBefore;

    /// <param name="beside">A simulation whose clock this one shares, as the other instance of an HA pair.</param>
    public GrainWorld(WorldPlan plan, bool keepsCursorWaits = false, int eventsKept = Trace.Usual, GrainWorld? beside = null)
    {
        (Plan, ForkMissingFrom) = (plan, plan.ForkMissingFrom);
        CommitTime = plan.CommitTime;
        Scheduler = (beside?.Scheduler ?? plan.Clock)?.AddProcess() ?? new EventScheduler(TimeSpan.Zero);
        Trace = new Trace(eventsKept);
        Chance = new FaultInjector(plan.Seed, plan.Loss);
        Time = new SimTime(Scheduler);
        Disk = new StateDisk(Scheduler, Chance);
        Checks = new Checks(this) { KeepsCursorWaits = keepsCursorWaits };
        Poster = new RangeSubmitter(this);
        _stores = plan.Chains.ToDictionary(static c => c.Id, static c => new SimStore(c));
        Boot();
        foreach (PeerPlan peer in plan.Peers) Add(peer);
        foreach (RangeRecord range in Poster.Ranges) Scheduler.AfterAnyway(Start + range.Plan.PostAt, () => Poster.Post(range));
        foreach (InjectedFault disturbance in plan.Disturbances)
            Scheduler.AfterAnyway(Start + disturbance.At, () => Disturb(disturbance.Kind, disturbance.Target));
        RunOn(Start - TimeSpan.FromTicks(1));
    }

    public WorldPlan Plan { get; }

    public EventScheduler Scheduler { get; }

    public Trace Trace { get; }

    public FaultInjector Chance { get; }

    public SimTime Time { get; }

    public StateDisk Disk { get; }

    public Checks Checks { get; }

    /// <summary>Posts the ranges of the plan.</summary>
    public RangeSubmitter Poster { get; }

    /// <summary>This and the next four properties are recreated on each restart.</summary>
    public SimSilo Silo { get; private set; } = null!;

    public SimBudget Budget { get; private set; } = null!;

    public SimLinks Links { get; private set; } = null!;

    public SimWriter Writer { get; private set; } = null!;

    public Reports Reports { get; private set; } = null!;

    public IReadOnlyList<PeerRecord> Records => _records;

    /// <summary>The currently canonical branch.</summary>
    public ulong Branch { get; private set; }

    /// <summary>Height from which the local rules are missing a hardfork; null if they are correct.</summary>
    public ulong? ForkMissingFrom { get; private set; }

    public bool IsDiskFull { get; set; }

    /// <summary>The caller quota of all chains in bytes; null for none.</summary>
    public long? CallerQuota { get; set; }

    /// <summary>The anchors that the configuration lists. They are not posted.</summary>
    public BlockId[] ConfiguredAnchors { get; set; } = [];

    /// <inheritdoc cref="WorldPlan.CommitTime"/>
    public TimeSpan CommitTime { get; set; }

    /// <summary>The chains whose write queues accept no blocks.</summary>
    public ulong[] UnwritableChains { get; set; } = [];

    /// <summary>Payload bytes received.</summary>
    public long BytesFetched { get; set; }

    /// <summary>Payload bytes made durable.</summary>
    public long BytesStored { get; set; }

    /// <summary>Peak number of reserved bytes, across restarts.</summary>
    public long BytesPeak => Math.Max(_peakBefore, Budget.Peak);

    /// <summary>Time since the start.</summary>
    public TimeSpan Elapsed => Scheduler.Now - Start;

    public SimStore StoreOf(ulong chain) => _stores[chain];

    public PeerRecord Record(string peer) => _records.Find(r => r.Plan.Name == peer)
        ?? throw new SimulationException($"There is no peer {peer}.");

    /// <summary>Runs until all ranges in the plan have ended or a time is reached.</summary>
    /// <param name="until">Time since the start; null for the plan's limit.</param>
    /// <exception cref="SimulationException">An invariant was violated.</exception>
    public void Run(TimeSpan? until = null) => RunWhile(() => !Poster.IsDone, Start + (until ?? Plan.Limit));

    /// <summary>Runs for the given time, even if all ranges have ended.</summary>
    public void RunOn(TimeSpan time)
    {
        Scheduler.AfterAnyway(time, static () => { });
        RunWhile(static () => true, Scheduler.Now + time);
    }

    /// <summary>Runs until a call completes.</summary>
    public void Wait(Task call)
    {
        RunWhile(() => !call.IsCompleted, Scheduler.Now + Plan.Limit);
        if (!call.IsCompleted) throw new SimulationException("A call is not answered.");
        call.GetAwaiter().GetResult();
    }

    public T Wait<T>(Task<T> call)
    {
        Wait((Task)call);
        return call.GetAwaiter().GetResult();
    }

    /// <summary>Retries a grain call until it succeeds or the attempts run out.</summary>
    public async Task TryAsync(Func<Task> call, TimeSpan pause, int triesMax = int.MaxValue)
    {
        for (int tries = 1; ; tries++)
        {
            Task answer = call();
            await answer.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (answer.IsCompletedSuccessfully || tries == triesMax) return;
            await Task.Delay(pause, Time);
        }
    }

    /// <summary>Adds a peer and announces it to the silo.</summary>
    public PeerRecord Add(PeerPlan peer)
    {
        PeerRecord record = new(peer, new Random(Chance.Next()));
        _records.Add(record);
        Introduce(record);
        if (peer.Up > TimeSpan.Zero) Flap(record, Start);
        return record;
    }

    /// <param name="target">The affected range or peer, if any.</param>
    public void Disturb(DisturbanceKind kind, string target = "")
    {
        Trace.Add(Scheduler.Now, kind.ToString(), target);
        switch (kind)
        {
            case DisturbanceKind.Restart or DisturbanceKind.CorrectRules:
                if (kind == DisturbanceKind.CorrectRules) ForkMissingFrom = null;
                _peakBefore = BytesPeak;
                Scheduler.EndLife();
                Boot();
                break;
            case DisturbanceKind.LoseRange or DisturbanceKind.LoseChain or DisturbanceKind.LosePeers
                or DisturbanceKind.LoseQuarantine:
                GrainType type = GrainType.Create(kind switch
                {
                    DisturbanceKind.LoseRange => "syncrange",
                    DisturbanceKind.LoseChain => "chain",
                    DisturbanceKind.LosePeers => "peer",
                    _ => "block",
                });
                Silo.Deactivate(grain => grain.Type == type);
                break;
            case DisturbanceKind.StoreFails or DisturbanceKind.StoreWorks:
                IsDiskFull = kind == DisturbanceKind.StoreFails;
                break;
            case DisturbanceKind.Pause or DisturbanceKind.Resume or DisturbanceKind.Cancel:
                Poster.Order(Poster[target], kind);
                break;
            case DisturbanceKind.Disconnect or DisturbanceKind.Reconnect:
                SetReachable(Record(target), kind == DisturbanceKind.Reconnect);
                break;
            case DisturbanceKind.Replace:
                Replace([.. Plan.Ranges.Select(static r => r.Top)]);
                break;
            default:
                throw new SimulationException($"There is no disturbance {kind}.");
        }
    }

    /// <summary>
    /// Cuts the silo that downloads off from the database, for good. It notices that after 3 s, and 2 s later its peers are on a
    /// silo with another writer. Block grains that are active by then keep the old writer, as they stay on their silo.
    /// </summary>
    public void LoseDatabaseOfOneSilo()
    {
        SimWriter lost = Writer;
        if (lost.HasLostStore) return;
        lost.HasLostStore = true;
        Scheduler.After(TimeSpan.FromSeconds(3), () => lost.IsEvacuating = true);
        Scheduler.After(TimeSpan.FromSeconds(5), () =>
        {
            Writer = new SimWriter(this);
            Silo.Add<IStoreQueue>(Writer);
        });
    }

    /// <summary>Makes the sequencer reorg its latest blocks.</summary>
    /// <param name="tops">Heights whose new blocks are stored, as gossip and head backfill would store them.</param>
    public void Replace(params ulong[] tops)
    {
        Branch = SimChain.Next;
        foreach (SimStore store in _stores.Values) store.Replace(tops);
    }

    private void RunWhile(Func<bool> goesOn, TimeSpan limit)
    {
        while (goesOn() && Scheduler.TryStep(limit)) Silo.ThrowIfFailed();
    }

    /// <summary>Starts the process with only its persisted state.</summary>
    private void Boot()
    {
        Silo = Plan.Starting is null
            ? new SimSilo(Scheduler, Disk, Chance) { Sent = Checks.OnSent, Ran = Checks.OnRan }
            : new SimSilo(Scheduler, Disk, Chance);
        (Budget, Links) = (new SimBudget(Plan.Budget, Scheduler), new SimLinks(this));
        (Writer, Reports) = (new SimWriter(this), new Reports(this));
        AddServices(Silo);
        Plan.Starting?.Invoke(this);
        foreach (PeerRecord record in _records.Where(static r => r.Plan.Configured || !r.IsKnown)) Introduce(record);
        foreach (SimChain chain in Plan.Chains) _ = TryAsync(() => JoinAsync(Silo.Grains.GetChain(chain.Id)), Start);
        Poster.Resume();

        // Activate the grains of banned peers, because they enforce the bans.
        async Task JoinAsync(IChainGrain chain)
        {
            foreach (string peer in (await chain.GetReport()).BannedPeerIds) await Silo.Grains.GetPeer(peer).GetReport();
            await chain.Poke();
        }
    }

    private void AddServices(SimSilo silo)
    {
        SimChains chains = new(this);
        INodeLinks nodes = StubProxy.Of<INodeLinks>(static (_, _) => false);   // no nodes are driven here
        silo.Add<TimeProvider>(Time);
        silo.Add<IBlockStores>(chains);
        silo.Add<IHeadSourcePoller>(chains);
        silo.Add<IPeerLinks>(Links);
        silo.Add<IPeerRequestSender>(Links);
        silo.Add<IPeerPlacement>(new SingleSiloPlacement());
        silo.Add<IStoreQueue>(Writer);
        silo.Add<IByteBudget>(Budget);
        silo.Add<NextRangeId>(() => $"range-{++_rangesNamed}");
        silo.Add(new WindowShares(Plan.Budget - ByteBudget.Reserve, WindowShares.BlocksDefault));
        silo.Add(new SourceFailoverClient(silo.Grains, Time, NullLogger<SourceFailoverClient>.Instance));
        silo.Add(Options.Create(Plan.RangeOptions));
        silo.Add<IOptionsMonitor<PeerPolicyOptions>>(new ReloadableOptions<PeerPolicyOptions>(Plan.PeerOptions));
        silo.Add<IOptionsMonitor<RpcEndpointLimits>>(new ReloadableOptions<RpcEndpointLimits>(new RpcEndpointLimits()));
        silo.Add<IOptionsMonitor<ObserveOptions>>(new ReloadableOptions<ObserveOptions>(new ObserveOptions(IsOn: false)));
        silo.Add(Options.Create(Plan.Access));
        silo.Add(StubProxy.Of<IHostApplicationLifetime>(static (_, _) => CancellationToken.None));
        silo.Add(new SecretBox([new byte[32]]));
        IPairLink pair = Plan.Pair ?? StubProxy.Of<IPairLink>(static (_, _) => null);
        silo.Add(pair);
        silo.Add(StubProxy.Of<IProcessRestartDetector>(static (_, _) => Task.CompletedTask));
        INodePlacement placement = new SingleSiloPlacement();
        silo.Add(placement);
        silo.Add(new NodeServices(
            nodes, new SyncTargetWatcher(silo.Grains, nodes, Time), new OpNodeDirectory(), placement, chains,
            pair, silo.Grains, Time));
        silo.Add(silo.Get<NodeServices>().PairView);
    }

    private void Introduce(PeerRecord record) => _ = TryAsync(
        async () =>
        {
            foreach (SimChain chain in Plan.Chains.Where(c => c.Id == (record.Plan.ChainId ?? c.Id)))
                await Silo.Grains.GetChain(chain.Id).AddPeer(record.Plan.Name, ["somewhere"], record.Plan.Configured);
            record.IsKnown = true;
        },
        Start);

    private void Flap(PeerRecord record, TimeSpan after = default) =>
        Scheduler.AfterAnyway(after + (record.IsReachable ? record.Plan.Up : record.Plan.Down), () =>
        {
            SetReachable(record, !record.IsReachable);
            Flap(record);
        });

    private void SetReachable(PeerRecord record, bool isReachable)
    {
        record.IsReachable = isReachable;
        Links[new PeerKey(record.Plan.Name)].Change();
    }
}
