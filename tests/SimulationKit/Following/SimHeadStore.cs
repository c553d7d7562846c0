using OpSync.Codec.Primitives;
using OpSync.Modules.Heads.ForkChoice;
using OpSync.Sync.Storing;

namespace OpSync.SimulationKit.Following;

/// <summary>The production <see cref="HeadStore"/> over a simulated store that can fail before any call.</summary>
internal sealed class SimHeadStore : HeadStore, IHeadStore
{
    private readonly StoredChain _rows;
    private readonly BlockTree _tree;
    private readonly IReadOnlySet<Hash32> _replacements;
    private readonly Dictionary<TrustRank, Anchor> _anchors = [];   // kept as in the chain grain, because blocks may arrive later

    /// <param name="replacements">Deposit-only replacement blocks.</param>
    public SimHeadStore(StoredChain rows, BlockTree tree, IReadOnlySet<Hash32> replacements)
        : this(new TreeStore(rows, tree), rows, tree, replacements)
    {
    }

    private SimHeadStore(TreeStore store, StoredChain rows, BlockTree tree, IReadOnlySet<Hash32> replacements)
        : base(store, tree.Chain)
    {
        (_rows, _tree, _replacements) = (rows, tree, replacements);
        store.Before = (call, _) =>
        {
            Call();
            if (call != nameof(ReadChangesAsync)) return;
            foreach (Anchor anchor in _anchors.Values) _rows.Raise(anchor);
        };
    }

    /// <summary>Blocks that execute a message from another chain.</summary>
    public HashSet<Hash32> ExecutingMessages { get; } = [];

    public bool IsAway { get; set; }

    /// <summary>Number of calls until the process dies; null for no limit.</summary>
    public int? CallsLeft { get; set; }

    /// <summary>Runs before each call, to simulate other writers.</summary>
    public Action Meddle { get; set; } = static () => { };

    public long Calls { get; private set; }

    /// <summary>Counts a call, and throws if the store is unavailable.</summary>
    public void Call()
    {
        Calls++;
        if (IsAway || CallsLeft == 0) throw new IOException("store unavailable");
        CallsLeft--;
        Meddle();
    }

    /// <summary>Looks the block up in the tree, because simulated blocks have no payload to parse.</summary>
    ValueTask<KnownBlock?> IHeadStore.FindAsync(BlockId block)
    {
        Call();
        BlockContent content = _replacements.Contains(block.Hash) ? BlockContent.Deposits
            : ExecutingMessages.Contains(block.Hash) ? BlockContent.ExecutingMessage : BlockContent.Transactions;
        return new(_rows.Has(block.Hash) ? new KnownBlock(_tree.Find(block.Hash)!.Value, content) : null);
    }

    public override ValueTask LowerAsync(BlockRange heights, TrustRank most)
    {
        Call();
        bool isSafeLowered = _anchors.TryGetValue(TrustRank.Safe, out Anchor safe) && heights.Contains(safe.Number);
        if (isSafeLowered) _anchors.Remove(TrustRank.Safe);
        _rows.Lower(heights, most);
        return default;
    }

    public override ValueTask RaiseAsync(Anchor anchor)
    {
        Call();
        _rows.Raise(_anchors[anchor.Rank] = anchor);
        return default;
    }

    private sealed class TreeStore(StoredChain rows, BlockTree tree) : RowStore(rows)
    {
        public override ulong ChainId => tree.Chain.ChainId;

        public override Hash32 GenesisHash => tree.Chain.Genesis.Hash;

        protected override StoredBlock? Find(Hash32 hash) => Rows.Has(hash) && tree.Find(hash) is { } block
            ? new StoredBlock(block.Id.Number, hash, block.ParentHash, block.Timestamp, default) : null;
    }
}
