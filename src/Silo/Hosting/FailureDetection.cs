using Orleans.Configuration;

namespace OpSync.Silo.Hosting;

/// <summary>Orleans failure detector settings, which determine when an unresponsive silo is declared dead.</summary>
/// <remarks>
/// Each silo probes the others. It votes against a silo that misses 3 consecutive probes and has sent no other message for 3
/// times the maximum probe timeout. Two votes declare the silo dead, or one vote in a cluster of two. With the Orleans defaults
/// this takes a minute.
///
/// One vote suffices once a silo's heartbeat in the database is older than 3 heartbeat intervals. A sole surviving silo therefore
/// continues after 15 s, compared to 90 s with the Orleans defaults.
///
/// Indirect probes are disabled. The intermediary may itself be waiting for the unresponsive silo, and its late response would
/// not count as a vote.
/// </remarks>
internal static class FailureDetection
{
    /// <summary>Interval at which a silo writes its heartbeat to the database. Each is a small update.</summary>
    private static readonly TimeSpan HeartbeatInterval = TimeSpan.FromSeconds(5);

    /// <summary>Age at which Orleans considers a heartbeat stale.</summary>
    public static readonly TimeSpan HeartbeatTimeout = 3 * HeartbeatInterval;

    /// <summary>
    /// Declares an unresponsive silo dead after 5 to 7 s. A busy machine also responds late, but not to every probe for that
    /// long.
    /// </summary>
    public static void Configure(ClusterMembershipOptions options)
    {
        options.ProbeTimeout = options.MinProbeTimeout = TimeSpan.FromSeconds(1);
        options.MaxProbeTimeout = TimeSpan.FromSeconds(1.7);
        options.NumMissedProbesLimit = 3;
        options.NumVotesForDeathDeclaration = 2;
        options.EnableIndirectProbes = false;
        options.IAmAliveTablePublishTimeout = HeartbeatInterval;
    }

    /// <summary>
    /// Shorter timeouts, for <see cref="SiloCluster.FastFailover"/>. On a busy machine, a killed silo was declared dead after 1
    /// s, and the ranges of a frozen silo resumed after 11 s. A silo that joins while another is frozen waits until that silo's
    /// heartbeat is stale.
    /// </summary>
    public static void ConfigureFast(ClusterMembershipOptions options)
    {
        options.ProbeTimeout = TimeSpan.FromSeconds(0.5);
        options.NumMissedProbesLimit = 2;
        options.NumVotesForDeathDeclaration = 1;
        options.TableRefreshTimeout = TimeSpan.FromSeconds(2);
        options.IAmAliveTablePublishTimeout = HeartbeatInterval;
    }
}
