using OpSync.Codec.Primitives;

namespace OpSync.Sync.Storing;

/// <summary>
/// A reorg in the store: canonical blocks were replaced or removed. The store records it in the same commit as the change,
/// whichever component requested it.
/// </summary>
/// <param name="Sequence">Increases with each reorg of a chain.</param>
/// <param name="First">Lowest height that changed.</param>
/// <param name="Parent">Hash of the common ancestor below it.</param>
/// <param name="OldHead">The highest block that was reorged out.</param>
/// <param name="NewHead">The highest block that became canonical; the block below <paramref name="First"/> if none did.</param>
public readonly record struct StoredReorg(long Sequence, ulong First, Hash32 Parent, BlockId OldHead, BlockId NewHead)
{
    /// <summary>Number of reorgs that a store retains. The head grain reads them at least every 2 s.</summary>
    public const int KeptMax = 64;

    /// <summary>The common ancestor; null if there is none.</summary>
    public BlockId? Below => First == 0 ? null : new BlockId(First - 1, Parent);

    /// <summary>Merges several reorgs into one that covers all removed and added blocks.</summary>
    /// <returns>Null for an empty list.</returns>
    public static StoredReorg? Merge(IReadOnlyList<StoredReorg> changes)
    {
        if (changes is not [var earliest, ..]) return null;
        StoredReorg lowest = earliest;
        BlockId oldHead = earliest.OldHead;
        foreach (StoredReorg change in changes)
        {
            if (change.First <= lowest.First) lowest = change;
            if (change.OldHead.Number > oldHead.Number) oldHead = change.OldHead;
        }

        return lowest with { Sequence = changes[^1].Sequence, OldHead = oldHead, NewHead = changes[^1].NewHead };
    }

    /// <summary>Creates the reorg for blocks that lose their rank without being replaced.</summary>
    /// <param name="lowered">The blocks with their previous rows, the highest first.</param>
    /// <returns>Null if none of them was visible to readers.</returns>
    public static StoredReorg? FromLowered(IEnumerable<(BlockId Block, CanonicalRow Row)> lowered)
    {
        (BlockId Block, CanonicalRow Row)[] gone = [.. lowered.Where(static l => l.Row.IsVisible)];
        if (gone.Length == 0) return null;
        (BlockId lowest, CanonicalRow row) = gone[^1];
        BlockId below = new(lowest.Number - Math.Min(lowest.Number, 1), row.Parent);
        return new StoredReorg(0, lowest.Number, row.Parent, gone[0].Block, below);
    }
}
