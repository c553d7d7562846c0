using OpSync.Sync.Fetching;

namespace OpSync.Sync.Tests.Fetching;

public sealed class HeightOrderTests
{
    [Theory]
    [InlineData(100, 0)]
    [InlineData(98, 2)]
    [InlineData(101, -1)]
    [InlineData(97, -1)]
    [InlineData(0, -1)]
    [InlineData(ulong.MaxValue, -1)]
    public void Offset_and_height_round_trip(ulong height, long offset)
    {
        HeightOrder order = new(100, 3);
        Assert.Equal(offset, order.OffsetOf(height));
        if (offset >= 0) Assert.Equal(height, order.At(offset));
    }
}
