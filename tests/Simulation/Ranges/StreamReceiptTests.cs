using OpSync.Gateway.Streaming;
using OpSync.Gateway.Streaming.Rules;
using static OpSync.Simulation.Ranges.StreamReceiptSource;

namespace OpSync.Simulation.Ranges;

/// <summary>Single cases of G16 and of heads records. <see cref="StreamCaller"/> checks each of their steps.</summary>
public sealed class StreamReceiptTests
{
    /// <summary>A height whose block has a transaction, as has the next one. The blocks below 1,002 are pruned.</summary>
    private const ulong Tip = 6_002;

    private readonly StreamWorld _world = new(tip: Tip);

    private StreamReceiptSource Source => _world.Receipts;

    [Fact]
    public void Receipts_of_missing_blocks_are_requested_once_and_only_where_the_bloom_may_match()
    {
        _world.Complete(_world.Open(401, 1_000, includes: TokenLogs));

        Assert.Equal(Enumerable.Range(0, 150).Select(static i => 401 + (4 * (ulong)i)), Source.Requested.Order());
    }

    [Fact]
    public void Receipts_are_downloaded_while_the_previous_blocks_are_sent()
    {
        // The caller needs 10 s. In sequence, the receipts of its 20 pages would add as much.
        Source.Latency = TimeSpan.FromMilliseconds(500);
        StreamCaller caller = _world.Open(2_001, 3_000, includes: All);
        caller.BlockTime = TimeSpan.FromMilliseconds(10);

        _world.Pass(12);

        Assert.True(caller.HasEnded, $"{caller}");
        Assert.Equal((750, 0L), (Source.Requested.Count, _world.ReceiptBudget.Used));
        Assert.InRange(Source.InFlightPeak, 2, 13);
    }

    [Fact]
    public void Streams_that_resume_together_get_each_list_once_although_the_budget_is_too_small_for_them()
    {
        StreamCaller[] callers = [.. Enumerable.Range(0, 64).Select(_ => _world.Open(2_001, 2_064, includes: All))];
        foreach (StreamCaller caller in callers) caller.BlockTime = TimeSpan.FromMilliseconds(10);

        _world.Complete(callers);

        Assert.Equal(64 * 48, Source.ListsSent);
    }

    [Theory]
    [InlineData("is syncing")]
    [InlineData("do not match")]
    [InlineData("did not respond")]
    public void Block_is_held_with_the_reason_and_without_memory_until_its_receipts_arrive(string reason)
    {
        Source.ExecutedTo = reason == "is syncing" ? 2_000 : Tip;
        Source.IsWrong = reason == "do not match";
        Source.IsSiloDown = reason == "did not respond";
        StreamCaller caller = _world.Open(2_001, 2_200, includes: All);
        _world.Pass(30);
        int requested = Source.Requested.Count;
        _world.Pass(60);

        Assert.Equal((2_001UL, 0L), (caller.Next, _world.ReceiptBudget.Used));
        Assert.Contains(reason, caller.WaitsFor, StringComparison.Ordinal);
        Assert.InRange(Source.Requested.Count - requested, 10, 16);

        Source.Repair();
        _world.Complete(caller);
    }

    [Fact]
    public void Stream_that_waits_for_a_slow_call_reserves_nothing()
    {
        StreamCaller caller = _world.Open(2_001, 4_000, includes: All);
        caller.BlockTime = TimeSpan.FromMilliseconds(10);
        _world.Until(() => caller.Next > 2_100);
        Assert.NotEqual(0, _world.ReceiptBudget.Used);

        Source.Latency = TimeSpan.FromSeconds(25);
        _world.Pass(15);

        Assert.Contains("are being fetched", caller.WaitsFor, StringComparison.Ordinal);
        Assert.Equal(0, _world.ReceiptBudget.Used);
    }

    [Fact]
    public void Stream_advances_while_other_streams_of_its_caller_hold_the_whole_budget()
    {
        Assert.True(_world.ReceiptBudget.TryTake(default, StreamWorld.CallerReceiptBytes));
        Source.PageLength = 3;

        _world.Complete(_world.Open(2_001, 2_040, includes: All));
    }

    [Fact]
    public void Reorg_is_announced_while_a_block_is_held_and_that_block_is_never_sent()
    {
        Source.ExecutedTo = Tip - 1;
        StreamCaller caller = _world.Open(Tip - 10, includes: All);
        _world.Until(() => caller.Next == Tip);

        _world.Reorg(depth: 3);
        Source.ExecutedTo = Tip - 4;
        _world.Until(() => caller.Reorgs == 1);
        _world.Pass(30);
        Assert.Equal(Tip - 1, caller.Next);   // the block below has no transactions

        Source.Repair();
        _world.Until(() => caller is { Next: Tip + 2, IsOnTrueChain: true, Heads.HasCaughtUp: true });
    }

    /// <param name="from">A block that is fetched with an anchor, one that is stored, or one that is not finalized yet.</param>
    [Theory]
    [InlineData(401)]
    [InlineData(2_001)]
    [InlineData(Tip - 1)]
    public void Pruned_receipts_end_the_stream_once_their_block_is_finalized(ulong from)
    {
        Source.PrunedBelow = Tip;
        StreamCaller caller = _world.Open(from, includes: All);
        _world.Pass(60);
        Assert.Equal(from > _world.Finalized, caller.Failure is null);

        _world.Grow(100);
        _world.Until(() => caller.Failure is not null);

        Assert.Equal(("no-receipts", from), (caller.Failure!.Code, caller.Next));
        Assert.Contains($"block {from}", caller.Failure.Detail, StringComparison.Ordinal);
        Assert.Contains("chains[].endpoints", caller.Failure.Detail, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(ReceiptsFault.TooLarge, "receipts-too-large", "block 6001 cannot be sent: the limit is 16 MiB")]
    [InlineData(ReceiptsFault.NoSource, "no-receipts", "chains[].endpoints")]
    public void Permanent_fault_ends_the_stream_after_the_blocks_that_need_no_receipts(
        ReceiptsFault fault, string code, string detail)
    {
        Source.Fault = fault;
        StreamCaller caller = _world.Open(Tip - 4, includes: TokenLogs);

        _world.Until(() => caller.Failure is not null);

        Assert.Equal((code, Tip - 1), (caller.Failure!.Code, caller.Next));
        Assert.Contains(detail, caller.Failure.Detail, StringComparison.Ordinal);
    }

    [Fact]
    public void Heads_name_fetched_history_and_a_checked_parent_but_no_block_that_was_not_sent()
    {
        StreamCaller old = _world.Open(401, 420, includes: All);
        StreamCaller resumed = _world.Open(_world.Safe + 1, parentFork: 0, includes: All);
        StreamCaller fresh = _world.Open(_world.Safe + 1, includes: All);

        _world.Until(() => old.HasEnded && resumed.Next > Tip && fresh.Next > Tip);
        _world.Pass(1);

        Assert.Equal(new StreamHeads(_world.Truth.IdAt(420), _world.Truth.IdAt(420), HasCaughtUp: false), old.Heads);
        Assert.Equal(new StreamHeads(_world.Truth.IdAt(_world.Safe), null, HasCaughtUp: true), resumed.Heads);
        Assert.Equal(new StreamHeads(null, null, HasCaughtUp: true), fresh.Heads);
    }

    [Fact]
    public void Heads_do_not_name_a_dead_block_whose_reorg_the_stream_cannot_announce_yet()
    {
        StreamWorld world = new(static plan => plan with { Peers = [] }, Tip);
        StreamCaller caller = world.Open(Tip - 100, includes: All);
        world.Until(() => caller.Next > Tip);

        // No peer serves the new branch, while the safe and finalized heads pass the caller's last block.
        world.Reorg(depth: 20);
        world.Grow(100);
        world.Pass(120);
        Assert.Equal(0, caller.Reorgs);

        world.World.Add(Service.Honest());
        world.Until(() => caller.Heads.Finalized?.Number == world.Finalized);
    }

    [Fact]
    public void Stream_stays_caught_up_while_receipts_are_a_moment_late_but_not_while_it_is_stuck()
    {
        StreamCaller caller = _world.Open(Tip - 10, includes: All);
        _world.Until(() => caller.Heads.HasCaughtUp);
        Source.Latency = TimeSpan.FromSeconds(1);
        for (int i = 0; i < 200; i++)
        {
            _world.Grow(i % 10 == 0 ? 1UL : 0);
            _world.Pass(0.2);
            Assert.True(caller.Heads.HasCaughtUp);
        }

        Source.ExecutedTo = _world.Head;
        _world.Grow(5);
        _world.Pass(2 * StreamHeadTracker.LagMax.TotalSeconds);

        Assert.False(caller.Heads.HasCaughtUp);
    }
}
