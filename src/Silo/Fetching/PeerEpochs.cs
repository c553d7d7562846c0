using OpSync.Sync.Peers;

namespace OpSync.Silo.Fetching;

/// <summary>The highest epoch that this silo has heard of for each peer's grain. Thread-safe.</summary>
/// <remarks>After a freeze, a grain may have two activations for a moment. The later one has the higher epoch, and only its
/// commands are obeyed.</remarks>
internal sealed class PeerEpochs
{
    /// <summary>Most peers remembered. One more takes the place of the least recently used.</summary>
    public const int PeersMax = 8_192;

    private readonly Lock _lock = new();
    private readonly LruTable<PeerKey, long> _epochs = new(PeersMax);

    /// <summary>The highest epoch heard of; 0 if none.</summary>
    public long Get(PeerKey peer)
    {
        lock (_lock) return _epochs.TryGet(peer, out long known) ? known : 0;
    }

    /// <summary>Takes note of an epoch.</summary>
    /// <returns>False if a higher one is known: then the command that came with it is not obeyed.</returns>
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
