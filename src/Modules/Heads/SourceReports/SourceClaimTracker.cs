using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;

namespace OpSync.Modules.Heads.SourceReports;

/// <summary>
/// Confirms that L1 has finalized the batches of one source's finalized blocks: rule F1 of ADR 10. Execution-layer (EL) sync also
/// marks a block as finalized, and a batch above that mark can still be lost in an L1 reorg.
/// </summary>
/// <remarks>It is not persisted. Every block starts as unconfirmed, so a restart delays finality.</remarks>
internal sealed class SourceClaimTracker
{
    /// <summary>Enough for a source that finalizes every 2 s, and is 15 minutes ahead of finalized L1.</summary>
    private const int CandidatesMax = 512;

    private readonly BatchTracker _batches = new();
    private readonly List<Candidate> _candidates = [];   // ascending
    private ulong? _firstSafe;
    private (Candidate Block, ulong L1FinalizedTime)? _lastAdvance;   // below the first safe head

    public static SourceClaimTracker Restore(InferenceState state, Instant now)
    {
        SourceClaimTracker tracker = new() { _firstSafe = state.FirstSafe };
        tracker._batches.Restore(state, now);
        tracker._candidates.AddRange(state.Candidates.Select(
            static c => new Candidate(c.Block) { IsConfirmed = c.IsConfirmed, HasBatchAbove = c.HasBatchAbove }));
        if (state.LastAdvance is { } block && tracker.Find(block) is { } advance)
            tracker._lastAdvance = (advance, state.LastAdvanceL1Time);
        return tracker;
    }

    public InferenceState Save()
    {
        (SavedSafeHead[] safeHeads, PendingConfirmation[] confirmations) = _batches.Save();
        SavedCandidate[] candidates =
            [.. _candidates.Select(static c => new SavedCandidate(c.Block, c.IsConfirmed, c.HasBatchAbove))];
        return new InferenceState(
            candidates, _firstSafe, _lastAdvance?.Block.Block.Id, _lastAdvance?.L1FinalizedTime ?? 0, safeHeads, confirmations);
    }

    /// <summary>Records a report, and returns it with the highest confirmed block that it can claim.</summary>
    public SourceHeads Annotate(SourceHeads heads, ChainSpec chain, Instant now)
    {
        if ((heads.Finalized ?? heads.EarlyFinalized) is not { } finalized) return heads;
        ulong height = finalized.Id.Number;
        Candidate current = Find(finalized.Id) ?? AddCandidate(heads, finalized, now);
        BlockId safe = (heads.Safe ?? finalized).Id;
        _firstSafe ??= safe.Number;
        if (safe.Number > height)
        {
            current.HasBatchAbove = true;
            current.IsConfirmed |= heads.HasOnlyFinalizedBatches && chain.AltDaWindow == 0;
            _candidates.FindLast(c => c.HasBatchAbove && c.Height <= height && HasWindowEnded(c.Block, heads, chain))
                ?.IsConfirmed = true;

            // A block is evaluated only once, because other nodes behind the URL may later derive a mark.
            if (Find(safe) is null) _batches.OnSafe(heads, safe, now);
        }

        foreach (ulong confirmed in _batches.TakeConfirmed(heads))
            _candidates.FindLast(c => c.Height == confirmed || (c.Height < confirmed && c.HasBatchAbove))?.IsConfirmed = true;

        return heads with { ConfirmedClaim = FindClaim(current, heads, chain)?.Block.Id };
    }

    /// <summary>Returns the source's finalized block if that is confirmed; otherwise the highest earlier one that is.</summary>
    private Candidate? FindClaim(Candidate current, SourceHeads heads, ChainSpec chain)
    {
        bool isEarly = heads.Finalized is null || heads.IsFinalizedAheadOfL1(chain);
        if (current.IsConfirmed && !isEarly) return current;
        return _candidates.FindLast(
            c => c.IsConfirmed && c.Height < current.Height && c.Block.Timestamp <= heads.L1FinalizedTime);
    }

    /// <summary>True if finalized L1 has reached the last L1 block that could include or void the block's batch.</summary>
    private static bool HasWindowEnded(L2BlockRef block, SourceHeads heads, ChainSpec chain)
    {
        ulong window = chain.BatchWindow + chain.AltDaWindow;
        return block.L1Origin?.Number + window <= heads.L1Finalized
            || block.Timestamp + (window * SequencingWindows.EthereumBlockSeconds) <= heads.L1FinalizedTime;
    }

    private Candidate? Find(BlockId block) => _candidates.FindLast(c => c.Block.Id == block);

    private Candidate AddCandidate(SourceHeads heads, L2BlockRef block, Instant now)
    {
        Candidate candidate = new(block);
        _batches.OnFinalized(heads, block.Id, now);
        if (candidate.Height < _firstSafe && candidate.Height < heads.Safe?.Id.Number) OnAdvanceBelowFirstSafe(candidate, heads);
        if (_candidates.Count == CandidatesMax)
        {
            // The lowest block is the next to become a claim, unless a higher one already is.
            bool isSuperseded = _candidates.FindLastIndex(c => c.IsConfirmed && c.Block.Timestamp <= heads.L1FinalizedTime) > 0;
            _candidates.RemoveAt(isSuperseded || !_candidates[0].HasBatchAbove ? 0 : CandidatesMax - 1);
        }

        _candidates.Insert(_candidates.FindLastIndex(c => c.Height <= candidate.Height) + 1, candidate);
        return candidate;
    }

    /// <summary>
    /// Batches from before the first report were not observed, and with Alt-DA they take hours to be finalized. A new mark is
    /// above them. An older one can appear when its node joins a load balancer, but that explains only one advance.
    /// </summary>
    private void OnAdvanceBelowFirstSafe(Candidate candidate, SourceHeads heads)
    {
        if (candidate.Height <= _candidates[^1].Height) return;
        if (_lastAdvance is var (previous, l1FinalizedTime) && l1FinalizedTime < heads.L1FinalizedTime)
            previous.IsConfirmed = true;
        _lastAdvance = (candidate, heads.L1FinalizedTime);
    }

    /// <summary>A block that the source has reported as finalized.</summary>
    private sealed class Candidate(L2BlockRef block)
    {
        public L2BlockRef Block => block;

        public ulong Height => block.Id.Number;

        public bool IsConfirmed { get; set; }

        /// <summary>True if it was reported with a higher safe head.</summary>
        public bool HasBatchAbove { get; set; }
    }
}
