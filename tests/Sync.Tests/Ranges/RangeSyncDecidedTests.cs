using OpSync.Sync.Ranges;

namespace OpSync.Sync.Tests.Ranges;

/// <summary>
/// Tests blocks whose hash was known at request time. They reach the store writer before the range is notified.
/// </summary>
public class RangeSyncDecidedTests
{
    [Fact]
    public void Block_request_carries_a_trusted_hash_only_for_heights_known_from_headers()
    {
        Script script = new Script(1, 20).Step(Known(19, 9)).Peers("a");

        Assert.Equal(
            (TestChain.Hash(11), default, default), (Ask(script, 11).Trusted, Ask(script, 10).Trusted, Ask(script, 20).Trusted));
    }

    [Fact]
    public void Queued_block_is_linked_without_a_promotion_and_counts_once_it_is_durable()
    {
        Script script = new Script(1, 3).Step(Known(2, 2)).Peers("a");

        Queued(script, 1, 2);
        script.Good(3);

        Assert.Equal((null, 0UL), (script.Status.Cursor, script.Status.Stored));
        script.Ack(1, 2, 3);
        Assert.Equal((RangeResult.Complete, 3UL), (script.Core.Result, script.Status.Stored));
        Assert.Equal(3UL, Assert.Single(script.Promoted).Number);
        Assert.Empty(script.Rejected);
    }

    [Fact]
    public void Store_acknowledgment_that_precedes_the_response_counts_once_the_response_arrives()
    {
        Script script = new Script(1, 3).Step(Known(2, 2)).Peers("a").Good(3).Ack(2);
        Assert.Equal(0UL, script.Status.Stored);

        Queued(script, 2, 1);

        Assert.Equal(1UL, script.Status.Stored);
        Assert.Equal(RangeResult.Complete, script.Ack(1, 3).Core.Result);
        Assert.Equal(3UL, Assert.Single(script.Promoted).Number);
    }

    [Fact]
    public void Queued_block_that_is_never_acknowledged_is_promoted_and_fetched_again_if_it_is_lost()
    {
        Script script = new Script(1, 3).Step(Known(2, 2)).Peers("a", "b");
        Queued(script, 2);

        // The height's quarantine may be on a different silo than the store writer that has the block, and the commit takes time.
        TimeSpan repeat = new RangeSyncOptions().PromoteRepeat;
        for (int i = 1; i <= 5; i++)
        {
            Assert.Null(script.FindOpen(2));
            script.Wait(repeat);
            Assert.Equal(i, script.Promoted.Count);
            script.Answer(2, PromoteOutcome.Missing);
        }

        Assert.Equal(TestChain.Hash(2), script.FindOpen(2)!.Value.Item.Trusted);
        Queued(script, 2, 1);
        Assert.Equal(RangeResult.Complete, script.Good(3).Ack(1, 2, 3).Core.Result);
    }

    [Fact]
    public void Block_that_its_writer_reports_is_promoted_again_only_once_the_reports_stop()
    {
        Script script = new Script(1, 3).Step(Known(2, 2)).Peers("a");
        Queued(script, 2);

        for (int i = 0; i < 30; i++) script.Wait(TimeSpan.FromSeconds(1)).Step(new RangeEvent.StoreQueued([2, 9], false));
        Assert.Empty(script.Promoted);

        script.Wait(new RangeSyncOptions().PromoteRepeat);
        Assert.Equal(2UL, Assert.Single(script.Promoted).Number);
    }

    [Fact]
    public void Reported_block_is_fetched_again_as_soon_as_a_silo_is_lost()
    {
        Script script = new Script(1, 3).Step(Known(2, 2)).Peers("a");
        Queued(script, 2);

        script.Step(new RangeEvent.StoreQueued([2], false)).Step(new RangeEvent.SiloLost());

        Assert.Single(script.Promoted);
        Assert.NotNull(script.Answer(2, PromoteOutcome.Missing).FindOpen(2));
    }

    [Fact]
    public void Block_that_its_writer_releases_is_fetched_again_immediately()
    {
        Script script = new Script(1, 3).Step(Known(2, 2)).Peers("a");
        Queued(script, 1, 2);

        script.Ack(1).Step(new RangeEvent.StoreQueued([1, 2], IsReleased: true));

        Assert.Equal(TestChain.Hash(2), Ask(script, 2).Trusted);
        Assert.Null(script.FindOpen(1));
    }

    [Fact]
    public void Block_queued_for_storage_evicts_lower_unverified_blocks_when_the_window_is_full()
    {
        Script script = new(Script.Target(1, 10), new RangeSyncOptions { HedgeShareMax = 0, WindowBytesMax = 1 << 20 });
        script.Step(Known(9, 2)).Peers("a").Good(2, size: 600_000);
        Assert.Equal(600_000, script.Status.QuarantinedBytes);

        script.Reply(script.Take(9, FetchOutcome.Good, TestChain.Block(9, size: 900_000)) with { IsQueued = true });

        Assert.Equal((10UL, 900_000), (script.Status.Cursor, script.Status.QuarantinedBytes));
        Assert.Equal(2UL, Assert.Single(script.Rejected).Number);
    }

    [Fact]
    public void Queued_block_from_an_unknown_request_is_linked_and_promoted_like_any_other()
    {
        Script script = new Script(1, 3).Peers("a");

        script.Reply(new FetchReply(0, new PeerKey("a"), 1, FetchOutcome.Good, TestChain.Block(1), IsQueued: true))
            .Good(3).Good(2);

        Assert.Equal([3, 2, 1], script.Promoted.Select(p => p.Number));
    }

    private static BlockRequest Ask(Script script, ulong number) => script.FindOpen(number)!.Value.Item;

    private static void Queued(Script script, params ulong[] numbers)
    {
        foreach (ulong number in numbers)
            script.Reply(script.Take(number, FetchOutcome.Good, TestChain.Block(number)) with { IsQueued = true });
    }

    /// <summary>Headers link these heights to the anchor.</summary>
    private static RangeEvent.HashesKnown Known(ulong top, int count) =>
        new(top, [.. Enumerable.Range(0, count).Select(i => TestChain.Hash(top - (ulong)i))]);
}
