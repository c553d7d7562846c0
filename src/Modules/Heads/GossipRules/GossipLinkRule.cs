using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Sync.Storing;

namespace OpSync.Modules.Heads.GossipRules;

/// <summary>Decides whether a signed block may be relayed and become canonical before fork choice has seen it.</summary>
/// <remarks>
/// While fork choice excludes a branch, the parent must be canonical, or be the last accepted block, which may still be queued
/// for storage. This class is thread-safe.
/// </remarks>
internal sealed class GossipLinkRule
{
    private readonly Lock _lock = new();
    private IReadOnlyList<BlockId> _excluded = [];
    private bool _requiresLink;
    private long _exclusionsVersion;
    private Hash32? _lastAccepted;

    /// <summary>Applies the exclusions of fork choice. After a change, the last accepted block may be excluded too.</summary>
    /// <param name="requiresLink">True if any branch is excluded, or may be.</param>
    /// <param name="excluded">The lowest blocks of those branches, as far as they are known.</param>
    public void SetExclusions(bool requiresLink, IReadOnlyList<BlockId> excluded)
    {
        lock (_lock)
        {
            if (requiresLink == _requiresLink && excluded.SequenceEqual(_excluded)) return;
            _requiresLink = requiresLink;
            _excluded = excluded;
            _exclusionsVersion++;
            _lastAccepted = null;
        }
    }

    /// <summary>Accepts a block that needs no store lookup. Otherwise, call <see cref="TryAcceptAbove"/>.</summary>
    /// <param name="version">Identifies the current exclusions.</param>
    public bool TryAccept(L2BlockRef block, out long version)
    {
        lock (_lock)
        {
            version = _exclusionsVersion;
            return AcceptIf(!_requiresLink || block.Id.Number == 0 || block.ParentHash == _lastAccepted, block);
        }
    }

    /// <summary>Accepts a block whose parent is canonical, unless the exclusions have changed during the lookup.</summary>
    /// <param name="below">The canonical entry at the parent's height; null if there is none or it cannot be read.</param>
    /// <param name="version">The value from <see cref="TryAccept"/>.</param>
    public bool TryAcceptAbove(L2BlockRef block, CanonicalEntry? below, long version)
    {
        bool hasCanonicalParent = below is { Rank: >= TrustRank.Signed } entry && entry.Hash == block.ParentHash;
        lock (_lock) return AcceptIf(hasCanonicalParent && version == _exclusionsVersion, block);
    }

    private bool AcceptIf(bool isLinked, L2BlockRef block)
    {
        if (!isLinked || _excluded.Contains(block.Id)) return false;
        _lastAccepted = block.Id.Hash;
        return true;
    }
}
