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
    public async Task Guide_commands_stream_a_range_and_complete_another_after_a_silo_is_killed()
    {
        Skip.UnlessTool("curl");
        Skip.UnlessTool("jq");
        string page = File.ReadAllText(RepositoryRoot.Combine("docs", "guide", "cluster.md"));
        Match[] steps = [.. ConsoleBlock().Matches(page).SelectMany(static block => Step().Matches(block.Groups[1].Value))];
        Assert.True(steps.Length >= CommandsMin, $"Found only {steps.Length} commands.");
        await using IsolatedShell shell = await IsolatedShell.StartAsync(await fixture.Postgres.CreateDatabaseAsync());

        foreach (Match step in steps)
        {
            string command = step.Groups["command"].Value;
            string documented = step.Groups["output"].Value;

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
