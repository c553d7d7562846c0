using OpSync.Codec.OpStack;
using OpSync.Contracts.Ranges;
using OpSync.Sync.Ranges;

namespace OpSync.Grains.Ranges;

/// <summary>Says in words why a posted range is refused.</summary>
internal static class RangePostRules
{
    /// <summary>Most characters of a peer id in base58. Those of op-node have 53.</summary>
    private const int PeerIdLengthMax = 128;

    /// <summary>Most open ranges of a chain that people ordered, paused ones too. A further one is refused.</summary>
    private const int UserRangesMax = 256;

    /// <summary>The same for what the service wants itself: a few ranges for each chain, and one for each node.</summary>
    private const int InternalRangesMax = 512;

    /// <summary>Our clock may be behind by so much.</summary>
    private static readonly TimeSpan ClockSkewTolerance = TimeSpan.FromMinutes(1);

    /// <summary>What is wrong with the heights, or null.</summary>
    public static string? Check(RangePost post)
    {
        if (post.First > post.Last) return $"The first height {post.First} is above the last {post.Last}.";
        if (post.Anchor is not { } anchor) return null;
        if (anchor.Number < post.Last) return $"The anchor's height {anchor.Number} is below the last height {post.Last}.";
        return anchor.Number - post.Last > RangeTarget.AnchorDistanceMax
            ? $"The anchor's height {anchor.Number} is more than {RangeTarget.AnchorDistanceMax} above the last height {post.Last}."
            : null;
    }

    /// <summary>What breaks one of the other rules of <see cref="RangeTarget.Validate"/>, or null. Such a range must never be
    /// persisted.</summary>
    public static string? CheckTarget(RangePost post, Anchor anchor)
    {
        if (anchor.Rank == TrustRank.None || !Enum.IsDefined(anchor.Rank)) return $"There is no rank {(byte)anchor.Rank} that an anchor could have.";
        if (anchor.Number - post.First >= 1UL << 62) return "The range is too long.";
        if (post.PreferredPeer is { Length: > PeerIdLengthMax }) return "The preferred peer is no peer id.";
        return post.LowerLink is { } link && (post.First == 0 || link.Number != post.First - 1)
            ? $"The lower link's height {link.Number} is not directly below the first height {post.First}."
            : null;
    }

    /// <summary>Why a height cannot exist yet by our clock and the chain's block time, or null.</summary>
    /// <param name="known">The newest block of the chain that is known; null for none. What is there can exist, whatever the
    /// clock says.</param>
    public static string? CheckTime(ulong height, ChainSpec chain, ulong? known, DateTimeOffset now)
    {
        ulong seconds = (ulong)Math.Max(0, (now + ClockSkewTolerance).ToUnixTimeSeconds());
        ulong highest = Math.Max(known ?? 0, chain.ExpectedNumberAt(seconds) ?? chain.Genesis.Number);
        if (height <= highest) return null;
        string advice = chain.Network is { } network
            ? $"If the built-in times of {network} are old, give --rollup FILE of a node in step."
            : "If there are more, compare the clock, and the block time in rollup.json.";
        return $"Block {height} cannot exist yet: by the clock of this machine and the chain's block time, {highest} is the "
            + $"highest that can. {advice}";
    }

    /// <summary>Why no further range has room, or null. What people order never takes the room of what the service
    /// needs.</summary>
    public static string? CheckCapacity(RangePost post, IEnumerable<ChainDocument.OpenRange> open)
    {
        int max = post.Purpose is null ? UserRangesMax : InternalRangesMax;
        return open.Count(r => r.Wish is null == post.Purpose is null) < max
            ? null : $"{max} ranges of this chain are open already; cancel one or wait.";
    }
}
