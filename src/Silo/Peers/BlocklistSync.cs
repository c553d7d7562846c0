using System.Net;
using Microsoft.Extensions.Logging;
using OpSync.Contracts.Peers;
using OpSync.Grains;
using OpSync.Libp2p.Identity;
using OpSync.Sync.Peers;

namespace OpSync.Silo.Peers;

/// <summary>
/// Applies the cluster-wide blocklist of peers and networks to this silo. The same call serves as the silo's heartbeat to the
/// cluster.
/// </summary>
/// <remarks>Known bans and blocks remain in effect while the cluster is unavailable.</remarks>
internal sealed class BlocklistSync(
    IGrainFactory grains, SwarmBlocklist blocklist, PeerLinks links,
    LocalPeerInfo self, TimeProvider time, ILogger<BlocklistSync> log)
    : IDisposable
{
    private readonly CancellationTokenSource _stop = new();
    private readonly Dictionary<string, BlockedEntry> _known = new(StringComparer.Ordinal);
    private long _version;
    private bool _isReached = true;
    private Task _running = Task.CompletedTask;

    /// <summary>Fetches and applies the latest changes. Must not be called concurrently.</summary>
    /// <exception cref="TimeoutException">The call timed out; nothing was changed.</exception>
    public async Task RefreshAsync(CancellationToken cancellationToken)
    {
        BlocklistDelta changes = await grains.GetCluster().Read(_version, self.Present())
            .WaitAsync(BlocklistOptions.AccessReadTimeout, time, cancellationToken).ConfigureAwait(false);
        HashSet<string> listed = [.. changes.Entries.Select(e => e.Subject)];
        if (changes.IsFullList)
        {
            foreach (BlockedEntry gone in _known.Values.Where(k => !listed.Contains(k.Subject)).ToArray()) Unblock(gone);
        }

        foreach (BlockedEntry entry in changes.Entries)
        {
            if (!_known.TryGetValue(entry.Subject, out BlockedEntry? known)
                || known.Until != entry.Until || !known.From.SequenceEqual(entry.From))
            {
                Block(entry);
            }
        }

        _version = changes.Version;
        DateTimeOffset now = time.GetUtcNow();
        foreach (BlockedEntry ended in _known.Values.Where(k => k.Until <= now).ToArray()) _known.Remove(ended.Subject);
        blocklist.RemoveExpired(now);
    }

    /// <summary>
    /// Refreshes once and tolerates failure, because a silo must start and run without the cluster. Only the first of consecutive
    /// failures is logged.
    /// </summary>
    public async Task TryRefreshAsync(CancellationToken cancellationToken)
    {
        try
        {
            await RefreshAsync(cancellationToken).ConfigureAwait(false);
            if (!_isReached) Log.ClusterReached(log);
            _isReached = true;
        }
        catch (Exception e) when (!cancellationToken.IsCancellationRequested)
        {
            if (_isReached) Log.ClusterNotReached(log, e.Message);
            _isReached = false;
            blocklist.RemoveExpired(time.GetUtcNow());
        }
    }

    /// <summary>Starts the periodic refresh.</summary>
    public void Begin() => _running = Loop.RunPeriodicAsync(
        BlocklistOptions.AccessReadPeriod, time, TryRefreshAsync,
        e => SharedLog.Failed(log, nameof(BlocklistSync), e), _stop.Token);

    public async Task StopAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        await _running.ConfigureAwait(false);
    }

    public void Dispose()
    {
        _stop.Cancel();
        _stop.Dispose();
    }

    private void Block(BlockedEntry entry)
    {
        if (entry.IsPeer && PeerId.TryParse(entry.Subject, out PeerId? peer))
        {
            IEnumerable<IPAddress> from = entry.From.Select(
                text => IPAddress.TryParse(text, out IPAddress? address) ? address : IPAddress.None)
                .Where(a => !a.Equals(IPAddress.None));
            blocklist.Exclude(peer, entry.Until, from, links.WantedAddresses(peer).Contains);
        }
        else if (!entry.IsPeer && NetworkText.TryParse(entry.Subject, out IPNetwork network))
        {
            blocklist.Block(network, entry.Until);
        }
        else
        {
            return;
        }

        _known[entry.Subject] = entry;
    }

    private void Unblock(BlockedEntry entry)
    {
        _known.Remove(entry.Subject);
        if (entry.IsPeer && PeerId.TryParse(entry.Subject, out PeerId? peer)) blocklist.Readmit(peer);
        else if (!entry.IsPeer && NetworkText.TryParse(entry.Subject, out IPNetwork network)) blocklist.Unblock(network);
    }
}
