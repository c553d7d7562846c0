using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using OpSync.Contracts;
using OpSync.Contracts.Nodes;
using OpSync.Grains.Cluster;
using OpSync.Silo.Hosting;

namespace OpSync.Silo.Cluster;

/// <summary>Finds a better silo for an active node. <see cref="HealthySiloDirector"/> places new activations.</summary>
internal sealed class NodePlacement(
    SiloSettings settings, ILocalSiloDetails self, ClusterMonitor cluster, SiloProbeClient probes, NodeRouteProbe routes,
    ChainWakeUpService wakeUp, ChainPlacementFilter chains, TimeProvider time, ILogger<NodePlacement> log) : INodePlacement
{
    private readonly ConcurrentDictionary<string, NodeHandoff> _handoffs = new();

    public string? SiloName => settings.Cluster?.SiloName;

    public bool IsIsolated => cluster.Current.IsIsolated;

    public bool IsDatabaseDown => cluster.Current.IsDatabaseDown;

    /// <summary>A stopping silo ends its activations anyway, and a write in flight would delay their migration.</summary>
    public bool MayHaveDuplicates => cluster is { HasRecentMembershipChange: true, IsStopping: false }
        && cluster.Current is { HasStore: true, HasMissedStoreProbe: false };

    public int Silos => 1 + cluster.Current.Others.Count;

    public int LostSilos => cluster.LostSilos;

    public bool IsOnlyServedElsewhere(ulong chainId) => chains.IsOnlyServedElsewhere(chainId);

    public async Task<SiloAddress?> FindAssignedSiloAsync(string node, Uri url)
    {
        SiloObservation? best = RankOthers(node).FirstOrDefault(static s => s.IsSettled);
        if (best is null || RendezvousHash.WeightOf(node, best.Name) <= RendezvousHash.WeightOf(node, self.Name)) return null;
        if (!await CanReachAsync(best, url).ConfigureAwait(false)) return null;

        // In an outage that has just begun, the moved node would stall until its fencing write times out.
        return await cluster.ProbeStoreAsync(CancellationToken.None).ConfigureAwait(false) ? best.Address : null;
    }

    public async Task<SiloAddress?> FindSiloWithRouteAsync(string node, Uri url)
    {
        if (await FindSiloWithAnyRouteAsync(node, [url]).ConfigureAwait(false) is not { } silo) return null;
        Log.NodeRerouted(log, node, silo.Name);
        return silo.Address;
    }

    /// <summary>Returns a silo that reaches one of the URLs; null if this silo reaches one too, or no silo does.</summary>
    /// <param name="key">Determines the order in which silos are tried.</param>
    public async Task<SiloObservation?> FindSiloWithAnyRouteAsync(string key, IReadOnlyList<Uri> urls)
    {
        // A silo without the store would give the grain up again, unless no silo has the store.
        bool needsStore = cluster.Current.HasStore;
        foreach (SiloObservation silo in RankOthers(key).Where(s => needsStore ? s.IsHealthy : s.IsAvailable))
        {
            if (!await AnyAsync(url => CanReachAsync(silo, url)).ConfigureAwait(false)) continue;

            // This silo probes last, so that nothing moves because a server has just restarted.
            return await AnyAsync(url => routes.CanReachAsync(NodeRouteProbe.OriginOf(url))).ConfigureAwait(false) ? null : silo;
        }

        return null;

        async Task<bool> AnyAsync(Func<Uri, Task<bool>> probe) =>
            (await Task.WhenAll(urls.Select(probe)).ConfigureAwait(false)).Contains(true);
    }

    /// <summary>Returns a chain's assigned silo, if that is another silo that is ready for it.</summary>
    public SiloObservation? FindAssignedSilo(ulong chainId)
    {
        string key = $"{chainId}";
        SiloObservation? best = RankOthers(key).FirstOrDefault(static s => s.IsSettled);
        if (best is null) return null;
        return RendezvousHash.WeightOf(key, best.Name) > RendezvousHash.WeightOf(key, self.Name) ? best : null;
    }

    /// <summary>True if another silo reaches one of the URLs.</summary>
    public async Task<bool> CanReachAnyAsync(SiloObservation silo, IEnumerable<Uri> urls) =>
        (await Task.WhenAll(urls.Select(url => CanReachAsync(silo, url))).ConfigureAwait(false)).Contains(true);

    public void Reactivate(string node, Task deactivated, NodeHandoff? handoff)
    {
        if (handoff is not null) _handoffs[node] = handoff;
        DetachedWork.Run(async () =>
        {
            await deactivated.ConfigureAwait(false);
            await wakeUp.WakeNodeAsync(node).ConfigureAwait(false);
            _handoffs.TryRemove(node, out _);
        });
    }

    public NodeHandoff? TakeHandoff(string node) => _handoffs.TryRemove(node, out NodeHandoff? handoff) ? handoff : null;

    /// <param name="key">A node's name, or a chain's ID.</param>
    private IOrderedEnumerable<SiloObservation> RankOthers(string key)
    {
        IReadOnlyList<SiloObservation> others = cluster.Current.Others;
        SiloAddress[] serving = chains.Filter(key, [self.SiloAddress, .. others.Select(static s => s.Address)]);
        return others.Where(s => serving.Contains(s.Address)).OrderByDescending(s => RendezvousHash.WeightOf(key, s.Name));
    }

    private async Task<bool> CanReachAsync(SiloObservation silo, Uri url)
    {
        if (probes.Find(silo.Address) is not { } service) return false;
        try
        {
            return await service.CanReach(NodeRouteProbe.OriginOf(url)).WaitAsync(2 * NodeRouteProbe.Timeout, time)
                .ConfigureAwait(false);
        }
        catch (Exception e) when (TransientErrors.IsTransient(e))
        {
            return false;   // the node's grain checks again later
        }
    }
}
