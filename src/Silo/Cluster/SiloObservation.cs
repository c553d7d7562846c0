using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Peers;

namespace OpSync.Silo.Cluster;

/// <summary>The results of this silo's probes of another active silo.</summary>
internal sealed record SiloObservation(SiloAddress Address, string Name)
{
    /// <summary>Consecutive healthy probes before nodes are rebalanced to a silo. Its gossip mesh forms in that time.</summary>
    public const int SettledAfter = 10;

    /// <summary>The latest response; null if there was none.</summary>
    public SiloProbeReport? Report { get; private init; }

    /// <summary>Null before the first response.</summary>
    public bool? Responds
    {
        get
        {
            if (Misses >= ClusterHealth.MissesMax) return false;
            return Report is null ? null : true;
        }
    }

    /// <summary>Null unless the silo responds.</summary>
    public bool? HasStore => Responds == true ? Report!.HasStore : null;

    /// <summary>True unless the silo is known to be unresponsive or stopping.</summary>
    public bool IsAvailable => Responds != false && Report is not { IsStopping: true };

    /// <summary>True if the latest probe found the silo running and connected to the store.</summary>
    public bool IsHealthy => HealthyProbes > 0;

    public bool IsSettled => HealthyProbes >= SettledAfter;

    /// <summary>The state for the status. It shows the first failed probe, whereas moving grains takes several.</summary>
    public SiloState State => this switch
    {
        { Misses: > 0 } => SiloState.Unreachable,
        { Report.HasMissedStoreProbe: true } => SiloState.NoDatabase,
        _ => SiloState.Active,
    };

    /// <summary>Consecutive failed probes.</summary>
    public long Misses { get; private init; }

    private long HealthyProbes { get; init; }

    /// <param name="report">Null if the probe failed or timed out.</param>
    public SiloObservation After(SiloProbeReport? report) => this with
    {
        Report = report ?? Report,
        Misses = report is null ? Misses + 1 : 0,
        HealthyProbes = report is { HasStore: true, IsStarted: true, IsStopping: false } ? HealthyProbes + 1 : 0,
    };
}
