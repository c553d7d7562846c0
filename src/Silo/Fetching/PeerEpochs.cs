using OpSync.Codec.Primitives;

namespace OpSync.Silo.Fetching;

/// <summary>Tracks the highest epoch (fencing token) that this silo has seen for each peer grain. Thread-safe.</summary>
/// <remarks>
/// After a silo freezes, a grain may briefly have two activations. The later one has the higher epoch, and only its commands are
/// executed.
/// </remarks>
internal sealed class PeerEpochs
{
    /// <summary>Maximum number of peers tracked. The least recently used one is evicted.</summary>
    public const int PeersMax = 8_192;

    private readonly Lock _lock = new();
    private readonly LruTable<PeerKey, long> _epochs = new(PeersMax);

    /// <summary>Returns the highest epoch seen, or 0.</summary>
    public long Get(PeerKey peer)
    {
        lock (_lock) return _epochs.TryGet(peer, out long known) ? known : 0;
    }

    /// <summary>Records an epoch.</summary>
    /// <returns>False if a higher epoch is known, in which case the command must be ignored.</returns>
    public bool Observe(PeerKey peer, long epoch)
    {
        lock (_lock)
        {
            if (_epochs.TryGet(peer, out long known) && epoch <= known) return epoch == known;
            _epochs.Set(peer, epoch);
            return true;
        }
    }
}
