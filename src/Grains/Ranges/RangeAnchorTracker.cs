using OpSync.Contracts.Ranges;
using OpSync.Sync.Ranges;

namespace OpSync.Grains.Ranges;

/// <summary>Detects open ranges whose anchors were reorged out, and replaces the anchors that the chain selected.</summary>
/// <remarks>
/// A caller that specifies an anchor wants only that anchor's ancestors, so such a range ends instead, and internal ranges
/// are requested again. An anchor that was never canonical may be meant to replace the stored blocks; in that case the peers
/// determine whether it exists.
/// </remarks>
internal sealed class RangeAnchorTracker(ChainAnchors anchors)
{
    private readonly HashSet<string> _onChain = [];   // ranges whose anchors have been canonical

    /// <returns>The range's new anchor, or the human-readable reason why it must end; neither if it continues as is.</returns>
    public async Task<(Anchor? Replacement, string? EndReason)> CheckAsync(ChainDocument.OpenRange range)
    {
        RangeTarget target = range.Target.ToTarget();
        Anchor previous = target.Anchor;
        if (previous.IsProof || await anchors.IsCanonicalAsync(previous.Block) is not { } isCanonical) return default;
        if (isCanonical)
        {
            _onChain.Add(range.Id);
            return default;
        }

        if (range.Purpose is not null || previous.Rank is not (TrustRank.Signed or TrustRank.Safe))
        {
            if (!_onChain.Contains(range.Id)) return default;
            return (null, $"The anchor {previous.Number}, {previous.Hash} was reorged out. "
                + "Request the range again, without an anchor or with the block that is now at that height.");
        }

        RangePost post = new(target.Range.First, target.Range.Last, null, TrustRank.None, null, range.Priority);
        if (await anchors.ChooseAsync(post) is not { } next || next.Hash == previous.Hash) return default;
        return (next, null);
    }

    public void OnClosed(string rangeId) => _onChain.Remove(rangeId);
}
