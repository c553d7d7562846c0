using Microsoft.Extensions.Logging;
using OpSync.Contracts;
using OpSync.Contracts.Peers;
using OpSync.Silo.Hosting;
using OpSync.Silo.Peers;

namespace OpSync.Silo.Cluster;

/// <summary>Responds to the probes of other silos.</summary>
internal sealed class SiloProbeService(
    GrainId id, Orleans.Runtime.Silo silo, ILoggerFactory logs, ClusterMonitor cluster, NodeRouteProbe routes,
    PeerRebalancer rebalancer, PeerLinks links, SiloActivityMeter activity, ReloadableOptions<SiloSettings> settings)
    : GrainService(id, silo, logs), ISiloProbeService
{
    public Task<SiloProbeReport> GetReport() => Task.FromResult(cluster.DescribeSelf() with
    {
        HasHeartbeat = settings.CurrentValue.Webhooks.Heartbeat is not null,
        HostedPeers = rebalancer.Counts,
        Activity = activity.Measure(),
    });

    public Task<bool> CanReach(string origin) => routes.CanReachAsync(origin);

    public Task<PeerMoveResult> OfferPeer(PeerMoveOffer offer) => rebalancer.ConsiderAsync(offer);

    public Task<string[]> FindConnectedPeers(Dictionary<string, long> epochs) => Task.FromResult<string[]>(
        [.. epochs.Where(p => links.PrepareTakeover(new PeerKey(p.Key), p.Value)).Select(static p => p.Key)]);
}
