using System.CommandLine;
using OpSync.Cli.Help;
using OpSync.Hosting.Configuration;
using Xunit;

namespace OpSync.Cli.Tests.Help;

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
        string[] order = ["demo", "stream", "silo", "gateway", "sync", "nodes", "status", "state"];
        Assert.Equal(order, order.OrderBy(name => help.IndexOf($"\n  {name} ", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData("upgrade-check")]
    [InlineData("config", "check")]
    public async Task Command_for_every_role_lists_all_settings_in_groups(params string[] command)
    {
        string help = await HelpAsync([.. command, "--help"]);
        string groups = help[help.IndexOf("Storage and memory:", StringComparison.Ordinal)..];

        Assert.All(
            SettingTable.All.Where(static s => !s.IsIndexed),
            s => Assert.Contains($"\n  {s.Flag} ", groups, StringComparison.Ordinal));
        string[] order =
        [
            "--network", "Storage and memory:", "--data-dir", "HTTP:", "--http-listen", "Cluster:", "--health-listen",
            "Peers and endpoints:", "--p2p-listen", "Nodes:", "--pair-url", "Logs, alerts and metrics:", "--otlp-endpoint"
        ];
        Assert.Equal(order, order.OrderBy(o => help.IndexOf(o, StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData("--network", "up silo gateway")]
    [InlineData("--postgres", "up silo gateway")]
    [InlineData("--log-level", "up silo gateway")]
    [InlineData("--cluster-service", "up silo gateway")]
    [InlineData("--engine", "up silo")]
    [InlineData("--sync-mode", "up silo")]
    [InlineData("--keep", "up silo")]
    [InlineData("--data-dir", "up silo")]
    [InlineData("--p2p-listen", "up silo")]
    [InlineData("--alerts-webhook", "up silo")]
    [InlineData("--http-listen", "up gateway")]
    [InlineData("--cluster-secret", "silo gateway")]
    [InlineData("--cluster-tls-ca", "silo gateway")]
    [InlineData("--allow-network-disk", "up")]
    [InlineData("--cluster-silo-port", "silo")]
    [InlineData("--health-listen", "silo")]
    [InlineData("--p2p-key-dir", "silo")]
    public async Task Flag_is_listed_only_by_the_roles_that_use_it(string flag, string roles)
    {
        foreach (string role in (string[])["up", "silo", "gateway"])
        {
            string help = await HelpAsync(role, "--help");
            IEnumerable<string> listed = help.Split('\n').Where(static line => line.StartsWith("  --", StringComparison.Ordinal))
                .SelectMany(static line => line.Trim().Split("  ")[0].Split([' ', ',']));

            Assert.Equal((role, roles.Split(' ').Contains(role)), (role, listed.Contains(flag)));
        }
    }

    [Theory]
    [InlineData("up")]
    [InlineData("silo")]
    [InlineData("gateway")]
    public void Role_accepts_the_flags_of_the_other_roles(string role)
    {
        ParseResult parsed = Program.CreateRoot().Parse(
            $"{role} --engine http://10.0.0.8:8551 --syncmode execution-layer --http-open-read --cluster-silo-port 11112");

        Assert.Empty(parsed.Errors);
        Assert.Equal("11112", parsed.GetValue<string?>("--cluster-silo-port"));
    }

    [Theory]
    [InlineData("blocks", "prune", true)]
    [InlineData("blocks", "fill", false)]
    [InlineData("state", "list", true)]
    [InlineData("state", "fetch", false)]
    public async Task Database_flag_is_listed_only_by_commands_that_can_use_it(string group, string command, bool isListed) =>
        Assert.Equal(isListed, (await HelpAsync(group, command, "--help")).Contains("  --postgres ", StringComparison.Ordinal));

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
