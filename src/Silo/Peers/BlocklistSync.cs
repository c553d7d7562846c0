using System.Net;
using Microsoft.Extensions.Logging;
using OpSync.Contracts.Peers;
using OpSync.Libp2p.Identity;
using OpSync.Sync.Peers;

namespace OpSync.Silo.Peers;

/// <summary>Keeps out of this silo every peer and network that the whole cluster keeps out, wherever that was decided. The same
/// call tells the cluster that this silo is there.</summary>
/// <remarks>While the cluster does not answer, the bans and blocks that are known stay in force.</remarks>
internal sealed class BlocklistSync(
    IGrainFactory grains, SwarmBlocklist blocklist, PeerLinks links, LocalPeerInfo self, TimeProvider time, ILogger<BlocklistSync> log) : IDisposable
{
    private readonly CancellationTokenSource _stop = new();
    private readonly Dictionary<string, BlockedEntry> _known = new(StringComparer.Ordinal);
    private long _version;
    private bool _isReached = true;
    private Task _running = Task.CompletedTask;

    /// <summary>Asks once for what has changed, and applies it. For one caller at a time.</summary>
    /// <exception cref="TimeoutException">No answer came in time; nothing changed.</exception>
    public async Task RefreshAsync(CancellationToken cancellationToken)
    {
        BlocklistDelta changes = await grains.GetCluster().Read(_version, self.Present()).WaitAsync(BlocklistOptions.AccessReadTimeout, time, cancellationToken).ConfigureAwait(false);
        HashSet<string> listed = [.. changes.Entries.Select(e => e.Subject)];
        if (changes.IsFullList)
        {
            foreach (BlockedEntry gone in _known.Values.Where(k => !listed.Contains(k.Subject)).ToArray()) Unblock(gone);
        }

        foreach (BlockedEntry entry in changes.Entries)
        {
            if (!_known.TryGetValue(entry.Subject, out BlockedEntry? known) || known.Until != entry.Until || !known.From.SequenceEqual(entry.From)) Block(entry);
        }

        _version = changes.Version;
        DateTimeOffset now = time.GetUtcNow();
        foreach (BlockedEntry ended in _known.Values.Where(k => k.Until <= now).ToArray()) _known.Remove(ended.Subject);
        blocklist.RemoveExpired(now);
    }

    /// <summary>Asks once. A failure stops nothing: a silo starts and goes on without the cluster. Of failures in a row, only the
    /// first is logged.</summary>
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

    /// <summary>Begins to ask again and again.</summary>
    public void Begin() => _running = Loop.RunPeriodicAsync(
        BlocklistOptions.AccessReadPeriod, time, TryRefreshAsync, e => Log.Failed(log, nameof(BlocklistSync), e), _stop.Token);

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
            IEnumerable<IPAddress> from = entry.From.Select(text => IPAddress.TryParse(text, out IPAddress? address) ? address : IPAddress.None).Where(a => !a.Equals(IPAddress.None));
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
