using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Driving;
using OpSync.Sync.Tests.Ranges;
using static OpSync.Model.TrustRank;

namespace OpSync.Sync.Tests.Modules.Fleet.Driving;

/// <summary>Tests the heads sent to a client that is held at an older block.</summary>
public sealed class NodeSyncTargetTests
{
    /// <summary>The top is 30, safe 20 and finalized 10.</summary>
    [Theory]
    [InlineData(25UL, Signed, 20UL, 10UL)]
    [InlineData(20UL, Safe, 20UL, 10UL)]
    [InlineData(15UL, Safe, 15UL, 10UL)]
    [InlineData(15UL, Signed, null, 10UL)]   // not yet verified as an ancestor of the safe head
    [InlineData(5UL, Finalized, 5UL, 5UL)]
    [InlineData(5UL, Safe, 5UL, null)]
    public void Delayed_target_caps_safe_and_finalized_at_its_block_and_omits_them_if_its_rank_is_lower(
        ulong at, TrustRank rank, ulong? safe, ulong? final)
    {
        NodeSyncTarget tip = new NodeSyncTarget(Id(30), Id(20), Id(10)).At(Id(at), rank);
        Assert.Equal((at, safe, final), (tip.Top.Number, tip.Safe?.Number, tip.Finalized?.Number));
    }

    private static BlockId Id(ulong number) => TestChain.Block(number).Id;
}
