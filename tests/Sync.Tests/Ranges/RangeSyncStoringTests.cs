using OpSync.Codec.Primitives;
using OpSync.Sync.Ranges;

namespace OpSync.Sync.Tests.Ranges;

public sealed class RangeSyncStoringTests
{
    private static readonly RangeSyncOptions Defaults = new();

    [Theory]
    [InlineData(null)]
    [InlineData(PromoteOutcome.Queued)]
    [InlineData(PromoteOutcome.Busy)]
    [InlineData(PromoteOutcome.Unknown)]
    public void Unacknowledged_promotion_is_repeated(PromoteOutcome? answer)
    {
        Script script = new Script(10, 11).Peers("a").Good(11);
        if (answer is { } word) script.Answer(11, word);
        script.Wait(Defaults.PromoteRepeat);
        Assert.Equal([11, 11], script.Promoted.Select(b => b.Number));
        script.Ack(11).Wait(Defaults.PromoteRepeat * 3);
        Assert.Equal(2, script.Promoted.Count);
    }

    [Fact]
    public void Block_lost_from_quarantine_is_refetched_and_only_the_right_one_is_accepted()
    {
        Script script = new Script(10, 12).Peers("a", "b").Good(12).Good(11).Good(10);
        script.Answer(11, PromoteOutcome.Missing);
        string first = script.FindOpen(11)!.Value.Peer.Value;
        script.Good(11, fork: 4);
        Assert.Equal(first, Assert.Single(script.Charges).Peer.Value);
        Assert.NotEqual(first, script.FindOpen(11)!.Value.Peer.Value);
        script.Good(11);
        Assert.Equal([12, 11, 10, 11], script.Promoted.Select(b => b.Number));
        script.Ack(10, 11, 12);
        Assert.Equal(RangeResult.Complete, script.Core.Result);
    }

    [Fact]
    public void Queued_block_that_is_missing_is_refetched_as_soon_as_a_silo_is_lost()
    {
        Script script = new Script(10, 10).Peers("a").Good(10).Answer(10, PromoteOutcome.Queued);
        script.Answer(10, PromoteOutcome.Missing);
        Assert.Empty(script.Open);

        script.Step(new RangeEvent.SiloLost());
        Assert.Equal(2, script.Promoted.Count);

        script.Answer(10, PromoteOutcome.Missing).Good(10).Ack(10);
        Assert.Equal(RangeResult.Complete, script.Core.Result);
    }

    [Fact]
    public void Acknowledgment_overrides_a_missing_block_notification_in_either_order()
    {
        Script script = new Script(10, 11).Peers("a").Good(11).Good(10).Ack(10, 11).Answer(11, PromoteOutcome.Missing);
        Assert.Equal(RangeResult.Complete, script.Core.Result);

        script = new Script(10, 11).Peers("a").Good(11).Good(10).Answer(11, PromoteOutcome.Missing).Ack(10, 11);
        Assert.Equal(RangeResult.Complete, script.Core.Result);
        Assert.Equal(2UL, script.Status.Stored);
    }

    [Fact]
    public void Unrelated_and_repeated_acknowledgments_change_nothing()
    {
        Script script = new Script(10, 12).Peers("a").Good(12);
        script.Step(new RangeEvent.Acknowledged([new StoreAck(new BlockId(12, TestChain.Hash(12, 1)), null)]));
        script.Ack(11, 9, 13, 500);
        Assert.Equal(0UL, script.Status.Stored);
        script.Ack(12).Ack(12);
        Assert.Equal(1UL, script.Status.Stored);
    }

    [Fact]
    public void Range_that_conflicts_with_the_store_completes_as_non_canonical_and_reports_one_conflict()
    {
        Script script = new Script(10, 12, TrustRank.Caller).Peers("a").Good(12).Good(11).Good(10);
        script.Step(new RangeEvent.Acknowledged(
            [.. new ulong[] { 12, 11, 10 }.Select(n => new StoreAck(new BlockId(n, TestChain.Hash(n)), TestChain.Hash(n, 2)))]));
        Assert.Equal(
            new HashConflict(12, TestChain.Hash(12), TestChain.Hash(12, 2), "store"), Assert.Single(script.Contradictions));
        Assert.Equal(RangeResult.Complete, script.Core.Result);
        Assert.Equal(3UL, script.Status.NotCanonical);
        Assert.Empty(script.Stored);
        Assert.Contains("canonical", script.Status.StallText);
    }

    [Fact]
    public void Stalled_store_is_reported_and_promotion_retries_are_deferred_until_it_resumes()
    {
        Script script = new Script(10, 11).Peers("a").Step(new RangeEvent.StoreState("disk full: free 1 GB")).Good(11);
        Assert.Equal((StallReason.StoreStalled, "disk full: free 1 GB"), (script.Status.Stall, script.Status.StallText));
        script.Wait(Defaults.PromoteRepeat * 2);
        Assert.Single(script.Promoted);
        script.Step(new RangeEvent.StoreState(null));
        Assert.Equal(2, script.Promoted.Count);
        Assert.Equal(StallReason.None, script.Status.Stall);
    }

    /// <summary>The silo that reported the stall may have died before it could clear it.</summary>
    [Fact]
    public void Acknowledgment_clears_a_store_stall()
    {
        Script script = new Script(10, 11).Peers("a").Step(new RangeEvent.StoreState("disk full: free 1 GB")).Good(11).Good(10);
        script.Ack(11);
        Assert.Equal(StallReason.None, script.Status.Stall);
        Assert.Equal([11, 10, 10], script.Promoted.Select(b => b.Number));
    }

    [Fact]
    public void Stalled_store_stops_the_window_which_resumes_without_refetching()
    {
        RangeSyncOptions options = new() { WindowBlocksMax = 64 };
        Script script = new Script(Script.Target(1, 1_000), options).Peers("a");
        for (ulong number = 1_000; number > 936; number--) script.Good(number);
        Assert.Empty(script.Open);
        Assert.Equal(64, script.Status.Quarantined);
        Assert.Equal(936UL, script.Status.Cursor);

        script.Ack([.. Enumerable.Range(937, 64).Select(n => (ulong)n)]);
        Assert.Equal(64, script.Open.Count);
        Assert.Equal(128, script.Asked.Count);
    }

    [Fact]
    public void Even_the_cursor_is_not_requested_while_verified_but_unstored_blocks_fill_the_window()
    {
        RangeSyncOptions options = new() { WindowBytesMax = 1 << 20, SizeExpectedFirst = 300 << 10 };
        Script script = new Script(Script.Target(1, 100), options).Peers("a");
        for (ulong number = 100; script.Open.Count > 0; number--)
        {
            Assert.NotNull(script.FindOpen(number));
            script.Good(number, size: 300 << 10);
            Assert.InRange(script.Status.QuarantinedBytes, 0, options.WindowBytesMax + (300 << 10));
        }

        Assert.Equal(4, script.Promoted.Count);
        script.Ack(100);
        Assert.NotEmpty(script.Open);
    }

    [Fact]
    public void Cursor_is_still_requested_when_the_quarantine_is_full()
    {
        RangeSyncOptions options = new() { WindowBytesMax = 1 << 20, SizeExpectedFirst = 300 << 10 };
        Script script = new Script(Script.Target(1, 100), options).Peers("a", "b");
        script.Good(99, size: 500 << 10).Good(98, size: 500 << 10);
        script.Fail(100, FetchOutcome.Failed);
        Assert.True(script.FindOpen(100)!.Value.Item.Urgent);
    }

    [Fact]
    public void Unexpectedly_large_blocks_evict_the_lowest_blocks_without_a_penalty()
    {
        RangeSyncOptions options = new() { WindowBytesMax = 1 << 20, SizeExpectedFirst = 1_000 };
        Script script = new Script(Script.Target(1, 100), options).Peers("a");
        script.Good(90, size: 500 << 10).Good(95, size: 400 << 10).Good(98, size: 300 << 10);
        Assert.Equal([90UL], script.Rejected.Select(b => b.Number));
        script.Good(50, size: 900 << 10);
        Assert.Equal([90UL, 50UL], script.Rejected.Select(b => b.Number));
        Assert.Empty(script.Charges);
        Assert.InRange(script.Status.QuarantinedBytes, 0, options.WindowBytesMax);
    }

    [Fact]
    public void Acknowledged_blocks_are_reported_as_contiguous_runs_in_ascending_order()
    {
        Script script = new Script(10, 15).Peers("a");
        for (ulong number = 15; number >= 10; number--) script.Good(number);
        script.Ack(11, 13, 12, 15);
        Assert.Equal([TestChain.Island(11, 13), TestChain.Island(15, 15)], script.Last.Stored);
        script.Ack(14, 10);
        Assert.Equal([TestChain.Island(10, 10), TestChain.Island(14, 14)], script.Last.Stored);
    }

    [Fact]
    public void Stored_run_at_the_cursor_is_skipped_and_counted()
    {
        Script script = new Script(Script.Target(1, 1_000_000), null, TestChain.Island(200, 999_990)).Peers(20, "a");
        Assert.Equal(Enumerable.Range(0, 10).Select(i => 1_000_000 - (ulong)i), script.Asked.Select(a => a.Item.Number));
        for (ulong number = 1_000_000; number > 999_990; number--) script.Good(number);
        Assert.Equal(199UL, script.Status.Cursor);
        Assert.Equal(TestChain.Hash(199), script.Status.CursorHash);
        Assert.Equal(999_791UL, script.Status.Stored);

        script.Ack([.. Enumerable.Range(999_991, 10).Select(n => (ulong)n)]);
        Assert.NotNull(script.FindOpen(199));
    }

    [Fact]
    public void Range_that_is_stored_already_ends_at_the_first_step()
    {
        Script script = new(Script.Target(10, 50), null, TestChain.Island(30, 50), TestChain.Island(10, 29));
        Assert.Equal(RangeResult.Complete, script.Core.Result);
        Assert.Equal(41UL, script.Status.Stored);
        Assert.Equal([TestChain.Island(10, 50)], script.Stored);
        Assert.Empty(script.Asked);
    }

    [Fact]
    public void Stored_run_with_a_different_hash_is_a_conflict_and_its_heights_are_fetched()
    {
        Script script = new Script(Script.Target(10, 20), null, TestChain.Island(10, 19, fork: 2)).Peers("a");
        Assert.Equal([20UL], script.Asked.Select(a => a.Item.Number));
        script.Good(20);
        Assert.Equal(
            new HashConflict(19, TestChain.Hash(19), TestChain.Hash(19, 2), "store"), Assert.Single(script.Contradictions));
        Assert.NotNull(script.FindOpen(10));
        Assert.Equal(0UL, script.Status.Stored);
    }

    [Fact]
    public void Newly_stored_run_releases_its_heights_from_quarantine()
    {
        Script script = new Script(10, 20).Peers("a").Good(15).Good(14, fork: 1);
        FetchReply late = script.Take(13, FetchOutcome.Good, TestChain.Block(13));
        script.Step(new RangeEvent.RunStored(TestChain.Island(10, 20)));
        Assert.Equal(RangeResult.Complete, script.Core.Result);
        Assert.Equal([15, 14], script.Rejected.Select(b => b.Number));
        Assert.Empty(script.Charges);
        script.Reply(late);
        Assert.Equal(3, script.Rejected.Count);
    }

    [Fact]
    public void Range_with_withheld_heights_completes_from_runs_that_another_range_stores_in_any_order()
    {
        Script script = new(10, 100);
        script.Step(new RangeEvent.Withheld([new BlockRange(10, 100)])).Peers("a");
        Assert.Empty(script.Asked);
        script.Step(new RangeEvent.RunStored(TestChain.Island(41, 60)));
        script.Step(new RangeEvent.RunStored(TestChain.Island(21, 40)));
        script.Step(new RangeEvent.RunStored(TestChain.Island(61, 100)));
        Assert.Equal(20UL, script.Status.Cursor);
        Assert.Equal(80UL, script.Status.Stored);
        script.Step(new RangeEvent.RunStored(TestChain.Island(10, 20)));
        Assert.Equal(RangeResult.Complete, script.Core.Result);
    }

    [Fact]
    public void Stored_run_that_extends_below_a_range_with_a_lower_link_does_not_complete_the_range()
    {
        RangeTarget target = Script.Target(10, 20) with { LowerLink = new BlockId(9, TestChain.Hash(9, 3)) };
        Script script = new(target, null, TestChain.Island(5, 20));
        Assert.Equal(RangeResult.None, script.Core.Result);
        Assert.Equal(20UL, script.Status.Cursor);
    }

    [Fact]
    public void Restart_with_random_stored_runs_fetches_only_the_missing_blocks()
    {
        for (int seed = 0; seed < 100; seed++)
        {
            Random random = new(seed);
            HashSet<ulong> held = [];
            List<BlockRun> islands = [];
            for (ulong number = 100; number < 600; number += (ulong)random.Next(1, 60))
            {
                ulong last = Math.Min(599, number + (ulong)random.Next(40));
                if (islands.Count > 0 && islands[^1].Range.Last >= number) continue;
                islands.Add(TestChain.Island(number, last));
                for (ulong n = number; n <= last; n++) held.Add(n);
            }

            RangeSyncOptions options = new() { WindowBlocksMax = 64 };
            Script script = new Script(Script.Target(100, 600), options, [.. islands]).Peers("a");
            while (script.Core.Result == RangeResult.None)
            {
                ulong next = script.Open.Values.ElementAt(random.Next(script.Open.Count)).Item.Number;
                Assert.DoesNotContain(next, held);
                script.Good(next);
                script.Ack([.. script.Last.Promote.Select(b => b.Number)]);
            }

            Assert.Equal(RangeResult.Complete, script.Core.Result);
            Assert.Equal(501 - held.Count, script.Promoted.Count);
            Assert.Equal(501UL, script.Status.Stored);
            Assert.Equal(501, script.Stored.Sum(i => (long)i.Range.Count));
        }
    }

    [Fact]
    public void Backward_clock_jump_counts_as_no_elapsed_time()
    {
        RangeSync core = new(Script.Target(10, 11), new RangeSyncOptions { HedgeShareMax = 0 }, [], 1);
        core.Step(new RangeEvent.PeersChanged([new AvailablePeer(new PeerKey("a"), 5)]), TimeSpan.FromSeconds(50));
        RangeCommands todo = core.Step(new RangeEvent.Tick(), TimeSpan.FromSeconds(1));
        Assert.Equal(TimeSpan.FromSeconds(80), todo.WakeAt);
    }
}
