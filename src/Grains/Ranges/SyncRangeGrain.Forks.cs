using OpSync.Grains.Storing;
using OpSync.Sync.Ranges;
using OpSync.Sync.Storing;

namespace OpSync.Grains.Ranges;

// Handling of different canonical blocks at the range's heights.
internal sealed partial class SyncRangeGrain
{
    /// <summary>
    /// Replaces an anchor that was reorged out. The range keeps its stored blocks and discards the unstored ones fetched for the
    /// previous anchor.
    /// </summary>
    /// <remarks>
    /// The new anchor takes effect in the next activation, so responses to this activation's requests cannot be mistaken for new
    /// ones.
    /// </remarks>
    private async Task ReplaceAnchorAsync(Anchor anchor)
    {
        RangeRunner? previous = _runner;
        _runner = null;
        _timer?.Dispose();
        previous?.Abandon();
        (Document.AnchorNumber, Document.AnchorHash, Document.AnchorRank) = anchor;
        DeactivateOnIdle();
        await WriteAsync();
    }

    /// <summary>
    /// Makes the range's non-canonical blocks canonical in one step if its anchor comes from an operator: an operator who
    /// specifies a different block has seen a reorg, so the later anchor wins. For ranges posted for the latest blocks, the head
    /// grain decides.
    /// </summary>
    /// <returns>Human-readable description of what remains unchanged and the suggested action; empty if nothing does.</returns>
    private async Task<string> ResolveBranchConflictAsync(IBlockStore store, RangeStatus end)
    {
        if (end.HighestOther is not { } top) return end.StallText;
        TrustRank rank = Document.AnchorRank;
        SetCanonicalResult outcome = new(top, SetCanonicalOutcome.Forbidden);
        if (rank >= TrustRank.Configured)
            outcome = await ReorgExecutor.MakeCanonicalAsync(store, new Anchor(top, rank), Document.First);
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
            _ => "To replace them, post the range with an anchor as an administrator.",
        };
        return $"{end.NotCanonical} blocks are stored, but other blocks at their heights remain canonical: "
            + $"at height {top.Number} "
            + $"{canonical?.Hash}, not {top.Hash}. {advice}";
    }
}
