using System.Net;
using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Driving;
using OpSync.SimulationKit.Fleet;

namespace OpSync.GrainSimulationKit.WholeService;

/// <summary>An execution client with its ports and, unless OpSync is its only driver, its own op-node.</summary>
internal sealed class Replica
{
    public const int EnginePort = 8551, RpcPort = 8545, OpNodePort = 9545;

    /// <summary>In maintenance, the seconds from the first command to the stop, and from the start to the last one.</summary>
    public const int StopDelay = 15, ReturnDelay = 30;

    /// <summary>Seconds until a replaced pod has its address, and by which its op-node starts after its client.</summary>
    private const int AddressDelay = 5, OpNodeDelay = 15;

    private const int RestartSeconds = 10;

    /// <summary>The fewest blocks that a pruning op-reth keeps, as in the recordings.</summary>
    private const ulong RetainedMin = 64;

    /// <summary>Time after which a late op-node gets a block.</summary>
    public static readonly TimeSpan LateGossip = TimeSpan.FromMilliseconds(300);

    private readonly ServiceWorld _world;
    private readonly HashSet<ServiceEvent> _lostResponses = [];
    private int _stops;
    private int _atTipAt;
    private byte _pods;
    private bool _isExecuting;

    /// <param name="index">Null for the source's client, which takes no user traffic and has no faults of its own.</param>
    public Replica(ServiceWorld world, ReplicaPlan plan, int? index)
    {
        _world = world;
        Plan = plan;
        Index = index;
        Chain = world.Chains[plan.Chain];
        Events = [.. world.Plan.Events.Where(e => index is { } own && world.Plan.Affects(e, own))];
        Name = index is null ? "source-client" : $"replica-{index}";
        if (plan.Origin == ReplicaOrigin.Dns) AssignAddress();

        Model = new ClientModel(Chain.Blocks.IdAt(0), plan.Client, world.Random)
        {
            Clock = () => world.Scheduler.Wall,
            KeepsStates = plan.KeepsStates,
            Peers = plan.HasPeers ? Chain.Find : null,
            ReportsDatabaseErrors = world.Random.Next(2) == 0,
        };
        if (plan.Head is null) ClientDatabase.Fill(Model, Chain, Events);
        else ClientDatabase.FillToFinalized(Model, Chain);
        CachedHead = Model.Head;
    }

    public ReplicaPlan Plan { get; }

    public int? Index { get; }

    public TrueChain Chain { get; }

    /// <summary>The events that target this replica.</summary>
    public ServiceEvent[] Events { get; }

    /// <summary>The node's name in OpSync. It changes with the address of a discovered replica that has no pod name.</summary>
    public string Name { get; private set; }

    /// <summary>The address of a discovered replica while its pod exists; otherwise null.</summary>
    public IPAddress? Address { get; private set; }

    /// <summary>The address in the responses of a DNS cache that has not expired yet.</summary>
    public IPAddress? PreviousAddress { get; private set; }

    public ClientModel Model { get; }

    /// <summary>The head in the cache of a proxy, which users' requests refresh every second.</summary>
    public BlockId CachedHead { get; set; }

    /// <summary>The version of the JWT secret that the client read at its start.</summary>
    public byte Secret { get; private set; }

    /// <summary>The version of the JWT secret in its file.</summary>
    public byte SecretInFile { get; private set; }

    /// <summary>The end of a reorg that the client is executing. It handles no other write until then.</summary>
    public TimeSpan BusyUntil { get; set; }

    /// <summary>True while the client is slower than the chain, because it has seconds of a deep reorg left.</summary>
    public bool IsUnwinding => BusyUntil - _world.Scheduler.Now > TimeSpan.FromSeconds(5);

    public bool IsUp => _stops == 0;

    /// <summary>True if the port that users call responds.</summary>
    public bool Responds => !IsPortClosed && !Has(ServiceEventKind.PortFailing) && !Has(ServiceEventKind.PortHanging);

    public bool IsPortClosed => !IsUp || Has(ServiceEventKind.PortClosed);

    public bool IsOnCanonicalChain => Chain.IsCanonical(Model.Head);

    /// <summary>Age of the head in seconds.</summary>
    public long Age => _world.Scheduler.Wall.ToUnixTimeSeconds() - (long)Chain.TimeOf(Model.Head);

    /// <summary>Height of the head that the client is configured to follow.</summary>
    /// <remarks><see cref="Oracles.TagOracle"/> compares the instances' heads with the true chain.</remarks>
    public ulong DueHeight => Plan.Head switch
    {
        null => Chain.Tip.Number,
        "safe" => _world.Instances.Min(i => i.Process?.FindHeads(Chain)?.Safe?.Id.Number) ?? 0,
        "finalized" => _world.Instances.Min(i => i.Process?.FindHeads(Chain)?.Finalized?.Id.Number) ?? 0,
        _ => Chain.Tip.Number - (ulong)(ReplicaPlan.HeadDelaySeconds / _world.Plan.Timing.BlockTime.TotalSeconds),
    };

    /// <summary>Seconds by which the head is older than the due one.</summary>
    public long Lag => (long)Chain.Blocks.Spec.TimestampOf(DueHeight) - (long)Chain.TimeOf(Model.Head);

    /// <summary>True if the lag is at most 20 s, which allows for the age of a report.</summary>
    public bool IsNearTip => Lag <= 20;

    /// <summary>True if at most the latest blocks are still in flight.</summary>
    public bool IsAtTip => Lag <= 6 && IsOnCanonicalChain;

    public TimeSpan ExecutionTime => _world.Plan.Timing.BlockTime * (Has(ServiceEventKind.SlowClient) ? 2 : UsualLoad);

    /// <summary>Number of calls to the Engine API, by the index of the instance.</summary>
    public int[] EngineCalls { get; } = new int[2];

    /// <summary>True while the client accepts no new blocks, although it responds.</summary>
    public bool RefusesBlocks =>
        Has(ServiceEventKind.Reindex) || Has(ServiceEventKind.FalseRejection) || Has(ServiceEventKind.MissedHardfork);

    public bool RejectsCanonicalBlock => Model.Bad.Any(hash => Chain.Find(hash) is var (block, _) && Chain.IsCanonical(block));

    /// <summary>True from an event that can cost a client the state to follow the chain, until it is at the tip again.</summary>
    public bool MayNeedRepair => _world.Plan.Events.Any(e => e.At <= _world.Now && _atTipAt <= e.End + 10 && e.Kind switch
    {
        ServiceEventKind.DeepReorg => true,
        ServiceEventKind.UncleanCrash or ServiceEventKind.DeadDatabase => Events.Contains(e),
        _ => e.IsReorg && (Model.KeepsStates ?? Model.Keeps) is not null,
    });

    public bool IsOpNodeRunning =>
        IsUp && Plan.HasOpNode && !Has(ServiceEventKind.DeadOpNode) && !Has(ServiceEventKind.ReplacePod);

    /// <summary>The share of the block time that the client needs per block, unless it is too slow.</summary>
    private double UsualLoad => Find(ServiceEventKind.BusyClient) is { } busy ? busy.Size / 2_000.0 : 0.015;

    /// <summary>Returns the active event of a kind, or null.</summary>
    public ServiceEvent? Find(ServiceEventKind kind, Instance? at = null)
    {
        foreach (ServiceEvent e in Events)
        {
            if (e.Kind == kind && e.IsActiveAt(_world.Now) && (at is null || e.AffectsInstance(at.Index))) return e;
        }

        return null;
    }

    public bool Has(ServiceEventKind kind, Instance? at = null) => Find(kind, at) is not null;

    /// <summary>Returns true for the one call whose response a <see cref="ServiceEventKind.LostResponse"/> loses.</summary>
    public bool LosesResponse(bool isForkchoice) =>
        Find(ServiceEventKind.LostResponse) is { } e && e.Size % 2 == (isForkchoice ? 1 : 0) && _lostResponses.Add(e);

    /// <summary>Returns the number of blocks that a new head would replace.</summary>
    public ulong CountReplaced(BlockId head)
    {
        if (Model.At(head.Number) == head) return 0;

        var block = Model.Find(head.Hash);
        while (block is var (id, parent) && Model.At(id.Number) != id) block = Model.Find(parent);
        return block is { Id: var common } ? Model.Head.Number - common.Number : 0;
    }

    /// <summary>Returns the height of the client's highest canonical block.</summary>
    public ulong FindCanonicalHeight()
    {
        ulong height = Model.Head.Number;
        while (!Chain.IsCanonical(Model.At(height)!.Value)) height--;
        return height;
    }

    /// <summary>Stops the client until each stop has been followed by a <see cref="Start"/>.</summary>
    /// <param name="isFrozen">See <see cref="ClientModel.Restart"/>.</param>
    public void Stop(int lostBlocks, bool isFrozen = false)
    {
        _stops++;
        Model.Restart(lostBlocks, isFrozen);
    }

    public void Start()
    {
        _stops--;
        Secret = SecretInFile;
    }

    /// <summary>Applies the steps of the events that are due in this second.</summary>
    public void OnSecond()
    {
        foreach (ServiceEvent e in Events)
        {
            int snapshotAge = 100 + (e.Size / 4);
            switch (e.Kind)
            {
                case ServiceEventKind.Crash:
                    StopBetween(e.At, e.End, lostBlocks: e.Size % 3);
                    break;
                case ServiceEventKind.Restore:
                    StopBetween(e.At, e.End, snapshotAge);
                    break;
                case ServiceEventKind.Maintenance:
                    StopBetween(e.At + StopDelay, e.End - ReturnDelay, e.Size % 3 == 2 ? snapshotAge : 0);
                    break;
                case ServiceEventKind.RotateSecret:
                    if (_world.Now == e.At) SecretInFile++;
                    StopBetween(e.End - RestartSeconds, e.End, lostBlocks: 0);
                    break;
                case ServiceEventKind.ReplacePod:
                    if (_world.Now == e.At) ReleaseAddress();
                    if (_world.Now == e.At + AddressDelay) AssignAddress();
                    StopBetween(e.At, e.End - OpNodeDelay, lostBlocks: 0);
                    break;
                default:
                    ApplyDatabaseEvent(e);
                    break;
            }
        }

        Model.IsAtWork = Has(ServiceEventKind.Reindex);
        if (IsUp && IsAtTip) _atTipAt = _world.Now;
    }

    /// <summary>
    /// Lets the op-node send the next block. It ignores gossip that does not extend its head, so after a reorg by the sequencer
    /// it waits for the batch.
    /// </summary>
    public void RunOpNode()
    {
        if (_isExecuting || !IsOpNodeRunning || BusyUntil > _world.Scheduler.Now) return;

        BlockId head = Model.Head;
        ulong common = FindCanonicalHeight();
        if (common == Chain.Tip.Number || (common < head.Number && Chain.Safe.Number <= common)) return;

        if (Plan.HasLateOpNode && Chain.Blocks.Spec.TimeOf(common + 1) + LateGossip > _world.Scheduler.Wall) return;

        BlockRecord next = Chain.Blocks.Block(common + 1);
        _isExecuting = true;
        _world.Scheduler.AfterAnyway(ExecutionTime, () =>
        {
            _isExecuting = false;
            if (IsOpNodeRunning && Model.Head == head && Chain.IsCanonical(next.Id))
            {
                if (Model.NewPayload(next.Id, next.ParentHash).Status != NodeStatusCode.Valid) return;

                Model.Choose(next.Id, UpTo(Chain.Safe), UpTo(Chain.Finalized));
            }

            RunOpNode();
        });

        BlockId UpTo(BlockId tag) => tag.Number <= next.Number ? tag : next.Id;
    }

    private void ApplyDatabaseEvent(ServiceEvent e)
    {
        bool begins = _world.Now == e.At;
        bool ends = _world.Now == e.End;
        switch (e.Kind)
        {
            case ServiceEventKind.UncleanCrash:
                StopBetween(e.At, e.End, 1 + (e.Size % 70), isFrozen: Plan.Client == ClientKind.Geth && e.Size % 3 == 0);
                break;
            case ServiceEventKind.Reindex:
                StopBetween(e.At, e.At + 2, lostBlocks: e.Size % 70);
                break;
            case ServiceEventKind.Prune when begins:
                Model.Keeps = RetainedMin + ((ulong)e.Size % 128);
                break;
            case ServiceEventKind.FalseRejection:
                if (begins) Model.Bad.Add(Chain.Blocks.Hash(Chain.Tip.Number + 1));
                if (ends) Model.Bad.IntersectWith(Chain.Invalid);
                StopBetween(e.End, e.End + 2, lostBlocks: 0);
                break;
            case ServiceEventKind.MissedHardfork:
                if (begins) Model.OutdatedFrom ??= Chain.Tip.Number + 1;
                if (ends) Model.OutdatedFrom = null;
                StopBetween(e.End, e.End + 2, lostBlocks: 0);
                break;
        }
    }

    private void StopBetween(int stopAt, int startAt, int lostBlocks, bool isFrozen = false)
    {
        if (_world.Now == stopAt) Stop(lostBlocks, isFrozen);
        if (_world.Now == startAt) Start();
    }

    private void ReleaseAddress()
    {
        PreviousAddress = Address ?? PreviousAddress;
        Address = null;
    }

    private void AssignAddress()
    {
        Address = new IPAddress([10, 0, _pods++, (byte)(Index!.Value + 1)]);
        Name = $"{ConfigFiles.GroupName}-{(_world.Plan.HasPodNames ? $"{Index}" : $"{Address}")}";
    }
}
