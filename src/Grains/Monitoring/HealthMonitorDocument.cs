using OpSync.Contracts.Monitoring;
using OpSync.Grains.Documents;

namespace OpSync.Grains.Monitoring;

/// <summary>What the grain that looks at everything persists.</summary>
internal sealed class HealthMonitorDocument : IDocument
{
    public static int CurrentVersion => 1;

    /// <summary>Incidents of the last week, the oldest first.</summary>
    public List<Incident> Incidents { get; set; } = [];

    /// <summary>Ids of those of which the second service for the fleet tells.</summary>
    public long[] Held { get; set; } = [];

    /// <summary>Id of the newest incident there ever was.</summary>
    public long LastId { get; set; }

    public long Epoch { get; set; }
}
