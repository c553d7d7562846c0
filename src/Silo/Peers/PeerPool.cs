using Microsoft.Extensions.Logging;
using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;
using OpSync.Grains;
using OpSync.Sync.Peers;

namespace OpSync.Silo.Peers;

/// <summary>
/// The discovered peers of one chain on one transport. Executes the decisions of <see cref="PeerSelector"/> and
/// <see cref="LostPeerTracker"/>. Thread-safe.
/// </summary>
/// <remarks>Dials and disconnects never wait for a grain, so a silo also finds gossip peers during a store outage.</remarks>
internal sealed class PeerPool(
    ulong chainId, IPeerPoolTransport transport, IGrainFactory grains, TimeProvider time, ILogger log, int slots,
    CancellationToken stop)
{
    public static readonly TimeSpan TickInterval = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan ReviewInterval = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan ReviewRetryDelay = TimeSpan.FromSeconds(5);

    private readonly long _startedAt = time.GetTimestamp();
    private readonly LostPeerTracker _lost = new();
    private readonly Lock _lock = new();
    private readonly PeerSelector _selector = new(slots);
    private Dictionary<string, PeerCandidate> _remembered = [];
    private Task _review = Task.CompletedTask;
    private TimeSpan _reviewAt;

    public IPeerPoolTransport Transport => transport;

    public bool IsShortOfPeers => _selector.IsShortOfPeers;

    public bool WantsCandidates
    {
        get
        {
            lock (_lock) return _selector.WantsCandidates;
        }
    }

    private TimeSpan Now => time.GetElapsedTime(_startedAt);

    public void Offer(PeerCandidate peer)
    {
        lock (_lock) _selector.Offer(peer);
    }

    /// <summary>Starts the work that is due. Call this every <see cref="TickInterval"/>, from one loop.</summary>
    public void Tick()
    {
        if (_review.IsCompleted && Now >= _reviewAt) _review = LogFailureAsync(ReviewAsync());
        List<(PeerSelection, PeerCandidate)> commands;
        lock (_lock)
        {
            // Read under the lock, or a dial that ends in between would appear to have failed.
            IReadOnlyDictionary<string, PeerActivity> connected = transport.GetConnected();
            foreach (PeerCandidate peer in _remembered.Values.Where(p => connected.ContainsKey(p.Id))) _selector.Adopt(peer, Now);
            commands = _selector.Tick(connected, transport.ExpectsGossip, Now);
        }

        foreach ((PeerSelection action, PeerCandidate peer) in commands)
        {
            _ = LogFailureAsync(action switch
            {
                PeerSelection.Dial => DialAsync(peer),
                PeerSelection.Remember => RememberAsync(peer),
                _ => DropAsync(peer.Id),
            });
        }
    }

    /// <summary>False for a peer that an operator added, protected or blocked, and for a banned one.</summary>
    private static bool IsDisposable(PeerReport peer)
    {
        // A chain may still list a peer whose state was deleted, after a crash or a late update.
        bool isDeleted = peer is { Chains: [], Ledger: [] };
        return (peer.Found || isDeleted) && peer is { Configured: false, Protected: false, BannedUntil: null };
    }

    private async Task DialAsync(PeerCandidate peer)
    {
        try
        {
            await transport.DialAsync(peer, stop).ConfigureAwait(false);
        }
        finally
        {
            lock (_lock) _selector.OnDialEnded(peer.Id, Now);
        }
    }

    private async Task RememberAsync(PeerCandidate peer)
    {
        lock (_lock)
        {
            if (_remembered.GetValueOrDefault(peer.Id) == peer) return;
            _remembered[peer.Id] = peer;
        }

        PeerSetup setup = new(chainId, [peer.Address], Configured: false, Found: true);
        await grains.GetPeer(peer.Id).Configure(setup).ConfigureAwait(false);
        Log.PeerFound(log, peer.Id, chainId);
    }

    private Task DropAsync(string id)
    {
        transport.Release(id);
        bool wasRemembered;
        lock (_lock) wasRemembered = _remembered.Remove(id);
        return wasRemembered ? ForgetAsync(id) : Task.CompletedTask;
    }

    private async Task ForgetAsync(string id)
    {
        IPeerGrain peer = grains.GetPeer(id);
        if (IsDisposable(await peer.GetReport().ConfigureAwait(false)) && await peer.Forget().ConfigureAwait(false))
            await grains.GetChain(chainId).ForgetPeer(id).ConfigureAwait(false);
    }

    /// <summary>
    /// Activates the grains of remembered peers, which then dial them. Forgets lost peers, and retries failed writes.
    /// </summary>
    private async Task ReviewAsync()
    {
        _reviewAt = Now + ReviewRetryDelay;
        ChainReport chain = await grains.GetChain(chainId).GetReport().ConfigureAwait(false);
        List<PeerReport> peers = [];
        foreach (string[] ids in chain.PeerIds.Where(transport.Owns).Chunk(PeerSelector.SlotsMax))
        {
            PeerReport[] reports = await Task.WhenAll(ids.Select(id => grains.GetPeer(id).GetReport())).ConfigureAwait(false);
            peers.AddRange(reports.Where(IsDisposable));
        }

        _reviewAt = Now + ReviewInterval;
        PeerCandidate[] unlisted;
        lock (_lock)
        {
            _remembered = peers.Where(static p => p.Addresses.Length > 0)
                .ToDictionary(static p => p.PeerId, static p => new PeerCandidate(p.PeerId, p.Addresses[^1]));
            unlisted = [.. _selector.Selected.Where(p => !chain.PeerIds.Contains(p.Id))];
        }

        foreach (PeerCandidate peer in unlisted) await RememberAsync(peer).ConfigureAwait(false);
        IEnumerable<string> disconnected = peers.Where(static p => !p.Connected).Select(static p => p.PeerId);
        foreach (string id in _lost.Review(disconnected, peers.Exists(static p => p.Connected), Now))
            await ForgetAsync(id).ConfigureAwait(false);
    }

    private async Task LogFailureAsync(Task work)
    {
        try
        {
            await work.ConfigureAwait(false);
        }
        catch (Exception e)
        {
            // The next review retries.
            if (!stop.IsCancellationRequested) SharedLog.DeliveryFailed(log, nameof(IPeerGrain), 1, e);
        }
    }
}
