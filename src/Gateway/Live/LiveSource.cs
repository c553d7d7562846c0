using System.Runtime.ExceptionServices;
using OpSync.Contracts.Nodes;
using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;
using OpSync.Gateway.Json;
using OpSync.Gateway.Views;

namespace OpSync.Gateway.Live;

/// <summary>
/// Reads a subject's state from the grains. Publishes <c>chain</c>, <c>range</c>, <c>peer</c> and <c>node</c> events with the
/// same JSON as the REST API, <c>reorganisation</c> for each reorg, and <c>gone</c> for a range, peer or node that is no longer
/// listed. The service-wide feed also includes the health status as <c>verdict</c>.
/// </summary>
internal sealed class LiveSource(
    GatewayChains chains, ChainViewCache views, HealthSummaryCache healthCache, GrainReportReader reports, IGrainFactory grains)
{
    /// <summary>Maximum peers per chain in live events, usable ones first. The peers route lists all.</summary>
    private const int PeersShown = 128;

    /// <summary>Maximum ended ranges in live events. The ranges route lists more.</summary>
    private const int EndedShown = 8;

    /// <summary>A new subscriber receives the latest reorg and those within this time before it.</summary>
    private static readonly TimeSpan ReorgReplayWindow = TimeSpan.FromSeconds(10);

    public async Task ReadAsync(LiveSubject subject, LiveLog log)
    {
        HashSet<string> known = [];
        ExceptionDispatchInfo? failure = null;
        if (subject is { ChainId: { } chainId, RangeId: { } rangeId })
        {
            RangeReport report = await grains.GetRange(chainId, rangeId).GetReport();
            if (report.State != RangeState.Unknown) known.Add(Set(log, report));
        }
        else
        {
            // An unreadable chain does not block other events, but no removals are published in that pass.
            foreach (GatewayChain chain in chains.All.Where(c => subject.ChainId is null || subject.ChainId == c.ChainId))
            {
                try
                {
                    await ReadAsync(chain, log, known);
                }
                catch (Exception e) when (e is not OperationCanceledException)
                {
                    failure ??= ExceptionDispatchInfo.Capture(e);
                }
            }
        }

        if (subject.RangeId is null)
        {
            // An unresponsive node still exists, so keep it in the list.
            foreach (NodeReport node in await reports.OfNodesAsync(null))
            {
                if (node.ChainId == 0) known.Add(NodeKey(node.Name));
                else if ((subject.ChainId ?? node.ChainId) == node.ChainId) known.Add(Set(log, node));
            }
        }

        if (subject is { ChainId: null, RangeId: null })
        {
            const string key = "verdict/all";
            known.Add(key);
            if (await healthCache.FindAsync() is { } health)
                log.Set(key, "verdict", RedactedJson.Serialize(health));
        }

        failure?.Throw();
        log.Retain(known);
    }

    private async Task ReadAsync(GatewayChain chain, LiveLog log, HashSet<string> known)
    {
        ChainView view = await views.GetAsync(chain);
        ChainReport report = view.Report;
        string key = $"chain/{chain.ChainId}";

        // Head age and free space change on every poll and should not trigger an event.
        ChainJson chainJson = view.Chain with { Lag = null, Store = null };
        log.Set(key, "chain", RedactedJson.Serialize(chainJson));
        known.Add(key);
        Reorg[] reorgs = view.Heads?.Reorganisations ?? [];
        foreach (Reorg reorg in reorgs.Where(f => f.At > reorgs[^1].At - ReorgReplayWindow))
        {
            ReorganisationJson json = JsonMapper.Reorg(chain.Name, reorg);
            log.Set(
                $"reorganisation/{chain.ChainId}/{reorg.Sequence}", LiveEvent.Reorg,
                RedactedJson.Serialize(json));
        }

        // Items beyond the live limits still exist and must not be reported as removed.
        known.UnionWith(report.EndedRangeIds.Concat(report.RangeIds).Select(id => RangeKey(chain.ChainId, id)));
        known.UnionWith(report.PeerIds.Select(PeerKey));
        if (view.IsStale) return;
        foreach (string id in report.EndedRangeIds.TakeLast(EndedShown).Concat(report.RangeIds))
            Set(log, await reports.OfRangeAsync(chain.ChainId, id));
        foreach (string id in report.UsablePeerIds.Union(report.PeerIds).Take(PeersShown))
            Set(log, await reports.OfPeerAsync(id));
    }

    private static string RangeKey(ulong chainId, string id) => "range/" + RangeName.Format(chainId, id);

    private static string PeerKey(string id) => "peer/" + id;

    private static string Set(LiveLog log, RangeReport report)
    {
        string key = RangeKey(report.ChainId, report.RangeId);
        log.Set(key, "range", RedactedJson.Serialize(report));
        return key;
    }

    private static string NodeKey(string name) => "node/" + name;

    private static string Set(LiveLog log, NodeReport report)
    {
        string key = NodeKey(report.Name);
        // Growing lag alone is not a change.
        NodeReport update = report.HeadAt is null ? report : report with { LagSeconds = null };
        log.Set(key, "node", RedactedJson.Serialize(update));
        return key;
    }

    private static void Set(LiveLog log, PeerReport report) =>
        log.Set(PeerKey(report.PeerId), "peer", RedactedJson.Serialize(report));
}
