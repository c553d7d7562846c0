using System.Text.RegularExpressions;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Deployments;

/// <summary>Runs the guide's terminal sessions in order. To update the output in the guide, copy it from this test's.</summary>
public sealed partial class GuideTests(ITestOutputHelper output)
{
    /// <summary>Guards against a pattern that no longer finds the sessions.</summary>
    private const int CommandsMin = 30;

    /// <summary>The pages whose sessions share the example fleet, in the manual's order.</summary>
    private static readonly string[] Pages = ["adopt.md", "pair.md", "load-balancing.md", "sole-driver.md", "maintain.md"];

    [Full(Part.Program)]
    [Fact]
    public async Task Guide_commands_take_a_fleet_from_observe_mode_to_a_pair_and_show_the_documented_states()
    {
        Skip.UnlessLinux();
        Skip.UnlessTool("script");
        Skip.UnlessTool("curl");
        using TempDirectory temp = new();
        await using GuideFleet fleet = await GuideFleet.StartAsync(temp);
        string guide = string.Concat(Pages.Select(Read));
        int commands = 0;
        foreach (Match block in CodeBlock().Matches(guide))
        {
            if (block.Groups["language"].Value == "json")
            {
                await fleet.InstallPairAsync(block.Groups["text"].Value);
                continue;
            }

            foreach (Match step in Step().Matches(block.Groups["text"].Value))
            {
                await RunAsync(fleet, step.Groups["machine"].Value, step.Groups["command"].Value, step.Groups["output"].Value);
                commands++;
            }

            await fleet.UntilReplicasAdvanceAsync();
        }

        Assert.True(commands >= CommandsMin, $"Found only {commands} commands.");
        Assert.All(fleet.Clients, static c => Assert.Empty(c.Model.Mistakes));
    }

    private static string Read(string page) => File.ReadAllText(RepositoryRoot.Combine("docs", "guide", page));

    private static IEnumerable<string> FactsOf(string text) =>
        Fact().Matches(text).Select(static m => string.Join(' ', m.Value.Split(' ', StringSplitOptions.RemoveEmptyEntries)));

    /// <summary>Runs a change once. Repeats a query until it shows what the guide does, as a reader would.</summary>
    private async Task RunAsync(GuideFleet fleet, string machine, string command, string documented)
    {
        bool isQuery = command is "opsync status" or "opsync nodes" || command.StartsWith("curl ", StringComparison.Ordinal);
        (int exitCode, string actual) = await TestTime.UntilAsync(
            () => fleet.RunAsync(machine, command),
            result => isQuery
                ? result.ExitCode == 0 && !FactsOf(documented).Except(FactsOf(result.Output)).Any()
                : !GuideFleet.IsUnconfirmedPause(result.Output),
            result => $"{command} printed\n{result.Output}\nbut the guide shows\n{documented}");
        output.WriteLine($"{machine}$ {command}\n{actual}");
        Assert.True(exitCode == 0, $"{command} exited with {exitCode}: {actual}");
    }

    [GeneratedRegex(@"^```(?<language>console|json)\n(?<text>.*?)^```", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex CodeBlock();

    [GeneratedRegex(@"^(?<machine>[\w-]+)\$ (?<command>.+)\n(?<output>(?:(?![\w-]+\$ ).*\n)*)", RegexOptions.Multiline)]
    private static partial Regex Step();

    /// <summary>Matches what is the same in every run: node states, both verdicts, incident codes and HTTP statuses.</summary>
    [GeneratedRegex(
        @"^replica-\d +[a-z]+(?: [a-z]+)*|^Health checks pass on \d of \d|^(?:Healthy|Unhealthy)|\(node[A-Z]\w+|HTTP \d{3}",
        RegexOptions.Multiline)]
    private static partial Regex Fact();
}
