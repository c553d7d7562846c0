using System.Text.RegularExpressions;
using OpSync.Demo.Samples;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Deployments;

/// <summary>Runs the runbooks' commands on a host of the guide's pair. tests/K8s/Pods/runbooks.sh runs them in a pod.</summary>
public sealed partial class RunbookTests(ITestOutputHelper output)
{
    private const string Host = "opsync-1";
    private const string DeleteChain = "opsync chains delete ID";

    /// <summary>Guards against a pattern that no longer finds the commands.</summary>
    private const int CommandsMin = 18;

    /// <summary>These run last and in this order, because the other commands need a healthy fleet.</summary>
    private static readonly string[] Disruptive =
    [
        "opsync nodes pause --all --for 24h",
        "opsync nodes resume --all --fleet-only",
        "opsync nodes add NAME --driver opsync --save",
        "opsync nodes add NEW_NAME --op-node URL",
        "opsync nodes remove NAME",
        DeleteChain,
    ];

    private static readonly Dictionary<string, string> Placeholders = new()
    {
        ["NAME"] = "replica-1",
        ["NEW_NAME"] = "op-node-1",
        ["URL"] = "http://10.0.0.11:9545",
        ["ID"] = $"{SampleChainOptions.DefaultChainId}",
        ["PEER"] = "$(opsync peers --json | jq -r '.items[0].peerId')",
        ["CIDR"] = "198.51.100.0/24",
        ["ADDRESS"] = "10.0.0.5:8645",
        ["FILE"] = "pair.token",
        ["HEIGHT"] = "2",
    };

    [Full(Part.Program)]
    [Fact]
    public async Task Every_opsync_command_of_the_runbooks_succeeds_on_a_host()
    {
        Skip.UnlessLinux();
        Skip.UnlessTool("script");
        Skip.UnlessTool("jq");
        string[] commands =
        [
            .. Directory.GetFiles(RepositoryRoot.Combine("docs", "runbooks")).Order(StringComparer.Ordinal)
                .SelectMany(static page => InlineCommand().Matches(File.ReadAllText(page)))
                .Select(static m => m.Groups[1].Value).Distinct(),
        ];
        Assert.True(commands.Length >= CommandsMin, $"Found only {commands.Length} commands.");
        Assert.Empty(Disruptive.Except(commands));

        // A literal address could belong to a service that this test did not start.
        Assert.All(commands, static c => Assert.DoesNotMatch("://[^A-Z]", c));
        using TempDirectory temp = new();
        await using GuideFleet fleet = await GuideFleet.StartAsync(temp);
        await StartPairAsync(fleet);

        foreach (string command in commands.Except(Disruptive).Concat(Disruptive))
        {
            if (command == DeleteChain) await fleet.StopServiceAsync(Host);
            await RunAsync(fleet, Placeholder().Replace(command, static m => Placeholders[m.Value]));
        }
    }

    private static async Task StartPairAsync(GuideFleet fleet)
    {
        await fleet.RunAsync(Host, "opsync init --observe http://10.0.0.11:9545 http://10.0.0.11:8545");
        await fleet.RunAsync(Host, "opsync token new >read.token");
        await fleet.RunAsync(Host, "opsync token new >pair.token");
        await fleet.RunAsync(Host, @"od -An -N32 -tx1 /dev/urandom | tr -d ' \n' >admin.hex");
        string page = await File.ReadAllTextAsync(
            RepositoryRoot.Combine("docs", "guide", "pair.md"), TestContext.Current.CancellationToken);
        await fleet.InstallPairAsync(page.Split("```json")[1].Split("```")[0]);
        await fleet.RunAsync("opsync-2", "sudo systemctl start opsync");
        await fleet.RunAsync(Host, "sudo systemctl start opsync");
    }

    /// <summary>Only doctor and an unconfirmed pause are repeated, because they fail until the pair is healthy.</summary>
    private async Task RunAsync(GuideFleet fleet, string command)
    {
        (int exitCode, string text) = await TestTime.UntilAsync(
            () => fleet.RunAndConfirmAsync(Host, command),
            result => result.ExitCode == 0 || (command != "opsync doctor" && !GuideFleet.IsUnconfirmedPause(result.Output)),
            static result => result.Output);
        output.WriteLine($"$ {command}\n{text}");
        Assert.True(exitCode == 0, $"{command} exited with {exitCode}: {text}");
    }

    [GeneratedRegex("`(opsync [^`]+)`")]
    private static partial Regex InlineCommand();

    [GeneratedRegex(@"\b[A-Z_]{2,}\b")]
    private static partial Regex Placeholder();
}
