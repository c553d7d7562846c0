using System.Globalization;
using OpSync.Contracts;
using OpSync.Contracts.Nodes;
using OpSync.Gateway.Json;

namespace OpSync.Gateway.Views;

/// <summary>Collects the observations for a health check, and applies <see cref="ServingPolicy"/>.</summary>
internal sealed class NodeHealthChecker(NodeStatusCache cache, TimeProvider time)
{
    private const ConfigureAwaitOptions IgnoresFailure =
        ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext;

    /// <summary>Maximum wait for the other nodes' reports. Load balancers count a check as failed after 1 or 2 s.</summary>
    private static readonly TimeSpan OthersTimeout = TimeSpan.FromMilliseconds(700);

    /// <summary>Returns null if there is no such node.</summary>
    /// <param name="readyHead">The height with which the node's sidecar is ready; null for any other caller.</param>
    public async Task<NodeHealthJson?> CheckAsync(string name, ServingLimits limits, bool failsOpen, ulong? readyHead = null)
    {
        Task<Reading<RollingRestartReport?>> readingFleet = cache.ReadFleetAsync();
        Task<string[]> names = cache.ListNamesAsync();
        names.Ignore();
        Observed? observed = await ObserveAsync(name, limits);
        if (observed is { Report: null }) return null;
        if (readyHead is { } head && observed?.Report is { IsSilent: true, RpcHead: null }) cache.ReportSidecarHead(name, head);

        (RollingRestartReport? fleet, TimeSpan? fleetStaleFor) = await readingFleet;
        NodeReport[] others = [];
        ReplicaHead? best = null;
        if (observed?.Report is { } node && ServingPolicy.DependsOnOthers(node.ToObservation(fleet), limits, failsOpen))
        {
            (others, bool isComplete) = await ObserveOthersAsync(node, names, limits);
            if (failsOpen && isComplete)
            {
                best = ServingPolicy.FindBestHead(node.ToObservation(fleet), node.OthersIn(others, fleet));
            }
        }

        ServingVerdict verdict = NodeServing.Decide(name, observed?.Report, others, fleet, limits, failsOpen);
        return new NodeHealthJson
        {
            Passes = verdict.Passes,
            Status = verdict.Status,
            Reason = Describe(verdict, observed),
            Drained = fleetStaleFor is null ? fleet?.IsDrained(name) : null,
            KeptAt = observed?.Report?.KeptAt,
            StaleFor = observed?.StaleFor is { } age ? Math.Round(age.TotalSeconds, 1) : null,
            BestHead = best?.Number,
            BestLag = best?.LagSeconds,
            ReadyLag = failsOpen ? others.Where(static r => !r.TakesNoTraffic).Min(static r => r.SidecarLagSeconds) : null,
        };
    }

    private static string Describe(ServingVerdict verdict, Observed? observed) => observed switch
    {
        _ when verdict.Status is ServingStatus.Drained or ServingStatus.Restarting => verdict.Reason,
        { IsFromPair: true } => $"{verdict.Reason} Only the other instance of the HA pair reaches the node.",
        { StaleFor: { } age } => string.Create(
            CultureInfo.InvariantCulture, $"Last known status, from {age.TotalSeconds:F0} s ago: {verdict.Reason}"),
        _ => verdict.Reason,
    };

    /// <summary>Returns the chain's other nodes whose status is known, and whether every node has been polled.</summary>
    private async Task<(NodeReport[] Reports, bool IsComplete)> ObserveOthersAsync(
        NodeReport node, Task<string[]> names, ServingLimits limits)
    {
        await ((Task)names).ConfigureAwait(IgnoresFailure);
        if (!names.IsCompletedSuccessfully) return ([], false);
        Task<Observed?>[] reads = [.. (await names).Where(n => n != node.Name).Select(n => ObserveAsync(n, limits))];
        Task all = Task.WhenAll(reads);
        all.Ignore();
        await all.WaitAsync(OthersTimeout, time).ConfigureAwait(IgnoresFailure);
        Observed?[] known = await Task.WhenAll(reads.Where(static read => read.IsCompletedSuccessfully));
        NodeReport[] reports =
            [.. known.Select(static o => o?.Report).OfType<NodeReport>().Where(r => r.ChainId == node.ChainId)];
        bool hasAll = known.Count(static o => o is not null) == reads.Length;
        return (reports, hasAll && reports.All(static r => r.State != NodeState.Starting));
    }

    /// <summary>Returns null if the node's status is unknown.</summary>
    private async Task<Observed?> ObserveAsync(string name, ServingLimits limits)
    {
        try
        {
            (NodeReport? report, TimeSpan? staleFor) = await cache.FindAsync(name);
            if (report is not null && PairObservation.IsNeeded(report, limits)
                && PairObservation.Combine(report, await cache.FindInPairAsync(report)) is { } combined)
            {
                return new Observed(combined, StaleFor: null, IsFromPair: true);
            }

            return new Observed(report, staleFor, IsFromPair: false);
        }
        catch (Exception e) when (TransientErrors.IsTransient(e))
        {
            return null;
        }
    }

    /// <param name="Report">Null if there is no such node.</param>
    private sealed record Observed(NodeReport? Report, TimeSpan? StaleFor, bool IsFromPair);
}
