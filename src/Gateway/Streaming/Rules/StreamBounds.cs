using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;

namespace OpSync.Gateway.Streaming.Rules;

/// <summary>The blocks that a chain's heads allow a stream to send.</summary>
/// <param name="Ceiling">The highest height that may be sent; null if there is none yet.</param>
/// <param name="Heads">
/// A block may be sent if stored blocks link it to one of these. Being stored is not enough: below a gap, it may be on a branch
/// that was reorged out.
/// </param>
internal sealed record StreamBounds(ulong? Ceiling, BlockId[] Heads)
{
    /// <summary>The fleet's backfill starts at the tip, so it fills a gap this close to it soon.</summary>
    private const ulong BackfillDistance = 8_192;

    /// <summary>The unsafe head, which decides whether sent blocks were reorged out; null if it is unknown.</summary>
    public BlockId? Unsafe { get; init; }

    /// <summary>The lowest height whose gaps the fleet's backfill fills; null if it fills none.</summary>
    public ulong? FollowedFrom { get; init; }

    /// <summary>True while stored blocks do not reach the unsafe head. Those below the gap may have been reorged out.</summary>
    public bool HasGap { get; init; }

    /// <summary>The status of the chain, which includes why its backfill is stalled; empty if it is at the tip.</summary>
    public string BackfillStatus { get; init; } = "";

    /// <summary>Returns true if fork choice has no unsafe head, because the chain has only the ranges that were posted.</summary>
    public static bool IsUnfollowed(HeadsReport heads) =>
        heads.State == FollowState.Off || heads is { Unsafe: null, IsUnsure: false };

    public static StreamBounds Of(HeadsReport heads, HeadTag tag, BlockId genesis)
    {
        BlockId? tip = heads.IsUnsure ? null : heads.Unsafe?.Id;
        BlockId? head = tag switch
        {
            HeadTag.Finalized => heads.Finalized?.Id,
            HeadTag.Safe => heads.IsUnsure ? null : heads.Safe?.Id,
            _ => tip,
        };
        BlockId[] trusted = head is { } known ? [known] : [];

        // The unsafe head may be above a gap, or not stored yet.
        if (tag == HeadTag.Unsafe && heads.Stored is { } stored && stored.Number < head?.Number) trusted = [.. trusted, stored];
        return new StreamBounds(head?.Number, trusted)
        {
            Unsafe = tip,
            HasGap = heads.IsUnsure || (tip is not null && heads.Stored != tip),
            BackfillStatus = heads.State == FollowState.Live ? "" : heads.Text,
            FollowedFrom = !IsUnfollowed(heads) && heads.From is { } from ? Math.Max(from, genesis.Number + 1) : null,
        };
    }

    /// <summary>Returns the bounds of an unsafe stream of an unfollowed chain, where each run counts as its own head.</summary>
    /// <param name="runs">The canonical runs from the stream's position upward.</param>
    /// <param name="anchors">The chain's anchors, below which missing blocks can be fetched.</param>
    public static StreamBounds OfUnfollowed(BlockRun[] runs, Anchor[] anchors)
    {
        IEnumerable<ulong> known = runs.Select(static r => r.Range.Last).Concat(anchors.Select(static a => a.Number));
        BlockId? top = runs is [var lowest, ..] ? new BlockId(lowest.Range.Last, lowest.LastHash) : null;
        return new StreamBounds(known.Max(static n => (ulong?)n), top is { } head ? [head] : []) { Unsafe = top };
    }

    /// <summary>Returns true if the fleet's backfill fetches a missing height.</summary>
    public bool IsFollowed(ulong number) => number >= FollowedFrom;

    /// <summary>Returns true if the fleet's backfill may still replace a stored block of a dead branch.</summary>
    public bool MayBeReplaced(ulong number) => IsFollowed(number) || HasGap;

    /// <summary>Returns true if the fleet's backfill fetches a missing height so soon that a chunk would be wasted.</summary>
    public bool IsBackfilledSoon(ulong number) => IsFollowed(number) && number + BackfillDistance > Unsafe?.Number;
}
