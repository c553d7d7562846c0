using OpSync.Codec.Primitives;
using OpSync.SimulationKit.Following;
using OpSync.Sync.Storing;

namespace OpSync.GrainKit;

/// <summary>The stored blocks of one chain, without their bytes. It follows the rules of the real stores, answers at once, and
/// outlives the process.</summary>
public sealed class SimStore(SimChain chain) : IBlockStore
{
    private readonly StoredChain _rows = new();
    private readonly Dictionary<Hash32, StoredBlock> _blocks = [];
    private bool _isReplaced;

    public ulong ChainId => chain.Id;

    public Hash32 GenesisHash => chain.Hash(0);

    /// <summary>Heights in the order in which they were first stored.</summary>
    public List<ulong> Appended { get; } = [];

    /// <summary>Done before each call that names heights or changes ranks, with the name of the call and its lowest height. It
    /// may throw.</summary>
    public Action<string, ulong> Before { get; set; } = static (_, _) => { };

    /// <summary>A call that raises ranks is answered once this is done.</summary>
    public Task Raising { get; set; } = Task.CompletedTask;

    public bool Has(Hash32 hash) => _blocks.ContainsKey(hash);

    /// <summary>The canonical entry of a height, or null.</summary>
    public CanonicalEntry? At(ulong number) => _rows.Find(number);

    public AppendResult Append(AppendItem item)
    {
        StoredBlock block = item.Block;
        bool isNew = _blocks.TryAdd(block.Hash, block);
        if (isNew) Appended.Add(block.Number);

        // Where nobody follows the head, this does it: what the chain has left is stored beside it.
        if (_isReplaced && block.Number >= chain.Leaves && block.Hash == chain.Hash(block.Number))
            return new AppendResult(block.Id, isNew, chain.Hash(block.Number, SimChain.Next), null);
        Placement put = _rows.Place(block.Id, block.ParentHash, item.Rank);
        return new AppendResult(block.Id, isNew, put.Conflict, put.Replaced);
    }

    /// <summary>Stores blocks by other means than a range.</summary>
    public void Import(ulong first, ulong last, TrustRank rank, ulong fork = 0)
    {
        for (ulong number = first; number <= last; number++)
            Append(new AppendItem(SimChain.ToStored(chain.Block(number, fork)), rank));
    }

    /// <summary>The sequencer has left its newest blocks and some of the new ones are stored.</summary>
    public void Replace(ulong[] tops)
    {
        _isReplaced = true;
        _rows.Lose(new BlockRange(chain.Leaves, ulong.MaxValue));
        foreach (ulong top in tops) Import(top, top + 2, TrustRank.Signed, SimChain.Next);
    }

    /// <summary>Loses all that it has acknowledged.</summary>
    public void Forget()
    {
        _rows.Lose(new BlockRange(0, ulong.MaxValue));
        _blocks.Clear();
    }

    public ValueTask RaiseRankAsync(Anchor anchor, ulong first, CancellationToken cancellationToken)
    {
        Before(nameof(RaiseRankAsync), first);
        _rows.Raise(anchor, first);
        return new ValueTask(Raising);
    }

    public ValueTask LowerRankAsync(BlockRange range, TrustRank most, CancellationToken cancellationToken)
    {
        Before(nameof(LowerRankAsync), range.First);
        _rows.Lower(range, most);
        return default;
    }

    public bool Repoint(IReadOnlyList<BlockId> blocks, TrustRank rank) =>
        blocks.All(b => _rows.Has(b.Hash)) && _rows.Repoint(blocks, rank);

    public ValueTask<bool> RepointAsync(IReadOnlyList<BlockId> blocks, TrustRank rank, CancellationToken cancellationToken) =>
        new(Repoint(blocks, rank));

    public ValueTask<IReadOnlyList<BranchChange>> ReadChangesAsync(long after, CancellationToken cancellationToken) =>
        new(_rows.ChangesAfter(after));

    public ValueTask<StoredBlock?> GetAsync(ulong number, TrustRank rankMin, CancellationToken cancellationToken) =>
        new(At(number) is { } entry && entry.Rank >= rankMin ? _blocks[entry.Hash] : null);

    public ValueTask<StoredBlock?> GetAsync(Hash32 hash, CancellationToken cancellationToken) =>
        new(_blocks.GetValueOrDefault(hash));

    public ValueTask<CanonicalEntry?> GetCanonicalAsync(ulong number, CancellationToken cancellationToken)
    {
        Before(nameof(GetCanonicalAsync), number);
        return new(At(number));
    }

    public ValueTask<BlockId?> GetHeadAsync(TrustRank rankMin, CancellationToken cancellationToken) => new(
        _rows.Islands(new BlockRange(0, ulong.MaxValue), rankMin) is [.., var run]
            ? new BlockId(run.Range.Last, run.LastHash) : null);

    public ValueTask<IReadOnlyList<Island>> GetIslandsAsync(
        BlockRange range, TrustRank rankMin, CancellationToken cancellationToken)
    {
        Before(nameof(GetIslandsAsync), range.First);
        return new(_rows.Islands(range, rankMin));
    }

    // The grains of these worlds ask for nothing of what follows. Blocks come through the writer.
    public ValueTask<IReadOnlyList<AppendResult>> AppendAsync(
        IReadOnlyList<AppendItem> items, CancellationToken cancellationToken) => throw new NotSupportedException();

    public ValueTask<IReadOnlyList<StoredBlock>> ReadAsync(
        BlockRange range, TrustRank rankMin, int countMax, long bytesMax, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    public ValueTask<long> CountAsync(CancellationToken cancellationToken) => throw new NotSupportedException();

    public ValueTask<StoreRoom> GetRoomAsync(CancellationToken cancellationToken) => throw new NotSupportedException();

    public ValueTask<ulong> FindCutAsync(long bytes, CancellationToken cancellationToken) => throw new NotSupportedException();

    public ValueTask<long> PruneBelowAsync(ulong number, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    public ValueTask DisposeAsync() => default;
}
