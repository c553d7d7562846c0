using OpSync.Codec.Primitives;
using OpSync.Contracts.Serving;

namespace OpSync.Gateway.Following;

/// <summary>Finds the common ancestor of a reader's last block and a head, from hashes alone. Thread-safe.</summary>
/// <remarks>
/// All readers share the searches and the hashes that they read. A search that is repeated after a gap was filled therefore reads
/// only what was missing.
/// </remarks>
/// <param name="keep">Completes when a result may no longer be shared.</param>
internal sealed class ForkFinder(ulong chainId, IGrainFactory grains, RecentBlocks recent, HeadWatch heads, Func<Task> keep)
{
    /// <summary>Maximum depth of a reorg that is traced. Interop replaces up to about 1,500 blocks.</summary>
    public const int DepthMax = 10_000;

    /// <summary>Maximum number of hashes per read.</summary>
    private const int PageLength = 256;

    /// <summary>Further below the head, one query for the ancestor costs less than reading the hashes in between.</summary>
    private const ulong WalkDistance = 2_048;

    private readonly SharedCalls<(long Sequence, BlockId Tip, BlockId Head), ForkPoint> _searches = new(_ => keep());
    private readonly SharedCalls<(long Sequence, BlockId Block), BlockId?> _parents = new(_ => keep());
    private readonly SharedCalls<(long Sequence, BlockId Head, ulong Number), BlockId?> _ancestors = new(_ => keep());

    /// <param name="tip">The reader's last block.</param>
    /// <param name="head">A trusted block. During a reorg, a search with two would return the reader to the old branch.</param>
    public Task<ForkPoint> FindAsync(BlockId tip, BlockId head) =>
        _searches.JoinAsync((heads.Sequence, tip, head), () => SearchAsync(tip, head));

    /// <summary>Returns true if stored blocks prove that two blocks are on the same branch.</summary>
    public async ValueTask<bool> LinksAsync(BlockId lower, BlockId higher) =>
        lower.Number <= higher.Number && await FindAncestorAsync(higher, lower.Number) == lower;

    private async Task<ForkPoint> SearchAsync(BlockId tip, BlockId head)
    {
        bool isReorgedOut = false;
        BlockId block = tip;
        BlockId canonical = head;
        for (int depth = 0; depth <= DepthMax; depth++)
        {
            if (block.Number <= head.Number)
            {
                if (await FindAncestorAsync(canonical, block.Number) is not { } ancestor)
                    return new ForkPoint.Unlinked(block.Number, isReorgedOut);
                if (ancestor == block) return isReorgedOut ? await ConfirmAsync(block, head) : new ForkPoint.None();

                // The reader may have come from a gateway that already knows a newer head.
                if (!isReorgedOut && !await IsCanonicalAsync(head)) return new ForkPoint.Unlinked(block.Number, false);
                isReorgedOut = true;
                canonical = ancestor;
            }

            if (await FindParentAsync(block) is not { } parent) break;
            block = parent;
        }

        return isReorgedOut ? new ForkPoint.Untraceable() : new ForkPoint.None();
    }

    /// <summary>Until the new branch is canonical down to the fork point, a reader would get the old blocks again.</summary>
    private async Task<ForkPoint> ConfirmAsync(BlockId ancestor, BlockId head) =>
        await ReadCanonicalAsync(head, ancestor.Number) == ancestor
            ? new ForkPoint.Found(ancestor) : new ForkPoint.Unlinked(ancestor.Number, IsReorgedOut: true);

    private async ValueTask<BlockId?> FindAncestorAsync(BlockId descendant, ulong number)
    {
        if (descendant.Number - number > WalkDistance) return await ReadCanonicalAsync(descendant, number);
        BlockId? block = descendant;
        while (block is { } child && child.Number > number) block = await FindParentAsync(child);
        return block;
    }

    private async ValueTask<BlockId?> FindParentAsync(BlockId block) =>
        recent.FindParent(block) ?? await _parents.JoinAsync((heads.Sequence, block), () => ReadParentAsync(block));

    /// <summary>Also records further ancestors, which a search needs next.</summary>
    private async Task<BlockId?> ReadParentAsync(BlockId block)
    {
        Hash32[] ancestors = await grains.GetReader(chainId).GetAncestors(block, recent.CountUnknown(block, PageLength));
        BlockId child = block;
        foreach (Hash32 parent in ancestors)
        {
            recent.Add(child, parent);
            child = new BlockId(child.Number - 1, parent);
        }

        return ancestors is [var first, ..] ? new BlockId(block.Number - 1, first) : null;
    }

    private async Task<bool> IsCanonicalAsync(BlockId head) =>
        head.Number == 0 || await ReadCanonicalAsync(head, head.Number - 1) is not null;

    private Task<BlockId?> ReadCanonicalAsync(BlockId head, ulong number) =>
        _ancestors.JoinAsync((heads.Sequence, head, number), () => grains.GetReader(chainId).GetCanonicalAncestor(head, number));
}
