using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Modules.Health.Tracking;
using OpSync.Modules.Health.Monitoring;
using OpSync.Modules.Health.Rules;
using Xunit;

namespace OpSync.Grains.Tests.Modules.Health.Tracking;

/// <summary>Evaluates one node every 5 s for an hour, and checks when its first alert opens.</summary>
public sealed class MaintenanceTrackerTests
{
    private static readonly DateTimeOffset Start = new(2026, 12, 1, 0, 0, 0, TimeSpan.Zero);

    private static readonly NodeReport AtTip =
        new() { Name = "n", ChainId = 10, Address = "", State = NodeState.AtTip, Head = new(100, default), Since = Start };

    private static readonly NodeReport Down = AtTip with { State = NodeState.Unreachable, Text = "Connection refused." };

    private static readonly RollingRestartReport Idle = new(), Drained = new() { Drained = ["n"] };

    private static readonly RollingRestartReport Restarting =
        new() { IsHeld = true, Nodes = [new RollingRestartNodeReport { Name = "n", Stage = RollingRestartStage.Away }] };

    public static TheoryData<string> Work => ["drain", "pause", "rolling restart", "pod"];

    [Theory]
    [MemberData(nameof(Work))]
    public void Client_that_is_still_starting_when_the_work_ends_opens_no_alert(string work) =>
        Assert.Null(FindFirstAlert(second => second switch
        {
            < 35 => During(work),
            < 50 => (Down, Idle),
            < 70 => (AtTip with { Failover = new FailoverReport { Count = 1, At = Start.AddSeconds(50) } }, Idle),
            _ => (AtTip, Idle),
        }));

    [Theory]
    [MemberData(nameof(Work))]
    public void Client_that_stays_down_after_the_work_alerts_within_2_minutes(string work)
    {
        (int second, string code) = FindFirstAlert(s => s < 100 ? During(work) : (Down, Idle))!.Value;

        Assert.InRange(second, 160, 220);
        Assert.Equal("nodeUnreachable", code);
    }

    [Theory]
    [InlineData("drain", 1_800, "nodeUnreachable")]
    [InlineData("pause", 1_800, "nodePausedUnreachable")]
    [InlineData("rolling restart", 1_800, "nodeUnreachable")]
    [InlineData("pod", 300, "nodeUnreachable")]
    public void Work_that_overruns_alerts(string work, int second, string code) =>
        Assert.Equal((second, code), FindFirstAlert(_ => During(work)));

    [Fact]
    public void Crash_long_after_the_work_alerts_in_the_usual_time() => Assert.Equal(
        (615, "nodeUnreachable"),
        FindFirstAlert(s => s < 600 ? (AtTip, s < 60 ? Drained : Idle) : (Down with { Since = Start.AddSeconds(600) }, Idle)));

    [Fact]
    public void Drain_still_applies_while_the_fleet_status_is_unavailable() =>
        Assert.Equal((1_800, "nodeUnreachable"), FindFirstAlert(static s => (Down, s < 60 ? Drained : null)));

    [Fact]
    public void Restarts_of_a_drained_node_are_no_crash_loop_until_it_restarts_again() => Assert.Equal(
        (400, "nodeCrashLoop"),
        FindFirstAlert(static s => (AtTip with { RecentRestarts = s < 400 ? 3 : 4 }, s < 100 ? Drained : Idle)));

    [Fact]
    public void Fault_that_a_restart_does_not_explain_alerts_during_the_work() =>
        Assert.Equal((0, "nodeStopped"), FindFirstAlert(static _ => (AtTip with { State = NodeState.Stopped }, Restarting)));

    [Theory]
    [InlineData(RpcPortStatus.Unknown, "nodeRpcUnknown")]
    [InlineData(RpcPortStatus.Responding, null)]
    public void Rpc_port_without_a_result_alerts_after_5_minutes(RpcPortStatus port, string? code)
    {
        NodeReport node = AtTip with { Kind = NodeKind.Engine, HasRpc = true, RpcPort = port };

        (int Second, string Code)? alert = FindFirstAlert(_ => (node, Idle));

        Assert.Equal(code, alert?.Code);
        Assert.Equal(300, alert?.Second ?? 300);
    }

    private static (NodeReport, RollingRestartReport?) During(string work) => work switch
    {
        "drain" => (Down, Drained),
        "pause" => (Down with { State = NodeState.Paused, IsSilent = true }, Idle),
        "rolling restart" => (Down, Restarting),
        _ => (Down with { HasStartupGrace = true, Head = null }, Idle),
    };

    private static (int Second, string Code)? FindFirstAlert(Func<int, (NodeReport, RollingRestartReport?)> observe)
    {
        MaintenanceTracker maintenance = new();
        IncidentTracker incidents = new(new HealthMonitorDocument());
        for (int second = 0; second < 3_600; second += 5)
        {
            (NodeReport node, RollingRestartReport? fleet) = observe(second);
            TimeSpan clock = TimeSpan.FromSeconds(second);
            HealthFinding?[] found =
            [
                NodeHealthRules.Evaluate(node, isChainLate: false),
                .. NodeStabilityRules.Evaluate(node, [node], Start + clock, isPaired: false),
                .. NodeServingRules.Evaluate(node, fleet),
                .. NodeObservationRules.Evaluate(node, Start + clock),
            ];
            List<Incident> changed =
                incidents.Update(maintenance.Apply(found.OfType<HealthFinding>(), [node], fleet, clock), Start + clock, clock);
            if (changed.Find(static i => i.Level > Severity.Notice) is { } alert) return (second, alert.Code);
        }

        return null;
    }
}
