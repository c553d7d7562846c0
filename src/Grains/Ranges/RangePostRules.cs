using OpSync.Codec.OpStack;
using OpSync.Contracts.Ranges;
using OpSync.Sync.Ranges;

namespace OpSync.Grains.Ranges;

/// <summary>Validates range requests and returns human-readable rejection reasons.</summary>
internal static class RangePostRules
{
    /// <summary>Maximum length of a base58 peer id. Those of op-node have 53 characters.</summary>
    private const int PeerIdLengthMax = 128;

    /// <summary>Tolerance for the local clock being behind.</summary>
    private static readonly TimeSpan ClockSkewTolerance = TimeSpan.FromMinutes(1);

    /// <summary>Returns the reason why the heights are invalid, or null.</summary>
    public static string? Check(RangePost post)
    {
        if (post.First > post.Last) return $"The first height {post.First} is above the last {post.Last}.";
        if (post.Anchor is not { } anchor) return null;
        if (anchor.Number < post.Last) return $"The anchor's height {anchor.Number} is below the last height {post.Last}.";
        return anchor.Number - post.Last > RangeTarget.AnchorDistanceMax
            ? $"The anchor's height {anchor.Number} is more than {RangeTarget.AnchorDistanceMax} "
                + $"above the last height {post.Last}."
            : null;
    }

    /// <summary>
    /// Returns a violation of the other rules of <see cref="RangeTarget.Validate"/>, or null. Such a range must never be
    /// persisted.
    /// </summary>
    public static string? CheckTarget(RangePost post, Anchor anchor)
    {
        if (anchor.Rank == TrustRank.None || !Enum.IsDefined(anchor.Rank))
            return $"Invalid anchor rank {(byte)anchor.Rank}.";
        if (anchor.Number - post.First >= 1UL << 62) return "The range is too long.";
        if (post.PreferredPeer is { Length: > PeerIdLengthMax }) return "The preferred peer is not a valid peer id.";
        return post.LowerLink is { } link && (post.First == 0 || link.Number != post.First - 1)
            ? $"The lower link's height {link.Number} is not directly below the first height {post.First}."
            : null;
    }

    /// <summary>
    /// Returns the reason why a height cannot exist yet according to the local clock and the chain's block time, or null.
    /// </summary>
    /// <param name="known">
    /// Height of the chain's latest known block; null for none. Heights up to it are accepted regardless of the clock.
    /// </param>
    public static string? CheckTime(ulong height, ChainSpec chain, ulong? known, DateTimeOffset now)
    {
        ulong seconds = (ulong)Math.Max(0, (now + ClockSkewTolerance).ToUnixTimeSeconds());
        ulong highest = Math.Max(known ?? 0, chain.ExpectedNumberAt(seconds) ?? chain.Genesis.Number);
        if (height <= highest) return null;
        string advice = chain.Network is { } network
            ? $"If the built-in block times of {network} are outdated, pass --rollup FILE from a synced node."
            : "If the chain has more blocks, check the system clock and the block time in rollup.json.";
        return $"Block {height} cannot exist yet: by the system clock and the chain's block time, {highest} is the "
            + $"highest possible block. {advice}";
    }
}
