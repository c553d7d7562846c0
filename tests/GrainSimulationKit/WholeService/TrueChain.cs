using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.SimulationKit.Nodes;

namespace OpSync.GrainSimulationKit.WholeService;

/// <summary>The chain as the sequencer, the batcher and L1 have it.</summary>
internal sealed class TrueChain
{
    /// <summary>Blocks before the run starts, enough to have finalized ones.</summary>
    public const ulong History = 900;

    private const ulong L1BlockSeconds = 12, L1Confirmations = 4;

    /// <summary>Blocks that a sequencer that is behind produces at once.</summary>
    private const int BurstMax = 10;

    private readonly ChainTiming _timing;
    private readonly List<ulong> _branches = [0];   // by height
    private readonly List<(ulong L1Time, ulong Last)> _batches = [];
    private readonly HashSet<BlockId> _batched = [];
    private readonly Dictionary<Hash32, (BlockId Id, Hash32 Parent)> _valid = [];
    private (BlockId Parent, ulong[] Branches) _replaced = (default, []);
    private BlockId? _invalidTip;
    private ulong _branch;
    private ulong _deadBranch = SimChain.Next;
    private ulong _now;

    public TrueChain(ulong id, DateTimeOffset start, ChainTiming timing)
    {
        _timing = timing;
        DateTimeOffset genesis = start - (History * timing.BlockTime);
        Blocks = new SimChain(id, static _ => 1_000)
        {
            GenesisTime = (ulong)genesis.ToUnixTimeSeconds(),
            BlockMilliseconds = timing.BlockMilliseconds,
            CanonicalBranch = number => number < (ulong)_branches.Count ? _branches[(int)number] : _branch,
        };

        _batched.Add(Tip);
        for (DateTimeOffset time = genesis; time <= start; time = time.AddSeconds(1))
        {
            AdvanceL1(time);
            ProduceUntil(time);
        }
    }

    /// <summary>Raised for each block that the sequencer signs.</summary>
    public event Action<L2BlockRef>? Signed;

    public SimChain Blocks { get; }

    public ulong Id => Blocks.Id;

    public BlockId Tip => Blocks.IdAt((ulong)_branches.Count - 1);

    public BlockId Safe => BatchedBy(_now);

    public BlockId Finalized => BatchedBy(L1FinalizedTime);

    /// <summary>The first block of each invalid branch.</summary>
    public HashSet<Hash32> Invalid { get; } = [];

    private ulong L1Time => _now - (_now % L1BlockSeconds);

    private ulong L1FinalizedTime => _now - (_now % _timing.EpochSeconds) - (2 * _timing.EpochSeconds);

    public ulong TimeOf(BlockId block) => Blocks.Spec.TimestampOf(block.Number);

    public bool IsCanonical(BlockId block) => block.Number < (ulong)_branches.Count && Blocks.IdAt(block.Number) == block;

    /// <summary>True if L1 has had a block's batch, even if it has lost it since.</summary>
    public bool WasSafe(BlockId block) => _batched.Contains(block);

    /// <summary>Returns a block that is or was canonical, or null.</summary>
    public (BlockId Id, Hash32 Parent)? Find(Hash32 hash) => _valid.TryGetValue(hash, out var block) ? block : null;

    public L2BlockRef RefOf(ulong number) => RefOf(Blocks.IdAt(number), Blocks.Parent(number));

    /// <summary>Returns a new child of a block, on a branch that is never canonical.</summary>
    public BlockId NewDeadChild(BlockId parent) => Blocks.IdAt(parent.Number + 1, ++_deadBranch);

    /// <summary>Includes a batch on L1 if one is due. Call it once a second.</summary>
    public void AdvanceL1(DateTimeOffset now)
    {
        _now = (ulong)now.ToUnixTimeSeconds();
        ulong safe = Safe.Number;
        if (_now % _timing.BatchSeconds != 0 || Tip.Number <= safe + 6) return;

        _batches.Add((_now, Tip.Number - 6));
        for (ulong number = safe + 1; number <= Safe.Number; number++) _batched.Add(Blocks.IdAt(number));
    }

    /// <summary>Produces the blocks that are due.</summary>
    public void ProduceUntil(DateTimeOffset now)
    {
        _invalidTip = null;
        for (int i = 0; i < BurstMax && Blocks.Spec.TimeOf(Tip.Number + 1) <= now; i++) Produce();
    }

    /// <summary>Signs an invalid block instead of the one that is due, and then its descendants.</summary>
    public void SignInvalidBlock(DateTimeOffset now)
    {
        BlockId parent = _invalidTip ?? Tip;
        if (Blocks.Spec.TimeOf(parent.Number + 1) > now) return;

        BlockId block = NewDeadChild(parent);
        if (_invalidTip is null) Invalid.Add(block.Hash);
        _invalidTip = block;
        Signed?.Invoke(RefOf(block, parent.Hash));
    }

    /// <summary>Replaces the latest blocks, but no safe one.</summary>
    public void Reorg(ulong depth)
    {
        ulong tip = Tip.Number;
        CutAbove(Math.Max(Safe.Number, tip - depth));
        while (Tip.Number < tip) Produce();
    }

    /// <summary>Replaces the blocks of the latest batch, unless it is finalized or op-geth would need a snapshot.</summary>
    public void ReorgL1()
    {
        if (_batches[^2].Last + ClientModel.StatesMax >= Tip.Number) DropBatches(1);
    }

    /// <summary>Replaces the blocks of the latest batches, as far as they are not finalized.</summary>
    public void DropBatches(int count)
    {
        int dropped = Math.Min(count, _batches.Count(batch => batch.L1Time > L1FinalizedTime));
        if (dropped == 0) return;

        _batches.RemoveRange(_batches.Count - dropped, dropped);
        Reorg(Tip.Number - Safe.Number);
    }

    /// <summary>Undoes the last reorg, unless a block of its branch is safe.</summary>
    public void ReturnToReplacedBranch()
    {
        (BlockId parent, ulong[] branches) = _replaced;
        if (branches is [] || parent.Number < Safe.Number || !IsCanonical(parent)) return;

        CutAbove(parent.Number);
        _branches.AddRange(branches);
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

    private L2BlockRef RefOf(BlockId block, Hash32 parent)
    {
        ulong time = TimeOf(block);
        ulong origin = Math.Max(L1NumberAt(time), L1Confirmations) - L1Confirmations;
        ulong sequence = time % L1BlockSeconds * 1_000 / _timing.BlockMilliseconds;
        return new L2BlockRef(block, parent, time, new BlockId(origin, Blocks.Hash(origin, fork: ulong.MaxValue)), sequence);
    }

    private ulong L1NumberAt(ulong unixTime) => (unixTime - Blocks.GenesisTime) / L1BlockSeconds;

    private BlockId BatchedBy(ulong l1Time) => Blocks.IdAt(_batches.FindLast(batch => batch.L1Time <= l1Time).Last);

    private void CutAbove(ulong last)
    {
        int first = (int)last + 1;
        _replaced = (Blocks.IdAt(last), [.. _branches[first..]]);
        _branches.RemoveRange(first, _branches.Count - first);
        _branch++;
    }

    private void Produce()
    {
        _branches.Add(_branch);
        L2BlockRef block = RefOf(Tip.Number);
        _valid[block.Id.Hash] = (block.Id, block.ParentHash);
        Signed?.Invoke(block);
    }
}
