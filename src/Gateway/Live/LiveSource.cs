using OpSync.Contracts;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;
using OpSync.Gateway.Json;
using OpSync.Gateway.Problems;
using OpSync.Gateway.Views;

namespace OpSync.Gateway.Live;

/// <summary>
/// Defines the reads of a subject. They yield <c>chain</c>, <c>range</c>, <c>peer</c> and <c>node</c> events with the same JSON
/// as the REST API, and <c>reorganisation</c> for each reorg. The service-wide feed also has the health status as <c>verdict</c>.
/// </summary>
internal sealed class LiveSource(
    GatewayChains chains, ChainViewCache views, HealthSummaryCache healthCache, GrainReportReader reports, IGrainFactory grains,
    Outages outages, GatewaySettings settings)
{
    /// <summary>Maximum peers per chain in live events, usable ones first. The peers route lists all.</summary>
    private const int PeersShown = 128;

    /// <summary>Maximum ended ranges in live events. The ranges route lists more.</summary>
    private const int EndedShown = 8;

    private const string VerdictKey = "verdict/all";

    private const string UnknownCause = "The gateway cannot read the full status. A silo or the store may not be responding.";

    /// <summary>A new subscriber receives the latest reorg and those within this time before it.</summary>
    private static readonly TimeSpan ReorgReplayWindow = TimeSpan.FromSeconds(10);

    private Outage? ConfirmedOutage => outages.Current is { IsConfirmed: true } outage ? outage : null;

    private string Cause => ConfirmedOutage?.Text ?? UnknownCause;

    /// <summary>Returns a heartbeat, which explains its stale items or an outage.</summary>
    public HeartbeatJson CreateHeartbeat(DateTimeOffset at, StaleItemJson[] stale) =>
        new(at, stale.Length > 0 ? Cause : ConfirmedOutage?.Text, stale) { Cluster = settings.Cluster is not null };

    /// <summary>Returns the subject's reads, in the order of their events.</summary>
    public IEnumerable<LiveRead> ListReads(LiveSubject subject)
    {
        if (subject is { ChainId: { } chainId, RangeId: { } rangeId })
        {
            yield return new LiveRead(RangeKey(chainId, rangeId), () => ReadSingleRangeAsync(chainId, rangeId));
            yield break;
        }

        foreach (GatewayChain chain in chains.All.Where(c => subject.ChainId is null || subject.ChainId == c.ChainId))
            yield return new LiveRead(ChainKey(chain.ChainId), () => ReadChainAsync(chain.ChainId));
        yield return new LiveRead("nodes/all", () => ReadNodesAsync(subject.ChainId));
        if (subject.ChainId is null) yield return new LiveRead(VerdictKey, ReadHealthAsync) { Substitute = UnknownHealth };
    }

    private async Task<LiveResult?> ReadChainAsync(ulong chainId)
    {
        // Look the chain up for each read, because a reload replaces it.
        if (chains.Find(chainId) is not { } chain) return null;
        ChainView? view = await reports.QueryAsync<ChainView?>(
            $"chain {chain.Name}", async () => await views.GetAsync(chain), static () => null, chainId: chainId,
            catchesTimeout: true);
        if (view is null) return null;
        ChainReport report = view.Report;

        // Head age and free space change on every poll and should not trigger an event.
        ChainJson shown = view.Chain with { Lag = null, Store = null };
        LiveItem item = new(ChainKey(chainId), RedactedJson.Serialize(shown))
        {
            StaleFor = view.StaleFor,
            WhenStale = _ => RedactedJson.Serialize(shown with { Note = $"{Cause} These figures are the last known ones." }),
        };
        Reorg[] reorgs = view.Heads?.Reorganisations ?? [];
        IEnumerable<LiveItem> recentReorgs =
            from reorg in reorgs
            where reorg.At > reorgs[^1].At - ReorgReplayWindow
            select new LiveItem(
                $"{LiveEvent.Reorg}/{chainId}/{reorg.Sequence}", RedactedJson.Serialize(JsonMapper.Reorg(chain.Name, reorg)));
        return new LiveResult([item, .. recentReorgs])
        {
            Children =
            [
                .. report.EndedRangeIds.TakeLast(EndedShown).Concat(report.RangeIds)
                    .Select(id => new LiveRead(RangeKey(chainId, id), () => TryAsync(ReadListedRangeAsync(chainId, id)))),
                .. report.UsablePeerIds.Union(report.PeerIds).Take(PeersShown)
                    .Select(id => new LiveRead(PeerKey(id), () => TryAsync(ReadPeerAsync(id)))),
            ],
            UnreadKeys = [.. report.EndedRangeIds.Select(id => RangeKey(chainId, id)), .. report.PeerIds.Select(PeerKey)],
        };
    }

    /// <summary>Reads the range of its own feed, where an unknown state means that it was removed.</summary>
    private async Task<LiveResult?> ReadSingleRangeAsync(ulong chainId, string id)
    {
        RangeReport? report = await reports.QueryAsync<RangeReport?>(
            $"range {id}", async () => await grains.GetRange(chainId, id).GetReport(), static () => null, chainId: chainId,
            rangeId: id, catchesTimeout: true);
        if (report is null) return null;
        return report.State == RangeState.Unknown ? new LiveResult() : new LiveResult(ItemOf(report));
    }

    private async Task<LiveResult?> ReadListedRangeAsync(ulong chainId, string id)
    {
        RangeReport report = await reports.OfRangeAsync(chainId, id);
        return report.State == RangeState.Unknown ? null : new LiveResult(ItemOf(report));
    }

    private LiveItem ItemOf(RangeReport report) => new(RangeKey(report.ChainId, report.RangeId), RedactedJson.Serialize(report))
    {
        WhenStale = report.State >= RangeState.Complete ? null : _ => RedactedJson.Serialize(report with
        {
            BlocksPerSecond = 0,
            BytesPerSecond = 0,
            TimeLeftLow = null,
            TimeLeftHigh = null,
            TimeLeftUnknown = Cause,
        }),
    };

    private async Task<LiveResult?> ReadPeerAsync(string id)
    {
        PeerReport report = await reports.OfPeerAsync(id);
        return report.Problem == GrainReportReader.Problem
            ? null
            : new LiveResult(new LiveItem(PeerKey(id), RedactedJson.Serialize(report)));
    }

    private async Task<LiveResult?> ReadNodesAsync(ulong? chainId)
    {
        IReadOnlyList<Reading<NodeReport>>? nodes = await reports.QueryAsync<IReadOnlyList<Reading<NodeReport>>?>(
            "nodes", async () => await reports.ReadNodesAsync(null), static () => null, catchesTimeout: true);

        // A node that has never responded has no chain yet. It still exists, so every feed keeps it.
        return nodes is null ? null : new LiveResult([.. nodes.Where(IsInFeed).Select(ItemOf)]);

        bool IsInFeed(Reading<NodeReport> node) => chainId is null || node.Value.ChainId == chainId || node.Value.ChainId == 0;
    }

    private static LiveItem ItemOf(Reading<NodeReport> node)
    {
        NodeReport report = node.Value;
        string key = "node/" + report.Name;
        if (report.ChainId == 0) return new LiveItem(key, Json: null);

        // Growing lag alone is not a change.
        return new LiveItem(key, RedactedJson.Serialize(report.HeadAt is null ? report : report with { LagSeconds = null }))
        {
            StaleFor = node.StaleFor,
            WhenStale = since => RedactedJson.Serialize(GrainReportReader.AsUnavailable(report, since) with
            {
                Serving = ServingStatus.Unknown,
                PassesByFailOpen = false,
            }),
        };
    }

    /// <summary>An incident without an ID is the gateway's own, so the health monitor has not responded.</summary>
    private async Task<LiveResult?> ReadHealthAsync() => await healthCache.FindAsync() is { Troubles: not [{ Id: 0 }] } health
        ? new LiveResult(new LiveItem(VerdictKey, RedactedJson.Serialize(health)) { WhenStale = UnknownHealth })
        : null;

    /// <summary>Returns a health status that is not OK, so that no subscriber continues to show the last one.</summary>
    private byte[] UnknownHealth(DateTimeOffset since)
    {
        Outage? outage = ConfirmedOutage;
        Condition condition = outage?.What switch
        {
            UnavailableComponent.Database => Conditions.DatabaseUnavailable,
            UnavailableComponent.Silos => Conditions.SiloLost,
            _ => Conditions.Unreadable,
        };
        return RedactedJson.Serialize(
            HealthSummaryCache.Substitute(condition, outage?.Text ?? UnknownCause, outage?.Since ?? since));
    }

    /// <summary>The heartbeat reports a read that timed out.</summary>
    private static async Task<LiveResult?> TryAsync(Task<LiveResult?> read)
    {
        try
        {
            return await read;
        }
        catch (Exception e) when (TransientErrors.IsTransient(e))
        {
            return null;
        }
    }

    private static string ChainKey(ulong chainId) => $"chain/{chainId}";

    private static string RangeKey(ulong chainId, string id) => "range/" + RangeName.Format(chainId, id);

    private static string PeerKey(string id) => "peer/" + id;
}
