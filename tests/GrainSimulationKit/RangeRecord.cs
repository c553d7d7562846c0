using OpSync.Contracts.Ranges;

namespace OpSync.GrainSimulationKit;

/// <summary>The caller's view of a range in the plan.</summary>
internal sealed class RangeRecord(RangePlan plan)
{
    public RangePlan Plan => plan;

    /// <summary>The posted request; null until it is due.</summary>
    public RangePost? Post { get; set; }

    /// <summary>The ID assigned by the chain grain; null until the post is acknowledged.</summary>
    public string? Id { get; set; }

    /// <summary>Unacknowledged commands, oldest first.</summary>
    public Queue<DisturbanceKind> Orders { get; } = new();
}
