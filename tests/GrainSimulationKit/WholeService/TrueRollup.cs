using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Modules.Heads.ForkChoice;
using OpSync.SimulationKit.Derivation;

namespace OpSync.GrainSimulationKit.WholeService;

/// <summary>The L1 blocks and the valid L2 blocks of a <see cref="TrueChain"/>, from which its sources derive.</summary>
internal sealed class TrueRollup : IRollup
{
    public const int L1BlockSeconds = 12;

    /// <summary>L1 blocks by which the sequencer's L1 origin trails the L1 head.</summary>
    private const int OriginLag = 4;

    private readonly TrueChain _chain;
    private readonly Dictionary<Hash32, RollupBlock> _blocks = [];
    private readonly Dictionary<(RollupBlock Parent, Transactions), RollupBlock> _children = [];
    private int _reorgs;

    public TrueRollup(TrueChain chain)
    {
        _chain = chain;
        BlockId genesis = chain.Blocks.IdAt(0);
        _blocks[genesis.Hash] = new RollupBlock(RefOf(genesis, parent: default), parent: null, L1[0], Transactions.Deposits);
    }

    /// <summary>There is no hardfork, and no run is as long as a sequencing window.</summary>
    public RollupPlan Plan { get; } = new(Hardfork: Rollup.Never, Window: (int)ChainSpec.SequencingWindowDefault);

    public List<L1Block> L1 { get; } = [new(0, [])];

    public int Slot => L1.Count - 1;

    public int FinalizedL1 { get; private set; }

    public RollupBlock Tip => this[_chain.Tip.Hash];

    public RollupBlock Finalized => this[_chain.Finalized.Hash];

    /// <summary>Empty, because invalid blocks reach only OpSync and the replicas.</summary>
    public List<RollupBlock> Invalid { get; } = [];

    public RollupBlock this[Hash32 hash] => _blocks[hash];

    /// <summary>Returns a block that is or was canonical, or null.</summary>
    public RollupBlock? Find(Hash32 hash) => _blocks.GetValueOrDefault(hash);

    public ulong L1TimeOf(int number) => _chain.Blocks.GenesisTime + (ulong)(number * L1BlockSeconds);

    /// <summary>Each batch has the sequencer's own blocks, so derivation builds no new ones.</summary>
    public RollupBlock Build(RollupBlock parent, Transactions transactions, bool isOutdated = false) =>
        _children[(parent, transactions)];

    /// <summary>Returns the block itself. The sequencer's next block replaces a reorged one within the same second.</summary>
    public RollupBlock TrimToL1(RollupBlock block) => block;

    /// <summary>Returns a block's reference, with the L1 origin that the sequencer would now select.</summary>
    public L2BlockRef RefOf(BlockId block, Hash32 parent)
    {
        ulong time = _chain.TimeOf(block);
        ulong sequence = time % L1BlockSeconds * 1_000 / _chain.Blocks.BlockMilliseconds;
        return new L2BlockRef(block, parent, time, OriginOf(block).Id, sequence);
    }

    /// <summary>Adds a block that the sequencer has produced.</summary>
    public RollupBlock Add(BlockId id, Hash32 parentHash)
    {
        RollupBlock parent = this[parentHash];
        RollupBlock block = new(RefOf(id, parentHash), parent, OriginOf(id), new Transactions(BlockContent.Transactions));
        _blocks[id.Hash] = block;
        _children[(parent, block.Transactions)] = block;
        return block;
    }

    /// <summary>Adds the L1 block that is due at a time, if any.</summary>
    /// <param name="batch">The blocks of its span batch; may be empty.</param>
    public void AdvanceL1(ulong time, ulong finalizedTime, RollupBlock[] batch)
    {
        FinalizedL1 = L1NumberAt(finalizedTime);
        if (L1NumberAt(time) > Slot) L1.Add(new L1Block(Slot + 1, batch is [] ? [] : [batch]));
    }

    /// <summary>Replaces the L1 blocks from a time on with empty ones.</summary>
    public void ReorgL1(ulong fromTime)
    {
        _reorgs++;
        for (int number = L1NumberAt(fromTime); number <= Slot; number++) L1[number] = new L1Block(number, [], _reorgs);
    }

    private L1Block OriginOf(BlockId block) => L1[Math.Max(0, L1NumberAt(_chain.TimeOf(block)) - OriginLag)];

    private int L1NumberAt(ulong time) => (int)Math.Max(0, ((long)time - (long)_chain.Blocks.GenesisTime) / L1BlockSeconds);
}
