using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.SimulationKit.Nodes;

namespace OpSync.GrainSimulationKit.WholeService;

/// <summary>The chain as the sequencer, the batcher and L1 have it: a block every 2 s, and a batch every 2 minutes.</summary>
internal sealed class TrueChain
{
    public const ulong BlockSeconds = 2;

    /// <summary>Blocks before the run starts, enough to have finalized ones.</summary>
    private const ulong History = 900;

    private const ulong L1BlockSeconds = 12, BatchSeconds = 120, EpochSeconds = 32 * L1BlockSeconds, L1Confirmations = 4;

    private readonly List<ulong> _branches = [0];   // by height
    private readonly List<(ulong L1Time, ulong Last)> _batches = [];
    private ulong _branch;
    private ulong _now;

    public TrueChain(ulong id, DateTimeOffset start)
    {
        ulong genesisTime = (ulong)start.ToUnixTimeSeconds() - (History * BlockSeconds);
        Blocks = new SimChain(id, static _ => 1_000)
        {
            GenesisTime = genesisTime,
            CanonicalBranch = number => number < (ulong)_branches.Count ? _branches[(int)number] : _branch,
        };

        for (ulong time = genesisTime; time <= genesisTime + (History * BlockSeconds); time++) AdvanceTo(time, blocksMax: 1);
    }

    /// <summary>Raised for each new block.</summary>
    public event Action<L2BlockRef>? Produced;

    public SimChain Blocks { get; }

    public ulong Id => Blocks.Id;

    public BlockId Tip => Blocks.IdAt((ulong)_branches.Count - 1);

    public BlockId Safe => BatchedBy(_now);

    public BlockId Finalized => BatchedBy(L1FinalizedTime);

    private ulong L1Time => _now - (_now % L1BlockSeconds);

    private ulong L1FinalizedTime => _now - (_now % EpochSeconds) - (2 * EpochSeconds);

    public ulong TimeOf(BlockId block) => Blocks.GenesisTime + (block.Number * BlockSeconds);

    public bool IsCanonical(BlockId block) => block.Number < (ulong)_branches.Count && Blocks.IdAt(block.Number) == block;

    public L2BlockRef RefOf(ulong number)
    {
        BlockRecord block = Blocks.Block(number);
        ulong origin = Math.Max(L1NumberAt(block.Timestamp), L1Confirmations) - L1Confirmations;
        return new L2BlockRef(
            block.Id, block.ParentHash, block.Timestamp, new BlockId(origin, Blocks.Hash(origin, fork: ulong.MaxValue)),
            block.Timestamp % L1BlockSeconds / BlockSeconds);
    }

    /// <summary>Produces the blocks that are due, and includes a batch on L1 if one is due. Call it once a second.</summary>
    public void AdvanceTo(ulong unixTime, int blocksMax)
    {
        _now = unixTime;
        if (unixTime % BatchSeconds == 0 && Tip.Number > Safe.Number + 6) _batches.Add((unixTime, Tip.Number - 6));
        for (int i = 0; i < blocksMax && TimeOf(Tip) + BlockSeconds <= unixTime; i++) Produce();
    }

    /// <summary>Replaces the latest blocks, but no safe one.</summary>
    public void Reorg(ulong depth)
    {
        ulong tip = Tip.Number;
        ulong last = Math.Max(Safe.Number, tip - depth);
        _branches.RemoveRange((int)last + 1, (int)(tip - last));
        _branch++;
        while (Tip.Number < tip) Produce();
    }

    /// <summary>Replaces the blocks of the latest batch, unless it is finalized or op-geth would need a snapshot.</summary>
    public void ReorgL1()
    {
        if (_batches[^1].L1Time <= L1FinalizedTime || _batches[^2].Last + ClientModel.StatesMax < Tip.Number) return;

        _batches.RemoveAt(_batches.Count - 1);
        Reorg(Tip.Number - Safe.Number);
    }

    /// <summary>Returns the sync status of an op-node that is at the tip.</summary>
    public SourceUpdate Report() => new(
        RefOf(Tip.Number), RefOf(Safe.Number), RefOf(Finalized.Number), StatusJson: null,
        L1: L1NumberAt(L1Time), Kind: SourceKind.OpNode)
    {
        L1Time = L1Time,
        L1DerivedTime = L1Time,
        L1Finalized = L1NumberAt(L1FinalizedTime),
        L1FinalizedTime = L1FinalizedTime,
        SkipsParentCheck = false,
    };

    private ulong L1NumberAt(ulong unixTime) => (unixTime - Blocks.GenesisTime) / L1BlockSeconds;

    private BlockId BatchedBy(ulong l1Time) => Blocks.IdAt(_batches.FindLast(batch => batch.L1Time <= l1Time).Last);

    private void Produce()
    {
        _branches.Add(_branch);
        Produced?.Invoke(RefOf(Tip.Number));
    }
}
