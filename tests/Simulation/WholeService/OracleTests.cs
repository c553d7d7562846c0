using System.Text.RegularExpressions;
using OpSync.Contracts.Nodes;
using OpSync.GrainSimulationKit.WholeService;
using OpSync.GrainSimulationKit.WholeService.Oracles;
using OpSync.SimulationKit.Fleet;
using OpSync.TestKit;
using static OpSync.GrainSimulationKit.WholeService.ServiceEventKind;

namespace OpSync.Simulation.WholeService;

/// <summary>What the oracles of the whole service skip, and how they count deadlines.</summary>
public sealed partial class OracleTests
{
    private static readonly ReplicaPlan Driven = new(NodeSetup.SoleDriver);

    public static TheoryData<string> LastingFaults => [.. AlertOracle.Expected.Keys.Select(static kind => $"{kind}")];

    /// <summary>Most drawn faults end before their deadline, and most presets end before the incidents resolve.</summary>
    [Long]
    [Theory]
    [MemberData(nameof(LastingFaults))]
    public void Lasting_fault_opens_its_own_incident_which_resolves_after_the_repair(string name)
    {
        ServiceEventKind kind = Enum.Parse<ServiceEventKind>(name);
        (int deadline, string[] codes) = AlertOracle.Expected[kind];
        int seconds = kind switch
        {
            GossipOutage => 660,
            SourceSlow => 450 + deadline + 60,   // it first has to fall far behind
            _ => deadline + 60,
        };
        ServiceWorld world = new(PlanFor(kind, seconds));
        string[] open = [];
        world.Scheduler.AfterAnyway(
            TimeSpan.FromSeconds(world.QuietSince - 1), () => open = [.. world.Instances[0].Warnings.Select(static w => w.Code)]);

        Assert.Equal("", string.Join('\n', world.Run()));
        Assert.Contains(open, code => codes.Contains(code));
        Assert.Empty(world.Instances[0].Warnings);
    }

    [Fact]
    public void Instance_that_cannot_start_after_a_brief_kill_is_reported_by_the_other()
    {
        ServiceEvent[] events = [new(30, StoreOutage, 200) { Instance = 1 }, new(35, Kill, 2) { Instance = 1 }];
        ServiceWorld world = new(new ServicePlan([Driven], events) { Deployment = Deployment.Pair, Seconds = 200 });

        Assert.Empty(world.Run());
        Assert.Contains(world.Instances[0].Warnings, static w => w.Code == "pairSilent");
    }

    [Fact]
    public void Exceptions_page_names_exactly_the_exemptions()
    {
        string page = File.ReadAllText(RepositoryRoot.Combine("docs", "internals", "exceptions.md"));

        IEnumerable<string> documented = ExemptionName().Matches(page).Select(static match => match.Groups[1].Value);

        Assert.Equal(Enum.GetNames<Exemption>().Order(StringComparer.Ordinal), documented.Order(StringComparer.Ordinal));
    }

    [Fact]
    public void Coverage_is_the_share_of_the_time_under_faults_without_an_exemption()
    {
        ServiceEvent[] events = [new(20, SlowClient, 10, Replica: 0), new(40, PortFailing, 30, Replica: 1)];
        ServiceWorld world = new(new ServicePlan([Driven, Driven], events) { Seconds = 90 });

        Assert.Empty(world.Run());
        Assert.Equal((1, 0.75), (world.Coverage.CheckedShare("G1"), world.Coverage.CheckedShare("G2")));
    }

    [Theory]
    [InlineData(1, true)]
    [InlineData(20, false)]
    public void State_that_is_only_briefly_right_keeps_its_deadline(int rightSeconds, bool fails)
    {
        const int WrongSeconds = 10;
        ServiceWorld world = new(new ServicePlan([Driven], []) { Seconds = 70 });
        foreach (int second in Enumerable.Range(5, 60).Where(s => s % (WrongSeconds + rightSeconds) < WrongSeconds))
        {
            world.Scheduler.AfterAnyway(
                TimeSpan.FromSeconds(second + 0.5), () => world.Violations.FailAfter(15, "G4", "it flaps", null, null));
        }

        Assert.Equal(fails, world.Run() is [{ Rule: "it flaps" }]);
    }

    [Fact]
    public void Warning_is_not_explained_by_the_fault_of_another_replica()
    {
        ServiceWorld world = new(new ServicePlan([Driven, Driven], [new(20, Crash, 60, Replica: 0)]) { Seconds = 70 });
        world.Scheduler.AfterAnyway(TimeSpan.FromSeconds(25), () => world.Replicas[1].Stop(lostBlocks: 0));

        Violation violation = Assert.Single(world.Run());

        Assert.Equal("nodeUnreachable has no cause", violation.Rule);
        Assert.StartsWith("replica-1", violation.Detail, StringComparison.Ordinal);
    }

    private static ServicePlan PlanFor(ServiceEventKind kind, int seconds)
    {
        ServiceEvent fault = new(60, kind, seconds, Replica: 0, Size: 1)
        {
            Instance = kind == Kill ? 1 : null,
            Source = kind is SourceFrozen or SourceSlow or SourceLosesL1 or SourceRestart ? 0 : null,
        };
        ReplicaPlan target = kind switch
        {
            DnsOutage or Unpublished => Driven with { Origin = ReplicaOrigin.Dns },
            DeadOpNode or ListedTwice => new ReplicaPlan(NodeSetup.Observe),
            _ => Driven,
        };

        // DNS omits a pod because it is not ready.
        ServiceEvent[] events = kind == Unpublished ? [fault, fault with { Kind = Crash, Seconds = 30 }] : [fault];
        return new ServicePlan([target, target], events)
        {
            Deployment = kind is Kill or Partition ? Deployment.Pair : Deployment.Cluster,
            OpNodes = kind == OpNodeRestart ? [OpNodeKind.OpNode] : [],
            HasSidecars = true,
            QuietAt = fault.End,
            Seconds = fault.End + 360,
        };
    }

    [GeneratedRegex(@"\(`([A-Z]\w+)`\)")]
    private static partial Regex ExemptionName();
}
