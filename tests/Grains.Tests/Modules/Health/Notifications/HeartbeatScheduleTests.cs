using OpSync.Contracts.Heads;
using OpSync.Contracts.Nodes;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.Storing;
using OpSync.Modules.Health.Notifications;
using OpSync.Modules.Health.Rules;
using OpSync.SiloKit;
using Xunit;

namespace OpSync.Grains.Tests.Modules.Health.Notifications;

/// <summary>Heartbeats are sent once a minute, and only while the service is working.</summary>
public sealed class HeartbeatScheduleTests
{
    private static readonly HeadsReport Live = HeadsReport.Of(TestChain.Id, 1, FollowState.Live);

    private static readonly ChainSnapshot Works = new(TestChain.Right.Spec)
    {
        Chain = new ChainReport(TestChain.Id, [], [], [], [], [], []),
        Heads = Live,
        Store = new StoreReport(),
    };

    /// <summary>Different ways in which a chain can fail to be served.</summary>
    public static TheoryData<string> Failures => ["chain", "heads", "store", "disk", "silence", "nodes"];

    [Fact]
    public void Sixty_heartbeats_are_due_per_hour_when_checked_every_7_seconds()
    {
        HeartbeatSchedule pulse = new();
        TimeSpan hour = TimeSpan.FromHours(1);
        int beats = 0;
        for (TimeSpan at = TimeSpan.FromSeconds(7); at < hour; at += TimeSpan.FromSeconds(7))
            beats += pulse.IsDue([Works], at) ? 1 : 0;
        Assert.Equal(60, beats);
    }

    [Theory, MemberData(nameof(Failures))]
    public void Heartbeats_stop_while_no_chain_works_and_resume_as_soon_as_one_does(string failure)
    {
        HeartbeatSchedule pulse = new();
        ChainSnapshot fails = failure switch
        {
            "chain" => Works with { Chain = null },
            "heads" => Works with { Heads = null },
            "store" => Works with { Store = null },
            "disk" => Works with { Store = new StoreReport { Problem = "The disk is full." } },
            "silence" => Works with { Heads = Live with { State = FollowState.Behind } },
            _ => Works with { Nodes = [NodeOf("a", NodeState.Unreachable), NodeOf("b", NodeState.Refusing)] },
        };
        Assert.False(pulse.IsDue([fails], TimeSpan.Zero));
        Assert.True(pulse.IsDue([fails, Works], TimeSpan.FromSeconds(5)));
        Assert.False(pulse.IsDue([fails], TimeSpan.FromHours(1)));
        Assert.True(pulse.IsDue([Works], TimeSpan.FromHours(2)));
        Assert.False(pulse.IsDue([Works], TimeSpan.FromHours(2) + TimeSpan.FromSeconds(59)));
    }

    [Fact]
    public void Heartbeats_continue_while_one_of_two_nodes_is_unreachable_or_the_chain_is_catching_up()
    {
        Assert.True(new HeartbeatSchedule().IsDue(
            [Works with { Nodes = [NodeOf("a", NodeState.Unreachable), NodeOf("b", NodeState.AtTip)] }], TimeSpan.Zero));
        Assert.True(new HeartbeatSchedule().IsDue(
            [
                Works with
                {
                    Heads = Live with { State = FollowState.Behind, Missing = 9 },
                    Ranges =
                    [
                        new() { ChainId = TestChain.Id, First = 1, Last = 9, State = RangeState.Running, BlocksPerSecond = 2 },
                    ],
                },
            ],
            TimeSpan.Zero));
    }

    private static NodeReport NodeOf(string name, NodeState state) =>
        new() { Name = name, ChainId = TestChain.Id, Address = "http://a", State = state };
}
