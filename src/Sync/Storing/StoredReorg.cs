using OpSync.Codec.Primitives;

namespace OpSync.Sync.Storing;

/// <summary>Readers had some blocks, and have others now or none. The store writes it in the commit that does it, whoever gave
/// the order.</summary>
/// <param name="Sequence">Rises with each change of a chain.</param>
/// <param name="First">Lowest height that changed.</param>
/// <param name="Parent">Hash of the block below it, which stayed.</param>
/// <param name="OldHead">The highest block that readers have no more.</param>
/// <param name="NewHead">The highest block that came with the change; the one below <paramref name="First"/> if none did.</param>
public readonly record struct StoredReorg(long Sequence, ulong First, Hash32 Parent, BlockId OldHead, BlockId NewHead)
{
    /// <summary>Changes that a store remembers. Whoever tells of them reads them several times a second.</summary>
    public const int KeptMax = 64;

    /// <summary>The block below all that changed; null if there is none.</summary>
    public BlockId? Below => First == 0 ? null : new BlockId(First - 1, Parent);

    /// <summary>Several changes as one: everything that went, and everything that came.</summary>
    /// <returns>Null for none.</returns>
    public static StoredReorg? Merge(IReadOnlyList<StoredReorg> changes)
    {
        if (changes is not [var earliest, ..]) return null;
        (StoredReorg lowest, BlockId oldHead) = (earliest, earliest.OldHead);
        foreach (StoredReorg change in changes)
        {
            if (change.First <= lowest.First) lowest = change;
            if (change.OldHead.Number > oldHead.Number) oldHead = change.OldHead;
        }

        return lowest with { Sequence = changes[^1].Sequence, OldHead = oldHead, NewHead = changes[^1].NewHead };
    }

    /// <summary>What readers are to hear where blocks lose their rank and nothing comes in their place.</summary>
    /// <param name="lowered">The blocks with their rows as they were before, the highest first.</param>
    /// <returns>Null if readers had none of them.</returns>
    public static StoredReorg? FromLowered(IEnumerable<(BlockId Block, CanonicalRow Row)> lowered)
    {
        (BlockId Block, CanonicalRow Row)[] gone = [.. lowered.Where(static l => l.Row.IsVisible)];
        if (gone.Length == 0) return null;
        (BlockId lowest, CanonicalRow row) = gone[^1];
        BlockId below = new(lowest.Number - Math.Min(lowest.Number, 1), row.Parent);
        return new StoredReorg(0, lowest.Number, row.Parent, gone[0].Block, below);
    }
}
