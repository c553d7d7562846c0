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
        Skip.UnlessTool("duckdb");
        IReadOnlyList<GuideStep> steps = ClusterGuide.Steps;
        Assert.True(steps.Count >= CommandsMin, $"Found only {steps.Count} commands.");
        using GuidePrograms programs = new();
        string[] built = await Task.WhenAll(
            programs.BuildCSharpAsync(ClusterGuide.CodeOf("csharp")), programs.CheckTypeScriptAsync(ClusterGuide.CodeOf("ts")));
        await using IsolatedShell shell = await IsolatedShell.StartAsync(await fixture.Postgres.CreateDatabaseAsync());
        List<GuideStep> commands = [new($"cp '{built[1]}' .", ""), .. steps];
        InsertAfter(commands, "api()", new GuideStep("! api chains/smaple", "...no-such-chain..."));
        InsertAfter(commands, "opsync stream", new GuideStep(built[0], ClusterGuide.CodeOf("text")));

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

    private static void InsertAfter(List<GuideStep> steps, string command, GuideStep step) =>
        steps.Insert(1 + steps.Index().First(s => s.Item.Command.StartsWith(command, StringComparison.Ordinal)).Index, step);

    /// <summary>In the guide, "..." stands for any text, and lines may be wrapped differently.</summary>
    private static bool Matches(string documented, string actual)
    {
        IEnumerable<string> parts = documented.Split("...").Select(static part => Regex.Escape(Unwrap(part)));
        return Regex.IsMatch(Unwrap(actual), $"^{string.Join(".*", parts)}$");
    }

    private static string Unwrap(string text) => Whitespace().Replace(text, " ").Trim();

    [GeneratedRegex(@"\s+")]
    private static partial Regex Whitespace();
}
