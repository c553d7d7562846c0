using OpSync.Sync.Fetching;

namespace OpSync.Sync.Ranges;

/// <summary>Limits of one range.</summary>
public sealed record RangeSyncOptions : RequestOptions
{
    /// <summary>
    /// Timeout for one call from the range to a peer grain or block grain, above zero. After it, the request counts as not sent,
    /// although it may have been.
    /// </summary>
    public TimeSpan CallTimeout { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>Retry interval for an unacknowledged promotion.</summary>
    public TimeSpan PromoteRepeat { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>
    /// Grace period for other peers to confirm the anchor once some disagree with it. It allows two consecutive responses at the
    /// maximum timeout.
    /// </summary>
    public TimeSpan AnchorMismatchGracePeriod { get; init; } = TimeSpan.FromSeconds(20);

    /// <summary>
    /// The grace period while a known peer has neither confirmed the anchor nor reported the block as not found, because it is
    /// unresponsive, in cooldown or being dialed. It is several times the maximum timeout cooldown.
    /// </summary>
    public static readonly TimeSpan AnchorSilenceGracePeriod = TimeSpan.FromMinutes(2);

    /// <summary>
    /// This range's cooldown for a peer with proven misbehavior. It equals the cooldown in the peer's own policy, so the range
    /// need not wait for that policy's notification.
    /// </summary>
    public static readonly TimeSpan MisbehaviorCooldown = TimeSpan.FromMinutes(10);

    /// <summary>
    /// The cooldown for a conflicting block when the anchor is not finalized. It is shorter, because the anchor may be wrong or
    /// be reorged out, so nothing is proven.
    /// </summary>
    public static readonly TimeSpan MismatchCooldown = TimeSpan.FromMinutes(1);

    /// <summary>The default window keeps the writers of this many silos busy: see <see cref="SiloLoad"/>.</summary>
    private const int SilosPerWindow = 3;

    /// <summary>With four times the default heights, one range can use <see cref="WindowShares.BlocksDefault"/>.</summary>
    private const int WindowsMax = 4;

    /// <summary>Returns these limits with a window that is large enough for a cluster.</summary>
    /// <param name="silos">Number of silos.</param>
    /// <param name="total">The memory for all ranges of one silo, beyond which the window does not grow.</param>
    public RangeSyncOptions ForCluster(int silos, WindowShare total)
    {
        double factor = Math.Min((double)silos / SilosPerWindow, WindowsMax);
        return this with
        {
            WindowBlocksMax = Math.Max(WindowBlocksMax, (int)Math.Min(factor * WindowBlocksMax, total.Blocks)),
            WindowBytesMax = Math.Max(WindowBytesMax, (long)Math.Min(factor * WindowBytesMax, total.Bytes)),
        };
    }

    public override void Validate()
    {
        base.Validate();
        Within(CallTimeout.Ticks, 1, TimeSpan.TicksPerDay, nameof(CallTimeout));
        Within(PromoteRepeat.Ticks, 1, TimeSpan.TicksPerDay, nameof(PromoteRepeat));
        Within(AnchorMismatchGracePeriod.Ticks, 0, TimeSpan.TicksPerDay, nameof(AnchorMismatchGracePeriod));
    }
}
