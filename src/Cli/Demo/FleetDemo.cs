using System.Diagnostics;
using OpSync.Cli.Output;
using OpSync.Cli.Remote;
using OpSync.Cli.Status;
using OpSync.Contracts.Monitoring;
using OpSync.Demo;
using OpSync.Gateway.Json;

namespace OpSync.Cli.Demo;

/// <summary>The second part of <c>opsync demo</c>: a catch-up and a failover, shown as <c>opsync status</c> shows them.</summary>
internal static class FleetDemo
{
    private static readonly TimeSpan StepTimeout = TimeSpan.FromMinutes(2);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);

    /// <param name="onDone">Called when all replicas are at the tip, before waiting for Ctrl+C.</param>
    /// <returns>The exit code.</returns>
    public static async Task<int> RunAsync(
        string directory, bool keepRunning, bool verbose, Action onDone, CancellationToken cancellationToken)
    {
        Terminal.WriteError($"""

            Part 2: keep three replicas at the tip. The replicas are stubs that serve the Engine API.
              {DemoFleet.SyncedNode} has no op-node.
              {DemoFleet.LaggingNode} has no op-node and joins {DemoFleet.InitialBlocks} blocks behind.
              {DemoFleet.FailoverNode} has its own op-node, so OpSync is on standby for it.
            Starting a sequencer and 'opsync up' ...
            """);
        await using DemoFleet fleet = new();
        Uri url = await fleet.StartAsync(Directory.CreateDirectory(directory).FullName, verbose, cancellationToken);
        using GatewayClient client = new(url, token: null);
        if (!await ShowWhenAsync(client, HasCaughtUp, cancellationToken)) return ExitCode.Incomplete;

        ulong stoppedAt = await fleet.StopOpNodeAsync();
        Terminal.WriteError(
            $"\n{DemoFleet.LaggingNode} has caught up. "
            + $"Stopping the op-node of {DemoFleet.FailoverNode} at block {stoppedAt} ...");
        if (!await ShowWhenAsync(client, status => HasFailedOver(status, stoppedAt), cancellationToken))
            return ExitCode.Incomplete;

        Terminal.WriteError($"\nOpSync took over {DemoFleet.FailoverNode}. All three replicas are at the tip.");
        onDone();
        if (!keepRunning) return ExitCode.Done;

        Terminal.WriteError($"\nThe demo runs until Ctrl+C. Try 'opsync status --watch --gateway {url}', or open the dashboard:");
        await Console.Out.WriteLineAsync(url.ToString());
        await Task.Delay(Timeout.Infinite, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return ExitCode.Done;
    }

    private static bool HasCaughtUp(StatusJson status) => status.Verdict is { State: not HealthState.CatchingUp }
        && status.Nodes?.Count(static n => n.State == (n.Name == DemoFleet.FailoverNode ? NodeState.Standby : NodeState.AtTip))
            == DemoFleet.NodeCount;

    /// <summary>Ignores the health status, because a stopped op-node is a problem even after a successful failover.</summary>
    private static bool HasFailedOver(StatusJson status, ulong stoppedAt) =>
        status.Nodes?.Count(n => n.State == NodeState.AtTip && n.Head?.Number > stoppedAt) == DemoFleet.NodeCount;

    /// <summary>Prints the status once it meets a condition, or on timeout.</summary>
    /// <returns>False on timeout.</returns>
    private static async Task<bool> ShowWhenAsync(
        GatewayClient client, Func<StatusJson, bool> condition, CancellationToken cancellationToken)
    {
        long started = Stopwatch.GetTimestamp();
        while (true)
        {
            StatusJson status = await client.GetAsync<StatusJson>("/v1/status", cancellationToken);
            bool isReached = condition(status);
            if (isReached || Stopwatch.GetElapsedTime(started) > StepTimeout)
            {
                await Console.Out.WriteLineAsync();
                foreach (string line in StatusView.Draw(status, status.Nodes ?? [], Terminal.Width, Terminal.HasColors))
                    await Console.Out.WriteLineAsync(line);
                if (!isReached) Terminal.WriteError("Timed out waiting for the replicas. Run the demo with --verbose for logs.");
                return isReached;
            }

            await Task.Delay(PollInterval, cancellationToken);
        }
    }
}
