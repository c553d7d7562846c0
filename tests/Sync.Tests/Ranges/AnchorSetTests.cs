using OpSync.Sync.Ranges;

namespace OpSync.Sync.Tests.Ranges;

public sealed class AnchorSetTests
{
    private readonly AnchorSet _book = new();

    [Fact]
    public void Same_hash_confirms_and_keeps_the_higher_rank()
    {
        Assert.Equal(AnchorAddResult.Added, Add(5, TrustRank.Safe));
        Assert.Equal(AnchorAddResult.Confirmed, Add(5, TrustRank.Signed));
        Assert.Equal(TrustRank.Safe, _book.At(5)!.Value.Rank);
        Assert.Equal(AnchorAddResult.Confirmed, Add(5, TrustRank.Finalized));
        Assert.Equal(TrustRank.Finalized, _book.At(5)!.Value.Rank);
    }

    [Fact]
    public void Conflicting_anchors_are_decided_by_rank_and_the_conflict_is_reported()
    {
        TrustRank[] ranks = [TrustRank.Signed, TrustRank.Configured, TrustRank.Safe, TrustRank.Finalized];
        foreach (TrustRank first in ranks)
        {
            foreach (TrustRank second in ranks)
            {
                AnchorSet anchors = new([Anchor(7, first)]);
                AnchorAddResult verdict = anchors.Add(Anchor(7, second, fork: 1), "source", out HashConflict? found);
                bool wins = second > first;
                Assert.Equal(wins ? AnchorAddResult.Repointed : AnchorAddResult.Contradicted, verdict);
                Assert.Equal(TestChain.Hash(7, wins ? 1UL : 0), anchors.At(7)!.Value.Hash);
                Assert.Equal(
                    new HashConflict(7, TestChain.Hash(7, wins ? 1UL : 0), TestChain.Hash(7, wins ? 0UL : 1), "source"), found);
            }
        }
    }

    [Fact]
    public void Anchor_for_a_range_is_chosen_by_rank_then_proximity_at_most_8192_blocks_above_it()
    {
        Add(100, TrustRank.Signed);
        Add(120, TrustRank.Finalized);
        Add(130, TrustRank.Finalized);
        Assert.Equal(120UL, _book.Covering(new BlockRange(1, 100))!.Value.Number);
        Assert.Equal(130UL, _book.Covering(new BlockRange(1, 121))!.Value.Number);
        Assert.Null(_book.Covering(new BlockRange(1, 131)));

        Add(130 + 8_192 + 131, TrustRank.Finalized);
        Assert.Null(_book.Covering(new BlockRange(1, 260)));
        Assert.NotNull(_book.Covering(new BlockRange(1, 261)));
    }

    [Fact]
    public void Head_of_a_rank_is_the_highest_anchor_with_at_least_that_rank()
    {
        Add(10, TrustRank.Finalized);
        Add(20, TrustRank.Safe);
        Add(30, TrustRank.Signed);
        Assert.Equal(10UL, _book.Head(TrustRank.Finalized)!.Value.Number);
        Assert.Equal(20UL, _book.Head(TrustRank.Safe)!.Value.Number);
        Assert.Equal(30UL, _book.Head(TrustRank.Signed)!.Value.Number);
        Assert.Null(new AnchorSet().Head(TrustRank.Signed));
    }

    [Fact]
    public void Full_registry_evicts_the_lowest_anchor_of_the_lowest_rank()
    {
        for (ulong i = 0; i < AnchorSet.AnchorsMax; i++) Add(100 + i, i < 10 ? TrustRank.Configured : TrustRank.Safe);
        Assert.Equal(AnchorAddResult.Full, Add(50, TrustRank.Signed));
        Assert.Equal(AnchorAddResult.Added, Add(9_000, TrustRank.Safe));
        Assert.Null(_book.At(100));
        Assert.NotNull(_book.At(101));
        Assert.Equal(AnchorSet.AnchorsMax, _book.Anchors.Count);
    }

    [Fact]
    public void Restored_registry_has_the_same_anchors_and_excludes_caller_anchors()
    {
        Add(10, TrustRank.Finalized);
        Add(20, TrustRank.Safe);
        Assert.Equal(_book.Anchors, new AnchorSet([.. _book.Anchors, Anchor(30, TrustRank.Caller)]).Anchors);
        Assert.Throws<ArgumentException>(() => Add(1, TrustRank.Caller));
    }

    private AnchorAddResult Add(ulong number, TrustRank rank) => _book.Add(Anchor(number, rank), "test", out _);

    private static Anchor Anchor(ulong number, TrustRank rank, ulong fork = 0) => new(number, TestChain.Hash(number, fork), rank);
}
