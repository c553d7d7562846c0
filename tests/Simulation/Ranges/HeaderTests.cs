using OpSync.Contracts.Ranges;
using static OpSync.Simulation.Service;

namespace OpSync.Simulation.Ranges;

/// <summary>Ranges with peers that give headers.</summary>
public sealed class HeaderTests
{
    private const ulong First = 300, Last = 999;

    private static readonly PeerPlan s_headers = Honest("headers") with { HeadersMax = 1_024, Lacks = static _ => true };

    [Fact]
    public void Everything_below_a_height_that_nobody_gives_is_stored_all_the_same()
    {
        World world = Start(s_headers with { Lacks = static n => n == Last - 10 });
        string range = world.Post(Wish(First, Last));

        RangeReport report = world.Until(range, static r => r.Stored == Last - First);

        Assert.Equal((RangeState.Running, Last - 10, (long)(Last - First)), (report.State, report.Cursor, report.HeadersLinked));
        world.Holds(First, Last - 11);
        world.Add(Honest());
        world.Completes(range);
    }

    /// <summary>The anchor's own height is decided by its hash, every other one by the headers: the first lies suffice.</summary>
    [Fact]
    public void Liar_is_charged_for_its_first_body_wherever_it_is()
    {
        World world = Start(s_headers);
        string range = world.Post(Wish(First, Last, TrustRank.Finalized));
        world.Until(range, static r => r.HeadersLinked == (long)(Last - First));

        world.Add(Forked("liar") with { HoldsTo = Last - 1 });

        world.Until(() => world.Peer("liar").Rejected > 0);
        Assert.Empty(world.Store().Appended);
        world.Add(Honest());
        world.Completes(range);
        Assert.Equal(0, world.Peer("headers").Rejected);
    }

    [Theory]
    [InlineData(PeerBehavior.Honest, 1)]
    [InlineData(PeerBehavior.Fork, 1_024)]
    [InlineData(PeerBehavior.Silent, 1_024)]
    public void Source_that_gives_hardly_any_headers_is_not_asked_in_a_loop_and_another_takes_its_place(
        PeerBehavior manner, int most)
    {
        World world = Start(s_headers with { Name = "poor", Manner = manner, HeadersMax = most });
        string range = world.Post(Wish(First, Last));
        world.Pass(10);
        Assert.InRange(world.Record("poor").Questions.Count, 1, 10);

        world.Add(s_headers);

        world.Until(range, static r => r.HeadersLinked == (long)(Last - First));
    }

    [Fact]
    public void Killed_silo_goes_on_with_headers_and_the_blocks_that_lie_scattered()
    {
        World world = Start(s_headers with { Lacks = static n => n % 50 == 0 });
        string range = world.Post(Wish(First, Last));
        world.Until(range, static r => r.Stored == Last - First + 1 - 14);

        world.Restart();
        world.Add(Honest());
        world.Completes(range);

        world.Holds(First, Last);
        Assert.All(world.Record("honest").Asked.Keys, static a => Assert.Equal(0UL, a.Number % 50));
    }
}
