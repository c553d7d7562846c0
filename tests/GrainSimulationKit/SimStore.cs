using OpSync.Codec.Primitives;
using OpSync.SimulationKit.Following;
using OpSync.Sync.Storing;

namespace OpSync.GrainSimulationKit;

/// <summary>
/// The stored blocks of one chain. Follows the rules of the real stores, completes synchronously, and survives restarts.
/// </summary>
internal sealed class SimStore(SimChain chain) : RowStore(new StoredChain())
{
    private readonly Dictionary<Hash32, StoredBlock> _blocks = [];
    private bool _isReplaced;

    public override ulong ChainId => chain.Id;

    public override Hash32 GenesisHash => chain.Hash(0);

    /// <summary>Heights in the order in which they were first stored.</summary>
    public List<ulong> Appended { get; } = [];

    /// <summary>Returns the payload of a stored block. Without it, blocks have none.</summary>
    public Func<Hash32, ReadOnlyMemory<byte>>? PayloadOf { get; set; }

    public bool Has(Hash32 hash) => _blocks.ContainsKey(hash);

    /// <summary>The canonical entry of a height, or null.</summary>
    public CanonicalEntry? At(ulong number) => Rows.Find(number);

    public AppendResult Append(AppendItem item)
    {
        StoredBlock block = item.Block;
        bool isNew = _blocks.TryAdd(block.Hash, block);
        if (isNew) Appended.Add(block.Number);

        // Substitutes for head tracking: a reorged block is stored as non-canonical.
        if (_isReplaced && block.Number >= chain.Leaves && block.Hash == chain.Hash(block.Number))
            return new AppendResult(block.Id, isNew, chain.Hash(block.Number, SimChain.Next), null);
        Placement put = Rows.Place(block.Id, block.ParentHash, item.Rank);
        return new AppendResult(block.Id, isNew, put.Conflict, put.Replaced);
    }

    /// <summary>Stores blocks by other means than a range.</summary>
    public void Import(ulong first, ulong last, TrustRank rank, ulong fork = 0)
    {
        for (ulong number = first; number <= last; number++)
            Append(new AppendItem(SimChain.ToStored(chain.Block(number, fork)), rank));
    }

    /// <summary>Simulates a reorg of the latest blocks, with some of the new blocks already stored.</summary>
    public void Replace(ulong[] tops)
    {
        _isReplaced = true;
        Rows.Lose(new BlockRange(chain.Leaves, ulong.MaxValue));
        foreach (ulong top in tops) Import(top, top + 2, TrustRank.Signed, SimChain.Next);
    }

    /// <summary>Loses all acknowledged writes.</summary>
    public void Forget()
    {
        Rows.Lose(new BlockRange(0, ulong.MaxValue));
        _blocks.Clear();
    }

    protected override StoredBlock? Find(Hash32 hash)
    {
        if (!_blocks.TryGetValue(hash, out StoredBlock? block)) return null;
        return PayloadOf is null ? block : block with { Wire = PayloadOf(hash) };
    }
}
