using OpSync.Codec.Primitives;

namespace OpSync.SimulationKit.Fleet;

/// <summary>The blocks that a <see cref="ClientModel"/> has rejected since its start, with their descendants.</summary>
/// <remarks>
/// Recorded in "a wrong state root". The limits are those of op-geth's <c>checkInvalidAncestor</c> and of reth's
/// <c>InvalidHeaderCache</c>. Nethermind's <c>InvalidChainTracker</c> is assumed to have the same ones, which is unverified.
/// </remarks>
internal sealed class InvalidBlockCache
{
    private const int RootsMax = 256;

    /// <summary>After this many hits, the client executes the block again.</summary>
    private const int HitsMax = 128;

    private readonly Dictionary<Hash32, Hash32> _roots = [];
    private readonly Dictionary<Hash32, int> _hits = [];

    public void Add(Hash32 block)
    {
        if (_hits.Count == RootsMax) return;
        _roots[block] = block;
        _hits[block] = 0;
    }

    /// <summary>Returns true if the block or its parent is in the cache. The block is then cached too.</summary>
    public bool TryHit(Hash32 block, Hash32? parent = null)
    {
        Hash32 known = _roots.ContainsKey(block) ? block : parent ?? block;
        if (!_roots.TryGetValue(known, out Hash32 root)) return false;
        _roots[block] = root;
        if (++_hits[root] < HitsMax) return true;

        _hits.Remove(root);
        foreach (Hash32 evicted in _roots.Keys.Where(k => _roots[k] == root).ToArray()) _roots.Remove(evicted);
        return false;
    }

    public void Clear()
    {
        _roots.Clear();
        _hits.Clear();
    }
}
