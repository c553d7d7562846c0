using OpSync.Contracts.Monitoring;
using OpSync.Contracts.StateSync;
using OpSync.Modules.Health.Rules;
using OpSync.SiloKit;
using Xunit;

namespace OpSync.Grains.Tests.Modules.Health.Rules;

/// <summary>A state that a caller requested and no data source has is a notice. Any other problem is a warning.</summary>
public sealed class StateHealthRulesTests
{
    private static readonly DateTimeOffset Now = new(2026, 12, 1, 0, 0, 0, TimeSpan.Zero);

    private static readonly StateReport Stalled = new()
    {
        Block = TestChain.Right.IdAt(5),
        Root = TestChain.Right.HashAt(5),
        State = StateSyncState.Running,
        Text = "The reason.",
        PostedBy = ["a"],
        IsUnserved = true,
    };

    private static readonly StateReport Failed = Stalled with { State = StateSyncState.Failed, Ended = Now, PostedBy = ["b"] };

    [Fact]
    public void Unserved_states_are_one_notice_that_names_the_owners_that_have_not_withdrawn()
    {
        HealthFinding found = Assert.Single(Evaluate(Stalled, Failed));
        Assert.Equal((Conditions.StateUnavailable, TimeSpan.Zero), (found.Condition, found.GracePeriod));
        Assert.Equal("2 state syncs, posted by a and b, cannot finish. The reason.", found.Text);

        found = Assert.Single(Evaluate(Stalled, Failed with { PostedBy = [] }));
        Assert.Equal("The state sync at block 5, posted by a, cannot finish. The reason.", found.Text);
        Assert.Equal(ChainHealthRules.StallGracePeriod, found.GracePeriod);
    }

    [Fact]
    public void Fault_of_the_service_is_a_warning_that_names_the_owner_beside_the_notice_of_another()
    {
        HealthFinding[] found = Evaluate(Failed, Stalled with { IsUnserved = false });

        Assert.Equal(["stateStalled", "stateUnavailable"], found.Select(static f => f.Code));
        Assert.Equal("The state sync at block 5, posted by a, is stalled. The reason.", found[0].Text);
    }

    [Fact]
    public void Unserved_state_without_an_owner_is_a_warning() => Assert.Equal(
        ["stateStalled", "stateFailed"],
        Evaluate(Stalled with { PostedBy = null }, Failed with { PostedBy = null }).Select(static f => f.Code));

    private static HealthFinding[] Evaluate(params StateReport[] states) => [.. StateHealthRules.Evaluate(states, Now)];
}
