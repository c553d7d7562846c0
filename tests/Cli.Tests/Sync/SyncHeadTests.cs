using OpSync.Cli.Sync;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Model;
using Xunit;

namespace OpSync.Cli.Tests.Sync;

/// <summary>The target of <c>opsync sync --to</c> in a data directory that has its own heads.</summary>
public sealed class SyncHeadTests
{
    [Theory]
    [InlineData("safe", 400UL, 9_090UL)]
    [InlineData("safe", 9_500UL, 9_500UL)]
    [InlineData("finalized", 400UL, 9_080UL)]
    [InlineData("finalized", 9_500UL, 9_500UL)]
    public void Claim_of_a_source_is_the_target_only_above_the_finalized_head(string name, ulong claimed, ulong expected)
    {
        HeadsReport heads = HeadsReport.Of(10, 1, FollowState.Off) with
        {
            Safe = HeadAt(9_090),
            Finalized = HeadAt(9_080),
            ClaimedSafe = new BlockId(claimed, default),
            ClaimedFinalized = new BlockId(claimed, default),
        };

        Assert.Equal(expected, SyncSession.SelectHead(heads, name)?.Number);
    }

    private static Head HeadAt(ulong number) =>
        new(new L2BlockRef(new BlockId(number, default), default, 0, null, 0), default, default);
}
