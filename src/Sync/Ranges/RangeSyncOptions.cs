using OpSync.Sync.Fetching;

namespace OpSync.Sync.Ranges;

/// <summary>Limits of one range.</summary>
public sealed record RangeSyncOptions : RequestOptions
{
    /// <summary>What the grain of a peer or a block may take for one call of the range, above zero. After this time a peer counts
    /// as not asked, though it may have been.</summary>
    public TimeSpan CallTimeout { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>A promotion not acknowledged is repeated after this time.</summary>
    public TimeSpan PromoteRepeat { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>Once peers disagree with the anchor, the others have this long to confirm it: time for two of the slowest
    /// answers, one after the other.</summary>
    public TimeSpan AnchorMismatchPatience { get; init; } = TimeSpan.FromSeconds(20);

    /// <summary>The same while some known peer has neither confirmed the anchor nor said that it lacks the block, because it is
    /// silent, resting or being dialled. Several times the longest rest of a silent peer.</summary>
    public static readonly TimeSpan AnchorSilenceGracePeriod = TimeSpan.FromMinutes(2);

    /// <summary>This range does not ask a peer that provably lied for this time. It is as long as the rest in the peer's own
    /// policy, so that this range need not wait to hear of that.</summary>
    public static readonly TimeSpan MisbehaviorCooldown = TimeSpan.FromMinutes(10);

    /// <summary>The same under an anchor that is not final. It is shorter, since the anchor may be wrong or replaced, and nothing
    /// is proven.</summary>
    public static readonly TimeSpan MismatchCooldown = TimeSpan.FromMinutes(1);

    public override void Validate()
    {
        base.Validate();
        Within(CallTimeout.Ticks, 1, TimeSpan.TicksPerDay, nameof(CallTimeout));
        Within(PromoteRepeat.Ticks, 1, TimeSpan.TicksPerDay, nameof(PromoteRepeat));
        Within(AnchorMismatchPatience.Ticks, 0, TimeSpan.TicksPerDay, nameof(AnchorMismatchPatience));
    }
}
