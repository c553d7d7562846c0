using OpSync.Sync.Fetching;

namespace OpSync.Sync.Tests.Fetching;

public sealed class WindowBudgetTests
{
    private const long Max = 8 << 20;

    private readonly WindowBudget _budget = new(Max, sizeFirst: 1_000);

    [Fact]
    public void Requested_held_and_linked_bytes_all_count_toward_the_limit()
    {
        (_budget.Requested, _budget.Held, _budget.Linked) = (Max / 4, Max / 4, Max / 4);
        Assert.True(_budget.HasCapacityFor((int)(Max / 4)));
        Assert.False(_budget.HasCapacityFor((int)(Max / 4) + 1));
    }

    [Fact]
    public void Cursor_block_may_exceed_the_limit()
    {
        _budget.Held = Max;
        Assert.False(_budget.Fits(1, requests: 0));
        Assert.True(_budget.FitsCursor);
    }

    [Fact]
    public void Requests_that_fail_together_for_lack_of_memory_halve_the_window_once()
    {
        _budget.OnLowMemory(TimeSpan.Zero);
        _budget.OnLowMemory(TimeSpan.FromMilliseconds(10));
        Assert.Equal(Max / 2, _budget.Allowed);
        for (int stored = 0; stored < 2 * Max; stored += 1 << 20) _budget.OnStored(1 << 20);
        Assert.Equal(Max, _budget.Allowed);
    }

    [Fact]
    public void Block_size_estimate_rises_quickly_after_large_blocks_and_falls_slowly()
    {
        for (int i = 0; i < 8; i++) _budget.RecordSize(100_000);
        Assert.InRange(_budget.SizeExpected, 85_000, 100_000);
        for (int i = 0; i < 8; i++) _budget.RecordSize(1_000);
        Assert.InRange(_budget.SizeExpected, 50_000, 70_000);
    }
}
