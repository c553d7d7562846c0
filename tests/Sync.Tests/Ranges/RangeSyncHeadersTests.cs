using OpSync.Codec.Primitives;
using OpSync.Sync.Peers;
using OpSync.Sync.Ranges;

namespace OpSync.Sync.Tests.Ranges;

public class RangeSyncHeadersTests
{
    private static readonly RangeSyncOptions Options = new();

    [Fact]
    public void Blocks_with_hashes_known_from_headers_are_promoted_in_any_order_and_the_cursor_skips_them()
    {
        Script script = new Script(1, 20).Peers("a");
        script.Step(Known(19, 19));

        foreach (ulong number in (ulong[])[5, 1, 12]) script.Good(number);

        Assert.Equal([5, 1, 12], script.Promoted.Select(p => p.Number));
        Assert.Equal(20UL, script.Status.Cursor);

        for (ulong number = 20; number > 12; number--) script.Good(number);
        Assert.Equal(11UL, script.Status.Cursor);
        for (ulong number = 11; number > 1; number--)
        {
            if (number != 5) script.Good(number);
        }

        Assert.Null(script.Status.Cursor);
        Assert.Empty(script.Rejected);
        script.Ack([.. Enumerable.Range(1, 20).Select(i => (ulong)i)]);
        Assert.Equal((RangeResult.Complete, 20UL), (script.Core.Result, script.Status.Stored));
    }

    [Fact]
    public void Wrong_block_at_any_height_with_a_known_hash_is_penalized_immediately()
    {
        Script script = new Script(1, 20).Peers("a", "b");
        script.Step(Known(19, 19));
        string malicious = script.WhoWasAsked(3)[0];

        script.Good(3, fork: 9);

        MisbehaviorReport charge = Assert.Single(script.Charges);
        Assert.Equal((malicious, TestChain.Hash(3, 9), TestChain.Hash(3)), (charge.Peer.Value, charge.Sent.Hash, charge.Trusted));
        Assert.Equal([new BlockId(3, TestChain.Hash(3, 9))], script.Rejected);
        Assert.Equal(2, script.WhoWasAsked(3).Distinct().Count());
    }

    [Fact]
    public void Headers_under_a_caller_anchor_reject_a_block_without_a_penalty()
    {
        Script script = new Script(1, 20, TrustRank.Caller).Peers("a", "b");
        script.Step(Known(19, 19)).Good(3, fork: 9);

        Assert.Single(script.Rejected);
        Assert.Empty(script.Charges);
    }

    [Fact]
    public void Quarantined_blocks_are_verified_when_headers_arrive()
    {
        Script script = new Script(1, 20).Peers("a", "b");
        script.Good(7).Good(8, fork: 9);
        string malicious = script.WhoWasAsked(8)[0];
        Assert.Empty(script.Promoted);

        script.Step(Known(19, 19));

        Assert.Equal(7UL, Assert.Single(script.Promoted).Number);
        Assert.Equal(malicious, Assert.Single(script.Charges).Peer.Value);
        Assert.Equal(1_000, script.Status.QuarantinedBytes);
    }

    [Fact]
    public void Blocks_below_the_cursor_are_counted_once_when_the_store_reports_them_as_a_run()
    {
        Script script = new Script(1, 20).Peers("a");
        script.Step(Known(19, 19)).Good(5).Good(6).Good(7).Ack(5, 6);
        Assert.Equal(2UL, script.Status.Stored);

        // Block 7 is not acknowledged yet, but the store already reports it.
        script.Step(new RangeEvent.RunStored(TestChain.Island(4, 7)));
        for (ulong number = 20; number > 7; number--) script.Good(number);

        Assert.Equal(3UL, script.Status.Cursor);
        Assert.Equal(4UL, script.Status.Stored);
        script.Ack(7);
        Assert.Equal(4UL, script.Status.Stored);
        for (ulong number = 3; number > 0; number--) script.Good(number);
        script.Ack([.. Enumerable.Range(1, 20).Select(i => (ulong)i)]);
        Assert.Equal(
            (RangeResult.Complete, 20UL, 0L), (script.Core.Result, script.Status.Stored, script.Status.QuarantinedBytes));
    }

    [Fact]
    public void Lost_promotion_below_the_cursor_is_repeated_and_fetched_again()
    {
        Script script = new Script(1, 20).Peers("a", "b");
        script.Step(Known(19, 19)).Good(5);
        script.Wait(Options.PromoteRepeat);
        Assert.Equal([5, 5], script.Promoted.Select(p => p.Number));

        script.Answer(5, PromoteOutcome.Missing).Good(5);

        Assert.Equal([5, 5, 5], script.Promoted.Select(p => p.Number));
    }

    [Fact]
    public void Duplicate_of_a_promoted_block_leaves_the_quarantine_once_the_block_is_durable()
    {
        Script script = new Script(1, 20).Peers("a", "b");
        script.Step(Known(19, 19)).Good(5);
        script.Reply(new FetchReply(0, new PeerKey("b"), 5, FetchOutcome.Good, TestChain.Block(5)));
        Assert.Empty(script.Rejected);

        script.Ack(5);

        Assert.Equal([new BlockId(5, TestChain.Hash(5))], script.Rejected);
    }

    [Fact]
    public void Known_hashes_that_extend_beyond_both_ends_of_the_range_still_verify_blocks_inside_it()
    {
        Script script = new Script(10, 20).Peers("a");
        script.Good(20)
            .Step(new RangeEvent.HashesKnown(25, [.. Enumerable.Range(0, 26).Select(i => TestChain.Hash(25 - (ulong)i))]));

        script.Good(15);

        Assert.Equal([20, 15], script.Promoted.Select(p => p.Number));
    }

    [Fact]
    public void Known_hashes_are_bounded_and_dropped_as_the_window_slides()
    {
        KnownHashes known = new();
        known.Set(KnownHashes.AheadMax, TestChain.Hash(1));
        Assert.True(known.IsEmpty);
        known.Set(KnownHashes.AheadMax - 1, TestChain.Hash(1));
        known.Set(700, TestChain.Hash(2));
        Assert.True(known.TryGet(700, out Hash32 hash));
        Assert.Equal(TestChain.Hash(2), hash);
        Assert.False(known.TryGet(701, out _));

        known.Slide(1_024);
        Assert.False(known.TryGet(700, out _));
        known.Set(700, TestChain.Hash(2));
        Assert.False(known.TryGet(700, out _));
        known.Slide(KnownHashes.AheadMax + 1_024);
        Assert.True(known.IsEmpty);
    }

    private static RangeEvent.HashesKnown Known(ulong top, int count) =>
        new(top, [.. Enumerable.Range(0, count).Select(i => TestChain.Hash(top - (ulong)i))]);
}
