using OpSync.Contracts.Ranges;
using static OpSync.Simulation.Service;

namespace OpSync.Simulation.Ranges;

/// <summary>Tests ranges with peers that serve headers.</summary>
public sealed class HeaderTests
{
    private const ulong First = 300, Last = 999;

    private static readonly PeerPlan Headers = Honest("headers") with { HeadersMax = 1_024, Lacks = static _ => true };

    [Fact]
    public void Blocks_below_an_unavailable_height_are_still_stored()
    {
        GrainWorld world = Start(Headers with { Lacks = static n => n == Last - 10 });
        string range = world.Post(NewRangePost(First, Last));

        RangeReport report = world.Until(range, static r => r.Stored == Last - First);

        Assert.Equal((RangeState.Running, Last - 10, (long)(Last - First)), (report.State, report.Cursor, report.HeadersLinked));
        world.Holds(First, Last - 11);
        world.Add(Honest());
        world.Completes(range);
    }

    /// <summary>
    /// The anchor hash verifies its own height and headers verify all others, so the first invalid bodies are enough.
    /// </summary>
    [Fact]
    public void Malicious_peer_is_penalized_for_its_first_invalid_body_at_any_height()
    {
        GrainWorld world = Start(Headers);
        string range = world.Post(NewRangePost(First, Last, TrustRank.Finalized));
        world.Until(range, static r => r.HeadersLinked == (long)(Last - First));

        world.Add(Forked("lying") with { HoldsTo = Last - 1 });

        world.Until(() => world.Peer("lying").Rejected > 0);
        Assert.Empty(world.Store().Appended);
        world.Add(Honest());
        world.Completes(range);
        Assert.Equal(0, world.Peer("headers").Rejected);
    }

    [Theory]
    [InlineData(PeerBehavior.Honest, 1)]
    [InlineData(PeerBehavior.Fork, 1_024)]
    [InlineData(PeerBehavior.Silent, 1_024)]
    internal void Peer_that_serves_few_wrong_or_no_headers_gets_at_most_10_requests_in_10_s_and_is_replaced(
        PeerBehavior manner, int most)
    {
        GrainWorld world = Start(Headers with { Name = "poor", Manner = manner, HeadersMax = most });
        string range = world.Post(NewRangePost(First, Last));
        world.Pass(10);
        Assert.InRange(world.Record("poor").Questions.Count, 1, 10);

        world.Add(Headers);

        world.Until(range, static r => r.HeadersLinked == (long)(Last - First));
    }

    [Fact]
    public void Blocks_stop_waiting_for_their_headers_after_a_short_response()
    {
        PeerPlan poor = Headers with { HeadersMax = 1, Lacks = static n => n == Last - 1 };
        GrainWorld world = Start(poor with { Name = "a" }, poor with { Name = "b" });
        world.Pass(5);

        world.Post(NewRangePost(First, Last));
        world.Pass(0.8);

        Assert.Contains(world.Record("a").Asked.Keys.Concat(world.Record("b").Asked.Keys), static a => a.Number < Last - 40);
    }

    [Fact]
    public void Range_with_gaps_in_its_stored_blocks_fetches_only_the_missing_ones_after_a_restart()
    {
        GrainWorld world = Start(Headers with { Lacks = static n => n % 50 == 0 });
        string range = world.Post(NewRangePost(First, Last));
        world.Until(range, static r => r.Stored == Last - First + 1 - 14);

        world.Restart();
        world.Add(Honest());
        world.Completes(range);

        world.Holds(First, Last);
        Assert.All(world.Record("honest").Asked.Keys, static a => Assert.Equal(0UL, a.Number % 50));
    }
}
