using OpSync.Contracts.Monitoring;
using OpSync.Grains.Documents;

namespace OpSync.Grains.Monitoring;

/// <summary>Persisted state of the health monitor grain.</summary>
internal sealed class HealthMonitorDocument : IDocument
{
    public static int CurrentVersion => 1;

    /// <summary>Incidents of the last week, the oldest first.</summary>
    public List<Incident> Incidents { get; set; } = [];

    /// <summary>Ids of the incidents whose alerts are suppressed because the other instance of the HA pair sends them.</summary>
    public long[] Held { get; set; } = [];

    /// <summary>Ids of the resolved incidents whose resolution some receiver has not accepted yet.</summary>
    public long[] Undelivered { get; set; } = [];

    /// <summary>For each receiver, by a hash of its URL: the ids in <see cref="Undelivered"/> that it does not need.</summary>
    public Dictionary<string, long[]> Accepted { get; set; } = [];

    /// <summary>The last assigned incident id.</summary>
    public long LastId { get; set; }

    public long Epoch { get; set; }
}
