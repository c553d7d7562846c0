using System.CommandLine;
using System.CommandLine.Parsing;
using Xunit;

namespace OpSync.Cli.Tests;

public sealed class LegacyNamesTests
{
    [Theory]
    [InlineData("nodes", "rolling-restart", "turn", "--all")]
    [InlineData("alerts", "test", "try", "--json")]
    [InlineData("nodes rolling-restart", "--max-unavailable", "--at-once", "2")]
    [InlineData("nodes rolling-restart", "--min-available", "--least-at-tip", "2")]
    [InlineData("nodes rolling-restart", "--min-ready", "--settle", "5m")]
    [InlineData("nodes rolling-restart", "--progress-timeout", "--patience", "5m")]
    [InlineData("nodes rolling-restart", "--from-start", "--anew", "")]
    [InlineData("nodes pause", "--reason", "--why", "disks")]
    public void Legacy_name_parses_like_the_current_name_and_is_not_in_help(
        string command, string current, string legacy, string rest)
    {
        RootCommand root = Program.CreateRoot();
        ParseResult expected = root.Parse($"{command} {current} {rest}"), actual = root.Parse($"{command} {legacy} {rest}");

        Assert.Empty(expected.Errors.Concat(actual.Errors));
        Assert.Same(expected.CommandResult.Command, actual.CommandResult.Command);
        Assert.Same(Assert.Single(OptionsOf(expected)), Assert.Single(OptionsOf(actual)));

        using StringWriter help = new();
        Assert.Equal(0, root.Parse($"{command} --help").Invoke(new InvocationConfiguration { Output = help }));
        Assert.Contains($"\n  {current} ", help.ToString(), StringComparison.Ordinal);
        Assert.DoesNotMatch($@"\s{legacy}\b", help.ToString());
    }

    private static IEnumerable<Option> OptionsOf(ParseResult parsed) =>
        parsed.CommandResult.Children.OfType<OptionResult>().Where(static o => !o.Implicit).Select(static o => o.Option);
}
