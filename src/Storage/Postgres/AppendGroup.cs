using OpSync.Codec.Primitives;
using OpSync.Sync.Storing;

namespace OpSync.Storage.Postgres;

/// <summary>
/// One append group: builds the sets that are sent to the database, and derives each item's result from the response.
/// </summary>
/// <remarks>
/// A group may repeat a height or a block, but the sets may not. The first item at each height claims it, duplicate blocks are
/// merged, and each item's result is computed as if the items had been appended one by one.
/// </remarks>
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
            else if (known.Signature is null && block.Signature is not null)
                blocks[block.Id] = known with { Signature = block.Signature };
        }

        // Ascending heights: all writers lock in the same order, which prevents deadlocks.
        Claims = [.. claims.Values.Select(i => new Claim(i.Block, i.Rank))];
        Blocks = [.. blocks.Values.OrderBy(b => b.Number)];
    }

    /// <summary>The block that is to become canonical at its height.</summary>
    public readonly record struct Claim(StoredBlock Block, TrustRank Rank);

    /// <summary>The first item of each height, ascending.</summary>
    public IReadOnlyList<Claim> Claims { get; }

    /// <summary>Each block once, ascending by height.</summary>
    public IReadOnlyList<StoredBlock> Blocks { get; }

    /// <summary>Lowest and highest height.</summary>
    public (ulong First, ulong Last) Span => (Claims[0].Block.Number, Claims[^1].Block.Number);

    /// <summary>The group's heights and their neighbors.</summary>
    public IReadOnlyList<long> Heights =>
    [
        .. Claims.Select(static c => c.Block.Number).SelectMany<ulong, ulong>(static n => n == 0 ? [0, 1] : [n - 1, n, n + 1])
            .Where(static n => n <= long.MaxValue).Distinct().Select(static n => (long)n),
    ];

    /// <summary>Computes each item's result, and the heights whose canonical block or rank changes.</summary>
    /// <param name="existing">
    /// The existing rows at the group's heights and their neighbors. The group's other heights have already been claimed.
    /// </param>
    /// <param name="inserted">Blocks that were not stored before.</param>
    public (AppendResult[] Results, List<Claim> Changes) Resolve(
        IReadOnlyDictionary<ulong, CanonicalRow> existing, HashSet<BlockId> inserted)
    {
        Dictionary<ulong, CanonicalRow> rows = new(existing);
        HashSet<BlockId> fresh = [.. inserted];
        Dictionary<ulong, Claim> changes = [];
        AppendResult[] results = new AppendResult[_items.Count];

        // Ascending, so that a block's parent is decided before the block.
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
            {
                changes.Remove(claim.Block.Number);
            }
        }

        return (results, [.. changes.Values]);

        CanonicalRow? Find(ulong number) => rows.TryGetValue(number, out CanonicalRow row) ? row : null;
    }
}
