using OpSync.Codec.Primitives;

namespace OpSync.Sync.Storing;

/// <summary>Plans a reorg by walking down from a block to the canonical chain. The caller supplies the stored entries.</summary>
/// <remarks>
/// <code>
/// canonical   ====|====|====|====|        each turn: the canonical entry of the height, then the block's parent
/// target                  \====|====|     ▲ ends where both are the same block
/// </code>
/// </remarks>
/// <param name="depthMax">Most blocks to walk.</param>
public sealed class ReorgPlanner(SetCanonicalRequest request, int depthMax)
{
    private readonly List<BlockId> _changes = [];   // highest first
    private int _depth;

    /// <summary>The current block of the walk.</summary>
    public BlockId At { get; private set; } = request.Target;

    /// <summary>The result; null while the walk continues. If done, <see cref="Changes"/> must be made canonical.</summary>
    public SetCanonicalResult? Outcome { get; private set; }

    /// <summary>Blocks that become canonical or get a higher rank, in ascending order.</summary>
    public IReadOnlyList<BlockId> Changes => [.. Enumerable.Reverse(_changes)];

    /// <summary>Processes the canonical entry at the height of <see cref="At"/>.</summary>
    /// <returns>True if the parent of that block is needed next.</returns>
    public bool Take(CanonicalEntry? entry)
    {
        if (entry is not { } existing)
            return End(_depth == 0 ? SetCanonicalOutcome.Absent : SetCanonicalOutcome.Missing);
        if (existing.Hash == At.Hash)
        {
            // Blocks of a caller's rank need not link, so the walk continues: another branch may be below this block.
            if (request.Rank >= TrustRank.Signed)
            {
                if (existing.Rank >= TrustRank.Signed) return Meet(At);
                _changes.Add(At);
            }
        }
        else
        {
            if (existing.Rank > request.Rank)
            {
                BlockId other = new(At.Number, existing.Hash);
                Outcome = new SetCanonicalResult(request.Target, SetCanonicalOutcome.Forbidden, At, other, existing.Rank);
                return false;
            }

            _changes.Add(At);
        }

        return (_depth++ < depthMax && At.Number > 0) || End(SetCanonicalOutcome.Missing);
    }

    /// <summary>Moves to the parent of <see cref="At"/>. Pass null if that block is not stored.</summary>
    public void Descend(Hash32? parent)
    {
        if (parent is not { } hash) End(SetCanonicalOutcome.Missing);
        else if (At.Number == request.Lowest) Meet(new BlockId(At.Number - 1, hash));
        else At = new BlockId(At.Number - 1, hash);
    }

    private bool Meet(BlockId common)
    {
        SetCanonicalOutcome kind = _changes.Count == 0 ? SetCanonicalOutcome.Same : SetCanonicalOutcome.Done;
        Outcome = new SetCanonicalResult(request.Target, kind, common);
        return false;
    }

    private bool End(SetCanonicalOutcome kind)
    {
        Outcome = new SetCanonicalResult(request.Target, kind, At);
        return false;
    }
}
