using System.CommandLine;
using OpSync.Cli.Nodes;
using OpSync.Cli.Output;
using OpSync.Cli.Remote;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Contracts.Ranges;
using OpSync.Gateway.Json;

namespace OpSync.Cli.Status;

/// <c>opsync status</c>: shows a summary and the health status of a running service.
internal static class StatusCommand
{
    /// <summary>Number of open ranges that are read. Each costs the gateway one grain call.</summary>
    private const int RangesMax = 16;

    private static readonly TimeSpan WatchPeriod = TimeSpan.FromSeconds(2);

    /// <summary>Timeout for a rolling restart and for the ranges, which must not hold up the status during an outage.</summary>
    private static readonly TimeSpan DetailTimeout = TimeSpan.FromSeconds(3);

    public static Command Create()
    {
        RemoteOptions remote = new();
        Option<bool> watch = new("--watch", "-w") { Description = "Refresh continuously until q or Ctrl-C is pressed" };
        Option<bool> exitCode =
            new("--exit-code") { Description = "Exit with 1 if the service is unhealthy or its health is unknown" };
        Option<bool> wide = new("--wide") { Description = "Show all columns, such as addresses, versions and rates" };
        Option<string?> chainOption =
            RemoteChain.Filter("Show only this chain, and ignore the problems of others in the exit code");
        Command command = new("status", "Show how many replicas pass their checks, and the nodes, chains and health.")
        {
            watch, wide, exitCode, chainOption,
        };
        return command.WithRemoteAction(remote, async (parsed, client, isJson, cancellationToken) =>
        {
            bool isWide = parsed.GetValue(wide);
            Snapshot snapshot = await PollAsync(client, parsed.GetValue(chainOption), isJson, cancellationToken);
            if (parsed.GetValue(watch)) snapshot = await WatchAsync(client, snapshot, isJson, isWide, cancellationToken);
            else if (isJson) Console.Out.WriteLine(GatewayClient.ToJson(snapshot.Status));
            else Console.Out.WriteLine(string.Join('\n', Draw(snapshot, isWide, height: null)));
            bool isHealthy = snapshot is { Error: null, Status.Verdict.Ok: true };
            return parsed.GetValue(exitCode) && !isHealthy ? ExitCode.Failed : ExitCode.Done;
        });
    }

    /// <summary>Refreshes the output until the user cancels, and returns the last snapshot.</summary>
    private static async Task<Snapshot> WatchAsync(
        GatewayClient client, Snapshot snapshot, bool isJson, bool isWide, CancellationToken cancellationToken)
    {
        LiveScreen screen = new();
        WaitReasons errors = new();
        while (true)
        {
            if (!isJson) screen.Show(Draw(snapshot, isWide, LiveScreen.Height));
            else if (snapshot.Error is null) Console.Out.WriteLine(GatewayClient.ToJson(snapshot.Status));
            else if (errors.Add(snapshot.Error)) Terminal.WriteError(snapshot.Error);
            try
            {
                if (await QuitKey.WaitAsync(WatchPeriod, cancellationToken)) return snapshot;
                snapshot = await PollAsync(client, snapshot.Chain, isJson, cancellationToken);
                errors.Clear();
            }
            catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
            {
                return snapshot;
            }
            catch (Exception e) when (GatewayClient.IsTemporary(e))
            {
                snapshot = snapshot with
                {
                    Nodes = [.. snapshot.Nodes.Select(static n => n with { Serving = ServingStatus.Unknown })],
                    Status = WithoutActivity(snapshot.Status),
                    Ranges = null,
                    Error = $"No update since {snapshot.TakenAt:HH:mm:ss}: {e.Message}",
                };
            }
        }
    }

    /// <summary>Removes the rates and counts that would suggest ongoing work in an old status.</summary>
    private static StatusJson WithoutActivity(StatusJson status)
    {
        if (status.Verdict is not { Silos: { } known } health) return status;
        SiloReport[] silos = [.. known.Select(static s => s with { Activity = null })];
        return status with { Verdict = health with { Silos = silos, Gateways = null, OtherGatewaysUnknown = false } };
    }

    private static string[] Draw(Snapshot snapshot, bool isWide, int? height)
    {
        StatusLayout layout = StatusLayout.OfConsole(isWide);
        string[] footer = snapshot.Error is { } error ? ["", .. Terminal.Wrap(error, layout.Width ?? int.MaxValue)] : [];
        IReadOnlyList<string> lines = StatusView.Draw(
            snapshot.Status, snapshot.Nodes, layout with { Height = height - footer.Length }, snapshot.Rollout, snapshot.Ranges);
        return [.. lines, .. footer];
    }

    private static async Task<Snapshot> PollAsync(
        GatewayClient client, string? chain, bool isJson, CancellationToken cancellationToken)
    {
        StatusJson status = await client.GetAsync<StatusJson>(RemoteChain.AddTo("/v1/status", chain), cancellationToken);
        if (isJson) return new Snapshot(chain, status, [], Rollout: null);
        IReadOnlyList<NodeReport> nodes = status.Nodes ?? await NodesCommand.AllAsync(client, cancellationToken);
        using CancellationTokenSource timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        timeout.CancelAfter(DetailTimeout);
        Task<IReadOnlyList<RangeReport>?> ranges = FindRangesAsync(client, status, chain, timeout.Token);
        Task<RollingRestartReport?> rollout = FindRolloutAsync(client, chain, timeout.Token);
        await Task.WhenAll(ranges, rollout);
        return new Snapshot(chain, status, nodes, await rollout) { Ranges = await ranges };
    }

    private static async Task<RollingRestartReport?> FindRolloutAsync(
        GatewayClient client, string? chain, CancellationToken timeout)
    {
        try
        {
            return await client.FindAsync<RollingRestartReport>(RemoteChain.AddTo(RollingRestartRunner.Path, chain), timeout);
        }
        catch (Exception e) when (e is RemoteException or OperationCanceledException)
        {
            return new RollingRestartReport { Refusal = "Rolling restart status is unavailable." };
        }
    }

    /// <summary>Returns the first page of the open ranges; null if it is unavailable.</summary>
    private static async Task<IReadOnlyList<RangeReport>?> FindRangesAsync(
        GatewayClient client, StatusJson status, string? chain, CancellationToken timeout)
    {
        if (status.Chains.All(static c => c.OpenRanges == 0)) return [];
        try
        {
            string path = RemoteChain.AddTo($"/v1/ranges?state=open&limit={RangesMax}", chain);
            return (await client.GetAsync<PageJson<RangeReport>>(path, timeout)).Items;
        }
        catch (Exception e) when (e is RemoteException or OperationCanceledException)
        {
            return null;
        }
    }

    private sealed record Snapshot(
        string? Chain, StatusJson Status, IReadOnlyList<NodeReport> Nodes, RollingRestartReport? Rollout)
    {
        public DateTimeOffset TakenAt { get; } = TimeProvider.System.GetLocalNow();

        /// <summary>The newest open ranges; null if unknown.</summary>
        public IReadOnlyList<RangeReport>? Ranges { get; init; }

        /// <summary>Why the snapshot is stale; null if it is current.</summary>
        public string? Error { get; init; }
    }
}
