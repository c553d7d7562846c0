using System.CommandLine;
using System.CommandLine.Parsing;
using OpSync.Cli.Arguments;
using OpSync.Cli.Output;
using OpSync.Cli.Remote;
using OpSync.Contracts.Nodes;
using OpSync.Hosting;

namespace OpSync.Cli.Nodes;

/// <c>opsync nodes turn</c>: performs a rolling restart, running a script for each node while enough other nodes are at the tip.
internal static class RollingRestartCommand
{
    public static Command Create(RemoteOptions remote, Argument<string[]> names)
    {
        Option<bool> all = new("--all") { Description = "All nodes that nobody has paused" };
        Option<int?> maxUnavailable =
            new("--at-once") { Description = "Nodes that may be away at a time; 1 without it", HelpName = "N" };
        Option<int?> minAvailable = Flag.Of<int?>(
            "--least-at-tip", "N", "So many other nodes of the chain stay at the tip; without it all but a tenth");
        Option<TimeSpan?> minReady = Durations.Option(
            "--settle", "A node has to be at the tip for so long before the next one goes; 60s without it");
        Option<TimeSpan?> drain = Durations.Option(
            "--drain", "Time that load balancers have to leave a node before its script begins; 10s without it");
        Option<TimeSpan?> progressTimeout = Durations.Option(
            "--patience", "Stop the turn if a node gets no nearer to the tip for this long; 10m without it");
        Option<bool> fromStart = new("--anew") { Description = "Begin with the first node, however far an earlier turn came" };
        Command command = new(
            "turn", "Run a script for one node after the other, to restart or upgrade it. What follows -- is the script.")
        {
            names, all, maxUnavailable, minAvailable, minReady, drain, progressTimeout, fromStart,
        };
        return command.WithRemoteAction(remote, async (parsed, client, isJson, cancellationToken) =>
        {
            string[] script = ScriptOf(parsed), given = parsed.GetValue(names) ?? [];
            string[] nodes = given[..^script.Length];
            if (script.Length == 0)
                throw new UsageException("Give the script after two dashes: opsync nodes turn --all -- ./upgrade.sh");
            if (nodes.Length == 0 != parsed.GetValue(all)) throw new UsageException("Give the names of nodes, or --all.");
            if (script[0].Contains('/', StringComparison.Ordinal) && !File.Exists(script[0]))
                throw new UsageException($"There is no script '{script[0]}'.");
            RollingRestartPost post = new()
            {
                Command = Guid.NewGuid().ToString("N"),
                Nodes = nodes.Length == 0 ? null : nodes,
                AtOnce = parsed.GetValue(maxUnavailable),
                LeastAtTip = parsed.GetValue(minAvailable),
                Settle = parsed.GetValue(minReady)?.TotalSeconds,
                Drain = parsed.GetValue(drain)?.TotalSeconds,
                Patience = parsed.GetValue(progressTimeout)?.TotalSeconds,
                Anew = parsed.GetValue(fromStart),
            };
            using RollingRestartRunner run = new(client, script);
            RollingRestartReport last = await run.RunAsync(post, cancellationToken);
            if (isJson)
                await Console.Out.WriteLineAsync(GatewayClient.ToJson(last));
            return !last.IsOver ? ExitCode.Incomplete
                : last.Nodes.All(static n => n.Stage == RollingRestartStage.Done) ? ExitCode.Done : ExitCode.Failed;
        });
    }

    /// <summary>Returns the arguments after <c>--</c>, which the parser treats as additional node names.</summary>
    private static string[] ScriptOf(ParseResult parsed) =>
        [.. parsed.Tokens.SkipWhile(static t => t.Type != TokenType.DoubleDash).Skip(1).Select(static t => t.Value)];
}
