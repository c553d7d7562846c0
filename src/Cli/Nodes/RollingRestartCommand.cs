using System.CommandLine;
using System.CommandLine.Parsing;
using System.ComponentModel.DataAnnotations;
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
        Option<bool> all = new("--all") { Description = "All nodes that are neither paused nor observed" };
        Option<int?> maxUnavailable = Flag.Of<int?>(
            "--max-unavailable", "N", "Maximum number of nodes that restart at the same time (default: 1)");
        Option<int?> minAvailable = Flag.Of<int?>(
            "--min-available", "N", "Minimum number of other nodes of the chain at the tip (default: all but a tenth)");
        Option<TimeSpan?> minReady = Durations.Option(
            "--min-ready", "Time that a node must stay at the tip before the next one restarts (default: 60s)");
        Option<TimeSpan?> drain = Durations.Option(
            "--drain", "Time for load balancers to drain a node before its script starts (default: 10s)");
        Option<TimeSpan?> progressTimeout = Durations.Option(
            "--progress-timeout", "Stop if a restarted node makes no progress for this time (default: 10m)");
        Option<bool> fromStart = new("--from-start")
        {
            Description = "Start with the first node instead of resuming an interrupted rolling restart",
        };
        Option<bool> resume = new("--resume") { Description = "Skip finished nodes even if a different script ran on them" };
        Option<bool> dryRun = new("--dry-run") { Description = "Check the script and print the plan, without changing anything" };
        Option<string?> chainOption = RemoteChain.Filter("Restart only nodes of this chain, so that other chains can run theirs");
        Command command = new(
            "rolling-restart", "Restart or upgrade nodes by running a script for each in sequence. Put the script after '--'.")
        {
            names, all, chainOption, maxUnavailable, minAvailable, minReady, drain, progressTimeout, fromStart, resume, dryRun,
        };
        return command.WithRemoteAction(remote, async (parsed, client, isJson, cancellationToken) =>
        {
            string[] words = ScriptOf(parsed);
            string[] given = parsed.GetValue(names) ?? [];
            string[] nodes = given[..^words.Length];
            if (words.Length == 0 && !parsed.GetValue(dryRun))
                throw new UsageException("Missing script. Example: opsync nodes rolling-restart --all -- ./upgrade.sh");
            if (nodes.Length == 0 != parsed.GetValue(all)) throw new UsageException("Specify either node names or --all.");
            if (parsed.GetValue(resume) && parsed.GetValue(fromStart))
                throw new UsageException("Specify either --resume or --from-start.");
            RestartScript? script = words.Length == 0 ? null : RestartScript.Validate(words);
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
                Script = script?.Fingerprint,
            };
            string? chain = parsed.GetValue(chainOption);
            return parsed.GetValue(dryRun)
                ? await DryRunAsync(client, post, chain, isJson, cancellationToken)
                : await RunAsync(client, post, chain, script!, parsed.GetValue(resume), isJson, cancellationToken);
        });
    }

    private static async Task<int> DryRunAsync(
        GatewayClient client, RollingRestartPost post, string? chain, bool isJson, CancellationToken cancellationToken)
    {
        List<ValidationResult> errors = [];
        if (!Validator.TryValidateObject(post, new ValidationContext(post), errors, validateAllProperties: true))
            throw new UsageException(errors[0].ErrorMessage!);
        RollingRestartPlan plan = await RollingRestartPlan.LoadAsync(client, post, chain, cancellationToken);
        if (plan.Report.Refusal is { } refusal) throw new CommandFailedException(refusal);
        if (isJson) await Console.Out.WriteLineAsync(GatewayClient.ToJson(plan.Report), CancellationToken.None);
        else plan.Print();
        PrintExcluded(plan, post);
        if (post.Script is { } fingerprint)
        {
            foreach (string warning in RollingRestartPlan.DescribeScriptChanges(plan.Report, fingerprint))
                Terminal.WriteError(warning);
        }

        if (plan.Report.Nodes.Any(RollingRestartPlan.IsSkipped))
            Terminal.WriteError("This resumes an unfinished rolling restart. To run the script on every node, add --from-start.");
        Terminal.WriteError($"Dry run: nothing was changed.{(post.Script is null ? " No script was given to check." : "")}");
        return ExitCode.Done;
    }

    /// <param name="acceptsSkips">True if nodes on which a different script ran count as done.</param>
    private static async Task<int> RunAsync(
        GatewayClient client, RollingRestartPost post, string? chain, RestartScript script, bool acceptsSkips, bool isJson,
        CancellationToken cancellationToken)
    {
        if (await TryPlanAsync(client, post, chain, cancellationToken) is { Report.Refusal: null } plan)
        {
            PrintExcluded(plan, post);
            string[] finished = RollingRestartPlan.FindOtherScript(plan.Report, script.Fingerprint);
            if (finished.Length > 0 && !acceptsSkips && Prompt.CanAsk)
            {
                post = post with { Anew = await AskFromStartAsync(finished, script, cancellationToken) };
                acceptsSkips = true;
            }
        }

        using RollingRestartRunner runner = new(client, script, chain);
        RollingRestartReport last = await runner.RunAsync(post, cancellationToken);
        if (isJson) await Console.Out.WriteLineAsync(GatewayClient.ToJson(last), CancellationToken.None);
        if (!last.IsOver) return ExitCode.Incomplete;
        if (last.Nodes.Any(static n => n.Stage != RollingRestartStage.Done))
        {
            Terminal.WriteError("To roll back, run the command with your rollback script and --from-start.");
            return ExitCode.Failed;
        }

        string[] missed = RollingRestartPlan.FindOtherScript(last, script.Fingerprint);
        if (acceptsSkips || missed.Length == 0) return ExitCode.Done;
        Terminal.WriteError(
            $"Incomplete: a different script ran on {string.Join(", ", missed)}. Repeat the command with --from-start.");
        return ExitCode.Incomplete;
    }

    private static async Task<RollingRestartPlan?> TryPlanAsync(
        GatewayClient client, RollingRestartPost post, string? chain, CancellationToken cancellationToken)
    {
        try
        {
            return await RollingRestartPlan.LoadAsync(client, post, chain, cancellationToken);
        }
        catch (RemoteException e) when (!e.NeedsToken)
        {
            // The rolling restart itself does not need the read scope.
            Terminal.WriteError($"Failed to check for paused nodes and an unfinished rolling restart: {e.Message}");
            return null;
        }
    }

    private static async Task<bool> AskFromStartAsync(
        string[] finished, RestartScript script, CancellationToken cancellationToken)
    {
        Terminal.WriteError($"An unfinished rolling restart ran a different script on {string.Join(", ", finished)}.");
        string? answer = await Prompt.AskAsync(
            $"Run {script.Name} on [a]ll nodes, only on the [r]emaining ones, or [c]ancel?", cancellationToken);
        return answer?.ToLowerInvariant() switch
        {
            "a" or "all" => true,
            "r" or "remaining" => false,
            _ => throw new CommandFailedException("Canceled. Nothing was changed."),
        };
    }

    /// <summary>Names the nodes that <c>--all</c> does not include.</summary>
    private static void PrintExcluded(RollingRestartPlan plan, RollingRestartPost post)
    {
        if (post.Nodes is not null) return;
        IEnumerable<NodeReport> excluded = plan.Fleet.ExceptBy(plan.Report.Nodes.Select(static n => n.Name), static n => n.Name);
        foreach (IGrouping<string, string> group in excluded.GroupBy(ReasonOf, static n => n.Name))
            Terminal.WriteError($"Skipping {group.Key} nodes: {string.Join(", ", group)}.");

        static string ReasonOf(NodeReport node) => node.IsObserved ? "observed" : NodeColumns.StateOf(node);
    }

    /// <summary>Returns the arguments after <c>--</c>, which the parser treats as additional node names.</summary>
    private static string[] ScriptOf(ParseResult parsed) =>
        [.. parsed.Tokens.SkipWhile(static t => t.Type != TokenType.DoubleDash).Skip(1).Select(static t => t.Value)];
}
