using OpSync.Contracts.Ranges;
using OpSync.Sync.Ranges;

namespace OpSync.Grains.Ranges;

// What becomes of ranges whose anchors do not hold.
internal sealed partial class ChainGrain
{
    private readonly HashSet<string> _onChain = [];   // ranges whose anchors the chain had when it was last looked at

    /// <summary>Where the chain has left the anchor of a range that it chose itself, gives the range the one that it has by
    /// now.</summary>
    /// <remarks>Who names an anchor wants the blocks below that one and no others. So such a range ends, and the service orders
    /// its own ones anew. But the anchor may also be a block that the chain never had, which is to replace what is stored: then
    /// peers say whether it exists.</remarks>
    /// <returns>Why the range ends, in words for a person; null if it goes on.</returns>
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
            return !_onChain.Contains(range.Id) ? null : $"The chain has left the anchor {previous.Number}, {previous.Hash}: another "
                + "block stands there by now. Order the range again, without an anchor or with that one.";
        }

        RangePost post = new(target.Range.First, target.Range.Last, null, TrustRank.None, null, range.Priority);
        if (await _anchors.ChooseAsync(post) is not { } next || next.Hash == previous.Hash) return null;
        Log.AnchorReplaced(log, range.Id, previous.Block, next.Block);
        (range.Target.AnchorNumber, range.Target.AnchorHash, range.Target.AnchorRank) = (next.Number, next.Hash, next.Rank);
        await WriteAsync();
        await NotifyRangesAsync();
        return null;
    }

    /// <summary>If range A waits for range B, and B is stuck above the height that A waits for, puts B behind A: A can go on
    /// alone.</summary>
    /// <remarks>Of many ranges over the same heights, each may have an anchor that nobody knows. So all that waited for B try
    /// their anchors at once. Otherwise the next one would hold the others up for as long as B did.</remarks>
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

        // With a wrong anchor, B is also stuck at a height whose block A may well get. If nobody is left to be asked for B, they
        // may all rest for B alone: what the chain needs itself does not wait for that.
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
