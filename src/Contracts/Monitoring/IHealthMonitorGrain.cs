using Orleans.CodeGeneration;

namespace OpSync.Contracts.Monitoring;

/// <summary>Looks at everything, says whether it is well, and remembers what was not. There is one, reached by
/// <see cref="MonitoringGrainKey"/>.</summary>
[Alias("opsync.IWatchGrain"), Version(2)]
public interface IHealthMonitorGrain : IGrainWithIntegerKey
{
    /// <summary>How everything stands, as it was a few seconds ago or later. Each silo asks all the time, so that nothing goes by
    /// unseen.</summary>
    [Alias("look")]
    Task<HealthSummary> Evaluate();

    /// <summary>What is not well and what was not within the last week, the newest first, at most 1,024.</summary>
    [Alias("incidents")]
    Task<Incident[]> GetIncidents();

    /// <summary>Names certificates that run out soon, or have. Each process tells of those that it saw, every minute.</summary>
    [Alias("certificates")]
    Task ReportCertificates(ExpiringCertificate[] certificates);

    /// <summary>Tells how the configuration of a process stands while that is worth a word, every minute, and once when it is
    /// over.</summary>
    [Alias("configuration")]
    Task ReportConfiguration(ConfigReloadStatus status);
}

/// <summary>What has become of a change of the configuration.</summary>
/// <param name="Process">Name of the silo or gateway; empty for one that is alone.</param>
/// <param name="Error">Why the change does not count; null if it does.</param>
/// <param name="Restart">Settings that count after a restart.</param>
/// <param name="Missing">Files that are missing, and what counts meanwhile.</param>
[GenerateSerializer, Immutable, Alias("opsync.configuration-news")]
public sealed record ConfigReloadStatus(
    [property: Id(0)] string Process, [property: Id(1)] string? Error, [property: Id(2)] string[] Restart,
    [property: Id(3)] string[] Missing)
{
    /// <summary>True if there is nothing to tell.</summary>
    public bool IsHealthy => this is { Error: null, Restart: [], Missing: [] };
}

/// <summary>A certificate that runs out soon, or has.</summary>
/// <param name="Subject">Host name of the server, or what the certificate is for.</param>
/// <param name="ExpiresAt">When it runs out.</param>
[GenerateSerializer, Immutable, Alias("opsync.ending-certificate")]
public sealed record ExpiringCertificate([property: Id(0)] string Subject, [property: Id(1)] DateTimeOffset ExpiresAt);

/// <summary>Speed and lag of one chain and its nodes over the last week. Keyed by chain id.</summary>
[Alias("opsync.IHistoryGrain"), Version(1)]
public interface IHistoryGrain : IGrainWithIntegerKey
{
    /// <summary>Notes how they stand now.</summary>
    [Alias("note")]
    Task Record(HistorySample sample);

    /// <summary>How they stood, in at most 288 steps.</summary>
    /// <param name="hours">Back from now: 1 to 168.</param>
    [Alias("get")]
    Task<HistoryReport> Get(int hours);
}

/// <summary>Builds references to the grains that watch.</summary>
public static class MonitoringGrainKey
{
    /// <summary>The grain that looks at everything.</summary>
    public static IHealthMonitorGrain GetHealthMonitor(this IGrainFactory grains) => grains.GetGrain<IHealthMonitorGrain>(0);

    /// <summary>The history of a chain.</summary>
    public static IHistoryGrain GetHistory(this IGrainFactory grains, ulong chainId) =>
        grains.GetGrain<IHistoryGrain>(unchecked((long)chainId));
}
