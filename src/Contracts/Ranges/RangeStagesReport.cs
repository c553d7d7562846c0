namespace OpSync.Contracts.Ranges;

/// <summary>The number of a range's heights in each stage. Each height is in exactly one.</summary>
public sealed record RangeStagesReport
{
    /// <summary>Heights whose block is durable.</summary>
    public required ulong Stored { get; init; }

    /// <summary>Heights whose block was received, and waits for its link to the anchor or for the store.</summary>
    public required ulong Quarantined { get; init; }

    /// <summary>Heights with an in-flight request.</summary>
    public required ulong Requested { get; init; }

    /// <summary>All other heights.</summary>
    public required ulong Missing { get; init; }

    /// <summary>Returns null if an open range does not report its stages.</summary>
    internal static RangeStagesReport? Of(RangeReport range) => range switch
    {
        { State: >= RangeState.Complete } => Of(range, quarantined: 0, requested: 0),
        { QuarantinedHeights: { } quarantined, RequestedHeights: { } requested } => Of(range, quarantined, requested),
        _ => null,
    };

    /// <remarks>Another range may store a height that this one still has in an earlier stage, so the counts are capped.</remarks>
    private static RangeStagesReport Of(RangeReport range, ulong quarantined, ulong requested)
    {
        ulong left = range.Total - Math.Min(range.Stored, range.Total);
        quarantined = Math.Min(quarantined, left);
        requested = Math.Min(requested, left - quarantined);
        return new RangeStagesReport
        {
            Stored = range.Stored,
            Quarantined = quarantined,
            Requested = requested,
            Missing = left - quarantined - requested,
        };
    }
}
