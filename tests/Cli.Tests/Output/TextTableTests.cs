using OpSync.Cli.Output;
using OpSync.Hosting;
using Xunit;

namespace OpSync.Cli.Tests.Output;

/// <summary>Output fits the terminal, and control characters in untrusted text are removed.</summary>
public sealed class TextTableTests
{
    private static readonly TableColumn<(string Name, int Blocks)>[] Columns =
    [
        new("name", static r => r.Name), new("blocks", static r => $"{r.Blocks}", 1),
        new("upside down", static r => new string([.. r.Name.Reverse()]), 2)
    ];

    [Theory]
    [InlineData(null, "name       blocks  upside down|long-name       5  eman-gnol|b            1000  b", "")]
    [InlineData(30, "name       blocks  upside down|long-name       5  eman-gnol|b            1000  b", "")]
    [InlineData(29, "name       blocks|long-name       5|b            1000", "upside down")]
    [InlineData(16, "name|long-name|b", "upside down,blocks")]
    [InlineData(3, "name|long-name|b", "upside down,blocks")]   // a cell is never split
    public void Columns_that_do_not_fit_are_omitted(int? width, string expected, string leftOut)
    {
        (IReadOnlyList<string> lines, IReadOnlyList<string> without) = TextTable.Format(
            [("long-name", 5), ("b", 1_000)], Columns, width);

        Assert.Equal(expected.Split('|'), lines);
        Assert.Equal(leftOut, string.Join(',', without));
    }

    [Theory]
    [InlineData(null, "name  why|a     It waits for a peer that has what is wanted, and for nothing else.")]
    [InlineData(50, "name  why|a     It waits for a peer that has what is wanted,|      and for nothing else.")]
    [InlineData(10, "name  why|a     It waits for a peer that has|      what is wanted, and for nothing|      else.")]
    public void Text_columns_wrap_at_word_boundaries_and_stay_aligned(int? width, string expected)
    {
        TableColumn<string>[] columns =
        [
            new("name", static _ => "a"), new("note", static _ => "") { IsText = true },
            new("why", static t => t) { IsText = true },
        ];
        IReadOnlyList<TableColumn<string>> shown = width is null ? [columns[0], columns[2]] : columns;
        Assert.Equal(
            expected.Split('|'),
            TextTable.Format(["It waits for a peer that has what is wanted, and for nothing else."], shown, width).Lines);
    }

    [Fact]
    public void Color_codes_do_not_count_toward_the_width() => Assert.Equal(
        ["\e[2mname\e[0m  \e[2mn\e[0m", "\e[32mab\e[0m    5"],
        TextTable.Format<string>(
            ["ab"], [new("name", static t => t) { Tone = static _ => Tone.Good }, new("n", static _ => "5")], null,
            isColored: true).Lines);

    [Fact]
    public void Ids_are_shortened_to_a_unique_prefix()
    {
        string[] ids = ["10-0192f0a1b2c37d4e", "10-0192f0a1b2c39d4e", "rpc:a-host-with-a-long-name.example:8545", "short"];
        Assert.Equal(
            ["10-0192f0a1b2c37", "10-0192f0a1b2c39", "rpc:a-host-with-a-long-name.example:8545", "short"],
            ids.Select(ShortId.Within(ids)));
        Assert.Equal(ids[1], ShortId.Find("10-0192f0a1b2c39", ids));
        Assert.Null(ShortId.Find("11", ids));
        Assert.Throws<UsageException>(() => ShortId.Find("10-", ids));
    }

    [Theory]
    [InlineData(4.4, "4 s")]
    [InlineData(252, "4 min 12 s")]
    [InlineData(11_100, "3 h 5 min")]
    [InlineData(864_000, "10 days")]
    public void Duration_is_formatted_with_at_most_two_units(double seconds, string expected) =>
        Assert.Equal(expected, DisplayFormat.Duration(seconds));

    [Fact]
    public void Empty_table_has_only_a_header() =>
        Assert.Equal(["name  blocks  upside down"], TextTable.Format([], Columns, null).Lines);

    [Theory]
    [InlineData("plain – text", "plain – text")]
    [InlineData("\u001b[31mred\u0007", "\uFFFD[31mred\uFFFD")]
    [InlineData("a\nb\u202Ec", "a\uFFFDb\uFFFDc")]
    public void Control_characters_in_untrusted_text_are_replaced(string text, string expected)
    {
        Assert.Equal(expected, Terminal.Clean(text));
        Assert.Equal(expected, TextTable.Format<string>([text], [new("", static t => t)], null).Lines[1]);
    }

    [Theory]
    [InlineData("12345", 10, "12345    ")]
    [InlineData("123456789", 10, "123456789")]
    [InlineData("1234567890", 10, "12345678…")]
    [InlineData("12", 1, "…")]
    public void Progress_line_is_padded_or_truncated_to_the_terminal_width(string text, int width, string expected) =>
        Assert.Equal(expected, LiveLine.Fit(text, width));
}
