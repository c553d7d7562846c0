using OpSync.Cli.Help;
using OpSync.ProcessKit;
using Xunit;

namespace OpSync.Cli.Tests.Help;

/// <summary>An invalid command line produces a suggestion.</summary>
public sealed class ParseErrorMessagesTests
{
    [Theory]
    [InlineData("snyc", "Unknown command 'snyc' for 'opsync'. Did you mean 'sync'?", "See 'opsync --help'.")]
    [InlineData(
        "blocks iland", "Unknown command 'iland' for 'opsync blocks'. Did you mean 'islands'?", "See 'opsync blocks --help'.")]
    [InlineData(
        "blocks count --data-dri x", "Unknown option '--data-dri' for 'opsync blocks count'. Did you mean '--data-dir'?",
        "See 'opsync blocks count --help'.")]
    [InlineData(
        "sync --frist 1 --last 2", "Unknown option '--frist' for 'opsync sync'. Did you mean '--first'?",
        "See 'opsync sync --help'.")]
    [InlineData("sync --last 2", "Option '--first' is required.", "See 'opsync sync --help'.")]
    [InlineData(
        "sync --first 1 --last one", "'one' is not a block number: expected a whole number such as 109279679 or 109,279,679.",
        "See 'opsync sync --help'.")]
    [InlineData("version please", "Unrecognized command or argument 'please'.", "See 'opsync version --help'.")]
    [InlineData("quite-another-thing", "Unknown command 'quite-another-thing' for 'opsync'.", "See 'opsync --help'.")]
    public void Parse_error_points_to_help_and_suggests_a_similar_name_if_there_is_one(string typed, params string[] expected) =>
        Assert.Equal(expected, ParseErrorMessages.Format(Program.CreateRoot().Parse(typed.Split(' '))));

    [Fact]
    public async Task Help_and_version_work_as_subcommands()
    {
        Assert.Contains("--anchor", (await Opsync.RunAsync("help", "sync")).ExpectExit(0).Output, StringComparison.Ordinal);
        Assert.Matches(@"^\d+\.\d+", (await Opsync.RunAsync("version")).ExpectExit(0).Output);
    }
}
