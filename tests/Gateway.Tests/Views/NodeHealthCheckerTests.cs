using OpSync.Contracts.Nodes;
using OpSync.Gateway.Views;
using OpSync.SimulationKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Gateway.Tests.Views;

/// <summary>Which reports a health check uses.</summary>
public sealed class NodeHealthCheckerTests
{
    private readonly FakeTime _time = new();
    private readonly Dictionary<string, NodeReport> _reports = [];
    private readonly NodeHealthChecker _checker;
    private NodeReport? _polled;
    private string[]? _drained = [];   // null while the fleet grain does not respond

    public NodeHealthCheckerTests()
    {
        IGrainFactory grains = StubProxy.Of<IGrainFactory>((method, keys) => method.ReturnType.Name switch
        {
            nameof(INodeGrain) => StubProxy.Of<INodeGrain>((_, _) => _reports.TryGetValue((string)keys[0]!, out var report)
                ? Task.FromResult(report) : Task.FromException<NodeReport>(new TimeoutException())),
            nameof(INodeReaderGrain) => StubProxy.Of<INodeReaderGrain>((_, _) => Task.FromResult(_polled)),
            nameof(IFleetGrain) =>
                StubProxy.Of<IFleetGrain>((_, _) => _drained is null
                    ? Task.FromException<RollingRestartReport>(new TimeoutException())
                    : Task.FromResult(new RollingRestartReport { Drained = _drained })),
            _ => StubProxy.Of<INodeRegistryGrain>(static (_, _) => Task.FromResult<string[]>(["a", "b", "c"])),
        });
        _checker = new NodeHealthChecker(new NodeStatusCache(grains, _time), _time);
    }

    [Fact]
    public async Task Node_of_a_dead_silo_is_polled_by_another_silo_or_becomes_unknown()
    {
        _reports["a"] = Node("a", lag: 1);
        Assert.Equal(ServingStatus.Serving, await CheckAsync("a"));
        _reports.Clear();
        Assert.Equal(ServingStatus.Serving, await CheckAsync("a"));
        _time.Advance(TimeSpan.FromSeconds(265));
        Assert.Equal(ServingStatus.Unknown, await CheckAsync("a"));
        _polled = Node("a", lag: 265);
        Assert.Equal(ServingStatus.Behind, await CheckAsync("a"));
        _polled = null;
        _drained = ["a"];
        Assert.Equal(ServingStatus.Drained, await CheckAsync("a"));
    }

    [Fact]
    public async Task Drain_is_reported_as_unknown_unless_the_fleet_grain_responds()
    {
        _reports["a"] = Node("a", lag: 1);
        (string[]? Drained, bool? Expected)[] steps = [(null, null), ([], false), (null, null), (["a"], true), (null, null)];
        foreach ((string[]? drained, bool? expected) in steps)
        {
            _drained = drained;
            _time.Advance(TimeSpan.FromSeconds(1));
            Assert.Equal(expected, (await _checker.CheckAsync("a", default, failsOpen: true))!.Drained);
        }
    }

    [Theory]
    [InlineData(false, ServingStatus.ExcludedBranch)]
    [InlineData(true, ServingStatus.Unknown)]
    public async Task Private_branch_stays_excluded_without_silos_until_a_report_lifts_it(bool isReorgedOut, ServingStatus status)
    {
        _reports["a"] = Node("a", lag: 1) with { IsOnExcludedBranch = true, IsReorgedOut = isReorgedOut };
        Assert.Equal(ServingStatus.ExcludedBranch, await CheckAsync("a"));
        _reports.Clear();
        _time.Advance(TimeSpan.FromHours(1));
        Assert.Equal(status, await CheckAsync("a", failsOpen: true));

        _polled = Node("a", lag: 1);
        Assert.Equal(ServingStatus.Serving, await CheckAsync("a"));
        _polled = null;
        Assert.Equal(ServingStatus.Unknown, await CheckAsync("a"));
    }

    [Fact]
    public async Task Halted_chain_fails_open_for_its_best_undrained_nodes()
    {
        _reports["a"] = Node("a", lag: 14);
        _reports["b"] = Node("b", lag: 60);
        _reports["c"] = Node("c", lag: 1) with { ChainId = 8453 };
        Assert.Equal(ServingStatus.Behind, await CheckAsync("a"));
        Assert.Equal(ServingStatus.FailOpen, await CheckAsync("a", failsOpen: true));
        Assert.Equal(ServingStatus.Behind, await CheckAsync("b", failsOpen: true));
        _drained = ["a"];
        Assert.Equal(ServingStatus.Drained, await CheckAsync("a", failsOpen: true));
        Assert.Equal(ServingStatus.FailOpen, await CheckAsync("b", failsOpen: true));
    }

    [Fact]
    public async Task Best_head_is_reported_once_every_node_is_known_and_excludes_drained_nodes()
    {
        _reports["a"] = Node("a", lag: 60);
        _reports["b"] = Node("b", lag: 40);
        Assert.Null(await FindBestAsync());
        _reports["c"] = Node("c", lag: 90) with { State = NodeState.Starting };
        Assert.Null(await FindBestAsync());
        _reports["c"] = Node("c", lag: 20);
        Assert.Equal(980UL, await FindBestAsync());
        _drained = ["c"];
        Assert.Equal(960UL, await FindBestAsync());

        async Task<ulong?> FindBestAsync()
        {
            _time.Advance(TimeSpan.FromSeconds(1));
            return (await _checker.CheckAsync("a", new ServingLimits(MaxLag: 10), failsOpen: true))!.BestHead;
        }
    }

    private static NodeReport Node(string name, ulong lag) => new()
    {
        Name = name,
        ChainId = 10,
        Address = "",
        State = NodeState.Waiting,
        Head = new(1_000 - lag, default),
        LagSeconds = lag,
    };

    private async Task<ServingStatus?> CheckAsync(string name, bool failsOpen = false)
    {
        _time.Advance(TimeSpan.FromSeconds(1));   // expires the cache
        return (await _checker.CheckAsync(name, new ServingLimits(MaxLag: 10), failsOpen))?.Status;
    }
}
