using OpSync.Sync.Fetching;
using OpSync.Sync.Storing;
using OpSync.Sync.Tests.Ranges;

namespace OpSync.Sync.Tests.Storing;

public sealed class QueuedBlocksTests
{
    private const ulong ChainId = 10;

    private static readonly RangeKey First = new(ChainId, "first", 1);
    private static readonly RangeKey Second = new(ChainId, "second", 1);

    private readonly QueuedBlocks _queued = new();

    [Fact]
    public void Block_of_two_ranges_is_acknowledged_to_both_once_it_has_the_higher_rank()
    {
        StoreJob job = JobOf(7, First);
        Assert.True(_queued.Add(job));
        Assert.False(_queued.Add(JobOf(7, Second, TrustRank.Safe)));

        Assert.Null(_queued.Complete(ChainId, job.Item));
        RangeKey[] waiting = _queued.Complete(ChainId, _queued.WithHighestRank(ChainId, job.Item))!;

        AppendResult stored = new(job.Item.Block.Id, Inserted: true, Conflict: null, Replaced: null);
        Assert.Equal([First, Second], job.FindRecipients(stored, waiting));
        Assert.Equal([First], job.FindRecipients(stored with { Conflict = TestChain.Hash(7, 1) }, waiting));
        Assert.False(_queued.TryJoin(ChainId, TestChain.Hash(7), TrustRank.Caller, Second));
    }

    [Fact]
    public void Block_is_reported_to_each_of_its_ranges_only_after_a_whole_period()
    {
        _queued.Add(JobOf(7, First));
        Assert.Empty(_queued.FindDelayed());
        _queued.Add(JobOf(8, First));
        Assert.True(_queued.TryJoin(ChainId, TestChain.Hash(7), TrustRank.Caller, Second));

        ILookup<RangeKey, ulong> delayed = _queued.FindDelayed();

        Assert.Equal((7UL, 7UL), (Assert.Single(delayed[First]), Assert.Single(delayed[Second])));
    }

    [Fact]
    public void Released_block_stays_queued_and_is_reported_no_more()
    {
        _queued.Add(JobOf(7, First));
        _queued.FindDelayed();

        Assert.Equal(7UL, Assert.Single(_queued.ReleaseRanges()[First]));

        Assert.Empty(_queued.FindDelayed());
        Assert.True(_queued.Contains(ChainId, TestChain.Hash(7)));
    }

    private static StoreJob JobOf(ulong number, RangeKey range, TrustRank rank = TrustRank.Caller)
    {
        StoredBlock block = new(number, TestChain.Hash(number), TestChain.Hash(number - 1), 0, new byte[1]);
        BudgetLease lease = BudgetLease.TryTake(new ByteBudget(64 << 20), 1, urgent: false)!;
        return new StoreJob(ChainId, new AppendItem(block, rank), range, lease);
    }
}
