using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Peers;
using OpSync.Grains;
using OpSync.Grains.Cluster;
using OpSync.Silo.Fetching;
using OpSync.Silo.Peers;
using OpSync.Sync.Peers;

namespace OpSync.Silo.Cluster;

/// <summary>Spreads the grains of peers over the silos, one move at a time, as <see cref="PeerBalancer"/> decides.</summary>
/// <remarks>
/// <code>
/// this silo     offers ─────────► takes no new requests ──► open ones end ──► stores the score ──► migrates
/// other silo      └─► connects ─┘                                                                    └─► takes requests
/// </code>
/// A peer that the other silo cannot dial, such as one that only connects to this silo, stays. Orleans places a new activation
/// without regard to connections, so a peer that this silo cannot dial moves to a silo that is connected to it, whatever the
/// counts are.
/// </remarks>
internal sealed class PeerRebalancer(
    PeerLinks links, PeerRouteProbe routes, ClusterMonitor cluster, LocalActivations activations, SiloProbeClient probes,
    ChainPlacementFilter chains, IGrainFactory grains, [FromKeyedServices(TimeProviderNames.Membership)] TimeProvider time,
    ILogger<PeerRebalancer> log) : BackgroundService, IPeerPlacement
{
    /// <summary>Maximum time for which a peer refuses the requests of ranges. If it has not left by then, it stays.</summary>
    private static readonly TimeSpan DrainTimeout = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Time for which this silo declines offers of a peer that it could not dial. A peer that accepts only some dials would
    /// otherwise move back and forth.
    /// </summary>
    private static readonly TimeSpan ReturnDelay = TimeSpan.FromMinutes(30);

    private readonly long _startedAt = time.GetTimestamp();
    private readonly Lock _lock = new();
    private readonly PeerBalancer _opSyncPeers = new();
    private readonly PeerBalancer _otherPeers = new();
    private readonly ConcurrentDictionary<PeerKey, SiloAddress> _destinations = new();
    private readonly LruTable<string, TimeSpan> _declinedUntil = new(PeerEpochs.PeersMax);
    private volatile HostedPeerCounts? _counts;
    private Task _moving = Task.CompletedTask;
    private Task _movingUnreachable = Task.CompletedTask;

    /// <summary>The figures for the other silos; null before the first count.</summary>
    public HostedPeerCounts? Counts => _counts;

    private TimeSpan Now => time.GetElapsedTime(_startedAt);

    public SiloAddress? FindDestination(PeerKey peer) => _destinations.GetValueOrDefault(peer);

    /// <summary>Responds to another silo's offer.</summary>
    public async Task<PeerMoveResult> ConsiderAsync(PeerMoveOffer offer)
    {
        PeerBalancer balancer = BalancerOf(offer.IsOpSync);
        lock (_lock)
        {
            if (_declinedUntil.TryGet(offer.PeerId, out TimeSpan until) && Now < until) return PeerMoveResult.Unreachable;
            if (cluster.IsStopping || !balancer.TryReserve(offer.PeerId, offer.SenderCount, Now))
                return PeerMoveResult.NotNeeded;
        }

        if (await routes.CanReachAsync(offer.PeerId, offer.Addresses).ConfigureAwait(false)) return PeerMoveResult.Accepted;
        lock (_lock) balancer.CancelReservation(offer.PeerId);
        return PeerMoveResult.Unreachable;
    }

    protected override Task ExecuteAsync(CancellationToken stoppingToken) =>
        cluster.RunWithOtherSilosAsync(ClusterMonitor.Period, CheckAsync, LogFailure, stoppingToken);

    /// <summary>Does not wait for the move, so that the counts stay current.</summary>
    private Task CheckAsync(CancellationToken stop)
    {
        ClusterHealth health = cluster.Current;
        if (health.Others.Count == 0) return Task.CompletedTask;

        // A silo that lacks a chain could not download its blocks.
        bool mayMove = !health.HasMissedStoreProbe && !cluster.IsStopping && !chains.DoSilosDiffer;
        if (mayMove && _movingUnreachable.IsCompleted) _movingUnreachable = MoveUnreachableAsync(health, stop);
        ILookup<bool, HostedPeer> peers = links.Hosted.Where(p => IsActiveHere(p.Id)).ToLookup(static p => p.IsOpSync);
        Move? move;
        lock (_lock)
        {
            _opSyncPeers.Observe(peers[true], Now);
            _otherPeers.Observe(peers[false], Now);
            _counts = new HostedPeerCounts(_opSyncPeers.Count, _otherPeers.Count);
            if (!mayMove || !_moving.IsCompleted) return Task.CompletedTask;
            move = Propose(_opSyncPeers, health, static c => c.OpSyncPeers)
                ?? Propose(_otherPeers, health, static c => c.OtherPeers);
        }

        if (move is not null) _moving = MoveAsync(move, stop);
        return Task.CompletedTask;
    }

    /// <summary>Silos are identified by address, so that a restarted one is offered every peer again.</summary>
    private Move? Propose(PeerBalancer balancer, ClusterHealth health, Func<HostedPeerCounts, int> count)
    {
        Dictionary<string, SiloObservation> silos = health.Others
            .Where(static s => s is { IsSettled: true, Report.HostedPeers: not null })
            .ToDictionary(static s => s.Address.ToParsableString());
        Dictionary<string, int> counts = silos.ToDictionary(static s => s.Key, s => count(s.Value.Report!.HostedPeers!));
        if (balancer.Propose(counts, Now) is not var (peer, silo)) return null;
        return new Move(new PeerMoveOffer(peer.Id, [.. peer.Addresses], peer.IsOpSync, balancer.Count), silos[silo]);
    }

    private async Task MoveAsync(Move move, CancellationToken stop)
    {
        (PeerMoveOffer offer, SiloObservation silo) = move;
        try
        {
            if (probes.Find(silo.Address) is not { } service) return;
            PeerMoveResult result =
                await service.OfferPeer(offer).WaitAsync(2 * PeerRouteProbe.Timeout, time, stop).ConfigureAwait(false);
            if (result == PeerMoveResult.NotNeeded) return;
            if (result == PeerMoveResult.Accepted)
            {
                Log.PeerRebalanced(log, offer.PeerId, silo.Name);
                if (await TryHandOverAsync(offer.PeerId, silo, stop).ConfigureAwait(false)) return;
            }
        }
        catch (Exception e)
        {
            if (!stop.IsCancellationRequested) LogFailure(e);
        }

        lock (_lock) BalancerOf(offer.IsOpSync).OnMoveFailed(offer.PeerId, silo.Address.ToParsableString(), Now);
    }

    /// <summary>Asks again at each check, because a peer may connect to another silo at any time.</summary>
    private async Task MoveUnreachableAsync(ClusterHealth health, CancellationToken stop)
    {
        foreach (SiloObservation silo in health.Others.Where(static s => s is { IsHealthy: true, Report.HostedPeers: not null }))
        {
            try
            {
                Dictionary<string, long> epochs = links.Unreachable.Where(l => IsActiveHere(l.Key.Value))
                    .ToDictionary(static l => l.Key.Value, static l => l.Epoch);
                if (epochs.Count == 0 || probes.Find(silo.Address) is not { } service) continue;
                string[] connected =
                    await service.FindConnectedPeers(epochs).WaitAsync(PeerRouteProbe.Timeout, time, stop).ConfigureAwait(false);
                await Task.WhenAll(connected.Select(id => HandOverUnreachableAsync(id, silo, stop))).ConfigureAwait(false);
            }
            catch (Exception e)
            {
                if (!stop.IsCancellationRequested) LogFailure(e);
            }
        }
    }

    private async Task HandOverUnreachableAsync(string peerId, SiloObservation silo, CancellationToken stop)
    {
        lock (_lock) _declinedUntil.Set(peerId, Now + ReturnDelay);
        if (await TryHandOverAsync(peerId, silo, stop).ConfigureAwait(false)) Log.UnreachablePeerMoved(log, peerId, silo.Name);
    }

    private async Task<bool> TryHandOverAsync(string peerId, SiloObservation silo, CancellationToken stop)
    {
        IPeerGrain peer = grains.GetPeer(peerId);
        if (activations.Find(peer) is not { } activation) return false;
        PeerKey key = new(peerId);
        _destinations[key] = silo.Address;
        await activation.Deactivated.WaitAsync(DrainTimeout, time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _destinations.TryRemove(key, out _);
        if (!activation.Deactivated.IsCompleted) return false;

        // A migration that fails only deactivates the grain, and no silo would keep the peer connected.
        await peer.GetReport().WaitAsync(stop).ConfigureAwait(false);
        return activations.Find(peer) is null;
    }

    private bool IsActiveHere(string peerId) => activations.Find(grains.GetPeer(peerId)) is not null;

    private PeerBalancer BalancerOf(bool isOpSync) => isOpSync ? _opSyncPeers : _otherPeers;

    private void LogFailure(Exception e) => SharedLog.DeliveryFailed(log, nameof(PeerRebalancer), 1, e);

    private sealed record Move(PeerMoveOffer Offer, SiloObservation Silo);
}
