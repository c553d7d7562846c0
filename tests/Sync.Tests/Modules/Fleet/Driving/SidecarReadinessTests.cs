using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Driving;
using OpSync.SimulationKit;

namespace OpSync.Sync.Tests.Modules.Fleet.Driving;

/// <summary>The chain has a block every second, so a height is also a time.</summary>
public sealed class SidecarReadinessTests
{
    private SidecarReadiness _readiness = new(maxLag: 10);
    private ulong _branch;

    [Theory]
    [InlineData(ServingStatus.Drained, 100, 100, false)]
    [InlineData(ServingStatus.Restarting, 100, 100, false)]
    [InlineData(ServingStatus.ExcludedBranch, 100, 100, false)]
    [InlineData(ServingStatus.Unreachable, 100, 100, true)]   // only OpSync cannot reach the client
    [InlineData(ServingStatus.Unreachable, 50, 100, false)]
    [InlineData(ServingStatus.Behind, 50, 50, false)]
    [InlineData(ServingStatus.FailOpen, 50, 52, true)]
    [InlineData(ServingStatus.Serving, 89, 100, true)]   // the gateway is about to report fail-open
    [InlineData(ServingStatus.Serving, 50, 100, false)]   // the name belongs to another client
    [InlineData(ServingStatus.Unknown, 100, 100, true)]
    [InlineData(ServingStatus.Unknown, 50, 100, false)]
    [InlineData(ServingStatus.Unknown, 50, 52, true)]   // the chain has halted
    [InlineData(ServingStatus.Unknown, 20, 52, false)]
    [InlineData(ServingStatus.Unknown, 50, 0, false)]   // a gateway with an empty store does not prove a halt
    public void Verdict_combines_the_local_head_with_the_gateway_status(ServingStatus status, int head, int chain, bool passes) =>
        Assert.Equal(passes, Poll(100, head, new GatewayObservation(status, ChainHead: Block(chain))));

    [Theory]
    [InlineData(ServingStatus.Unreachable, 52, true)]   // OpSync reaches no Engine API
    [InlineData(ServingStatus.Unreachable, 70, false)]
    [InlineData(ServingStatus.Unreachable, 100, false)]
    [InlineData(ServingStatus.FailOpen, 52, true)]
    public void Stalled_replica_is_compared_with_the_best_one_instead_of_the_chain(ServingStatus status, int best, bool passes) =>
        Assert.Equal(passes, Poll(100, 50, new GatewayObservation(status, ChainHead: Block(100), BestHead: Block(best))));

    [Theory]
    [InlineData(50, false)]
    [InlineData(100, true)]
    public void Fail_open_from_an_incomplete_comparison_keeps_the_verdict(int head, bool passes)
    {
        Assert.Equal(passes, Poll(100, head, new GatewayObservation(passes ? ServingStatus.Serving : ServingStatus.Behind)));
        Assert.Equal(passes, Poll(200, head, new GatewayObservation(ServingStatus.FailOpen, ChainHead: Block(200))));
    }

    [Fact]
    public void Unknown_status_ends_fail_open_only_after_the_grace_period()
    {
        GatewayObservation unknown = new(ServingStatus.Unknown, ChainHead: Block(100));
        Assert.True(Poll(100, 50, new GatewayObservation(ServingStatus.FailOpen, BestHead: Block(50))));
        Assert.True(Poll(101, 50, unknown));
        Assert.False(Poll(111, 50, unknown));
    }

    [Fact]
    public void Without_a_gateway_an_advancing_recent_head_becomes_ready_and_stays_ready_until_it_rewinds()
    {
        Assert.False(Poll(100, head: 100));
        Assert.True(Poll(101, head: 101));
        Assert.True(Poll(5_000, head: 101));
        Assert.False(Poll(5_001, head: 60));
        Assert.False(Poll(5_002, head: 90));
    }

    [Fact]
    public void Drain_of_a_rolling_restart_outlasts_a_failed_request_but_not_an_outage()
    {
        Assert.False(Poll(100, 100, new GatewayObservation(ServingStatus.Restarting) { IsDrained = false }));
        Assert.False(Poll(103, 103));
        Assert.True(Poll(110, 110));
    }

    [Theory]
    [InlineData(ServingStatus.Drained, null)]
    [InlineData(ServingStatus.Drained, ServingStatus.Unknown)]
    [InlineData(ServingStatus.Drained, ServingStatus.Serving)]   // the gateway cannot read the drains
    [InlineData(ServingStatus.Restarting, null)]   // the drained node is also in a rolling restart
    public void Drain_of_an_operator_lasts_until_a_gateway_reports_its_end(ServingStatus first, ServingStatus? later)
    {
        Assert.False(Poll(100, 100, new GatewayObservation(first) { IsDrained = true }));
        Assert.False(Poll(5_000, 5_000, later is { } status ? new GatewayObservation(status) : null));
        Assert.False(_readiness.OnRateLimited().Passes);
        Assert.True(Poll(5_001, 5_001, new GatewayObservation(ServingStatus.Serving) { IsDrained = false }));
    }

    [Fact]
    public void Drain_counts_if_one_instance_reports_it_and_a_last_known_one_yields_to_a_current_report()
    {
        GatewayObservation serving = new(ServingStatus.Serving) { IsDrained = false };
        GatewayObservation lastKnown = new(ServingStatus.Drained);
        Assert.False(Poll(100, 100, GatewayObservation.Best([serving, lastKnown with { IsDrained = true }])));
        Assert.True(Poll(101, 101, GatewayObservation.Best([lastKnown, serving])));
    }

    [Theory]
    [InlineData(ServingStatus.Drained, false)]
    [InlineData(ServingStatus.ExcludedBranch, true)]
    public void Restart_without_a_gateway_keeps_a_drain_and_an_exclusion(ServingStatus status, bool passesOnOtherBranch)
    {
        Assert.False(Poll(100, 100, new GatewayObservation(status)));
        _readiness = new SidecarReadiness(maxLag: 10, _readiness.State);
        Assert.False(Poll(200, 200));
        Assert.False(Poll(201, 201));

        _branch = 1;
        Assert.Equal(passesOnOtherBranch, Poll(202, 202));
    }

    [Theory]
    [InlineData(null, false)]
    [InlineData(ServingStatus.Unknown, false)]
    [InlineData(ServingStatus.Unreachable, false)]   // takes precedence over an exclusion
    [InlineData(ServingStatus.Serving, true)]
    public void Exclusion_lasts_until_a_gateway_lifts_it(ServingStatus? later, bool passes)
    {
        Assert.False(Poll(100, 100, new GatewayObservation(ServingStatus.ExcludedBranch)));
        Assert.Equal(passes, Poll(5_000, 5_000, later is { } status ? new GatewayObservation(status) : null));
        Assert.Equal(passes, _readiness.OnRateLimited().Passes);
    }

    [Fact]
    public void Exclusion_ends_without_a_silo_once_the_client_has_another_block_at_that_height()
    {
        GatewayObservation outdated = GatewayObservation.Outdated(ServingStatus.ExcludedBranch);
        Assert.False(Poll(100, 100, GatewayObservation.Best([new GatewayObservation(ServingStatus.Unknown), outdated])));
        Assert.False(Poll(101, 95, outdated));   // it has lost blocks in a restart
        Assert.False(Poll(200, 200));

        _branch = 1;
        Assert.True(Poll(201, 201, outdated));
        Assert.True(Poll(202, 202));
    }

    [Fact]
    public void Client_that_changes_to_another_excluded_branch_stays_excluded()
    {
        GatewayObservation excluded = new(ServingStatus.ExcludedBranch);
        Assert.False(Poll(100, 100, excluded));
        _branch = 1;
        Assert.False(Poll(101, 101, excluded));
        Assert.False(Poll(200, 200));
    }

    [Fact]
    public void Node_at_a_lagging_head_is_not_compared_with_the_chain()
    {
        Assert.True(Poll(4_000, 400, new GatewayObservation(ServingStatus.Serving, IsKeptBehind: true)));
        Assert.True(Poll(4_100, 400, new GatewayObservation(ServingStatus.Unknown, ChainHead: Block(4_100))));
        Assert.True(Poll(4_200, 400, new GatewayObservation(ServingStatus.Unknown, ChainHead: Block(4_200))));
    }

    [Fact]
    public void Rate_limited_sidecar_follows_the_gateway()
    {
        Poll(100, 100, new GatewayObservation(ServingStatus.Serving));
        Assert.True(_readiness.OnRateLimited().Passes);
        _readiness.OnGateway(new GatewayObservation(ServingStatus.Behind), TimeSpan.FromSeconds(120));
        Assert.False(_readiness.OnRateLimited().Passes);
    }

    [Fact]
    public void Sidecar_with_a_rejected_token_judges_by_its_own_head_and_reports_the_rejection()
    {
        GatewayObservation denied = new(ServingStatus.Unknown) { IsDenied = true };

        Assert.True(Poll(100, 100, denied));
        Assert.False(Poll(120, 100, denied));
        Assert.Contains("token", _readiness.OnHead(Block(120), Block(120).Time).Reason, StringComparison.Ordinal);
    }

    private static TimedHead Block(int number) => new((ulong)number, DateTimeOffset.FromUnixTimeSeconds(number));

    private bool Poll(int now, int head, GatewayObservation? gateway = null)
    {
        _readiness.OnGateway(gateway, TimeSpan.FromSeconds(now));
        ulong? height = _readiness.BranchHeight;
        _readiness.OnBranch(IdAt((ulong)head), height <= (ulong)head ? IdAt(height.Value) : null);
        return _readiness.OnHead(Block(head), Block(now).Time).Passes;
    }

    private BlockId IdAt(ulong number) => new SimChain(10, static _ => 1, 0).IdAt(number, _branch);
}
