using OpSync.Codec.Primitives;

namespace OpSync.Sync.Ranges;

/// <summary>
/// Block hashes that headers have linked to the anchor, indexed by depth. They are stored in chunks, so that a long range needs
/// memory only for the heights ahead of its window.
/// </summary>
internal sealed class KnownHashes
{
    /// <summary>
    /// Maximum distance from the top of the window at which hashes are kept. Deeper ones are dropped and must be delivered again.
    /// </summary>
    public const int AheadMax = 1 << 18;

    private const int ChunkBits = 9;
    private const int ChunkMask = (1 << ChunkBits) - 1;

    private readonly Dictionary<long, Hash32[]> _chunks = [];
    private long _top;

    /// <summary>True if no hash is known.</summary>
    public bool IsEmpty => _chunks.Count == 0;

    /// <summary>Stores the hash for a depth, unless the depth is out of bounds.</summary>
    public void Set(long depth, Hash32 hash)
    {
        if (depth < _top || depth - _top >= AheadMax) return;
        if (!_chunks.TryGetValue(depth >> ChunkBits, out Hash32[]? chunk))
            _chunks[depth >> ChunkBits] = chunk = new Hash32[ChunkMask + 1];
        chunk[(int)depth & ChunkMask] = hash;
    }

    /// <summary>The hash of a depth, if it is known.</summary>
    public bool TryGet(long depth, out Hash32 hash)
    {
        hash = _chunks.TryGetValue(depth >> ChunkBits, out Hash32[]? chunk) ? chunk[(int)depth & ChunkMask] : default;
        return hash != default;
    }

    /// <summary>Discards the hashes above a depth.</summary>
    public void Slide(long top)
    {
        if (top >> ChunkBits != _top >> ChunkBits && _chunks.Count > 0)
        {
            foreach (long chunk in _chunks.Keys.ToArray())
            {
                if (chunk < top >> ChunkBits) _chunks.Remove(chunk);
            }
        }

        _top = top;
    }
}
