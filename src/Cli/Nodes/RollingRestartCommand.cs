using System.CommandLine;
using System.CommandLine.Parsing;
using OpSync.Cli.Arguments;
using OpSync.Cli.Output;
using OpSync.Cli.Remote;
using OpSync.Contracts.Nodes;
using OpSync.Hosting;

namespace OpSync.Cli.Nodes;

/// <summary><c>opsync nodes rolling-restart</c>: runs a script for each node while enough other nodes are at the tip.</summary>
internal static class RollingRestartCommand
{
    public static Command Create(RemoteOptions remote, Argument<string[]> names)
    {
        Option<bool> all = new("--all") { Description = "All nodes that are not paused" };
        Option<int?> maxUnavailable = Flag.Of<int?>(
            "--max-unavailable", "N", "Maximum number of nodes that restart at the same time (default: 1)", "--at-once");
        Option<int?> minAvailable = Flag.Of<int?>(
            "--min-available", "N", "Minimum number of other nodes of the chain at the tip (default: all but a tenth)",
            "--least-at-tip");
        Option<TimeSpan?> minReady = Durations.Option(
            "--min-ready", "Time that a node must stay at the tip before the next one restarts (default: 60s)", "--settle");
        Option<TimeSpan?> drain = Durations.Option(
            "--drain", "Time for load balancers to drain a node before its script starts (default: 10s)");
        Option<TimeSpan?> progressTimeout = Durations.Option(
            "--progress-timeout", "Stop if a restarted node makes no progress for this time (default: 10m)", "--patience");
        Option<bool> fromStart = new("--from-start", "--anew")
        {
            Description = "Start with the first node instead of resuming an interrupted rolling restart",
        };
        Command command = new(
            "rolling-restart", "Restart or upgrade nodes by running a script for each in sequence. Put the script after '--'.")
        {
            names, all, maxUnavailable, minAvailable, minReady, drain, progressTimeout, fromStart,
        };
        command.Aliases.Add("turn");
        return command.WithRemoteAction(remote, async (parsed, client, isJson, cancellationToken) =>
        {
            string[] script = ScriptOf(parsed);
            string[] given = parsed.GetValue(names) ?? [];
            string[] nodes = given[..^script.Length];
            if (script.Length == 0)
                throw new UsageException("Missing script. Example: opsync nodes rolling-restart --all -- ./upgrade.sh");
            if (nodes.Length == 0 != parsed.GetValue(all)) throw new UsageException("Specify either node names or --all.");
            if (script[0].Contains('/', StringComparison.Ordinal) && !File.Exists(script[0]))
                throw new UsageException($"Script '{script[0]}' not found.");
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
