using OpSync.Codec.Primitives;

namespace OpSync.Sync.Ranges;

/// <summary>How far down the headers of a range have named the hashes of its blocks.</summary>
/// <remarks>
/// <code>
///  anchor        the range's cursor              tail
///    [ blocks linked ][ hashes known, no blocks yet ][ next headers ][ ... ]
/// </code>
/// Each header names the hash of the block below it. So the next headers are always asked for by a known hash, and whoever gives
/// others has lied. Nothing of this is stored: after a restart, it begins at the cursor again.
/// </remarks>
/// <param name="anchor">The trusted block at the top.</param>
/// <param name="first">The lowest height of the range.</param>
/// <param name="stored">What the store holds of it: no headers are needed there.</param>
public sealed class HeaderSyncCursor(BlockId anchor, ulong first, IReadOnlyList<BlockRun> stored)
{
    /// <summary>Headers in one request.</summary>
    public const int CountMax = 1_024;

    /// <summary>Heights below the cursor whose hashes are looked up ahead: four windows of blocks.</summary>
    private const ulong AheadMax = 16_384;

    private BlockId _tail = anchor;

    /// <summary>What to ask for next.</summary>
    /// <param name="cursor">The highest block that the range lacks.</param>
    /// <returns>The first header, and how many from there downwards; null if none are needed now.</returns>
    public (BlockId From, int Count)? Next(BlockId cursor)
    {
        if (cursor.Number < _tail.Number) MoveTo(cursor.Number, [cursor.Hash]);
        if (_tail.Number <= first || cursor.Number - _tail.Number >= AheadMax) return null;
        return (_tail, (int)Math.Min(CountMax, _tail.Number - first));
    }

    /// <summary>Hashes are known.</summary>
    /// <param name="top">Height of the first; the others follow downwards.</param>
    public void MoveTo(ulong top, IReadOnlyList<Hash32> hashes)
    {
        _tail = new BlockId(top - (ulong)(hashes.Count - 1), hashes[^1]);
        foreach (BlockRun run in stored)
        {
            if (run.Range.Last > top || !run.Range.Contains(_tail.Number)) continue;
            if (hashes[(int)(top - run.Range.Last)] != run.LastHash) continue;
            MoveTo(run.Range.First > first ? run.Range.First - 1 : first, [run.FirstParentHash]);
            return;
        }
    }
}
