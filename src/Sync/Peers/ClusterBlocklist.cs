namespace OpSync.Sync.Peers;

/// <summary>The cluster-wide blocklist. It is versioned, so each silo can fetch only the changes since its last poll.</summary>
/// <remarks>
/// Each entry carries the version that added it. For removals, only the version of the latest one is kept: a silo that has not
/// seen it receives the full list, which is rare. Expiry is not a change, because each entry includes its end time. A version is
/// the Unix time in milliseconds, or the previous version plus one, so a list restored from a backup never reuses a version. Not
/// thread-safe.
/// </remarks>
/// <param name="version">Version of the restored entries; 0 for a new list.</param>
public sealed class ClusterBlocklist(BlocklistOptions options, long version, IEnumerable<BlocklistEntry> entries)
{
    /// <summary>
    /// An update that is at least this many milliseconds behind is not stale, but comes from a grain whose clock was set back.
    /// </summary>
    private const long StaleWindowMax = 30_000;

    private readonly Dictionary<string, BlocklistEntry> _entries = entries.ToDictionary(e => e.Subject, StringComparer.Ordinal);
    private long _removedAt = version;   // which removals the silos saw before the restart is unknown

    /// <summary>Increases with each change; 0 if the list has never been written.</summary>
    public long Version { get; private set; } = version;

    /// <summary>The state to persist.</summary>
    public IReadOnlyCollection<BlocklistEntry> Entries => _entries.Values;

    /// <summary>Returns the changes since a version.</summary>
    /// <param name="known">The caller's version; 0 for none.</param>
    /// <returns>The entries, and whether they are the complete list.</returns>
    public (bool IsWhole, IReadOnlyList<BlocklistEntry> Entries) Since(long known, DateTimeOffset now)
    {
        bool isComplete = known < _removedAt || known > Version;
        return known == Version
            ? (false, [])
            : (isComplete, [.. _entries.Values.Where(e => (isComplete || e.Version > known) && !e.HasEnded(now))]);
    }

    /// <summary>Returns the entry for a peer or a network, or null.</summary>
    public BlocklistEntry? Find(string subject) => _entries.GetValueOrDefault(subject);

    /// <summary>Blocks a network, replacing any existing entry for it.</summary>
    /// <returns>False if the list is full.</returns>
    public bool TryBlockNetwork(string network, DateTimeOffset? until, DateTimeOffset now)
    {
        BlocklistEntry block = new(network, IsPeer: false, until, [], ByOperator: true);
        if (_entries.TryGetValue(network, out BlocklistEntry? known) && known.IsEquivalentTo(block)) return true;
        if (known is null && Count(isPeer: false, now) >= options.BlockedNetworksMax) return false;
        Put(block, now);
        return true;
    }

    /// <summary>Unblocks a network.</summary>
    /// <returns>False if it was not blocked.</returns>
    public bool UnblockNetwork(string network, DateTimeOffset now) =>
        _entries.TryGetValue(network, out BlocklistEntry? known) && !known.IsPeer && Remove(known, now);

    /// <summary>Adds or updates a peer's ban or block.</summary>
    /// <returns>False if the list is full of entries that last at least as long.</returns>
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

    /// <summary>Removes a peer's ban or block.</summary>
    public void UnblockPeer(string peer, long sequence, DateTimeOffset now)
    {
        if (_entries.TryGetValue(peer, out BlocklistEntry? known) && known.IsPeer && !IsStale(known, sequence))
            Remove(known, now);
    }

    private static bool IsStale(BlocklistEntry known, long sequence) =>
        sequence < known.Sequence && known.Sequence - sequence < StaleWindowMax;

    private int Count(bool isPeer, DateTimeOffset now)
    {
        foreach (BlocklistEntry ended in _entries.Values.Where(e => e.HasEnded(now)).ToArray()) _entries.Remove(ended.Subject);
        return _entries.Values.Count(e => e.IsPeer == isPeer);
    }

    private void Put(BlocklistEntry entry, DateTimeOffset now) =>
        _entries[entry.Subject] = entry with { Version = NextVersion(now) };

    private bool Remove(BlocklistEntry entry, DateTimeOffset now)
    {
        _removedAt = NextVersion(now);
        return _entries.Remove(entry.Subject);
    }

    private long NextVersion(DateTimeOffset now) => Version = Math.Max(Version + 1, now.ToUnixTimeMilliseconds());
}
