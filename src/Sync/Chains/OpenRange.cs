using OpSync.Sync.Ranges;

namespace OpSync.Sync.Chains;

/// <summary>A chain's record of a range that has not ended.</summary>
/// <param name="purpose">See <see cref="RangePurpose"/>; null for a posted range.</param>
internal sealed class OpenRange(string id, string? purpose, RangeTarget target)
{
    public string Id => id;

    public string? Purpose { get; } = purpose;

    public RangeKind Kind { get; } = RangePurpose.KindOf(purpose);

    public RangeKindRules Rules => RangeKindRules.Of(Kind);

    public RangeTarget Target { get; set; } = target;

    public BlockRange Heights => Target.Range;

    public DateTimeOffset? Deadline { get; init; }

    /// <summary>When the range was requested; null if that was not recorded.</summary>
    public DateTimeOffset? Began { get; init; }

    public int Priority { get; set; }

    public bool IsPaused { get; set; }

    /// <summary>The owner that last paused the range; null if an administrator did, or none.</summary>
    public string? PausedBy { get; set; }

    public bool IsPausedByAdministrator => IsPaused && PausedBy is null;

    /// <summary>The callers for which it runs. Null for OpSync's own, and if they were not recorded.</summary>
    public List<RangeOwner>? Owners { get; set; }

    /// <summary>True while the range neither fetches nor holds blocks.</summary>
    public bool AwaitsPruning { get; set; }

    /// <summary>True if the chain has selected the anchor, or a trusted source has confirmed it.</summary>
    public bool IsConfirmed { get; set; }

    /// <summary>True if its callers have left both the last height and the anchor to the chain.</summary>
    public bool IsToHead { get; set; }

    /// <summary>True while it fetches nothing, because the anchor that it depends on was withdrawn.</summary>
    public bool IsAnchorWithdrawn { get; set; }

    /// <summary>The <see cref="RangeProgress.Bytes"/> that the <see cref="CallerQuota"/> has seen.</summary>
    public long CountedBytes { get; set; }

    /// <summary>True if the anchor rests only on the caller that supplied it, and so may be that caller's mistake.</summary>
    public bool HasCallersAnchor =>
        Kind == RangeKind.Posted && !IsConfirmed && Target.Anchor.Rank is TrustRank.Caller or TrustRank.Configured;

    /// <summary>The response to the latest poll; null if there is none. This and the following members are not stored.</summary>
    public RangeProgress? Progress { get; set; }

    /// <summary>The response to the poll before the latest one; null if there is none.</summary>
    public RangeProgress? PreviousProgress { get; set; }

    /// <summary>True during its first write. If it started before that ends, a crash would orphan its stored state.</summary>
    public bool IsOpening { get; set; }

    /// <summary>When it was first polled, or a poll last showed another position than the one before.</summary>
    public TimeSpan? ProgressAt { get; set; }

    public (ulong Stored, ulong? Cursor) Position { get; set; }

    /// <summary>The fetched blocks that were counted for its owners; null until the first poll.</summary>
    public long? CountedBlocks { get; set; }

    /// <summary>True while it is told to stop. It keeps its hold until then, or it might complete with gaps.</summary>
    public bool IsYielding { get; set; }

    /// <summary>When it lost its hold; null once the pruner has had its turn.</summary>
    public TimeSpan? YieldedAt { get; set; }

    /// <summary>When its lease was last renewed; null until the first review, so a restart extends the lease once.</summary>
    public TimeSpan? RenewedAt { get; set; }

    /// <summary>True if it fetches its anchor even if another range has that height.</summary>
    public bool TriesAnchor { get; set; }

    public bool WasAnchorCanonical { get; set; }

    /// <summary>Human-readable reason why the anchor is no longer usable; null if it is usable.</summary>
    public string? AnchorProblem { get; set; }
}

/// <param name="Name">Name of the caller's token; empty without one.</param>
/// <param name="HasWithdrawn">The entry remains, so that a repeated cancellation does not end the range for others.</param>
/// <param name="IsUnderQuota">See <see cref="RangeRequest.IsUnderQuota"/>; false if that was not recorded.</param>
internal sealed record RangeOwner(string Name, int Priority, bool HasWithdrawn = false, bool IsUnderQuota = false);
