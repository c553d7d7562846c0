using OpSync.Grains.Heads;
using OpSync.Sync.Heads;
using OpSync.Sync.Ranges;
using OpSync.Sync.Storing;

namespace OpSync.Grains.Ranges;

// What happens where the chain has other blocks of the same heights.
internal sealed partial class SyncRangeGrain
{
    /// <summary>The chain has left the anchor: the range goes on under another one, with what is stored. What was fetched for the
    /// former one is given up.</summary>
    /// <remarks>The next activation begins with it. So no answer to a question of this one can be taken for another.</remarks>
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

    /// <summary>An operator who names another block than before has seen the chain replaced: the later word counts. What the
    /// range has stored beside the chain takes over in one step. Where it was posted for the newest blocks, the head's grain
    /// decides.</summary>
    /// <returns>For a person: what stays as it was, and what can be done; empty if nothing does.</returns>
    private async Task<string> ResolveBranchConflictAsync(IBlockStore store, RangeStatus end)
    {
        if (end.HighestOther is not { } top) return end.StallText;
        TrustRank rank = Document.AnchorRank;
        SetCanonicalResult outcome = new(top, SetCanonicalOutcome.Forbidden);
        if (rank >= TrustRank.Configured) outcome = await ReorgExecutor.MakeCanonicalAsync(store, new Anchor(top, rank), Document.First);
        if (outcome.Kind is SetCanonicalOutcome.Done or SetCanonicalOutcome.Same) return "";

        CanonicalEntry? canonical = await store.GetCanonicalAsync(top.Number, CancellationToken.None);
        string advice = canonical?.Rank switch
        {
            TrustRank.Finalized => "Those are finalized, and nothing replaces them: is the anchor of this chain? If they are "
                + "wrong, begin with a new data directory.",
            TrustRank.Safe => "Those are safe, as the trusted source said: they give way when it names others. "
                + "Without a source, begin with a new data directory.",
            _ => "To replace them, post the range with an anchor as an administrator.",
        };
        return $"{end.NotCanonical} blocks are stored, but other blocks of their heights stay canonical: at height {top.Number} "
            + $"{canonical?.Hash}, not {top.Hash}. {advice}";
    }
}
