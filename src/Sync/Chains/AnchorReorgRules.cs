using OpSync.Sync.Ranges;

namespace OpSync.Sync.Chains;

/// <summary>Decides what happens to an open range whose anchor was reorged out or withdrawn.</summary>
/// <remarks>
/// An anchor that the chain selected is replaced. A caller that specifies an anchor wants only that anchor's ancestors, so such a
/// range ends instead, and internal ranges are requested again. An anchor that was never canonical may be meant to replace the
/// stored blocks; in that case the peers determine whether it exists.
/// </remarks>
internal static class AnchorReorgRules
{
    /// <param name="isCanonical">Null if no trusted block is stored at the anchor's height.</param>
    /// <returns>True if the range needs another anchor of the chain.</returns>
    public static bool OnChecked(OpenRange range, bool? isCanonical)
    {
        range.AnchorProblem = null;
        range.WasAnchorCanonical |= isCanonical == true;
        if (isCanonical != false) return false;
        Anchor anchor = range.Target.Anchor;
        if (!range.Rules.IsInternal && anchor.Rank is TrustRank.Signed or TrustRank.Safe) return true;
        if (!range.WasAnchorCanonical) return false;
        range.AnchorProblem = $"The anchor {anchor.Number}, {anchor.Hash} was reorged out. "
            + "Request the range again, without an anchor or with the block that is now at that height.";
        return false;
    }

    /// <summary>Continues or ends a posted range whose anchor was withdrawn. Its next poll delivers that.</summary>
    /// <param name="target">The heights and the anchor that the chain selects for it now; null if there are none.</param>
    public static void OnWithdrawn(OpenRange range, RangeTarget? target, ChainDecision decision)
    {
        if (target is null)
        {
            range.AnchorProblem = $"An administrator has withdrawn the anchor that verified block {range.Target.Anchor.Number}. "
                + "Request the range again.";
            return;
        }

        range.Target = target with { PreferredPeer = range.Target.PreferredPeer };
        range.IsAnchorWithdrawn = false;
        range.WasAnchorCanonical = false;
        range.AnchorProblem = null;
        decision.MustWrite = true;
    }

    /// <returns>False if the range already has that anchor.</returns>
    public static bool Replace(OpenRange range, Anchor anchor, ChainDecision decision)
    {
        if (anchor.Hash == range.Target.Anchor.Hash) return false;
        range.Target = range.Target with { Anchor = anchor };
        decision.WriteAndNotify();
        return true;
    }
}
