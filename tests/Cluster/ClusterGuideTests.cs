using System.Text.RegularExpressions;
using OpSync.Cluster.Kit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cluster;

/// <summary>Runs the terminal sessions of the guide's cluster page. To update its output, copy it from this test's.</summary>
public sealed partial class ClusterGuideTests(ClusterFixture fixture, ITestOutputHelper output)
{
    /// <summary>Guards against a pattern that no longer finds the sessions.</summary>
    private const int CommandsMin = 8;

    [Long]
    [Fact]
    public async Task Guide_commands_and_programs_stream_blocks_and_a_range_completes_after_a_silo_is_killed()
    {
        Skip.UnlessTool("curl");
        Skip.UnlessTool("jq");
        string page = File.ReadAllText(RepositoryRoot.Combine("docs", "guide", "cluster.md"));
        Match[] steps = [.. ConsoleBlock().Matches(page).SelectMany(static block => Step().Matches(block.Groups[1].Value))];
        Assert.True(steps.Length >= CommandsMin, $"Found only {steps.Length} commands.");
        using GuidePrograms programs = new();
        string[] followers = await Task.WhenAll(
            programs.BuildCSharpAsync(CodeOf(page, "csharp")), programs.BuildTypeScriptAsync(CodeOf(page, "ts")));
        await using IsolatedShell shell = await IsolatedShell.StartAsync(await fixture.Postgres.CreateDatabaseAsync());
        List<(string, string)> commands = [.. steps.Select(static s => (s.Groups["command"].Value, s.Groups["output"].Value))];
        commands.Insert(IndexAfter(steps, "api()"), ("! api chains/smaple", "...no-such-chain..."));
        commands.InsertRange(IndexAfter(steps, "opsync stream"), followers.Select(f => (f, CodeOf(page, "text"))));

        foreach ((string command, string documented) in commands)
        {
            // A reader repeats the status until it shows the incident.
            (int exitCode, string actual) = await TestTime.UntilAsync(
                () => shell.RunAsync(command),
                result => command != "opsync status" || Matches(documented, result.Output),
                result => $"{command} printed\n{result.Output}\nbut the guide shows\n{documented}");
            output.WriteLine($"$ {command}\n{actual}");
            Assert.True(exitCode == 0, $"{command} exited with {exitCode}: {actual}");
            Assert.True(Matches(documented, actual), $"{command} printed\n{actual}\nbut the guide shows\n{documented}");
        }
    }

    private static int IndexAfter(Match[] steps, string command) =>
        1 + steps.Index().First(step => step.Item.Value.StartsWith($"$ {command}", StringComparison.Ordinal)).Index;

    private static string CodeOf(string page, string language) => Assert.Single(
        Regex.Matches(page, $"^```{language}\n(.*?)^```", RegexOptions.Multiline | RegexOptions.Singleline)).Groups[1].Value;

    /// <summary>In the guide, "..." stands for any text, and lines may be wrapped differently.</summary>
    private static bool Matches(string documented, string actual)
    {
        IEnumerable<string> parts = documented.Split("...").Select(static part => Regex.Escape(Unwrap(part)));
        return Regex.IsMatch(Unwrap(actual), $"^{string.Join(".*", parts)}$");
    }

    private static string Unwrap(string text) => Whitespace().Replace(text, " ").Trim();

    [GeneratedRegex(@"\s+")]
    private static partial Regex Whitespace();

    [GeneratedRegex(@"^```console\n(.*?)^```", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex ConsoleBlock();

    [GeneratedRegex(@"^\$ (?<command>.+)\n(?<output>(?:(?!\$ ).*\n)*)", RegexOptions.Multiline)]
    private static partial Regex Step();
}
