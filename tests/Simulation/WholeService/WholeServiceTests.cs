using OpSync.Contracts.Nodes;
using OpSync.SimulationKit;
using OpSync.TestKit;
using static OpSync.Simulation.WholeService.ServiceEventKind;

namespace OpSync.Simulation.WholeService;

/// <summary>One instance with its replicas, a load balancer and an operator, checked against the guarantees.</summary>
public sealed class WholeServiceTests
{
    private static readonly ReplicaPlan Observed = new(NodeSetup.Observe), Driven = new(NodeSetup.SoleDriver);

    /// <summary>Combinations that broke a guarantee in 0.4.0. They are explicit, because a seed's meaning changes.</summary>
    private static readonly Dictionary<string, ServicePlan> Regressions = new()
    {
        ["reorg of all observed replicas"] = Short(
            [Observed, Observed], new ServiceEvent(130, ServiceEventKind.Reorg, 0, Size: 1)),
        ["stall beside the source"] = Short([Driven, Driven], new ServiceEvent(60, Pause, 120)) with { ListsSource = true },
        ["restart of the last replica"] = Short(
            [Driven, Driven], new ServiceEvent(50, Drain, 200, Replica: 1), new ServiceEvent(60, RollingRestart, 150)) with
        {
            ListsSource = true,
        },
        ["lost Engine API beside a stale replica"] = Short(
            [new(Driver: null), Driven], new ServiceEvent(30, Pause, 220, Replica: 1), new ServiceEvent(100, EngineLost, 140, 0)),
        ["failing port"] = Short([Driven, Driven], new ServiceEvent(60, PortFailing, 120, Replica: 0)),
        ["all ports hanging"] = Short([Driven, Driven], new ServiceEvent(60, PortHanging, 120)),
        ["slow client"] = Short([Driven, Driven], new ServiceEvent(60, SlowClient, 150, Replica: 0)),
        ["restart of a drained replica"] = Short([Driven, Driven], new ServiceEvent(60, Maintenance, 150, 0, Size: 1)),
        ["restart of a paused replica"] = Short([Observed, Observed], new ServiceEvent(60, Maintenance, 150, 0, Size: 0)),
        ["catch-up behind a cache"] = new([Driven with { IsCached = true }, Driven], [new(60, Restore, 20, 0, Size: 900)]),
    };

    public static TheoryData<string> RegressionNames => [.. Regressions.Keys];

    [Fact]
    public void Guarantees_hold_for_a_few_seeds() => AssertNone(SeedRun.Faults(first: 0, count: 2, RunSeed));

    [Long]
    [Fact]
    public void Guarantees_hold_whatever_the_seed() => AssertNone(SeedRun.Play(usual: 40, RunSeed));

    [Theory]
    [MemberData(nameof(RegressionNames))]
    public void Known_combination_keeps_the_guarantees(string name) => AssertNone(FailureReport.Of(Regressions[name]) ?? "");

    /// <summary>Without finalized blocks and restarted replicas, two oracles would have nothing to check.</summary>
    [Fact]
    public void Run_is_reproducible_and_exercises_finality_and_rolling_restarts()
    {
        ServicePlan plan = new([Driven, new(Driver: null)], [new(60, RollingRestart, 300), new(400, ServiceRestart, 5)])
        {
            Seconds = 1_500,
        };
        ServiceWorld first = new(plan), second = new(plan);

        Assert.Empty(first.Run());
        second.Run();

        Assert.Equal(first.Scheduler.Steps, second.Scheduler.Steps);
        Assert.Equal(2, first.Operator.ScriptsRun);
        Assert.InRange(first.Oracles.HighestFinalized, 1UL, first.Chain.Finalized.Number);
    }

    [Fact]
    public void Maintenance_that_overruns_opens_an_incident()
    {
        ServicePlan plan = new([Driven, Driven], [new(60, Maintenance, 3_000, 0, Size: 1)]) { Seconds = 1_950 };
        ServiceWorld world = new(plan);

        Violation alert = Assert.Single(world.Run(), static v => v.Guarantee == "G10");

        Assert.InRange(alert.At, 1_860, 1_950);
        Assert.Contains("nodeUnreachable", alert.Text, StringComparison.Ordinal);
    }

    private static ServicePlan Short(ReplicaPlan[] replicas, params ServiceEvent[] events) =>
        new(replicas, events) { Seconds = 300 };

    private static string? RunSeed(int seed) => FailureReport.Of(ServicePlan.FromSeed(seed));

    private static void AssertNone(string failures) => Assert.True(failures.Length == 0, failures);
}
