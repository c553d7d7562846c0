using OpSync.Sync.Ranges;

namespace OpSync.Sync.Chains;

/// <summary>A valid request for a range, with the anchor that was selected for it.</summary>
/// <param name="Purpose">Each purpose has one range; null for a posted range.</param>
/// <param name="Caller">Name of the caller's token; null for OpSync itself.</param>
internal sealed record RangeRequest(RangeTarget Target, int Priority = 0, string? Purpose = null, string? Caller = null)
{
    public RangeKind Kind => RangePurpose.KindOf(Purpose);

    public DateTimeOffset? Deadline { get; init; }

    /// <summary>True if the caller specified no priority. Its previous one, if any, then remains.</summary>
    public bool KeepsPriority { get; init; }

    /// <inheritdoc cref="OpenRange.IsConfirmed"/>
    public bool IsConfirmed { get; init; }

    public bool IsAdministrator { get; init; }

    /// <summary>True if what the range fetches for this request counts toward the <see cref="CallerQuota"/>.</summary>
    public bool IsUnderQuota => Caller is not null && !IsAdministrator;

    /// <inheritdoc cref="OpenRange.IsToHead"/>
    public bool IsToHead { get; init; }
}

/// <summary>A caller's command for a range.</summary>
/// <param name="IsForced">True to stop the range for all its owners, which only an administrator may do.</param>
internal sealed record CallerCommand(RangeAction Action, string Caller, bool IsAdministrator = false, bool IsForced = false);

/// <summary>The part of a range's report that its chain needs.</summary>
internal sealed record RangeProgress
{
    public RangeResult Result { get; init; }

    public bool HasEnded => Result != RangeResult.None;

    public bool IsPaused { get; init; }

    /// <summary>True if it has ended because its blocks conflict with its anchor or with the canonical chain.</summary>
    public bool HasConflict { get; init; }

    public ulong Stored { get; init; }

    /// <summary>Blocks that data sources have supplied. Unlike <see cref="Stored"/>, it omits those found in the store.</summary>
    public long Fetched { get; init; }

    /// <summary>Bytes that the range's current activation has received.</summary>
    public long Bytes { get; init; }

    public double BlocksPerSecond { get; init; }

    /// <summary>Highest height that is not linked to the anchor yet, or null.</summary>
    public ulong? Cursor { get; init; }

    public StallReason Stall { get; init; }

    public string StallText { get; init; } = "";

    /// <summary>End of the hold of a completed range.</summary>
    public DateTimeOffset? ReadableUntil { get; init; }
}
