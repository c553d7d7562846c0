using OpSync.Sync.Ranges;

namespace OpSync.Sync.Tests.Ranges;

public sealed class RangeSyncMisbehaviorTests
{
    /// <summary>
    /// A malicious peer and an honest one share a range. The malicious peer has sent forged blocks for the lowest 8 of its
    /// heights.
    /// </summary>
    private static Script WithForgeries(TrustRank rank = TrustRank.Finalized)
    {
        Script script = new Script(10, 29, rank).Peers(10, "lying", "honest");
        foreach (ulong number in script.Open.Values.Where(o => o.Peer.Value == "lying")
            .Select(o => o.Item.Number).Order().Take(8).ToArray())
            script.Good(number, fork: 1, peer: "lying");
        return script;
    }

    private static void ProveLie(Script script)
    {
        for (ulong number = 29; script.Charges.Count == 0 && number >= 10; number--)
        {
            if (script.FindOpen(number, "honest") is not null) script.Good(number, peer: "honest");
            else if (script.FindOpen(number, "lying") is not null) script.Good(number, peer: "lying");
        }
    }

    [Fact]
    public void Proven_forgery_drops_all_blocks_from_only_that_sender_and_refetches_them_immediately()
    {
        Script script = WithForgeries();
        ProveLie(script);

        Assert.Single(script.Charges);
        Assert.Equal(8, script.Rejected.Count);
        Assert.Equal(8, script.Rejected.Distinct().Count());
        script.Peers(20, "lying", "honest");
        ulong[] holes = [.. script.Rejected.Select(b => b.Number)];
        Assert.All(holes, number => Assert.NotNull(script.FindOpen(number, "honest")));
    }

    [Fact]
    public void Senders_are_credited_only_for_verified_and_stored_blocks()
    {
        Script script = new Script(10, 12, TrustRank.Configured).Peers(10, "lying", "first", "second");
        FetchReply Reply(string peer, ulong number, ulong fork) =>
            new(0, new PeerKey(peer), number, FetchOutcome.Good, TestChain.Block(number, fork));
        script.Reply(Reply("lying", 11, 1), Reply("first", 11, 0), Reply("second", 11, 0), Reply("first", 12, 0));
        Assert.Contains(script.Promoted, b => b.Number == 11);
        Assert.Empty(script.Proven);   // the store does not have them yet

        script.Ack(11);
        Assert.Equal(["first", "second"], script.Proven.Select(static p => p.Value));
        script.Reply(Reply("lying", 11, 1), Reply("second", 11, 0));
        Assert.Equal(["first", "second", "second"], script.Proven.Select(static p => p.Value));
    }

    [Fact]
    public void Requests_in_flight_to_a_malicious_peer_are_canceled_and_sent_elsewhere()
    {
        Script script = new Script(10, 29).Peers(10, "lying", "honest");
        script.Peers(30, "lying", "honest");
        script.Good(29);
        ulong cursor = script.Status.Cursor!.Value;
        while (script.FindOpen(cursor, "lying") is null)
        {
            script.Good(cursor);
            cursor = script.Status.Cursor!.Value;
        }

        ulong[] atLiar =
            [.. script.Open.Values.Where(o => o.Peer.Value == "lying" && o.Item.Number < cursor).Select(o => o.Item.Number)];
        script.Good(cursor, fork: 1, peer: "lying");
        Assert.NotEmpty(atLiar);
        Assert.Equal(atLiar.Length, script.Cancelled.Count);
        Assert.All(script.Cancelled, c => Assert.Equal("lying", c.Peer.Value));
        Assert.All(atLiar, number => Assert.NotNull(script.FindOpen(number, "honest")));
    }

    [Fact]
    public void Unverified_block_from_a_penalized_peer_is_kept_if_an_honest_peer_also_sent_it()
    {
        Script script = new Script(10, 13).Peers(10, "lying", "honest");
        FetchReply Reply(string peer, ulong number, ulong fork) =>
            new(0, new PeerKey(peer), number, FetchOutcome.Good, TestChain.Block(number, fork));
        script.Reply(Reply("lying", 11, 0), Reply("honest", 11, 0), Reply("lying", 10, 1));
        script.Good(13).Reply(Reply("lying", 12, 1));

        Assert.Equal("lying", Assert.Single(script.Charges).Peer.Value);
        Assert.Equal([12UL, 10UL], script.Rejected.Select(b => b.Number));
        script.Good(12);
        Assert.Contains(script.Promoted, b => b.Number == 11);
    }

    [Fact]
    public void Malicious_peer_is_not_queried_during_its_cooldown_even_if_it_is_the_only_peer()
    {
        Script script = WithForgeries();
        ProveLie(script);
        int asked = script.Asked.Count(a => a.Peer.Value == "lying");
        script.Peers("lying");
        script.Wait(RangeSyncOptions.MisbehaviorCooldown - TimeSpan.FromTicks(1));
        Assert.Equal(asked, script.Asked.Count(a => a.Peer.Value == "lying"));
        script.Wait(TimeSpan.FromTicks(1));
        Assert.True(script.Asked.Count(a => a.Peer.Value == "lying") > asked);
    }

    [Fact]
    public void Late_block_from_a_malicious_peer_is_dropped_unless_it_verifies_immediately()
    {
        Script script = WithForgeries();
        ProveLie(script);
        ulong cursor = script.Status.Cursor!.Value;
        script.Rejected.Clear();
        script.Reply(new FetchReply(0, new PeerKey("lying"), cursor - 1, FetchOutcome.Good, TestChain.Block(cursor - 1, 1)));
        Assert.Equal([cursor - 1], script.Rejected.Select(b => b.Number));
        Assert.Single(script.Charges);
        script.Reply(new FetchReply(0, new PeerKey("lying"), cursor, FetchOutcome.Good, TestChain.Block(cursor)));
        Assert.Contains(script.Promoted, b => b.Number == cursor);
    }

    [Fact]
    public void Peer_that_conflicts_with_a_caller_anchor_gets_a_cooldown_but_no_penalty()
    {
        Script script = WithForgeries(TrustRank.Caller);
        for (ulong number = 29; script.Rejected.Count == 0; number--)
        {
            if (script.FindOpen(number) is not null) script.Good(number);
        }

        int asked = script.Asked.Count(a => a.Peer.Value == "lying");
        Assert.Equal(8, script.Rejected.Count);
        script.Peers("lying");
        script.Wait(RangeSyncOptions.MismatchCooldown - TimeSpan.FromTicks(1));
        Assert.Equal(asked, script.Asked.Count(a => a.Peer.Value == "lying"));
        script.Wait(TimeSpan.FromTicks(1));
        Assert.True(script.Asked.Count(a => a.Peer.Value == "lying") > asked);
        Assert.Empty(script.Charges);
    }

    [Theory]
    [InlineData(TrustRank.Caller, 60, 0)]
    [InlineData(TrustRank.Signed, 60, 1)]
    [InlineData(TrustRank.Configured, 60, 1)]
    [InlineData(TrustRank.Safe, 60, 1)]
    [InlineData(TrustRank.Finalized, 600, 1)]
    public void Peer_that_resends_a_conflicting_block_gets_a_new_cooldown_and_at_most_one_penalty(
        TrustRank rank, int restSeconds, int charges)
    {
        Script script = new Script(10, 12, rank).Peers(1, "honest").Good(12).Peers(1, "lying");
        for (int round = 0; round < 3; round++)
        {
            script.Good(11, fork: 1, peer: "lying").Wait(TimeSpan.FromSeconds(restSeconds) - TimeSpan.FromTicks(1));
            Assert.Null(script.FindOpen(11, "lying"));
            for (int i = 0; i < 10 && script.FindOpen(11, "lying") is null; i++) script.Wait(TimeSpan.FromSeconds(10));
        }

        Assert.Equal(charges, script.Charges.Count);
    }
}
