using OpSync.Contracts.Heads;
using OpSync.Gateway.Streaming.Rules;
using Xunit;

namespace OpSync.Gateway.Tests.Streaming.Rules;

public sealed class StreamBoundsTests
{
    /// <summary>After a reorg during an outage, the sources can finalize the new branch before it is backfilled.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Block_below_the_followed_ones_may_be_replaced_while_no_stored_block_is_confirmed(bool isUnsure)
    {
        HeadsReport heads = HeadsReport.Of(chainId: 1, sequence: 1, FollowState.Behind) with { From = 132, IsUnsure = isUnsure };

        Assert.Equal(isUnsure, StreamBounds.Of(heads, HeadTag.Finalized, genesis: default).MayBeReplaced(91));
    }
}
