using System.CommandLine;
using OpSync.Cli.Help;
using OpSync.Hosting.Configuration;
using Xunit;

namespace OpSync.Cli.Tests;

/// <summary>Long help texts are grouped and complete.</summary>
public sealed class HelpTests
{
    [Fact]
    public async Task Help_has_every_command_in_a_group()
    {
        string help = await HelpAsync("--help");

        Assert.All(
            Program.CreateRoot().Subcommands.Where(static c => !c.Hidden),
            c => Assert.Contains($"\n  {c.Name} ", help, StringComparison.Ordinal));
        Assert.DoesNotContain("Commands:", help, StringComparison.Ordinal);
        string[] order = ["init", "nodes", "sync", "state", "export", "silo"];
        Assert.Equal(order, order.OrderBy(name => help.IndexOf($"\n  {name} ", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData("up")]
    [InlineData("config", "check")]
    public async Task Service_help_lists_its_settings_in_groups(params string[] command)
    {
        string help = await HelpAsync([.. command, "--help"]);

        Assert.All(
            SettingTable.All.Where(static s => !s.IsIndexed),
            s => Assert.Contains($"\n  {s.Flag} ", help, StringComparison.Ordinal));
        string[] order =
        [
            "--network", "Chains and storage:", "--data-dir", "Peers:", "--p2p-listen", "HTTP:",
            "--http-listen", "Cluster:", "--health-listen", "Logs and metrics:", "--otlp-endpoint"
        ];
        Assert.Equal(order, order.OrderBy(o => help.IndexOf(o, StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData("runs locally", "blocks", "prune")]
    [InlineData("runs locally", "sync")]
    [InlineData("then the local opsync.json", "status")]
    public async Task Help_states_what_a_command_does_without_a_gateway(string expected, params string[] command) =>
        Assert.Contains(expected, await HelpAsync([.. command, "--help"]), StringComparison.Ordinal);

    [Fact]
    public async Task Every_top_level_command_except_help_and_version_has_examples_that_parse()
    {
        RootCommand root = Program.CreateRoot();
        string[] small = ["help", "version"];
        Assert.All(
            root.Subcommands.Where(c => !c.Hidden && !small.Contains(c.Name)), static c => Assert.NotEmpty(Examples.Of(c.Name)));
        foreach ((string command, string[] examples) in Examples.All)
        {
            foreach (string example in examples)
            {
                string typed = example[(example.IndexOf("opsync ", StringComparison.Ordinal) + 7)..]
                    .Split([" | ", " > "], StringSplitOptions.None)[0].TrimEnd(')');
                ParseResult parsed = root.Parse(typed.Replace('\'', '"'));
                Assert.Empty(parsed.Errors);
                Assert.StartsWith(command == "opsync" ? "" : command, typed, StringComparison.Ordinal);
            }
        }

        Assert.Contains(
            "Examples:\n  opsync nodes add replica-1", await HelpAsync("nodes", "add", "--help"), StringComparison.Ordinal);

        // A hidden command still has help.
        Assert.Contains("--rollup", await HelpAsync("demo-chain", "--help"), StringComparison.Ordinal);
    }

    private static async Task<string> HelpAsync(params string[] arguments)
    {
        using StringWriter output = new();
        Assert.Equal(0, await Program.CreateRoot().Parse(arguments)
            .InvokeAsync(new InvocationConfiguration { Output = output }, TestContext.Current.CancellationToken));
        return output.ToString();
    }
}
