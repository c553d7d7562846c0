using System.Text.Json;
using OpSync.Contracts;
using OpSync.Contracts.Ranges;
using OpSync.Gateway.Json;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Gateway.Tests.Hosting;

/// <summary>The lists about ranges in the HTTP reference are those of the code.</summary>
public sealed class RequestManualTests
{
    private static readonly string[] Page = File.ReadAllLines(RepositoryRoot.Combine("docs", "reference", "http-api.md"));

    [Fact]
    public void Page_lists_every_range_state() =>
        AssertListed("### Range states", Enum.GetValues<RangeState>().Select(EnumText<RangeState>.Of));

    [Fact]
    public void Page_lists_every_stall_code() => AssertListed(
        "### Stall codes", Enum.GetValues<StallReason>().Where(static r => r != default).Select(EnumText<StallReason>.Of));

    [Fact]
    public void Page_lists_every_member_of_a_posted_range() => AssertListed(
        "### Post a range",
        typeof(RangePostJson).GetProperties().Select(static p => JsonNamingPolicy.CamelCase.ConvertName(p.Name)));

    /// <summary>Compares the names in the first column of a section's table.</summary>
    private static void AssertListed(string heading, IEnumerable<string> expected)
    {
        IEnumerable<string> listed = Page.SkipWhile(line => line != heading)
            .SkipWhile(static line => !line.StartsWith("|---", StringComparison.Ordinal)).Skip(1)
            .TakeWhile(static line => line.StartsWith('|'))
            .SelectMany(static line => line.Split('|')[1].Split(','))
            .Select(static name => name.Trim(' ', '`'));

        Assert.Equal(expected.Order(StringComparer.Ordinal), listed.Order(StringComparer.Ordinal));
    }
}
