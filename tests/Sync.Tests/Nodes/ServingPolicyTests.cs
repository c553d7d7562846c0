using OpSync.Codec.Primitives;
using OpSync.Sync.Nodes;

namespace OpSync.Sync.Tests.Nodes;

/// <summary>Tests which replicas pass their health check.</summary>
public sealed class ServingPolicyTests
{
    [Theory]
    [InlineData(null, null, 30)]
    [InlineData(10.0, null, 10)]
    [InlineData(null, 5UL, 5)]
    public void Fail_open_passes_the_best_usable_replicas_only_if_none_is_current(double? maxLag, ulong? maxBehind, int allowed)
    {
        ServingLimits limits = new(maxLag, maxBehind);
        Random random = new(1);
        for (int round = 0; round < 2_000; round++)
        {
            ReplicaObservation[] fleet = [.. Enumerable.Range(0, random.Next(1, 6)).Select(_ => Create(random))];
            ReplicaObservation[] usable = [.. fleet.Where(static r => r is
            {
                IsDrained: false, IsUnreachable: false, IsOnExcludedBranch: false, Rpc: not RpcPortStatus.Closed,
            })];
            double? best = usable.Min(static r => r.Head!.LagSeconds);
            double? limit = best <= allowed ? allowed : best + allowed;
            Assert.Equal(
                usable.Where(r => r.Head!.LagSeconds <= limit),
                fleet.Where(r => ServingPolicy.EvaluateFailOpen(r, fleet, limits).Passes));
        }
    }

    [Theory]
    [InlineData(RpcPortHistory.None, NodeStatusCode.Unreachable, true, RpcPortStatus.Unknown)]
    [InlineData(RpcPortHistory.Responded, NodeStatusCode.Unreachable, true, RpcPortStatus.Closed)]
    [InlineData(RpcPortHistory.Responded, NodeStatusCode.Unreachable, false, RpcPortStatus.Unknown)]
    [InlineData(RpcPortHistory.Responded, NodeStatusCode.Timeout, false, RpcPortStatus.Unknown)]
    [InlineData(RpcPortHistory.Responded, NodeStatusCode.Forbidden, false, RpcPortStatus.Unknown)]
    [InlineData(RpcPortHistory.Contradicted, NodeStatusCode.Unreachable, true, RpcPortStatus.Mismatch)]
    public void Only_a_refused_connection_closes_a_port_and_only_after_it_has_responded(
        RpcPortHistory history, NodeStatusCode error, bool isRefused, RpcPortStatus expected)
    {
        RpcPortTracker port = new(history);
        port.OnPolled(new NodeRpcResponse(error) { IsConnectionRefused = isRefused });
        Assert.Equal(expected, port.Status);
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

    /// <summary>The RPC port always shows a current head, as that of another client would.</summary>
    private static ReplicaObservation Create(Random random) => new()
    {
        IsDrained = random.Next(8) == 0,
        IsUnreachable = random.Next(8) == 0,
        IsOnExcludedBranch = random.Next(8) == 0,
        Head = HeadAged(random.Next(90)),
        Rpc = (RpcPortStatus)random.Next(4),
        RpcHead = HeadAged(0),
    };
}
