using OpSync.Codec.Primitives;
using OpSync.Contracts.Ranges;
using OpSync.Grains.Ranges;
using Xunit;

namespace OpSync.Grains.Tests.Ranges;

/// <summary>Which ranges a chain rejects, and the error messages.</summary>
public sealed class RangePostRulesTests
{
    [Theory]
    [InlineData(9, 9, 9, null)]
    [InlineData(9, 8, 9, "The first height 9 is above the last 8.")]
    [InlineData(1, 9, 8, "The anchor's height 8 is below the last height 9.")]
    [InlineData(1, 9, 9 + 8_192, null)]
    [InlineData(1, 9, 9 + 8_193, "The anchor's height 8202 is more than 8192 above the last height 9.")]
    public void Range_must_ascend_and_its_anchor_must_be_0_to_8192_blocks_above_the_last_height(
        ulong first, ulong last, ulong anchor, string? refusal) =>
        Assert.Equal(refusal, RangePostRules.Check(Post(first, last, anchor)));

    [Theory]
    [InlineData(5, 4, null)]
    [InlineData(5, 3, "The lower link's height 3 is not directly below the first height 5.")]
    [InlineData(0, 0, "The lower link's height 0 is not directly below the first height 0.")]
    [InlineData(0, ulong.MaxValue, "The lower link's height 18446744073709551615 is not directly below the first height 0.")]
    public void Lower_link_must_be_directly_below_the_range(ulong first, ulong link, string? refusal) =>
        Assert.Equal(refusal, CheckTarget(Post(first, 9, 9) with { LowerLink = new BlockId(link, default) }));

    [Theory]
    [InlineData(TrustRank.Caller, null)]
    [InlineData(TrustRank.Finalized, null)]
    [InlineData(TrustRank.None, "Invalid anchor rank 0.")]
    [InlineData((TrustRank)31, "Invalid anchor rank 31.")]
    public void Anchor_must_have_a_valid_rank(TrustRank rank, string? refusal) =>
        Assert.Equal(refusal, CheckTarget(Post(1, 9, 9) with { AnchorRank = rank }));

    [Theory]
    [InlineData((1UL << 62) - 1, null)]
    [InlineData(1UL << 62, "The range is too long.")]
    public void Range_length_is_limited(ulong last, string? refusal) => Assert.Equal(refusal, CheckTarget(Post(0, last, last)));

    private static RangePost Post(ulong first, ulong last, ulong anchor) =>
        new(first, last, new BlockId(anchor, default), TrustRank.Configured, null, 0);

    private static string? CheckTarget(RangePost post) =>
        RangePostRules.CheckTarget(post, new Anchor(post.Anchor!.Value, post.AnchorRank));
}
