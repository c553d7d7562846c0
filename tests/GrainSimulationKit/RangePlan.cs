namespace OpSync.GrainSimulationKit;

/// <summary>One range to be posted.</summary>
internal sealed record RangePlan
{
    public required string Id { get; init; }

    public required ulong Chain { get; init; }

    public required ulong First { get; init; }

    public required ulong Last { get; init; }

    /// <summary>Height of the anchor, or null for the last one.</summary>
    public ulong? AnchorAt { get; init; }

    /// <summary>The anchor's branch; 0 for the canonical chain.</summary>
    public ulong Fork { get; init; }

    public TrustRank Rank { get; init; } = TrustRank.Finalized;

    public int Priority { get; init; }

    /// <summary>Time after the start at which it is posted.</summary>
    public TimeSpan PostAt { get; init; }

    public ulong Top => AnchorAt ?? Last;
}
