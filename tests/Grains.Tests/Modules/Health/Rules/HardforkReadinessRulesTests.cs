using OpSync.Codec.OpStack;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Modules.Health.Rules;
using Xunit;

namespace OpSync.Grains.Tests.Modules.Health.Rules;

/// <summary>Which nodes must be upgraded before the chain's next hardfork.</summary>
public sealed class HardforkReadinessRulesTests
{
    private static readonly ulong Lagoon = Networks.OpMainnet.Forks[Fork.Lagoon]!.Value;

    [Fact]
    public void Nodes_that_do_not_know_the_next_hardfork_are_listed_in_one_problem()
    {
        NodeReport[] fleet = [.. Enumerable.Range(1, 40).Select(
            static n => Node($"replica-{n}", n is 7 or 9 or 12 ? [1] : [1, Lagoon]))];
        HealthFinding found = Evaluate(fleet, daysBefore: 14)!;
        Assert.Equal((Severity.Warning, "forkUnknown"), (found.Level, found.Code));
        Assert.Equal(
            "Lagoon activates in 14 days. 37 of 40 nodes are ready; replica-7, replica-9 and replica-12 are not.",
            found.Text);
        Assert.Equal(Severity.Critical, Evaluate(fleet, daysBefore: 1)!.Level);
        Assert.Null(Evaluate(fleet, daysBefore: 60));
        Assert.Null(Evaluate(fleet, daysBefore: -1));
        Assert.Null(Evaluate([Node("replica-1", [Lagoon])], daysBefore: 1));
    }

    [Fact]
    public void Nodes_that_do_not_report_their_hardforks_cause_a_notice()
    {
        HealthFinding found = Evaluate([Node("replica-1", [Lagoon]), Node("replica-2", null)], daysBefore: 14)!;
        Assert.Equal((Severity.Notice, "forkUnasked"), (found.Level, found.Code));
        Assert.Contains("readiness of replica-2 is unknown", found.Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("reth 2.10.0", null, true, "forkUntold")]        // its RPC does not support eth_config
    [InlineData("reth 2.10.0", 1ul, true, "forkUnknown")]
    [InlineData("Geth v1.101702.2", 1ul, false, "forkUntold")]   // lists only L1 hardforks
    [InlineData("Geth v1.101702.2", null, false, "forkUnasked")]
    public void Unlisted_hardfork_is_conclusive_only_if_the_client_lists_OP_Stack_hardforks(
        string version, ulong? known, bool hasRpc, string expected)
    {
        NodeReport node = Node("replica-1", known is { } one ? [one] : null) with { Version = version, HasRpc = hasRpc };
        Assert.Equal(expected, Evaluate([node], daysBefore: 14)!.Code);
    }

    [Fact]
    public void Hardfork_announced_only_on_L1_is_also_reported()
    {
        ulong time = Lagoon - 86_400;
        NodeReport node = Node("replica-1", [1, Lagoon, time]) with { Announced = [new AnnouncedUpgrade("Everest", time)] };
        Assert.Null(Evaluate([node], daysBefore: 14));
        Assert.Equal(
            "Everest activates in 13 days. 1 of 2 nodes are ready; replica-2 is not.",
            Evaluate([node, Node("replica-2", [1, Lagoon])], daysBefore: 14)!.Text);
    }

    [Theory]
    [InlineData(-60 * 24 + 20, 60, Severity.Critical)]   // postponed by 2 months; the node's old time is 20 h away
    [InlineData(-24, 14, Severity.Warning)]
    [InlineData(90 * 24, 1, Severity.Critical)]          // the node's time is later, so it misses the chain's
    [InlineData(20 + 24, -1, Severity.Critical)]         // canceled: the chain has no further hardfork
    public void Node_with_another_hardfork_time_is_named_with_that_time(int hoursOff, int daysBefore, Severity level)
    {
        ulong own = (ulong)((long)Lagoon + hoursOff * 3_600L);
        HealthFinding found = Evaluate([Node("replica-1", [1, Lagoon]), Node("replica-2", [1, own])], daysBefore)!;
        Assert.Equal(("forkTimeMismatch", level), (found.Code, found.Level));
        Assert.Matches($@"^replica-2 plans a hardfork at [-\d]+ [:\d]+ UTC \({own}\)\. The chain", found.Text);
    }

    [Theory]
    [InlineData(false, "forkUnknown")]
    [InlineData(true, "forkTimeMismatch")]
    public void Open_incident_stays_critical_after_the_hardfork_time_until_the_node_is_fixed(bool hasOwnTime, string code)
    {
        DateTimeOffset fork = DateTimeOffset.FromUnixTimeSeconds((long)Lagoon);
        Incident[] open = [new() { Id = 1, Code = code, ChainId = 10, Text = "", Began = fork.AddDays(-3) }];
        HealthFinding? found = After(hasOwnTime ? [1, Lagoon - 100] : [1]);
        Assert.Equal((code, Severity.Critical), (found?.Code, found?.Level));
        Assert.Null(After([1, Lagoon]));

        HealthFinding? After(ulong[] times) =>
            HardforkReadinessRules.Evaluate(Networks.OpMainnet, [Node("n", times)], fork.AddHours(1), open).SingleOrDefault();
    }

    [Fact]
    public void Extra_hardfork_times_of_a_node_are_not_reported_if_90_days_away_or_ulong_MaxValue() =>
        Assert.Null(Evaluate([Node("replica-1", [Lagoon, Lagoon + 90 * 86_400, ulong.MaxValue])], daysBefore: 1));

    private static HealthFinding? Evaluate(NodeReport[] nodes, int daysBefore) => HardforkReadinessRules.Evaluate(
        Networks.OpMainnet, nodes, DateTimeOffset.FromUnixTimeSeconds((long)Lagoon).AddDays(-daysBefore)).SingleOrDefault();

    private static NodeReport Node(string name, ulong[]? forks) => new()
    {
        Name = name,
        ChainId = 10,
        Address = "http://n:8551",
        State = NodeState.AtTip,
        Head = Networks.OpMainnet.Genesis,
        ForkTimes = forks,
    };
}
