using OpSync.Codec.Keccak;
using OpSync.Codec.Primitives;
using OpSync.Codec.StateTrie;
using OpSync.Demo.Samples;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Codec.Tests.Samples;

public class SampleStateTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(30)]
    [InlineData(5_000)]
    public void Sample_state_is_complete_and_has_between_half_and_all_of_the_requested_leaves(int leaves)
    {
        SampleState state = new(leaves);
        Assert.InRange(state.Accounts + state.Slots, leaves / 2, leaves);
        Dictionary<Hash32, byte[]> items = [];
        StateItemKey last = default;
        foreach ((StateItemKey key, byte[] bytes) in state.Items())
        {
            Assert.Equal(Keccak256.Hash(bytes), key.Hash);
            items[key.StoreKey] = bytes;
            last = key;
        }

        Assert.Equal(items.Count, TestState.Count(last.Hash, items));   // no missing or unreachable items
    }
}
