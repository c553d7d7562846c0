using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.SimulationKit.Derivation;
using OpSync.SimulationKit.Fleet;

namespace OpSync.GrainSimulationKit.WholeService;

/// <summary>The chain as the sequencer, the batcher and L1 have it.</summary>
internal sealed class TrueChain
{
    /// <summary>Blocks before the run starts, enough to have finalized ones.</summary>
    public const ulong History = 900;

    /// <summary>Blocks that a sequencer that is behind produces at once.</summary>
    private const int BurstMax = 10;

    private readonly ChainTiming _timing;
    private readonly List<ulong> _branches = [0];   // by height
    private readonly List<(ulong L1Time, ulong Last)> _batches = [];
    private readonly HashSet<BlockId> _batched = [];
    private readonly HashSet<BlockId> _marked = [];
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

        Rollup = new TrueRollup(this);
        Payloads = new BlockPayloads(this);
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

    public TrueRollup Rollup { get; }

    public BlockPayloads Payloads { get; }

    public ulong Id => Blocks.Id;

    public BlockId Tip => Blocks.IdAt((ulong)_branches.Count - 1);

    public BlockId Safe => BatchedBy(_now);

    public BlockId Finalized => BatchedBy(L1FinalizedTime);

    /// <summary>The first block of each invalid branch.</summary>
    public HashSet<Hash32> Invalid { get; } = [];

    private ulong L1FinalizedTime => L1FinalizedTimeAt(_now);

    /// <summary>Returns the safe block at a second of the run, without the batches that L1 has dropped since.</summary>
    public BlockId SafeAt(int second) => BatchedBy(UnixTimeAt(second));

    /// <summary>Returns the finalized block at a second of the run.</summary>
    public BlockId FinalizedAt(int second) => BatchedBy(L1FinalizedTimeAt(UnixTimeAt(second)));

    public ulong TimeOf(BlockId block) => Blocks.Spec.TimestampOf(block.Number);

    public bool IsCanonical(BlockId block) => block.Number < (ulong)_branches.Count && Blocks.IdAt(block.Number) == block;

    /// <summary>True if L1 has finalized a block. The world never reorgs such a block, and may reorg any other.</summary>
    public bool IsFinalized(BlockId block) => IsCanonical(block) && block.Number <= Finalized.Number;

    /// <summary>True if a source has reported a block as safe before its batch, after execution-layer sync.</summary>
    public bool WasMarked(BlockId block) => _marked.Contains(block);

    /// <summary>True if L1 has had a block's batch, even if it has lost it since.</summary>
    public bool WasSafe(BlockId block) => _batched.Contains(block);

    /// <summary>Returns a block that is or was canonical, or null.</summary>
    public (BlockId Id, Hash32 Parent)? Find(Hash32 hash) =>
        Rollup.Find(hash) is { Number: > 0, Ref: var block } ? (block.Id, block.ParentHash) : null;

    /// <summary>Returns a new child of a block, on a branch that is never canonical.</summary>
    public BlockId NewDeadChild(BlockId parent) => Blocks.IdAt(parent.Number + 1, ++_deadBranch);

    /// <summary>Includes a batch on L1 if one is due. Call it once a second.</summary>
    public void AdvanceL1(DateTimeOffset now)
    {
        _now = (ulong)now.ToUnixTimeSeconds();
        bool hasBatch = _now % _timing.BatchSeconds == 0 && Tip.Number > Safe.Number + 6;
        Rollup.AdvanceL1(_now, L1FinalizedTime, hasBatch ? AddBatch(last: Tip.Number - 6) : []);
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
        Signed?.Invoke(Rollup.RefOf(block, parent.Hash));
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

        Rollup.ReorgL1(fromTime: _batches[^dropped].L1Time);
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

    /// <summary>Records that a source reports the tip as safe without a batch.</summary>
    public void OnTipMarked()
    {
        for (ulong number = Safe.Number + 1; number <= Tip.Number; number++) _marked.Add(Blocks.IdAt(number));
    }

    private static ulong UnixTimeAt(int second) => (ulong)ServiceWorld.TimeAt(second).ToUnixTimeSeconds();

    private ulong L1FinalizedTimeAt(ulong time) => time - (time % _timing.EpochSeconds) - (2 * _timing.EpochSeconds);

    private BlockId BatchedBy(ulong l1Time) => Blocks.IdAt(_batches.FindLast(batch => batch.L1Time <= l1Time).Last);

    private RollupBlock[] AddBatch(ulong last)
    {
        int safe = (int)Safe.Number;
        RollupBlock[] blocks = [.. Enumerable.Range(safe + 1, (int)last - safe).Select(Rollup.Tip.At)];
        _batches.Add((_now, last));
        _batched.UnionWith(blocks.Select(static block => block.Ref.Id));
        return blocks;
    }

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
        RollupBlock block = Rollup.Add(Tip, Blocks.Parent(Tip.Number));
        Signed?.Invoke(block.Ref);
    }
}
