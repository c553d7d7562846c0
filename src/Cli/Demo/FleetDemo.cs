using System.Diagnostics;
using OpSync.Cli.Output;
using OpSync.Cli.Remote;
using OpSync.Cli.Status;
using OpSync.Contracts.Monitoring;
using OpSync.Demo;
using OpSync.Gateway.Json;
using OpSync.Hosting.AdminTokens;

namespace OpSync.Cli.Demo;

/// <summary>Runs the service of <c>opsync demo</c> for a catch-up, a failover, a failback and <see cref="StreamDemo"/>.</summary>
internal static class FleetDemo
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);

    /// <param name="onDone">Called after the last part, before waiting for Ctrl+C.</param>
    /// <returns>The exit code.</returns>
    public static async Task<int> RunAsync(
        string directory, bool keepRunning, bool verbose, Action onDone, CancellationToken cancellationToken)
    {
        Terminal.WriteError($"""

            Part 2: keep three replicas at the tip. The replicas are stubs that serve the Engine API.
              {DemoFleet.SyncedNode} has no op-node.
              {DemoFleet.LaggingNode} has no op-node and joins {DemoFleet.LagBlocks} blocks behind.
              {DemoFleet.FailoverNode} is driven by {DemoFleet.OpNode}, so OpSync is on standby for it.
            Starting a sequencer, a trusted source and 'opsync up' ...
            """);
        await using DemoFleet fleet = new();
        Uri url = await fleet.StartAsync(Directory.CreateDirectory(directory).FullName, verbose, cancellationToken);
        AdminTokenFile? admin = AdminTokenStore.OfCurrentUser().Find(url);
        try
        {
            if (!await ShowFailoverAsync(fleet, url, cancellationToken)) return ExitCode.Incomplete;
            if (keepRunning) await RangeDemo.RunAsync(fleet, url, admin?.Token, cancellationToken);
            if (!await StreamDemo.RunAsync(fleet, url, cancellationToken)) return ExitCode.Incomplete;

            onDone();
            if (!keepRunning) return ExitCode.Done;

            Terminal.WriteError("\nThe demo runs until Ctrl+C. In another terminal, stream its blocks and logs up to the tip:");
            string curl = $"curl -N '{StreamDemo.UrlOf(url, from: 1)}'";
            await Console.Error.WriteLineAsync(curl, CancellationToken.None);   // not wrapped
            Terminal.WriteError($"Try 'opsync status --watch --gateway {url}', or open the dashboard:");
            await Console.Out.WriteLineAsync(
                admin is not null && Terminal.MayShowSecrets ? admin.SignInLink : url.ToString(), CancellationToken.None);
            await Task.Delay(Timeout.Infinite, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return ExitCode.Done;
        }
        finally
        {
            admin?.Delete();   // the service is killed, so it cannot do that itself
        }
    }

    /// <returns>False on timeout.</returns>
    private static async Task<bool> ShowFailoverAsync(DemoFleet fleet, Uri url, CancellationToken cancellationToken)
    {
        using GatewayClient client = new(url, token: null);
        if (await WaitAsync(client, IsHealthy, cancellationToken) is not { } caughtUp) return false;
        Print(caughtUp);

        ulong stoppedAt = fleet.StopOpNode();
        Terminal.WriteError(
            $"\n{DemoFleet.LaggingNode} has caught up. "
            + $"Stopping the op-node of {DemoFleet.FailoverNode} at block {stoppedAt} ...");
        if (await WaitAsync(client, s => HasFailedOver(s, stoppedAt), cancellationToken) is not { } failedOver) return false;
        Print(failedOver);

        Terminal.WriteError($"\nOpSync took over {DemoFleet.FailoverNode}. Starting its op-node again ...");
        fleet.StartOpNode();
        if (await WaitAsync(client, IsHealthy, cancellationToken) is null) return false;

        Terminal.WriteError($"OpSync is on standby for {DemoFleet.FailoverNode} again. All three replicas are at the tip.");
        return true;
    }

    private static bool IsHealthy(StatusJson status) =>
        status is { Verdict.State: HealthState.Well, Chains: [{ Safe: not null, Finalized: not null }] }
        && status.Nodes?.Count(static n => n.State == (n.Name == DemoFleet.FailoverNode ? NodeState.Standby : NodeState.AtTip))
            == DemoFleet.NodeCount;

    /// <summary>True once all nodes except the stopped op-node are at the tip, and the failure is reported.</summary>
    private static bool HasFailedOver(StatusJson status, ulong stoppedAt) => status.Verdict is { Ok: false }
        && status.Nodes?.Count(n => n.State == NodeState.AtTip && n.Head?.Number > stoppedAt) == DemoFleet.NodeCount - 1;

    /// <summary>Returns the number of stored blocks that the lagging replica lacks; null if that is unknown.</summary>
    private static long? LagOf(StatusJson status) =>
        status.Chains is [{ Stored: { } top }]
        && status.Nodes?.FirstOrDefault(static n => n.Name == DemoFleet.LaggingNode)?.Head is { } head
            ? (long)top.Number - (long)head.Number
            : null;

    /// <summary>Waits until the status meets a condition.</summary>
    /// <remarks>The timeout restarts whenever the lagging replica gains on the chain, which is slow on a busy machine.</remarks>
    /// <returns>That status; null after a timeout, which prints the last one.</returns>
    private static async Task<StatusJson?> WaitAsync(
        GatewayClient client, Func<StatusJson, bool> condition, CancellationToken cancellationToken)
    {
        long started = Stopwatch.GetTimestamp();
        long lagMin = long.MaxValue;
        while (true)
        {
            StatusJson status = await client.GetAsync<StatusJson>("/v1/status", cancellationToken);
            if (LagOf(status) is { } lag && lag < lagMin)
            {
                lagMin = lag;
                started = Stopwatch.GetTimestamp();
            }

            if (condition(status)) return status;
            if (Stopwatch.GetElapsedTime(started) > DemoPolling.StepTimeout)
            {
                Print(status);
                Terminal.WriteError("Timed out waiting for the replicas. Run the demo with --verbose for logs.");
                return null;
            }

            await Task.Delay(PollInterval, cancellationToken);
        }
    }

    private static void Print(StatusJson status)
    {
        Console.Out.WriteLine();
        foreach (string line in StatusView.Draw(status, status.Nodes ?? [], StatusLayout.OfConsole()))
            Console.Out.WriteLine(line);
    }
}
