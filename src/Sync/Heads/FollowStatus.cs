using System.Globalization;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;

namespace OpSync.Sync.Heads;

/// <summary>Where a chain stands towards its tip, and why, in words for a person.</summary>
/// <remarks>It rests on verified blocks, their times and our clock alone. What peers claim to have decides nothing.</remarks>
/// <param name="Text">Why, and what can be done; empty if there is nothing to say.</param>
public readonly record struct FollowStatus(FollowState State, string Text)
{
    /// <summary>Age up to which the newest stored block counts as the tip: room for a few blocks that come late.</summary>
    private static readonly TimeSpan LiveAge = TimeSpan.FromSeconds(10);

    /// <summary>On a slow chain, so many late blocks count as the tip too.</summary>
    private const ulong LiveBlocks = 5;

    /// <param name="chain">Rules of the chain.</param>
    /// <param name="snapshot">What is known of the chain.</param>
    /// <param name="tracker">How blocks came lately.</param>
    /// <param name="isGossiping">True if a peer passes new blocks on.</param>
    /// <param name="isSourceResponding">True if the trusted source answers.</param>
    /// <param name="hasSource">True if there is a trusted source, which may not answer.</param>
    /// <param name="outage">Why nobody can tell of new blocks, whatever peers do; null if somebody can.</param>
    public static FollowStatus Evaluate(
        ChainSpec chain, FollowSnapshot snapshot, CatchUpDetector tracker,
        bool isGossiping, bool isSourceResponding, DateTimeOffset now,
        bool hasSource = false, string? outage = null)
    {
        LegacyFollowState record = snapshot.Record;
        string silence = outage is not null ? $" {outage}"
            : isGossiping || isSourceResponding ? "" : hasSource ? " No peer passes new blocks on."
            : " No peer passes new blocks on: name peers of this chain, or see in 'opsync peers list' what keeps them away.";
        string height = snapshot.Impossible is not { } i ? "" : string.Create(CultureInfo.InvariantCulture,
            $" Block {i.Number} was signed when the chain could have {i.Highest} blocks: ")
            + (chain.Network is { } name ? $"if the built-in times of {name} are old, give --rollup FILE of a node in step."
                : "are genesis and block time right?");
        if (record.Unsafe is not { } head)
            return new(FollowState.Waiting, "No block of the tip was heard yet." + height + silence);
        if (snapshot.ConflictingSafe is { } conflicting)
        {
            return new(
                FollowState.Behind,
                $"The trusted source names block {conflicting}, which contradicts what it called final before: "
                    + $"{record.Finalized?.Id}. If it is right now, begin with a new data directory.");
        }

        if (snapshot.Obstacle is { } obstacle)
        {
            string rank = obstacle.Rank.ToString().ToLowerInvariant();
            return new(
                FollowState.Behind,
                $"The newest blocks descend from {obstacle.Wanted}, but {obstacle.Stands.Hash} of rank {rank} stands there. "
                    + "If the newest blocks are right, post a range that has the former as its anchor, as an administrator.");
        }

        ulong contiguous = record.ContiguousHead?.Number ?? 0;
        TimeSpan age = now - chain.TimeOf(contiguous);
        bool isRecent = record.ContiguousHead is not null && (age <= LiveAge || now < chain.TimeOf(contiguous + LiveBlocks + 1));
        if (isRecent) return new(FollowState.Live, "");
        if (record.ContiguousHead != head.Id)
        {
            string missing = snapshot.Missing switch
            {
                0 => "Blocks are",
                1 => "One block is",
                var count => $"{count} blocks are",
            };
            return new(FollowState.Behind, $"{missing} missing up to block {head.Id.Number}.");
        }

        ulong expected = chain.ExpectedNumberAt((ulong)Math.Max(0, now.ToUnixTimeSeconds())) ?? contiguous;
        string old = string.Create(CultureInfo.InvariantCulture,
            $"The newest block is {Describe(age)} old, and by its block time the chain would be at {expected} now.");
        return silence.Length == 0 && tracker.IsCaughtUp(now)
            ? new(FollowState.CaughtUp, $"{old} Nothing newer has come, so the chain may stand still.")
            : new(FollowState.Behind, old + height + silence);
    }

    private static string Describe(TimeSpan age) =>
        age.TotalMinutes < 2 ? string.Create(CultureInfo.InvariantCulture, $"{age.TotalSeconds:0} s")
        : age.TotalHours < 2 ? string.Create(CultureInfo.InvariantCulture, $"{age.TotalMinutes:0} min")
        : string.Create(CultureInfo.InvariantCulture, $"{age.TotalHours:0} h");
}

/// <summary>How a chain stands, for <see cref="FollowStatus"/> and reports.</summary>
public sealed record FollowSnapshot(LegacyFollowState Record)
{
    /// <summary>Blocks that are missing below the head.</summary>
    public ulong Missing { get; init; }

    /// <summary>Where a higher rank holds a height of the head's chain: the block that belongs there, the one that stands, and
    /// its rank.</summary>
    public (BlockId Wanted, BlockId Stands, TrustRank Rank)? Obstacle { get; init; }

    /// <summary>A safe block of the trusted sources that contradicts what they called final before.</summary>
    public BlockId? ConflictingSafe { get; init; }

    /// <summary>If the latest signed block was too high for its time: its height, and the highest one that is possible by the
    /// chain's rules.</summary>
    public (ulong Number, ulong Highest)? Impossible { get; init; }

    /// <summary>The highest missing block where what is stored belongs to another branch.</summary>
    public BlockId? Broken { get; init; }
}
