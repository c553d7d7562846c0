using OpSync.Contracts.Ranges;
using OpSync.Sync.Ranges;

namespace OpSync.Grains.Ranges;

// Handling of ranges whose anchors are not canonical.
internal sealed partial class ChainGrain
{
    private readonly HashSet<string> _onChain = [];   // ranges whose anchors were canonical at the last check

    /// <summary>If the anchor that the chain selected for a range was reorged out, gives the range a current one.</summary>
    /// <remarks>
    /// A caller that specifies an anchor wants only that anchor's ancestors, so such a range ends instead, and internal ranges
    /// are requested again. An anchor that was never canonical may be meant to replace the stored blocks; in that case the peers
    /// determine whether it exists.
    /// </remarks>
    /// <returns>Human-readable reason why the range must end; null if it continues.</returns>
    private async Task<string?> FollowAnchorAsync(ChainDocument.OpenRange range)
    {
        RangeTarget target = range.Target.ToTarget();
        Anchor previous = target.Anchor;
        if (previous.IsProof || await _anchors.IsCanonicalAsync(previous.Block) is not { } isCanonical) return null;
        if (isCanonical)
        {
            _onChain.Add(range.Id);
            return null;
        }

        if (range.Wish is not null || previous.Rank is not (TrustRank.Signed or TrustRank.Safe))
        {
            return !_onChain.Contains(range.Id)
                ? null
                : $"The anchor {previous.Number}, {previous.Hash} was reorged out. "
                    + "Request the range again, without an anchor or with the block that is now at that height.";
        }

        RangePost post = new(target.Range.First, target.Range.Last, null, TrustRank.None, null, range.Priority);
        if (await _anchors.ChooseAsync(post) is not { } next || next.Hash == previous.Hash) return null;
        Log.AnchorReplaced(log, range.Id, previous.Block, next.Block);
        range.Target.AnchorNumber = next.Number;
        range.Target.AnchorHash = next.Hash;
        range.Target.AnchorRank = next.Rank;
        await WriteAsync();
        await NotifyRangesAsync();
        return null;
    }

    /// <summary>
    /// If range A waits for range B, and B is stuck above the height that A needs, moves B behind A so that A can proceed.
    /// </summary>
    /// <remarks>
    /// Several ranges over the same heights may each have an anchor that no peer knows. All ranges that waited for B therefore
    /// try their anchors immediately. Otherwise the next one would block the others for as long as B did.
    /// </remarks>
    private bool ReorderStuckRanges(Dictionary<string, RangeReport> reports)
    {
        RangeReport[] waiting =
            [.. reports.Values.Where(r => r.Stall == StallReason.WaitingForOtherRange && FindStuck(r).Length > 0)];
        bool changed = false;
        foreach (RangeReport range in waiting) changed |= _tryAnchor.Add(range.RangeId);
        foreach (RangeReport range in waiting)
        {
            foreach (string stuck in FindStuck(range))
            {
                PutLast(Document.Ranges.Find(r => r.Id == stuck)!);
                changed |= Overlaps.Before(stuck).Any(r => r.Id == range.RangeId);
            }
        }

        return changed;

        string[] FindStuck(RangeReport range) => range.Cursor is not { } cursor ? []
            : [.. Overlaps.Before(range.RangeId).Select(static r => r.Id).Where(
                id => reports.GetValueOrDefault(id) is { } other && IsStuckAbove(other, cursor, IsInternal(range.RangeId)))];

        // With a wrong anchor, B is also stuck at a height whose block A may be able to fetch. If B has no peers left, they may
        // all be in cooldown for B only, so internal ranges do not wait for it.
        bool IsStuckAbove(RangeReport other, ulong cursor, bool isInternal) => other.Stall switch
        {
            StallReason.HashMismatch => other.Cursor >= cursor,
            StallReason.NobodyHasHeight or StallReason.RulesMismatch => other.Cursor > cursor,
            StallReason.NoPeers => isInternal && !IsInternal(other.RangeId) && other.Cursor >= cursor,
            _ => false,
        };

        bool IsInternal(string id) => Document.Ranges.Find(r => r.Id == id)?.Wish is not null;
    }
}
