using OpSync.Contracts.Ranges;

namespace OpSync.GrainSimulationKit;

/// <summary>What became of a range of the plan, as its caller knows it.</summary>
public sealed class RangeRecord(RangePlan plan)
{
    public RangePlan Plan => plan;

    /// <summary>What was posted; null until its time has come.</summary>
    public RangePost? Post { get; set; }

    /// <summary>The name that the chain gave it; null until a post was answered.</summary>
    public string? Id { get; set; }

    /// <summary>What was ordered for it and is not answered yet, the oldest first.</summary>
    public Queue<DisturbanceKind> Orders { get; } = new();
}
