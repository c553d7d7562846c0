namespace OpSync.Sync.Peers;

/// <summary>Whom all silos keep out. A version tells each silo what changed since it last asked.</summary>
/// <remarks>
/// Each entry carries the version that brought it. Of removed entries only the version of the last removal is kept: a silo that
/// has not heard of it gets all entries anew, which is rare. An entry that ends by itself is no change, since its end was told
/// with it. Versions are milliseconds since 1970, or one more than the last. So a book restored from a backup does not give a
/// version out twice. Not thread-safe.
/// </remarks>
/// <param name="version">Version of the restored entries, 0 for a new book.</param>
public sealed class ClusterBlocklist(BlocklistOptions options, long version, IEnumerable<BlocklistEntry> entries)
{
    /// <summary>A notice that is so far behind, in milliseconds, comes from a grain whose clock was set back.</summary>
    private const long StaleWindowMax = 30_000;

    private readonly Dictionary<string, BlocklistEntry> _entries = entries.ToDictionary(e => e.Subject, StringComparer.Ordinal);
    private long _removedAt = version;   // who heard what before the restart is not known

    /// <summary>Rises with each change; 0 for a book in which nothing was ever written.</summary>
    public long Version { get; private set; } = version;

    /// <summary>What must outlive the process.</summary>
    public IReadOnlyCollection<BlocklistEntry> Entries => _entries.Values;

    /// <summary>What somebody who knows a version must hear.</summary>
    /// <param name="known">That version, 0 for none.</param>
    /// <returns>Entries, and whether they are all there are.</returns>
    public (bool IsWhole, IReadOnlyList<BlocklistEntry> Entries) Since(long known, DateTimeOffset now)
    {
        bool isComplete = known < _removedAt || known > Version;
        return known == Version ? (false, []) : (isComplete, [.. _entries.Values.Where(e => (isComplete || e.Version > known) && !e.HasEnded(now))]);
    }

    /// <summary>What is said of a peer or a network, or null.</summary>
    public BlocklistEntry? Find(string subject) => _entries.GetValueOrDefault(subject);

    /// <summary>Keeps a network out; what was said of it before is replaced.</summary>
    /// <returns>False if there is no room for it.</returns>
    public bool TryBlockNetwork(string network, DateTimeOffset? until, DateTimeOffset now)
    {
        BlocklistEntry block = new(network, IsPeer: false, until, [], ByOperator: true);
        if (_entries.TryGetValue(network, out BlocklistEntry? known) && known.IsEquivalentTo(block)) return true;
        if (known is null && Count(isPeer: false, now) >= options.BlockedNetworksMax) return false;
        Put(block, now);
        return true;
    }

    /// <summary>Takes the block of a network back.</summary>
    /// <returns>False if there was none.</returns>
    public bool UnblockNetwork(string network, DateTimeOffset now) =>
        _entries.TryGetValue(network, out BlocklistEntry? known) && !known.IsPeer && Remove(known, now);

    /// <summary>A peer is kept out, or its ban or block changed.</summary>
    /// <returns>False if there is no room for it: then others are kept out longer than it would be.</returns>
    public bool TryBlockPeer(BlocklistEntry peer, DateTimeOffset now)
    {
        BlocklistEntry? known = _entries.GetValueOrDefault(peer.Subject);
        if (known is not null && IsStale(known, peer.Sequence)) return true;
        if (known is not null && known.IsEquivalentTo(peer))
        {
            _entries[peer.Subject] = known with { Sequence = peer.Sequence };
            return true;
        }

        if (known is null && Count(isPeer: true, now) >= options.BannedPeersMax)
        {
            BlocklistEntry first = _entries.Values.Where(e => e.IsPeer).MinBy(e => e.Until ?? DateTimeOffset.MaxValue)!;
            if ((first.Until ?? DateTimeOffset.MaxValue) >= (peer.Until ?? DateTimeOffset.MaxValue)) return false;
            Remove(first, now);
        }

        Put(peer, now);
        return true;
    }

    /// <summary>A peer is neither banned nor blocked.</summary>
    public void UnblockPeer(string peer, long sequence, DateTimeOffset now)
    {
        if (_entries.TryGetValue(peer, out BlocklistEntry? known) && known.IsPeer && !IsStale(known, sequence)) Remove(known, now);
    }

    private static bool IsStale(BlocklistEntry known, long sequence) => sequence < known.Sequence && known.Sequence - sequence < StaleWindowMax;

    private int Count(bool isPeer, DateTimeOffset now)
    {
        foreach (BlocklistEntry ended in _entries.Values.Where(e => e.HasEnded(now)).ToArray()) _entries.Remove(ended.Subject);
        return _entries.Values.Count(e => e.IsPeer == isPeer);
    }

    private void Put(BlocklistEntry entry, DateTimeOffset now) => _entries[entry.Subject] = entry with { Version = NextVersion(now) };

    private bool Remove(BlocklistEntry entry, DateTimeOffset now)
    {
        _removedAt = NextVersion(now);
        return _entries.Remove(entry.Subject);
    }

    private long NextVersion(DateTimeOffset now) => Version = Math.Max(Version + 1, now.ToUnixTimeMilliseconds());
}
