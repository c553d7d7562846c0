using OpSync.Codec.OpStack;

namespace OpSync.Sync.Heads;

/// <summary>
/// Confirms that L1 has finalized the batches of one source's finalized blocks: rule F1 of ADR 10. Execution-layer (EL) sync also
/// marks a block as finalized, and a batch above that mark can still be lost in an L1 reorg.
/// </summary>
/// <remarks>It is not persisted. Every block starts as unconfirmed, so a restart delays finality.</remarks>
internal sealed class SourceClaimTracker
{
    /// <summary>Enough for a source that finalizes every 2 s, and is 15 minutes ahead of finalized L1.</summary>
    private const int CandidatesMax = 512;

    private readonly DerivedBlockTracker _derived = new();
    private readonly List<Candidate> _candidates = [];   // ascending
    private ulong _highestSafe;

    /// <summary>Records a report, and returns it with the highest confirmed block that it can claim.</summary>
    public SourceHeads Annotate(SourceHeads heads, ChainSpec chain, Instant now)
    {
        if ((heads.Finalized ?? heads.EarlyFinalized) is not { } finalized) return heads;
        _derived.Add(heads, finalized, now);
        Candidate current = _candidates.FindLast(c => c.Block.Id == finalized.Id) ?? AddCandidate(heads, finalized, chain, now);
        bool hasBatchAbove = heads.Safe?.Id.Number > finalized.Id.Number;
        if (hasBatchAbove)
        {
            ulong safe = heads.Safe!.Value.Id.Number;
            ulong time = heads.MayMixNodes ? heads.Blocks.Max(static b => b?.Timestamp ?? 0) : heads.L1Time;
            _highestSafe = Math.Max(_highestSafe, safe);
            current.BatchAbove ??= new Batch(safe, time, now);
            current.IsConfirmed |= heads.HasOnlyFinalizedBatches || HasWindowEnded(finalized, heads, chain);
        }

        // A load balancer may have taken an execution client's earlier safe head from another node.
        bool isEarly = heads.Finalized is null || heads.IsFinalizedAheadOfL1(chain);
        bool isClaimable = current.IsConfirmed && !isEarly && (hasBatchAbove || !heads.MayMixNodes);
        if (isClaimable) return heads with { ConfirmedClaim = finalized.Id };

        Candidate? earlier = _candidates.FindLast(c => IsEarlierClaim(c, current, heads));
        earlier?.IsConfirmed = true;
        return heads with { ConfirmedClaim = earlier?.Block.Id };
    }

    /// <summary>True if finalized L1 has reached the last L1 block that could include the block's batch.</summary>
    private static bool HasWindowEnded(L2BlockRef block, SourceHeads heads, ChainSpec chain) =>
        block.L1Origin?.Number + chain.BatchWindow <= heads.L1Finalized
        || block.Timestamp + (chain.BatchWindow * SequencingWindows.EthereumBlockSeconds) <= heads.L1FinalizedTime;

    /// <summary>True if a previous finalized block can be claimed in place of the current one.</summary>
    private static bool IsEarlierClaim(Candidate earlier, Candidate current, SourceHeads heads)
    {
        ulong height = current.Block.Id.Number;
        if (earlier.Block.Id.Number >= height || earlier.Block.Timestamp > heads.L1FinalizedTime) return false;
        if (earlier.BatchAbove is not { } batch) return false;
        if (earlier.IsConfirmed || current.IsConfirmed) return true;

        // Time alone is not enough, because an L1 reorg may have moved the batch to a later block.
        bool hasFinalizedBatch = current.SeenAt > batch.SeenAt && batch.Safe <= height && height < heads.Safe?.Id.Number;
        return hasFinalizedBatch && batch.SourceTime <= heads.L1FinalizedTime;
    }

    /// <summary>Checks a block only once, because other nodes behind the URL may later derive an EL sync mark.</summary>
    private Candidate AddCandidate(SourceHeads heads, L2BlockRef block, ChainSpec chain, Instant now)
    {
        Candidate candidate = new(block, now) { IsConfirmed = _derived.Explains(heads, block, chain, now) };
        if (block.Id.Number > _highestSafe && !(heads.Safe?.Id.Number > block.Id.Number))
        {
            // A second EL sync must not confirm the mark of the first.
            foreach (Candidate other in _candidates.Where(static c => !c.IsConfirmed)) other.BatchAbove = null;
        }

        if (_candidates.Count == CandidatesMax)
        {
            // The lowest block is the next to become a claim, unless a higher one already is.
            bool isSuperseded = _candidates.FindLastIndex(c => c.IsConfirmed && c.Block.Timestamp <= heads.L1FinalizedTime) > 0;
            _candidates.RemoveAt(isSuperseded || _candidates[0].BatchAbove is null ? 0 : CandidatesMax - 1);
        }

        _candidates.Insert(_candidates.FindLastIndex(c => c.Block.Id.Number <= block.Id.Number) + 1, candidate);
        return candidate;
    }

    /// <summary>A block that the source has reported as finalized.</summary>
    private sealed class Candidate(L2BlockRef block, Instant seenAt)
    {
        public L2BlockRef Block => block;

        public Instant SeenAt => seenAt;

        public bool IsConfirmed { get; set; }

        /// <summary>The first higher safe head that was reported with it; or null.</summary>
        public Batch? BatchAbove { get; set; }
    }

    /// <param name="SourceTime">Unix time of the source's L1 head, or of an execution client's latest block.</param>
    private readonly record struct Batch(ulong Safe, ulong SourceTime, Instant SeenAt);
}
