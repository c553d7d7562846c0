using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Driving;

namespace OpSync.Sync.Tests.Model;

/// <summary>Tests which replicas pass their health check.</summary>
public sealed class ServingPolicyTests
{
    private static readonly Dictionary<string, ReplicaObservation> Samples = new()
    {
        ["current"] = Aged(1),
        ["late"] = Aged(60),
        ["later"] = Aged(80),
        ["stale"] = Aged(660),
        ["drained"] = Aged(1) with { IsDrained = true },
        ["dead"] = Aged(1) with { IsUnreachable = true, Rpc = RpcPortStatus.Closed },
        ["source"] = Aged(1) with { TakesNoTraffic = true },
        ["op-node"] = Aged(1) with { IsOpNode = true },
        ["stale-op-node"] = Aged(660) with { IsOpNode = true },
        ["reorged"] = Aged(60) with { IsOnExcludedBranch = true, IsReorgedOut = true },
        ["invalid"] = Aged(1) with { IsOnExcludedBranch = true },
        ["port-only"] = Aged(700) with { IsUnreachable = true, RpcHead = HeadAged(1) },
        ["failing"] = Aged(1) with { Rpc = RpcPortStatus.Unknown, IsRpcFailing = true },
        ["limited"] = Aged(1) with { Rpc = RpcPortStatus.Unknown, IsRpcFailing = true, IsRpcRateLimited = true },
        ["no-rpc"] = Aged(1) with { Rpc = RpcPortStatus.Unknown },
    };

    [Theory]
    [InlineData("current late", "current")]
    [InlineData("late later stale", "late later")]
    [InlineData("drained dead stale", "stale")]
    [InlineData("source op-node late", "source op-node late")]
    [InlineData("op-node stale-op-node", "op-node")]
    [InlineData("reorged reorged invalid", "reorged reorged")]
    [InlineData("reorged stale", "stale")]
    [InlineData("reorged drained", "reorged")]
    [InlineData("port-only stale", "port-only")]
    [InlineData("port-only current", "current")]
    [InlineData("failing current", "current")]
    [InlineData("failing no-rpc", "no-rpc")]
    [InlineData("failing stale", "stale")]
    [InlineData("limited limited stale", "limited limited")]
    [InlineData("limited failing stale", "limited")]
    [InlineData("limited current stale", "current")]
    [InlineData("failing failing source", "failing failing source")]
    public void Fail_open_passes_the_replicas_that_serve_users_best(string fleet, string expected)
    {
        string[] names = fleet.Split(' ');

        IEnumerable<string> passing = names.Where((name, at) => ServingPolicy.Decide(
            Samples[name], names.Where((_, other) => other != at).Select(static n => Samples[n]), failsOpen: true).Passes);

        Assert.Equal(expected, string.Join(' ', passing));
    }

    [Theory]
    [InlineData(null, null, 30)]
    [InlineData(10.0, null, 10)]
    [InlineData(null, 5UL, 5)]
    public void Fail_open_measures_the_limits_from_the_best_replica(double? maxLag, ulong? maxBehind, int allowed)
    {
        ServingLimits limits = new(maxLag, maxBehind);

        Assert.True(ServingPolicy.Decide(Aged(100 + allowed), [Aged(100)], limits, failsOpen: true).Passes);
        Assert.False(ServingPolicy.Decide(Aged(101 + allowed), [Aged(100)], limits, failsOpen: true).Passes);
        Assert.False(ServingPolicy.Decide(Aged(1 + allowed), [Aged(allowed)], limits, failsOpen: true).Passes);
    }

    [Theory]
    [InlineData(NodeStatusCode.Failed, true)]
    [InlineData(NodeStatusCode.Timeout, true)]
    [InlineData(NodeStatusCode.Forbidden, false)]
    internal void Port_is_failing_after_lasting_errors_until_it_responds(NodeStatusCode error, bool expected)
    {
        RpcPortTracker port = new(RpcPortHistory.Responded);

        for (int poll = 0; poll < 3; poll++) port.OnPolled(new NodeRpcResponse(error));
        Assert.False(port.IsFailing);

        for (int poll = 0; poll < 15; poll++) port.OnPolled(new NodeRpcResponse(error));
        Assert.Equal(expected, port.IsFailing);

        port.OnPolled(error: null);
        Assert.False(port.IsFailing);
    }

    [Fact]
    public void Mismatch_ends_only_after_minutes_of_verified_agreement()
    {
        RpcPortTracker port = new(RpcPortHistory.Contradicted);

        for (int poll = 0; poll < 200; poll++) port.OnPolled(error: null);
        port.OnContradiction();
        for (int poll = 0; poll < 200; poll++) port.OnPolled(error: null);
        for (int poll = 0; poll < 600; poll++) port.OnUnverified();
        Assert.Equal(RpcPortStatus.Mismatch, port.Status);

        for (int poll = 0; poll < 200; poll++) port.OnPolled(error: null);
        Assert.Equal(RpcPortStatus.Responding, port.Status);
    }

    [Theory]
    [InlineData(RpcPortHistory.None, NodeStatusCode.Unreachable, true, RpcPortStatus.Unknown)]
    [InlineData(RpcPortHistory.Responded, NodeStatusCode.Unreachable, true, RpcPortStatus.Closed)]
    [InlineData(RpcPortHistory.Responded, NodeStatusCode.Unreachable, false, RpcPortStatus.Unknown)]
    [InlineData(RpcPortHistory.Responded, NodeStatusCode.Timeout, false, RpcPortStatus.Unknown)]
    [InlineData(RpcPortHistory.Responded, NodeStatusCode.Forbidden, false, RpcPortStatus.Unknown)]
    [InlineData(RpcPortHistory.Contradicted, NodeStatusCode.Unreachable, true, RpcPortStatus.Mismatch)]
    internal void Only_a_refused_connection_closes_a_port_and_only_after_it_has_responded(
        RpcPortHistory history, NodeStatusCode error, bool isRefused, RpcPortStatus expected)
    {
        RpcPortTracker port = new(history);
        port.OnPolled(new NodeRpcResponse(error) { IsConnectionRefused = isRefused });
        Assert.Equal(expected, port.Status);
    }

    [Fact]
    public void Port_stays_rate_limited_through_a_few_timeouts_but_not_once_it_hangs()
    {
        RpcPortTracker port = new(RpcPortHistory.Responded);

        for (int poll = 0; poll < 10; poll++) port.OnPolled(new NodeRpcResponse(NodeStatusCode.Failed) { IsRateLimited = true });
        port.OnPolled(new NodeRpcResponse(NodeStatusCode.Timeout));
        Assert.True(port.IsRateLimited);

        for (int poll = 0; poll < 10; poll++) port.OnPolled(new NodeRpcResponse(NodeStatusCode.Timeout));
        Assert.False(port.IsRateLimited);
    }

    [Theory]
    [InlineData(56, 0, 0, true)]
    [InlineData(0, 56, 57, true)]
    [InlineData(132, 100, 164, false)]   // catching up
    [InlineData(98, 100, 100, false)]    // a caching proxy
    public void Rpc_head_contradicts_the_Engine_API_only_outside_its_range(ulong rpc, ulong before, ulong after, bool expected)
    {
        Assert.Equal(expected, RpcPortTracker.Contradicts(At(rpc), At(before), At(after), tolerance: 2));

        static BlockId At(ulong number) => new(number, default);
    }

    private static ReplicaHead HeadAged(int seconds) => new((ulong)(1_000 - seconds), seconds, seconds, (ulong)seconds);

    private static ReplicaObservation Aged(int seconds) => new() { Head = HeadAged(seconds), Rpc = RpcPortStatus.Responding };
}
