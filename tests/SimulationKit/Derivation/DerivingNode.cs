namespace OpSync.SimulationKit.Derivation;

/// <summary>
/// A consensus node and its execution client, with Holocene derivation. After a divergence it finishes its span batch, stalls,
/// and forces blocks once the sequencing window has expired.
/// </summary>
/// <remarks>tests/Simulation/source-models.md has the evidence for each behavior.</remarks>
internal sealed class DerivingNode(IRollup rollup)
{
    private readonly Queue<RollupBlock[]> _batches = [];
    private readonly Queue<RollupBlock> _span = [];
    private readonly Queue<(int L1, RollupBlock Block)> _derived = [];
    private readonly List<(L1Block L1, RollupBlock Block)> _safeHeads = [];
    private List<(L1Block L1, RollupBlock Block)> _safeHeadsAtRestart = [];
    private (RollupBlock Block, int Until)? _finalizedBeforeMark;
    private int _idleUntil;

    public bool IsSupernode { get; init; }

    public bool HasP2P { get; init; }

    /// <summary>True if it reports the signed tip as unsafe even if that does not descend from its safe head.</summary>
    public bool IsElSyncMode { get; init; }

    /// <summary>True for kona-node, which ignores the parent hash of singular batches.</summary>
    public bool SkipsParentCheck { get; set; }

    /// <summary>True for a light node together with the node that it follows, which does the derivation.</summary>
    public bool IsLight { get; init; }

    /// <summary>True for <c>base-consensus follow</c>, whose status has zero for every L1 block.</summary>
    public bool OmitsL1 { get; init; }

    /// <summary>True if it serves <c>optimism_safeHeadAtL1Block</c>.</summary>
    public bool HasSafeHeadDatabase { get; init; }

    /// <summary>Polls that see the mark of execution-layer sync as safe, but not yet as finalized.</summary>
    public int MarkDelay { get; set; }

    /// <summary>Slots after a restart during which it derives nothing, and reports zero as its L1 position.</summary>
    public int StartDelay { get; init; }

    /// <summary>True if its safe head database keeps its records, but gets no new ones.</summary>
    public bool StopsRecording { get; set; }

    /// <summary>L1 blocks that it reads per slot.</summary>
    public int L1Speed { get; set; } = int.MaxValue;

    public int Confirmations { get; init; }

    /// <summary>Interval at which it reads L1 finality, in slots.</summary>
    public int FinalityPoll { get; init; } = 1;

    /// <summary>Blocks per slot. A poll can see a partly derived span batch.</summary>
    public int Speed { get; set; } = 200;

    /// <summary>False if it no longer finalizes L2 blocks, although it follows L1 finality.</summary>
    public bool FinalizesL2 { get; set; } = true;

    public bool ChecksOverlap { get; set; } = true;

    public bool IsOutdated { get; set; }

    public int RejectedHeight { get; set; } = Rollup.Never;

    public int MissedL1Block { get; set; } = Rollup.Never;

    public int DownUntil { get; set; }

    public int NoL1Until { get; set; }

    public RollupBlock Executed { get; private set; } = rollup.Tip.At(0);

    public RollupBlock Unsafe { get; private set; } = rollup.Tip.At(0);

    public RollupBlock Safe { get; private set; } = rollup.Tip.At(0);

    public RollupBlock Finalized { get; private set; } = rollup.Tip.At(0);

    public L1Block CurrentL1 { get; private set; } = rollup.L1[0];

    public int HeadL1 { get; private set; }

    public int FinalizedL1 { get; private set; }

    public RollupBlock ReportedFinalized => IsMarking ? _finalizedBeforeMark!.Value.Block : Finalized;

    /// <summary>The last block of its own derivation pipeline; null if that has none.</summary>
    public RollupBlock? PendingSafe => IsLight || IsMarking ? null : Safe;

    public bool IsStarting => rollup.Slot < _idleUntil;

    private bool IsMarking => rollup.Slot <= _finalizedBeforeMark?.Until;

    /// <summary>Returns the last entry of the safe head database at or below an L1 height; null for an error.</summary>
    /// <remarks>A light op-node records each copied head without an L1 block.</remarks>
    public (L1Block? L1, RollupBlock Block)? FindSafeHead(int l1Height)
    {
        if (!HasSafeHeadDatabase) return null;
        if (IsLight && !SkipsParentCheck) return (null, Safe);
        List<(L1Block L1, RollupBlock Block)> entries = IsStarting ? _safeHeadsAtRestart : _safeHeads;
        int index = entries.FindLastIndex(e => e.L1.Number <= l1Height);
        if (index < 0) return null;
        return (entries[index].L1, entries[index].Block);
    }

    /// <summary>Ends execution-layer sync: the block becomes the safe head, and then the finalized head.</summary>
    public void CompleteElSync(RollupBlock mark)
    {
        (RollupBlock, int) before = (Finalized, rollup.Slot + MarkDelay);
        Restore(mark);
        _finalizedBeforeMark = before;
        if (SkipsParentCheck) _safeHeads.Add((mark.Origin, mark));
    }

    /// <summary>Starts from a snapshot: the block becomes all three heads.</summary>
    public void Restore(RollupBlock block)
    {
        _finalizedBeforeMark = null;
        _safeHeads.Clear();
        Executed = block;
        Finalized = block;
        Reset();
    }

    public void Restart()
    {
        if (!IsStarting) _safeHeadsAtRestart = [.. _safeHeads];
        HeadL1 = 0;
        FinalizedL1 = 0;
        _idleUntil = rollup.Slot + StartDelay;
        Reset();
    }

    /// <summary>Fixes the software, and keeps the database.</summary>
    public void Upgrade()
    {
        IsOutdated = false;
        RejectedHeight = Rollup.Never;
        MissedL1Block = Rollup.Never;
        Restart();
    }

    /// <summary>Upgrades the node, and restores it from a snapshot if it has left the canonical chain.</summary>
    public void Repair()
    {
        Upgrade();
        ChecksOverlap = true;
        SkipsParentCheck = false;
        DownUntil = 0;
        NoL1Until = 0;
        Restore(rollup.Finalized.Contains(Finalized) ? Finalized : rollup.Finalized);
    }

    public bool Executes(RollupBlock tip) =>
        tip.Number < RejectedHeight && !(IsOutdated && tip.Number >= rollup.Plan.Hardfork)
            && !rollup.Invalid.Exists(tip.Contains);

    public void Step(RollupBlock? signed)
    {
        if (rollup.Slot < DownUntil) return;
        if (rollup.Slot >= NoL1Until) FollowL1();
        if (signed is not null) ReceiveGossip(signed);
    }

    public void ReceiveGossip(RollupBlock signed)
    {
        if (!HasP2P) return;
        if (signed.Contains(Safe) && Executes(signed)) Execute(signed);
        else if (IsElSyncMode) Unsafe = signed;
    }

    private void Execute(RollupBlock block)
    {
        Executed = block;
        Unsafe = block;
    }

    /// <summary>Derives again from the finalized head.</summary>
    private void Reset()
    {
        Safe = Finalized;
        Execute(Executed.At(Math.Max(Safe.Number, rollup.TrimToL1(Executed).Number)));
        CurrentL1 = rollup.L1[Safe.Origin.Number];
        _batches.Clear();
        _span.Clear();
        _derived.Clear();
        _safeHeads.RemoveAll(e => e.Block.Number > Safe.Number);
    }

    private void FollowL1()
    {
        HeadL1 = rollup.Slot;
        if (rollup.L1[CurrentL1.Number] != CurrentL1) Reset();
        if (rollup.Slot % FinalityPoll == 0)
        {
            FinalizedL1 = rollup.FinalizedL1;
            while (FinalizesL2 && _derived.TryPeek(out var next) && next.L1 <= FinalizedL1 - rollup.Plan.ChallengeWindow)
                Finalized = _derived.Dequeue().Block;
        }

        if (IsStarting) return;
        int lastL1 = Math.Min(rollup.Slot - Confirmations, CurrentL1.Number + Math.Min(L1Speed, rollup.Slot));
        for (int i = 0; i < Speed && Derive(lastL1) is { } block; i++)
        {
            Safe = block;
            _derived.Enqueue((CurrentL1.Number, block));
            if (HasSafeHeadDatabase && !StopsRecording) _safeHeads.Add((IsLight ? block.Origin : CurrentL1, block));
            if (!Executed.Contains(block)) Execute(block);
        }
    }

    private RollupBlock? Derive(int lastL1)
    {
        while (_span.Count == 0)
        {
            if (_batches.TryDequeue(out RollupBlock[]? batch))
            {
                Read(batch);
                continue;
            }

            if (Math.Max(0, Safe.Number + 1 - rollup.Plan.OriginLag) + rollup.Plan.Window <= CurrentL1.Number)
                return rollup.Build(Safe, Transactions.Deposits, IsOutdated);
            if (CurrentL1.Number >= lastL1) return null;
            CurrentL1 = rollup.L1[CurrentL1.Number + 1];
            if (CurrentL1.Number != MissedL1Block) Array.ForEach(CurrentL1.Batches, _batches.Enqueue);
        }

        Transactions transactions = _span.Dequeue().Transactions;
        if (transactions.IsInvalid || Safe.Number + 1 == RejectedHeight || (transactions.HasInvalidMessage && IsSupernode))
        {
            transactions = Transactions.Deposits;
            _span.Clear();
            _batches.Clear();
        }

        return rollup.Build(Safe, transactions, IsOutdated);
    }

    /// <summary>A span batch names only its first parent. A dropped batch flushes its channel.</summary>
    private void Read(RollupBlock[] batch)
    {
        int overlap = Safe.Number + 1 - batch[0].Number;
        if (overlap >= batch.Length) return;
        bool isAccepted = overlap >= 0 && (Safe.Contains(batch[0].Parent) || (SkipsParentCheck && !rollup.Plan.HasSpans))
            && batch[0].Origin.Number + rollup.Plan.Window >= CurrentL1.Number && rollup.TrimToL1(batch[^1]) == batch[^1]
            && (!ChecksOverlap || batch.Take(overlap).All(HasSameInputs));
        if (isAccepted) Array.ForEach(batch[overlap..], _span.Enqueue);
        else _batches.Clear();
    }

    private bool HasSameInputs(RollupBlock block) =>
        Safe.At(block.Number).Origin == block.Origin && Safe.At(block.Number).Transactions == block.Transactions;
}
