using OpSync.Codec.Primitives;
using OpSync.Sync.Storing;

namespace OpSync.Storage.Postgres;

/// <summary>One group of an append: what goes to the database as sets, and what its answers mean for each item in order.</summary>
/// <remarks>A group may name a height or a block several times; sets may not. So the first item of a height claims it, the copies of a
/// block are one, and the outcome of each item is worked out here as if they had come one by one.</remarks>
internal sealed class AppendGroup
{
    private readonly IReadOnlyList<AppendItem> _items;

    public AppendGroup(IReadOnlyList<AppendItem> items)
    {
        _items = items;
        SortedDictionary<ulong, AppendItem> claims = [];
        Dictionary<BlockId, StoredBlock> blocks = [];
        foreach (AppendItem item in items)
        {
            StoredBlock block = item.Block;
            claims.TryAdd(block.Number, item);
            if (!blocks.TryGetValue(block.Id, out StoredBlock? known)) blocks.Add(block.Id, block);
            else if (known.Signature is null && block.Signature is not null) blocks[block.Id] = known with { Signature = block.Signature };
        }

        // Ascending heights: every writer takes its locks in the same order, so that no two wait for each other.
        Claims = [.. claims.Values.Select(i => new Claim(i.Block, i.Rank))];
        Blocks = [.. blocks.Values.OrderBy(b => b.Number)];
    }

    /// <summary>A height and who is to be canonical there.</summary>
    public readonly record struct Claim(StoredBlock Block, TrustRank Rank);

    /// <summary>The first item of each height, ascending.</summary>
    public IReadOnlyList<Claim> Claims { get; }

    /// <summary>Each block once, ascending by height.</summary>
    public IReadOnlyList<StoredBlock> Blocks { get; }

    /// <summary>Lowest and highest height.</summary>
    public (ulong First, ulong Last) Span => (Claims[0].Block.Number, Claims[^1].Block.Number);

    /// <summary>Heights of the group and those beside them.</summary>
    public IReadOnlyList<long> Heights =>
    [
        .. Claims.Select(static c => c.Block.Number).SelectMany<ulong, ulong>(static n => n == 0 ? [0, 1] : [n - 1, n, n + 1])
            .Where(static n => n <= long.MaxValue).Distinct().Select(static n => (long)n),
    ];

    /// <summary>What became of each item, and which heights change hands or rank by that.</summary>
    /// <param name="existing">The rows that were there before, of the group's heights and of those beside them. The group's other
    /// heights are claimed by now.</param>
    /// <param name="inserted">Blocks that were not stored before.</param>
    public (AppendResult[] Results, List<Claim> Changes) Resolve(
        IReadOnlyDictionary<ulong, CanonicalRow> existing, HashSet<BlockId> inserted)
    {
        Dictionary<ulong, CanonicalRow> rows = new(existing);
        HashSet<BlockId> fresh = [.. inserted];
        Dictionary<ulong, Claim> changes = [];
        AppendResult[] results = new AppendResult[_items.Count];

        // From the bottom up: what a block hangs on is decided before it.
        foreach (int i in Enumerable.Range(0, results.Length).OrderBy(i => _items[i].Block.Number))
        {
            (StoredBlock block, TrustRank rank) = _items[i];
            Placement put = CanonicalAppendRules.Place(
                block.Hash, block.ParentHash, rank, Find(block.Number), block.Number == 0 ? null : Find(block.Number - 1),
                Find(block.Number + 1));
            if (put.IsCanonical)
            {
                rows[block.Number] = new CanonicalRow(block.Hash, block.ParentHash, put.Rank);
                changes[block.Number] = new Claim(block, put.Rank);
            }

            results[i] = new AppendResult(block.Id, fresh.Remove(block.Id), put.Conflict, put.Replaced);
        }

        foreach (Claim claim in Claims)
        {
            if (!existing.ContainsKey(claim.Block.Number) && changes[claim.Block.Number] is var last
                && (last.Block.Hash, last.Rank) == (claim.Block.Hash, claim.Rank))
                changes.Remove(claim.Block.Number);
        }

        return (results, [.. changes.Values]);

        CanonicalRow? Find(ulong number) => rows.TryGetValue(number, out CanonicalRow row) ? row : null;
    }
}
