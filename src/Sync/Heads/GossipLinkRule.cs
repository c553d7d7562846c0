using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Sync.Storing;

namespace OpSync.Sync.Heads;

/// <summary>Decides whether a signed block may be relayed and become canonical before fork choice has seen it.</summary>
/// <remarks>
/// While fork choice excludes a branch, the parent must be canonical, or be the last accepted block, which may still be queued
/// for storage. This class is thread-safe.
/// </remarks>
/// <param name="findCanonical">Returns the canonical entry at a height; null if there is none or it cannot be read.</param>
public sealed class GossipLinkRule(Func<ulong, ValueTask<CanonicalEntry?>> findCanonical)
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

    /// <summary>Returns <see cref="TrustRank.Signed"/> if the block is accepted, or <see cref="TrustRank.Doubted"/>.</summary>
    public async ValueTask<TrustRank> RankAsync(L2BlockRef block)
    {
        long version;
        lock (_lock)
        {
            if (_excluded.Contains(block.Id)) return TrustRank.Doubted;
            if (!_requiresLink || block.Id.Number == 0 || block.ParentHash == _lastAccepted) return Accept(block);
            version = _exclusionsVersion;
        }

        CanonicalEntry? below = await findCanonical(block.Id.Number - 1).ConfigureAwait(false);
        bool hasCanonicalParent = below is { Rank: >= TrustRank.Signed } entry && entry.Hash == block.ParentHash;

        // The parent may have been excluded during the lookup.
        lock (_lock) return hasCanonicalParent && version == _exclusionsVersion ? Accept(block) : TrustRank.Doubted;
    }

    private TrustRank Accept(L2BlockRef block)
    {
        _lastAccepted = block.Id.Hash;
        return TrustRank.Signed;
    }
}
