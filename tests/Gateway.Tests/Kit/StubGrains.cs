using System.Reflection;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.Serving;
using OpSync.Contracts.StateSync;
using OpSync.Contracts.Storing;
using OpSync.SiloKit;
using OpSync.SimulationKit;

namespace OpSync.Gateway.Tests.Kit;

/// <summary>Stub grains with fixed responses. Each kind of entity has a fully populated and a minimal instance.</summary>
internal static class StubGrains
{
    public const string Peer = "16Uiu2HAm26wEWvZ2veJ1wz7PqcWs4HhAfBXKsj7YQCuLsYvVcsSR", Endpoint = "rpc:node.example:8545";
    public const string Full = "0192f0a1b2c37d4e8f90a1b2c3d4e5f6", Bare = "0192f0a1b2c37d4e8f90a1b2c3d4e5f7";

    private static readonly DateTimeOffset At = new(2026, 12, 1, 8, 30, 15, TimeSpan.Zero);

    private static TestChain Chain => TestChain.Right;

    /// <summary>Wraps a grain factory so that it returns these stubs.</summary>
    public static IGrainFactory Over(IGrainFactory inner) =>
        StubProxy.Over(inner, static (method, arguments) => Find(method.ReturnType, arguments));

    private static object? Find(Type grain, object?[] arguments) =>
        grain == typeof(IChainGrain) ? Of<IChainGrain>(
            new ChainReport(
                TestChain.Id, [new Anchor(Chain.IdAt(9), TrustRank.Finalized), new Anchor(Chain.IdAt(4), TrustRank.Configured)],
                [Full], [Peer, Endpoint], [Peer], [], [Bare]),
            RangeCommandResult.Done, new RangePostResult(Full, false, null), new AnchorPostResult(true, null), PeerOf(Peer))
        : grain == typeof(ISyncRangeGrain) ? Of<ISyncRangeGrain>(
            RangeOf(arguments.OfType<string>().Single().Contains(Full, StringComparison.Ordinal)))
        : grain == typeof(IPeerGrain) ? Of<IPeerGrain>(PeerOf((string)arguments[0]!), true)
        : grain == typeof(INodeGrain) ? NodeGrainOf(NodeOf((string)arguments[0]!))
        : grain == typeof(INodeRegistryGrain) ? Of<INodeRegistryGrain>(new[] { "engine-1", "node-2" }, true)
        : grain == typeof(IFleetGrain) ? Of<IFleetGrain>(RollingRestart, true)
        : grain == typeof(IStateSyncGrain)
            ? Of<IStateSyncGrain>(new[] { Running, Kept }, new StateSyncPostResult(Running), true)
        : grain == typeof(IHeadGrain) ? Of<IHeadGrain>(Heads)
        : grain == typeof(IClusterGrain) ? Of<IClusterGrain>(new BlockedList(KeptOut), BlockVerdict.Done)
        : grain == typeof(IBlockReaderGrain) ? Of<IBlockReaderGrain>(
            new BlockRunList(
            [
                new BlockRun(new BlockRange(1, 3), Chain.HashAt(3), Chain.HashAt(0)),
                new BlockRun(new BlockRange(6, 7), Chain.HashAt(7), Chain.HashAt(5)),
            ]),
            new BlockPage([]))
        : grain == typeof(IHealthMonitorGrain) ? Of<IHealthMonitorGrain>(
            new HealthSummary { Count = 1, Troubles = [Open] },
            new[] { Open, Open with { Id = 16, Ended = At.AddMinutes(2) } })
        : grain == typeof(IStreamRegistryGrain) ? Of<IStreamRegistryGrain>(Streams, StreamEndResult.Ended)
        : grain == typeof(IHistoryGrain) ? Of<IHistoryGrain>(
            new HistoryReport
            {
                ChainId = TestChain.Id,
                Start = At,
                StepSeconds = 300,
                BlocksPerSecond = [null, 0.5],
                Lag = [null, 2.1],
                Nodes = [new NodeHistory("engine-1", [3, null])],
            })
        : grain == typeof(IPrunerGrain) ? Of<IPrunerGrain>(
            new StoreReport
            {
                Blocks = 5,
                Bytes = 6_000,
                Free = 7_000_000,
                DaysLeft = 8.5,
                Keep = "30d",
                Pruning = 2,
            },
            new PrunePostResult(1, null))
        : null;

    private static readonly RollingRestartReport RollingRestart = new()
    {
        IsHeld = true,
        Nodes =
        [
            new RollingRestartNodeReport { Name = "engine-1", Stage = RollingRestartStage.Done, Head = Chain.IdAt(6) },
            new RollingRestartNodeReport { Name = "node-2", Stage = RollingRestartStage.Away },
        ],
    };

    /// <summary>Creates a stub grain that responds to each call with the value that matches its return type.</summary>
    private static T Of<T>(params object[] answers)
        where T : class =>
        StubProxy.Of<T>((method, _) =>
        {
            if (!method.ReturnType.IsGenericType) return Task.CompletedTask;
            Type type = method.ReturnType.GetGenericArguments()[0];
            object answer = answers.First(type.IsInstanceOfType);
            return typeof(Task).GetMethod(nameof(Task.FromResult), BindingFlags.Public | BindingFlags.Static)!
                .MakeGenericMethod(type).Invoke(null, [answer]);
        });

    private static INodeGrain NodeGrainOf(NodeReport node)
    {
        NodeSetup setup =
            new() { ChainId = node.ChainId, Kind = node.Kind, Url = node.Address, IsConfigured = node.IsConfigured };
        return Of<INodeGrain>(node, new NodeOverrides { Setup = setup }, true);
    }

    private static RangeReport RangeOf(bool isFull)
    {
        RangeReport bare = new()
        {
            ChainId = TestChain.Id,
            RangeId = Bare,
            First = 1,
            Last = 3,
            State = RangeState.Complete,
            Stored = 3,
            Bytes = 0,
            Cursor = null,
            InFlight = 0,
            Quarantined = 0,
            StallText = "",
            Missing = [],
            Contradictions = [],
            BlocksPerSecond = 7,
            BytesPerSecond = 8,
            TimeLeftLow = TimeSpan.Zero,
            TimeLeftHigh = TimeSpan.Zero,
        };
        return !isFull ? bare with { ReadableUntil = At.AddMinutes(30) } : bare with
        {
            RangeId = Full,
            First = 4,
            Last = 103,
            State = RangeState.Running,
            Stored = 20,
            Bytes = 123_456_789_012,
            Cursor = 83,
            InFlight = 5,
            Quarantined = 2,
            Stall = StallReason.NobodyHasHeight,
            StallText = "Nobody has block 83 + 1.",
            Missing = [83, 81],
            Contradictions = [new HashConflict(83, Chain.HashAt(83), Chain.HashAt(84), "store")],
            BlocksPerSecond = 12.3456,
            BytesPerSecond = 65_432.1,
            TimeLeftLow = null,
            TimeLeftHigh = null,
            TimeLeftUnknown = "It does not move.",
            Shares = [new PeerContribution(new PeerKey(Peer), 17, 99_999) { Silo = "silo-2" }],
            QuarantinedHeights = 2,
            RequestedHeights = 4,
            PostedBy = ["", "indexer"],
            Silo = "silo-1",
            Requests = 40,
            Copies = 3,
            Deadline = At.AddHours(1),
            Priority = -7,
            Began = At,
            HeadersLinked = 11,
        };
    }

    private static PeerReport PeerOf(string id)
    {
        PeerReport bare = new()
        {
            PeerId = id,
            Addresses = [],
            Chains = [TestChain.Id],
            Configured = false,
            Connected = true,
            Problem = "",
            Agent = "",
            Score = 0,
            BannedUntil = null,
            RestingUntil = null,
            InFlight = 0,
            Requests = 0,
            Ok = 0,
            NotFound = 0,
            RateLimited = 0,
            Timeouts = 0,
            Failed = 0,
            Malformed = 0,
            Rejected = 0,
            Bytes = 0,
            Ledger = [],
        };
        return id != Peer ? bare : bare with
        {
            Addresses = ["/ip4/10.0.0.7/tcp/9222/p2p/" + Peer],
            Configured = true,
            Connected = false,
            Protected = true,
            Problem = "does not answer",
            Agent = "op-node/v1.19.0",
            Score = -12.344,
            RestingUntil = At,
            BannedUntil = At.AddMinutes(1),
            InFlight = 1,
            Requests = 2,
            Ok = 3,
            NotFound = 4,
            RateLimited = 5,
            Timeouts = 6,
            Failed = 7,
            Malformed = 8,
            Rejected = 9,
            Bytes = 10,
            Rate = 3.96,
            InFlightMax = 11,
            Ranges = [new PeerWork(TestChain.Id, Full)],
            Ledger = [new PeerLedgerEntry(At, "late", -0.126)],
            Found = true,
            Silo = "silo-2",
        };
    }

    private static NodeReport NodeOf(string name)
    {
        NodeReport bare = new()
        {
            Name = name,
            ChainId = TestChain.Id,
            Kind = NodeKind.OpNode,
            Address = "http://10.0.0.2:9545",
            SyncMode = NodeSyncMode.ConsensusLayer,
            IsConfigured = false,
            State = NodeState.Unreachable,
            Text = "It does not answer.",
            Since = At,
            IsStuck = name != "engine-1",
        };
        return name != "engine-1" ? bare : bare with
        {
            Kind = NodeKind.Engine,
            Address = "http://10.0.0.1:8551",
            SyncMode = NodeSyncMode.ExecutionLayer,
            State = NodeState.AtTip,
            Text = "",
            Head = Chain.IdAt(6),
            Top = Chain.IdAt(7),
            LagSeconds = 2.5,
            Newest = 8,
            BlocksPerSecond = 0.46,
            ChecksHeads = true,
        };
    }

    private static readonly StateReport Kept =
        new() { Block = Chain.IdAt(2), Root = Chain.HashAt(1), State = StateSyncState.Complete, ShareDone = 1 };

    private static readonly StateReport Running = new()
    {
        Block = Chain.IdAt(3),
        Root = Chain.HashAt(2),
        State = StateSyncState.Running,
        Text = "The sources are slow.",
        ShareDone = 0.123456,
        Stored = 4,
        StoredBytes = 5,
        FetchedBytes = 6,
        ItemsPerSecond = 7.77,
        BytesPerSecond = 8.88,
        TimeLeftLow = TimeSpan.FromSeconds(61.26),
        TimeLeftHigh = TimeSpan.FromMinutes(90),
        Converges = true,
        Sources = 9,
        InFlight = 10,
        Began = At,
        Ended = At.AddDays(1),
        IsFollowed = true,
    };

    private static readonly HeadsReport Heads = new()
    {
        ChainId = TestChain.Id,
        Sequence = 1,
        State = FollowState.CaughtUp,
        Text = "Peers pass on no new blocks.",
        Unsafe = FakeChainTip.HeadAt(Chain, 20),
        Safe = FakeChainTip.HeadAt(Chain, 11),
        Finalized = null,
        Stored = Chain.IdAt(7),
        From = 1,
        Missing = 13,
        Signer = "0xaaaa45d9549eda09e70937013520214382ffc4a2",
        SignerFrom = "L1",
        SignerReadAt = At,
        Source = new SourceReport(SourceKind.OpNode, "node.example:9545", null, "{}"u8.ToArray()),
        Sources = [new SourceReport(SourceKind.OpNode, "node.example:9545", null, null)],
        Reorganisations = [new Reorg(4, 9, Chain.IdAt(12), TestChain.Wrong.IdAt(10), At)],
        LocalSafe = Chain.IdAt(13),
    };

    private static readonly StreamReport StaleStream = new()
    {
        Id = Bare,
        Owner = "",
        ChainId = TestChain.Id,
        Chain = TestGateway.ChainName,
        IsDownload = false,
        Gateway = "gateway-1",
        Began = At,
        From = 1,
        Next = 1,
        StaleSeconds = 12,
    };

    private static readonly StreamReport[] Streams =
    [
        StaleStream,
        StaleStream with
        {
            Id = Full,
            Owner = "indexer",
            IsDownload = true,
            To = 900,
            Next = 301,
            Blocks = 300,
            Bytes = 39_000_000,
            BlocksPerSecond = 12.5,
            BytesPerSecond = 1_625_000,
            WaitsFor = "The caller has not read the blocks that were sent.",
            StaleSeconds = null,
        },
    ];

    private static readonly Incident Open = new()
    {
        Id = 17,
        Code = "nodeUnreachable",
        Level = Severity.Critical,
        ChainId = TestChain.Id,
        Node = "node-2",
        Text = "It does not answer.",
        Began = At,
    };

    private static readonly BlockedEntry[] KeptOut =
    [
        new(Peer, IsPeer: true, At, ["10.0.0.7"], ByOperator: false),
        new("192.0.2.0/24", IsPeer: false, null, [], ByOperator: true),
        new("192.0.2.7", IsPeer: false, null, [], ByOperator: true),
    ];
}
