using Orleans.CodeGeneration;

namespace OpSync.Contracts.Monitoring;

/// <summary>
/// Evaluates the health of the whole instance and records incidents. A singleton, accessed through
/// <see cref="MonitoringGrainKey"/>.
/// </summary>
[Alias("opsync.IWatchGrain"), Version(2)]
public interface IHealthMonitorGrain : IGrainWithIntegerKey
{
    /// <summary>
    /// Returns the health status, at most a few seconds old. Each silo polls continuously so that no problem is missed.
    /// </summary>
    [Alias("look")]
    Task<HealthSummary> Evaluate();

    /// <summary>Returns the open incidents and those of the last week, newest first, at most 1,024.</summary>
    [Alias("incidents")]
    Task<Incident[]> GetIncidents();

    /// <summary>
    /// Reports certificates that have expired or expire soon. Each process reports the ones it has seen every minute.
    /// </summary>
    [Alias("certificates")]
    Task ReportCertificates(ExpiringCertificate[] certificates);

    /// <summary>
    /// Reports a process's configuration reload status: every minute while there is a problem, and once when it is resolved.
    /// </summary>
    [Alias("configuration")]
    Task ReportConfiguration(ConfigReloadStatus status);

    /// <summary>Reports the health requests that a gateway has received since its last report.</summary>
    [Alias("probes")]
    Task ReportProbes(ProbeReport report);

    /// <summary>Reports that DNS discovery has removed a node.</summary>
    [Alias("dns-removal")]
    Task ReportDnsRemoval(string node, ulong chainId);

    /// <summary>Reports a gateway's own status. Each gateway of a cluster calls this periodically.</summary>
    [Alias("gateway")]
    Task ReportGateway(GatewayReport report);
}

/// <summary>Result of a configuration reload.</summary>
/// <param name="Process">Name of the silo or gateway; empty for a standalone process.</param>
/// <param name="Error">Reason why the change was rejected; null if it took effect.</param>
/// <param name="Restart">Changed settings that require a restart.</param>
/// <param name="Missing">Missing files, and what is used in the meantime.</param>
[GenerateSerializer, Immutable, Alias("opsync.configuration-news")]
public sealed record ConfigReloadStatus(
    [property: Id(0)] string Process, [property: Id(1)] string? Error, [property: Id(2)] string[] Restart,
    [property: Id(3)] string[] Missing)
{
    /// <summary>Why a valid change was not applied, or why changes cannot be detected; null if neither is the case.</summary>
    [Id(4)] public string? NotApplied { get; init; }

    /// <summary>The chains that failed to load; null if there are none.</summary>
    [Id(5)] public ChainLoadProblem[]? Chains { get; init; }

    /// <summary>Why a lookup of DNS discovery has just failed, or null. Discovery reports under a name of its own.</summary>
    [Id(6)] public string? DnsProblem { get; init; }

    /// <summary>True if writes of blocks or grain state fail intermittently.</summary>
    [Id(7)] public bool HasFailingWrites { get; init; }

    /// <summary>The secrets in use that no file has, with the remedy; null if there are none.</summary>
    [Id(8)] public string? SecretsInMemory { get; init; }

    /// <summary>One message for each node entry that failed to load; null if there are none.</summary>
    [Id(20)] public string[]? Nodes { get; init; }

    /// <summary>True if there is nothing to report.</summary>
    public bool IsHealthy => this is { Error: null, Restart: [], Missing: [], NotApplied: null, Chains: null, DnsProblem: null }
        and { HasFailingWrites: false, SecretsInMemory: null, Nodes: null };
}

/// <summary>A chain whose settings or rollup file failed to load.</summary>
/// <param name="ChainId">Null if the chain is not running.</param>
/// <param name="Text">The chain's name, the errors and their effect.</param>
[GenerateSerializer, Immutable, Alias("opsync.chain-load-problem")]
public sealed record ChainLoadProblem([property: Id(0)] ulong? ChainId, [property: Id(1)] string Text);

/// <summary>A certificate that has expired or expires soon.</summary>
/// <param name="Subject">Host name of the server, or the certificate's purpose.</param>
/// <param name="ExpiresAt">Expiry time.</param>
[GenerateSerializer, Immutable, Alias("opsync.ending-certificate")]
public sealed record ExpiringCertificate([property: Id(0)] string Subject, [property: Id(1)] DateTimeOffset ExpiresAt);

/// <summary>Speed and lag of one chain and its nodes over the last week. Keyed by chain id.</summary>
[Alias("opsync.IHistoryGrain"), Version(1)]
public interface IHistoryGrain : IGrainWithIntegerKey
{
    /// <summary>Records a sample of the current metrics.</summary>
    [Alias("note")]
    Task Record(HistorySample sample);

    /// <summary>Returns the history in at most 288 steps.</summary>
    /// <param name="hours">Hours back from now, 1 to 168.</param>
    [Alias("get")]
    Task<HistoryReport> Get(int hours);
}

/// <summary>Builds references to the monitoring grains.</summary>
public static class MonitoringGrainKey
{
    /// <summary>Returns the health monitor grain.</summary>
    public static IHealthMonitorGrain GetHealthMonitor(this IGrainFactory grains) => grains.GetGrain<IHealthMonitorGrain>(0);

    /// <summary>The history of a chain.</summary>
    public static IHistoryGrain GetHistory(this IGrainFactory grains, ulong chainId) =>
        grains.GetGrain<IHistoryGrain>(unchecked((long)chainId));
}
