using OpSync.Codec.Primitives;

namespace OpSync.Sync.Ranges;

/// <summary>Tracks how far down a range's block hashes are known from headers.</summary>
/// <remarks>
/// <code>
///  anchor        the range's cursor              tail
///    [ blocks linked ][ hashes known, no blocks yet ][ next headers ][ ... ]
/// </code>
/// Each header contains its parent's hash. The next headers are therefore always requested by a known hash, and a peer that
/// returns others has misbehaved. Nothing is persisted: after a restart, header sync starts at the cursor again.
/// </remarks>
/// <param name="anchor">The trusted block at the top.</param>
/// <param name="first">The lowest height of the range.</param>
/// <param name="stored">The stored runs in the range, which need no headers.</param>
public sealed class HeaderSyncCursor(BlockId anchor, ulong first, IReadOnlyList<BlockRun> stored)
{
    /// <summary>Headers in one request.</summary>
    public const int CountMax = 1_024;

    /// <summary>Heights below the cursor whose hashes are looked up ahead: four windows of blocks.</summary>
    private const ulong AheadMax = 16_384;

    private BlockId _tail = anchor;

    /// <summary>Returns the next header request.</summary>
    /// <param name="cursor">The highest block that the range lacks.</param>
    /// <returns>The highest header and the count from there downwards; null if no headers are currently needed.</returns>
    public (BlockId From, int Count)? Next(BlockId cursor)
    {
        if (cursor.Number < _tail.Number) MoveTo(cursor.Number, [cursor.Hash]);
        if (_tail.Number <= first || cursor.Number - _tail.Number >= AheadMax) return null;
        return (_tail, (int)Math.Min(CountMax, _tail.Number - first));
    }

    /// <summary>Advances the tail past newly known hashes.</summary>
    /// <param name="top">Height of the first hash; the others follow in descending order.</param>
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
