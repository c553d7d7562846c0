using OpSync.Sync.Chains;

namespace OpSync.Sync.Holds;

/// <summary>Lists a chain's holds, and decides what automatic pruning may delete and who waits for it.</summary>
internal sealed class HoldList(ChainState state, TimeSpan started)
{
    /// <summary>Maximum wait while an open range prevents complete pruning: a few minimal holds, and a pruning pass.</summary>
    private static readonly TimeSpan PartialDrainMax = TimeSpan.FromMinutes(6);

    /// <summary>The pruner calls every minute while it is delayed or running. After this long, nothing waits for it.</summary>
    private static readonly TimeSpan PrunerTimeout = TimeSpan.FromMinutes(3);

    private TimeSpan _prunerCalledAt = started;
    private PruningDelay? _chunkDelay;
    private ulong _keptFrom;
    private (Hold Hold, TimeSpan At)? _reported;   // the lowest of the holds that the pruner applies

    public ReadHolds Completed { get; } = new(state);

    /// <summary>The holds of ranges and chunks. The pruner applies those of nodes, finality and state syncs itself.</summary>
    public IEnumerable<Hold> All =>
    [
        .. state.Ranges.Where(static r => r.Rules.Hold != HoldKind.Chunk && !r.AwaitsPruning)
            .Select(static r => Hold.OfRange(r.Id, r.Kind, r.Heights)),
        .. state.ReadHolds.Select(static h => new Hold(
            h.First, HoldKind.CompletedRange, $"a completed range that is readable until {h.Until.ToUniversalTime():u}")),

        // A chunk holds its blocks also after its range has ended.
        .. state.Chunks.Select(static c => new Hold(c.Key.Heights.First, HoldKind.Chunk, "the chunk of a stream")),
    ];

    /// <summary>Reserves those of the due heights that no hold keeps.</summary>
    /// <returns>The height below which blocks may be pruned.</returns>
    public ulong Reserve(BlockRange due, ChainTime now, ChainDecision decision)
    {
        _prunerCalledAt = now.Steady;
        (DateTimeOffset?, ulong?) before = (Completed.Limit, state.PruningBelow);
        Completed.RemoveExpired(now.Wall);
        ulong end = due.Last + 1;
        ulong allowed = All.Select(static h => h.First).Append(end).Min();
        if (_reported?.Hold.First < end) _reported = null;
        foreach (OpenRange range in state.Ranges) range.YieldedAt = null;

        // Only a completed range begins its delay. Once overdue, only pruning ends it, even if another hold is in the way now.
        // Blocks that became due since then do not count, because a reader that follows the oldest blocks always holds some.
        bool isOverdue = IsOverdue(HoldKind.CompletedRange, now);
        ulong below = isOverdue ? Math.Min(end, Completed.FindOverdueEnd(now.Wall)) : end;
        bool isDelayed = (isOverdue ? allowed : FindLowest(HoldKind.CompletedRange)) < below;
        state.ReadDelay = isDelayed ? PruningDelay.Continue(state.ReadDelay, below, now.Wall) : null;

        bool isDelayedByChunk = allowed < end && allowed == FindLowest(HoldKind.Chunk);
        _chunkDelay = isDelayedByChunk ? PruningDelay.Continue(_chunkDelay, end, now.Wall) : null;

        state.PruningBelow = allowed > due.First ? allowed : null;
        decision.MustWrite |= before != (Completed.Limit, state.PruningBelow);
        return allowed;
    }

    /// <summary>Renews or releases the reservation.</summary>
    public void OnPruning(bool isRunning, ChainTime now, ChainDecision decision)
    {
        _prunerCalledAt = now.Steady;
        if (isRunning || state.PruningBelow is null) return;
        state.PruningBelow = null;
        decision.MustWrite = true;
    }

    public void OnReported(Hold hold, ChainTime now) => _reported = (hold, now.Steady);

    /// <summary>Returns the hold that keeps pruning from deleting more of the due blocks; null if there is none.</summary>
    public Hold? FindBlocker() => state.PruningBelow is null ? ListDue().MinBy(static h => h.First) : null;

    /// <summary>Returns the ranges that lose their holds if streams wait for pruning.</summary>
    /// <remarks>A range at or above a hold that remains keeps its own, because pruning would gain nothing.</remarks>
    public List<OpenRange> FindIdle(ChainTime now)
    {
        if (state.PruningBelow is not null) return [];
        List<OpenRange> idle = state.Ranges.FindAll(r => r.Rules.Hold != HoldKind.Chunk && !r.AwaitsPruning
            && now.Steady - r.ProgressAt >= HoldRules.Of(r.Rules.Hold).IdleMax);

        // The holds of chunks end soon, because no new chunks start.
        ulong end = ListDue().Where(h => h.Kind != HoldKind.Chunk && !idle.Exists(r => r.Id == h.RangeId))
            .Select(static h => h.First).Append(_keptFrom).Min();
        return idle.FindAll(r => r.Heights.First < end);
    }

    /// <summary>Discards the delays and the reservation if the pruner has stopped calling, as it does without a policy.</summary>
    public void ExpirePruning(ChainTime now, ChainDecision decision)
    {
        if (now.Steady - _reported?.At >= PrunerTimeout) _reported = null;
        if (now.Steady - _prunerCalledAt < PrunerTimeout) return;
        decision.MustWrite |= state is not { ReadDelay: null, PruningBelow: null };
        state.ReadDelay = null;
        state.PruningBelow = null;
        _chunkDelay = null;
    }

    /// <summary>Records the lowest height that the retention policy keeps, and which blocks are stored.</summary>
    public void OnRetention(ulong keptFrom, IReadOnlyList<BlockRun> stored)
    {
        _keptFrom = keptFrom;
        state.UnprunedChunks = state.UnprunedChunks?.Deduct(stored, keptFrom);
    }

    public void OnChunkOpened(BlockRange heights)
    {
        if (heights.First < _keptFrom) state.UnprunedChunks = (state.UnprunedChunks ?? new ChunkBacklog(0, 0)).Add(heights);
    }

    /// <summary>Returns true if the holds of a kind have delayed pruning for longer than their rules allow.</summary>
    public bool IsOverdue(HoldKind kind, ChainTime now)
    {
        PruningDelay? delay = kind switch
        {
            HoldKind.CompletedRange => state.ReadDelay,
            HoldKind.Chunk => _chunkDelay,
            HoldKind.Node or HoldKind.Finality or HoldKind.StateSync or HoldKind.OwnRange or HoldKind.PostedRange => null,
        };
        return delay?.IsOverdue(kind, now.Wall) == true;
    }

    /// <summary>Returns true if a posted range must not run, because its heights are about to be pruned.</summary>
    public bool MustWait(OpenRange range, ChainTime now)
    {
        if (range.Deadline <= now.Wall) return false;   // it must start in order to end
        return now.Steady - range.YieldedAt < PrunerTimeout
            || IsAboutToBePruned(range.Heights.First, now.Wall - range.Began, now);
    }

    /// <summary>Returns true if chunks have used up their time or their space, so that this one must wait for pruning.</summary>
    public bool IsChunkOverLimit(BlockRange heights, ChainTime now) =>
        heights.First < _keptFrom && (IsOverdue(HoldKind.Chunk, now) || state.UnprunedChunks?.Blocks >= ChunkBacklog.BlocksMax);

    /// <summary>Returns true if the pruner is deleting a height, or is overdue to delete it.</summary>
    /// <param name="waited">How long the new holder has waited; null if unknown.</param>
    public bool IsAboutToBePruned(ulong first, TimeSpan? waited, ChainTime now)
    {
        if (first < state.PruningBelow) return true;
        if (!IsOverdue(HoldKind.CompletedRange, now) || first >= state.ReadDelay!.Below) return false;
        ulong lowestOpen = Math.Min(FindLowest(HoldKind.PostedRange), FindLowest(HoldKind.OwnRange));
        if (now.Wall < Completed.Limit || lowestOpen >= state.ReadDelay.Below) return true;

        // An open range may hold its blocks for any time, so wait only for the pruning of the blocks below it.
        return first < lowestOpen && waited?.Duration() < PartialDrainMax && FindLowest(HoldKind.CompletedRange) < lowestOpen;
    }

    private IEnumerable<Hold> ListDue() => (_reported is var (hold, _) ? All.Append(hold) : All).Where(h => h.First < _keptFrom);

    private ulong FindLowest(HoldKind kind) =>
        All.Where(h => h.Kind == kind).Select(static h => h.First).Append(ulong.MaxValue).Min();
}
