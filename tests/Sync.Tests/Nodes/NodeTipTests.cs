using OpSync.Codec.Primitives;
using OpSync.Sync.Nodes;
using OpSync.Sync.Storing;
using OpSync.Sync.Tests.Ranges;
using static OpSync.Model.TrustRank;

namespace OpSync.Sync.Tests.Nodes;

/// <summary>The last checks before a client hears that a block is safe or final.</summary>
public sealed class NodeTipTests
{
    [Theory]
    [InlineData(7UL, Finalized, Finalized, true)]
    [InlineData(7UL, Finalized, Safe, true)]
    [InlineData(7UL, Safe, Finalized, false)]
    [InlineData(7UL, Configured, Safe, false)]
    [InlineData(7UL, Signed, Safe, false)]   // L1 has taken it back
    [InlineData(7UL, Signed, Signed, true)]
    [InlineData(7UL, Doubted, Signed, false)]
    [InlineData(8UL, Finalized, Signed, false)]   // another hash stands there
    [InlineData(null, None, Signed, false)]
    public void Chain_has_a_block_only_with_its_hash_and_the_rank_that_is_asked(
        ulong? hashOf, TrustRank stored, TrustRank asked, bool has)
    {
        CanonicalEntry? stands = hashOf is { } number ? new CanonicalEntry(7, Id(number).Hash, stored) : null;
        Assert.Equal(has, NodeTip.Has(Id(7), stands, asked));
    }

    /// <summary>The top is 30, safe 20 and finalized 10.</summary>
    [Theory]
    [InlineData(25UL, Signed, 20UL, 10UL)]
    [InlineData(20UL, Safe, 20UL, 10UL)]
    [InlineData(15UL, Safe, 15UL, 10UL)]
    [InlineData(15UL, Signed, null, 10UL)]   // the way down from the safe head is not proven yet
    [InlineData(5UL, Finalized, 5UL, 5UL)]
    [InlineData(5UL, Safe, 5UL, null)]
    public void Client_that_is_kept_behind_hears_of_no_head_above_its_block_or_its_rank(
        ulong at, TrustRank rank, ulong? safe, ulong? final)
    {
        NodeTip tip = new NodeTip(Id(30), Id(20), Id(10)).At(Id(at), rank);
        Assert.Equal((at, safe, final), (tip.Top.Number, tip.Safe?.Number, tip.Finalized?.Number));
    }

    private static BlockId Id(ulong number) => TestChain.Block(number).Id;
}
