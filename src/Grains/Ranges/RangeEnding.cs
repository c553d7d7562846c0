using OpSync.Contracts.Ranges;
using OpSync.Grains.Storing;
using OpSync.Sync.Ranges;
using OpSync.Sync.Storing;

namespace OpSync.Grains.Ranges;

/// <summary>The steps that end a range, once it has a <see cref="RangeResult"/> or was canceled.</summary>
/// <remarks>
/// A range ends when it is complete, contradicts its anchor, does not attach to the stored chain, or passes its deadline.
/// A complete range first updates the store. Then the end is recorded in the document and written, and only then reported.
/// After a crash before that write, the next poke starts the range again. It finds its blocks in the store and ends.
/// </remarks>
internal sealed class RangeEnding(TimeProvider time)
{
    private RangeState _beforeEnd;

    /// <summary>The chain's limit for the hold on a completed range's blocks.</summary>
    public DateTimeOffset? ReadLimit { get; set; }

    /// <inheritdoc cref="RangePost.IsConfirmed"/>
    public bool IsConfirmed { get; set; }

    /// <summary>True if some blocks were already stored, possibly with a lower rank than the anchor gives.</summary>
    public bool RaisesRank { get; set; }

    /// <summary>The write of the end; a completed task until that write begins.</summary>
    public Task Written { get; private set; } = Task.CompletedTask;

    /// <summary>Returns the state to report. An end must be persisted first, because the chain then removes the range.</summary>
    public RangeState GetWrittenState(RangeDocument document) => Written.IsCompletedSuccessfully ? document.State : _beforeEnd;

    /// <summary>Makes a complete range's blocks canonical with its anchor's rank, unless a conflict prevents it.</summary>
    /// <returns>The text for <see cref="RangeDocument.EndText"/>.</returns>
    public async Task<string> UpdateStoreAsync(IBlockStore store, RangeDocument document, RangeStatus? end)
    {
        string text = end is null ? "" : await ResolveBranchConflictAsync(store, document, end);
        if (RaisesRank) await store.RaiseRankAsync(document.ToTarget().Anchor, document.First, CancellationToken.None);
        if (!document.HasChainRank() && document.AnchorNumber != document.Last)
            document.LastHash = (await store.GetCanonicalAsync(document.Last, CancellationToken.None))?.Hash;
        return text;
    }

    public void Record(RangeDocument document, RangeResult result, string text)
    {
        bool isHeld = result == RangeResult.Complete && !document.IsInternal;
        document.Ended = time.GetUtcNow();
        document.ReadableUntil = isHeld ? ReadHoldPolicy.FindDeadline(time.GetUtcNow(), ReadLimit) : null;
        document.EndText = text;   // even if complete: other blocks may stay canonical at its heights
    }

    public Task WriteAsync(RangeDocument document, RangeState end, Func<Task> write)
    {
        _beforeEnd = document.State;
        document.State = end;
        return Written = write();
    }

    /// <summary>
    /// Makes the range's non-canonical blocks canonical in one step if its anchor comes from an operator: an operator who
    /// specifies a different block has seen a reorg, so the later anchor wins. For ranges posted for the latest blocks, the head
    /// grain decides. A caller's anchor that a trusted source has confirmed replaces other callers' blocks.
    /// </summary>
    /// <returns>Human-readable description of what remains unchanged and the suggested action; empty if nothing does.</returns>
    private async Task<string> ResolveBranchConflictAsync(IBlockStore store, RangeDocument document, RangeStatus end)
    {
        if (end.HighestOther is not { } top) return end.StallText;
        TrustRank rank = document.AnchorRank;
        SetCanonicalResult outcome = new(top, SetCanonicalOutcome.Forbidden);
        if (rank >= TrustRank.Configured || (rank == TrustRank.Caller && IsConfirmed))
            outcome = await ReorgExecutor.MakeCanonicalAsync(store, new Anchor(top, rank), document.First);
        if (outcome.Kind is SetCanonicalOutcome.Done or SetCanonicalOutcome.Same) return "";

        CanonicalEntry? canonical = await store.GetCanonicalAsync(top.Number, CancellationToken.None);
        string advice = canonical?.Rank switch
        {
            TrustRank.Finalized => "The conflicting blocks are finalized and cannot be replaced. "
                + "Check that the anchor is for this chain. If they are "
                + "wrong, resync into a new data directory.",
            TrustRank.Safe =>
                "The trusted source reported the conflicting blocks as safe, so they are replaced only when it reports others. "
                    + "If no source is configured, resync into a new data directory.",
            TrustRank.Caller when rank == TrustRank.Caller && !IsConfirmed =>
                "No trusted source has confirmed this anchor. To replace those blocks, post the range again once a source has "
                    + "finalized it, or post it as an administrator.",
            _ => "To replace them, post the range with an anchor as an administrator.",
        };
        return $"{end.NotCanonical} blocks are stored, but other blocks at their heights remain canonical: "
            + $"at height {top.Number} "
            + $"{canonical?.Hash}, not {top.Hash}. {advice}";
    }
}
