using OpSync.Contracts.Ranges;
using OpSync.Grains.Ranges;
using Xunit;

namespace OpSync.Grains.Tests.Ranges;

public sealed class RangeCapacityTests
{
    [Theory]
    [InlineData("head/Chain", true)]
    [InlineData("node/another", false)]
    public void Backfills_of_a_large_fleet_leave_room_for_those_of_the_head(string purpose, bool isAccepted)
    {
        var open = Enumerable.Range(0, 512).Select(static n => new ChainDocument.OpenRange { Purpose = $"node/{n}" });
        RangePost post = new(1, 60, null, TrustRank.Signed, null, 1, Purpose: purpose);

        Assert.Equal(isAccepted, RangePostRules.CheckCapacity(post, open) is null);
    }
}
