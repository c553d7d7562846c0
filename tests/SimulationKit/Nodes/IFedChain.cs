using OpSync.Codec.Primitives;
using OpSync.Sync.Nodes;
using OpSync.Sync.Storing;

namespace OpSync.SimulationKit.Nodes;

/// <summary>A service's view of a chain for driving nodes: its store and the latest report from its trusted source.</summary>
public interface IFedChain : INodeStore
{
    /// <summary>The highest stored block up to which the chain is contiguous.</summary>
    BlockId? Stored { get; }

    /// <summary>The trusted source's safe head; null while it is not responding.</summary>
    BlockId? Safe { get; }

    /// <summary>The trusted source's finalized head; null while it is not responding.</summary>
    BlockId? Finalized { get; }

    /// <summary>The canonical entry of a height.</summary>
    CanonicalEntry? At(ulong number);

    /// <summary>The parent of a stored block, canonical or not; null if it is not stored.</summary>
    Hash32? ParentOf(Hash32 hash);

    ValueTask<CanonicalEntry?> INodeStore.FindAsync(ulong number) => new(At(number));

    ValueTask<ulong> INodeStore.FindRunEndAsync(ulong number)
    {
        while (At(number + 1) is { Rank: >= TrustRank.Signed } next && ParentOf(next.Hash) == At(number)?.Hash) number++;
        return new ValueTask<ulong>(number);
    }

    ValueTask<StoredBlock?> INodeStore.GetAsync(BlockId block) =>
        new(ParentOf(block.Hash) is { } parent ? new StoredBlock(block.Number, block.Hash, parent, 0, default) : null);

    ValueTask<IReadOnlyList<BlockLink>> INodeStore.ReadLinksAsync(BlockRange range)
    {
        List<BlockLink> blocks = [];
        for (ulong n = range.First; n <= range.Last && At(n) is { Rank: >= TrustRank.Signed } row; n++)
            blocks.Add(new BlockLink(new BlockId(n, row.Hash), ParentOf(row.Hash)!.Value));
        return new ValueTask<IReadOnlyList<BlockLink>>(blocks);
    }
}
