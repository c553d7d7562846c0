using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;
using OpSync.Cli.Output;
using OpSync.Cli.Remote;
using OpSync.Contracts.Nodes;

namespace OpSync.Cli.Nodes;

/// <summary>
/// Runs the script for each node of a rolling restart, and continuously reports the scripts' status to the service.
/// </summary>
/// <param name="chain">The chain to which the rolling restart is limited, or null.</param>
internal sealed class RollingRestartRunner(GatewayClient client, RestartScript script, string? chain = null) : IDisposable
{
    public const string Path = "/v1/fleet/turn";

    /// <summary>The exit code that shells use for a program that cannot be started.</summary>
    private const int NotStarted = 127;

    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan AbortTimeout = TimeSpan.FromSeconds(5);

    private readonly Dictionary<string, Process?> _scripts = [];
    private readonly Dictionary<string, RollingRestartStage> _reportedStages = [];
    private readonly HashSet<string> _started = [];
    private readonly LiveLine _live = new();
    private readonly WaitReasons _notes = new();

    /// <summary>Runs until all nodes have recovered, one fails to recover, or the user cancels.</summary>
    /// <returns>The last progress report.</returns>
    public async Task<RollingRestartReport> RunAsync(RollingRestartPost post, CancellationToken cancellationToken)
    {
        RollingRestartReport report = await BeginAsync(post, cancellationToken);
        PrintResumed(report);
        try
        {
            while (true)
            {
                PrintProgress(report);
                foreach (RollingRestartNodeReport node in report.Nodes)
                {
                    // The service has recorded its exit code.
                    if (node.Stage != RollingRestartStage.Away) _scripts.Remove(node.Name);
                    else if (!_scripts.ContainsKey(node.Name)) _scripts.Add(node.Name, Start(node));
                }

                if (report.IsOver)
                {
                    PrintSummary(report);
                    return report;
                }

                Task ended = Task.WhenAny(_scripts.Values.OfType<Process>().Where(static p => !p.HasExited)
                    .Select(p => p.WaitForExitAsync(cancellationToken)).Append(Task.Delay(PollInterval, cancellationToken)));
                await ended;
                cancellationToken.ThrowIfCancellationRequested();
                report = await StepAsync(post.Command, cancellationToken);
            }
        }
        catch (Exception e) when (cancellationToken.IsCancellationRequested && e is OperationCanceledException or IOException)
        {
            await AbortAsync(post.Command);
            return report with { IsOver = false };
        }
    }

    public void Dispose()
    {
        _live.Dispose();
        foreach (Process? process in _scripts.Values) process?.Dispose();
    }

    private Task<RollingRestartReport> BeginAsync(RollingRestartPost post, CancellationToken cancellationToken) =>
        client.PostAsync<RollingRestartReport>(RemoteChain.AddTo(Path, chain), post, cancellationToken);

    /// <summary>Retries until the service responds. Scripts keep running while OpSync restarts.</summary>
    private async Task<RollingRestartReport> StepAsync(string command, CancellationToken cancellationToken)
    {
        WaitReasons reasons = new();
        for (bool isReported = false; ; isReported = true)
        {
            try
            {
                RollingRestartReport report = await SendAsync(command, ends: false, cancellationToken);
                if (isReported) _live.Note("The service is reachable again.");
                return report;
            }
            catch (Exception e) when (GatewayClient.IsTemporary(e))
            {
                if (reasons.Add(e.Message)) _live.Note($"{e.Message.TrimEnd('.')}. Retrying until the service responds.");
                await Task.Delay(PollInterval, cancellationToken);
            }
        }
    }

    private Task<RollingRestartReport> SendAsync(string command, bool ends, CancellationToken cancellationToken)
    {
        RollingRestartStepPost update = new()
        {
            Command = command,
            Scripts = _scripts.ToDictionary(static s => s.Key, static s => ExitCodeOf(s.Value)),
            Ends = ends,
        };
        return client.PostAsync<RollingRestartReport>($"{Path}/step", update, cancellationToken);
    }

    /// <summary>Returns the script's exit code, or null while it is running.</summary>
    private static int? ExitCodeOf(Process? process)
    {
        if (process is null) return NotStarted;
        return process.HasExited ? process.ExitCode : null;
    }

    /// <summary>
    /// Ends the rolling restart so that load balancers use the nodes again. If the request fails, this happens after a minute.
    /// </summary>
    private async Task AbortAsync(string command)
    {
        string[] running = [.. _scripts.Where(static s => s.Value is { HasExited: false }).Select(static s => s.Key)];
        string still = running.Length == 0 ? "" : $" The script for {string.Join(", ", running)} may still be running.";
        _live.Note($"Stopped.{still} Run the same command to resume.");
        using CancellationTokenSource timeout = new(AbortTimeout);
        try
        {
            await SendAsync(command, ends: true, timeout.Token);
        }
        catch (Exception e) when (!ExitCode.IsFault(e) || e is OperationCanceledException)
        {
            _live.Note("The service is unreachable. The nodes return to the load balancers after a minute.");
        }
    }

    private Process? Start(RollingRestartNodeReport node)
    {
        ProcessStartInfo start = script.CreateStartInfo();
        start.Environment["OPSYNC_NODE"] = node.Name;
        start.Environment["OPSYNC_HEIGHT"] = node.Head?.Number.ToString(CultureInfo.InvariantCulture) ?? "";
        start.Environment["OPSYNC_HASH"] = node.Head?.Hash.ToString() ?? "";
        try
        {
            Process? process = Process.Start(start);
            _started.Add(node.Name);
            return process;
        }
        catch (Win32Exception e)
        {
            _live.Note($"Failed to start {script.Name}: {e.Message}");
            return null;
        }
    }

    private void PrintResumed(RollingRestartReport report)
    {
        RollingRestartNodeReport[] skipped = [.. report.Nodes.Where(RollingRestartPlan.IsSkipped)];
        if (skipped.Length == 0) return;
        RollingRestartNodeReport[] done = [.. skipped.Where(static n => n.Stage == RollingRestartStage.Done)];
        foreach (RollingRestartNodeReport node in done) _reportedStages[node.Name] = node.Stage;
        _live.Note($"Resuming the rolling restart: {done.Length} of {report.Nodes.Length} are done.");
        foreach (string warning in RollingRestartPlan.DescribeScriptChanges(report, script.Fingerprint)) _live.Note(warning);
        _live.Note(
            $"Skipping the script for {string.Join(", ", skipped.Select(static n => n.Name))}. "
            + "To run it on every node, use --from-start.");
    }

    private void PrintSummary(RollingRestartReport report)
    {
        string[] others = [.. report.Nodes.Select(static n => n.Name).Except(_started)];
        string omitted = others.Length == 0 ? "" : $", and not on {string.Join(", ", others)}";
        string[] failed = [.. report.Nodes.Where(static n => n.Stage == RollingRestartStage.Failed).Select(static n => n.Name)];
        string failure = failed.Length == 0 ? "" : $" The script failed on {string.Join(", ", failed)}.";
        _live.Note($"This command ran {script.Name} on {_started.Count} of {report.Nodes.Length} nodes{omitted}.{failure}");
    }

    private void PrintProgress(RollingRestartReport report)
    {
        int remaining = report.Nodes.Count(static n => n.Stage != RollingRestartStage.Done);
        foreach (RollingRestartNodeReport node in report.Nodes)
        {
            RollingRestartStage previous = _reportedStages.GetValueOrDefault(node.Name);
            if (previous == node.Stage) continue;
            _reportedStages[node.Name] = node.Stage;
            string? update = node.Stage switch
            {
                RollingRestartStage.Waiting => "drain canceled",
                RollingRestartStage.Leaving => "draining",
                RollingRestartStage.Away => $"running {script.Name}",
                RollingRestartStage.Returning when !_started.Contains(node.Name) => "waiting for the node to stay at the tip",
                RollingRestartStage.Returning => "script finished; waiting for the node to stay at the tip",
                RollingRestartStage.Done when previous < RollingRestartStage.Away => "skipped, because it was removed",
                RollingRestartStage.Done => $"recovered, {remaining} remaining",
                _ => null,
            };
            if (update is not null) _live.Note($"{node.Name}: {update}");
        }

        if (report.Note is null) _notes.Clear();
        else if (_notes.Add(report.Note)) _live.Note(report.Note);
    }
}
