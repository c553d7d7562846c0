using OpSync.Codec.OpStack;
using OpSync.Sync.Storing;

namespace OpSync.Sync.Tests.Storing;

public sealed class RetentionPolicyTests
{
    private const ulong Head = 1_000_000;

    private static readonly ChainSpec Chain = Networks.OpSepolia;

    [Theory]
    [InlineData("100000", RetentionUnit.Blocks, 100_000, "100000")]
    [InlineData(" 30d ", RetentionUnit.Days, 30, "30d")]
    [InlineData("30 D", RetentionUnit.Days, 30, "30d")]
    [InlineData("50GB", RetentionUnit.Bytes, 50_000_000_000, "50GB")]
    [InlineData("2000 gb", RetentionUnit.Bytes, 2_000_000_000_000, "2TB")]
    [InlineData("4GiB", RetentionUnit.Bytes, 4L << 30, "4GiB")]
    public void Retention_rule_is_parsed_from_human_readable_strings(string text, RetentionUnit unit, long amount, string written)
    {
        Assert.True(RetentionPolicy.TryParse(text, out RetentionPolicy rule));
        Assert.Equal(new RetentionPolicy(unit, amount), rule);
        Assert.Equal(written, rule.ToString());
    }

    [Theory]
    [InlineData("")]
    [InlineData("0")]
    [InlineData("-5")]
    [InlineData("30 weeks")]
    [InlineData("GB")]
    [InlineData("1.5GB")]
    [InlineData("99999999999999999999")]
    [InlineData("9999999999TB")]
    public void Invalid_retention_rule_is_rejected(string text) => Assert.False(RetentionPolicy.TryParse(text, out _));

    [Theory]
    [InlineData("100000", Head - 99_999)]
    [InlineData("2000000", 0)]
    [InlineData("10", Head - RetentionPolicy.NewestKept)]
    [InlineData("10GB", Head - 499_999, Head - 499_999)]   // the store reports where the last 10 GB begin
    [InlineData("10GB", Head - RetentionPolicy.NewestKept, Head - 9)]
    [InlineData("1TB", 0)]
    public void Pruning_boundary_follows_the_block_or_byte_limit_but_keeps_a_minimum_of_recent_blocks(
        string text, ulong end, ulong cut = 0)
    {
        Assert.True(RetentionPolicy.TryParse(text, out RetentionPolicy rule));
        ulong found = rule.FindEnd(Chain, cut, first: 100_000, Head, needed: null);
        Assert.Equal(Math.Max(end, 100_000), Math.Max(found, 100_000));
    }

    [Fact]
    public void Days_count_back_from_the_newest_block()
    {
        ulong end = new RetentionPolicy(RetentionUnit.Days, 2).FindEnd(Chain, 0, 100_000, Head, null);
        Assert.Equal(Chain.TimeOf(Head) - TimeSpan.FromDays(2), Chain.TimeOf(end));
        Assert.Equal(100_000ul, new RetentionPolicy(RetentionUnit.Days, 9_999).FindEnd(Chain, 0, 100_000, Head, null));
    }

    [Fact]
    public void Needed_blocks_are_not_pruned()
    {
        RetentionPolicy rule = new(RetentionUnit.Blocks, 100_000);
        Assert.Equal(300_000ul, rule.FindEnd(Chain, 0, 100_000, Head, needed: 300_000));
        Assert.Equal(Head - 99_999, rule.FindEnd(Chain, 0, 100_000, Head, needed: Head - 1));
    }
}
