using OpSync.Codec.Primitives;
using OpSync.Gateway.Heights;
using OpSync.Hosting.Configuration;
using Xunit;

namespace OpSync.Hosting.Tests.Configuration;

/// <summary>Numbers and blocks are accepted in the formats that users type and paste.</summary>
public sealed class BlockArgumentParserTests
{
    private const string Hash = "0x352169a828ac9ccb594e907135d07bfa7a75b3ebe5c53fb256f27e8b264cca83";

    [Theory]
    [InlineData("1000", 1000ul)]
    [InlineData(" 1,000 ", 1000ul)]
    [InlineData("109_279_679", 109279679ul)]
    [InlineData("109 279 679", 109279679ul)]
    [InlineData("1'000", 1000ul)]
    [InlineData("0x3e8", 1000ul)]
    [InlineData("1,00", null)]
    [InlineData("1,000_000", null)]
    [InlineData("1.000", null)]   // ambiguous: means 1 in many locales
    [InlineData("-1", null)]
    [InlineData("", null)]
    public void Height_is_parsed_in_common_formats(string text, ulong? expected) =>
        Assert.Equal(expected, HeightParser.ParseNumber(text));

    [Theory]
    [InlineData("5:HASH", true)]
    [InlineData(" 5 : HASH ", true)]
    [InlineData("5 HASH", true)]
    [InlineData("5\tHASH\n", true)]
    [InlineData("1,005: HASH", true)]
    [InlineData("HASH", false)]
    [InlineData(":HASH", false)]
    [InlineData("5:", false)]
    [InlineData("5:0x1234", false)]
    public void Block_ID_is_parsed_in_common_formats(string text, bool expected)
    {
        BlockId? block = HeightParser.ParseBlock(text.Replace("HASH", Hash, StringComparison.Ordinal));
        Assert.Equal(expected, block is not null);
        if (block is { } parsed) Assert.Equal((5ul, Hash), (parsed.Number % 1_000, parsed.Hash.ToString()));
    }

    [Theory]
    [InlineData("import --anchor 5: HASH FILE", "import|--anchor|5: HASH|FILE")]
    [InlineData("import --anchor 5 HASH FILE", "import|--anchor|5 HASH|FILE")]
    [InlineData("import --anchor 5:HASH HASH", "import|--anchor|5:HASH|HASH")]
    [InlineData("sync --anchor 5 --last 5", "sync|--anchor|5|--last|5")]
    [InlineData("sync --anchor", "sync|--anchor")]
    public void Anchor_split_by_the_shell_is_rejoined(string typed, string expected) =>
        Assert.Equal(
            expected.Replace("HASH", Hash, StringComparison.Ordinal).Split('|'),
            BlockArgumentParser.JoinAnchors(typed.Replace("HASH", Hash, StringComparison.Ordinal).Split(' ')));
}
