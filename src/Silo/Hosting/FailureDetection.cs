using Orleans.Configuration;

namespace OpSync.Silo.Hosting;

/// <summary>Settings that decide when a silo that answers nobody counts as dead.</summary>
/// <remarks>
/// Each silo probes the others. It votes against a silo that misses three probes in a row, if no other message came from it for
/// as long as three of the longest probes take. Two votes declare the silo dead; in a cluster of two, one vote does. With
/// Orleans' own values this takes a minute.
///
/// One vote is enough as soon as a silo's last sign of life in the database is old: three times as old as such signs come. So
/// a silo that is left alone goes on without the others after 15 s. With Orleans' own values this takes 90 s.
///
/// Silos probe each other directly, and never through a third silo. The third silo may itself be waiting for the silent one. Then
/// its answer comes late, and a late answer is no vote.
/// </remarks>
internal static class FailureDetection
{
    /// <summary>Pause between two signs of life that a silo leaves in the database. Each is a small update.</summary>
    private static readonly TimeSpan HeartbeatInterval = TimeSpan.FromSeconds(5);

    /// <summary>A silent silo counts as dead after 5 to 7 s. A busy machine is late too, but not with every answer for so
    /// long.</summary>
    public static void Configure(ClusterMembershipOptions options)
    {
        options.ProbeTimeout = options.MinProbeTimeout = TimeSpan.FromSeconds(1);
        options.MaxProbeTimeout = TimeSpan.FromSeconds(1.7);
        options.NumMissedProbesLimit = 3;
        options.NumVotesForDeathDeclaration = 2;
        options.EnableIndirectProbes = false;
        options.IAmAliveTablePublishTimeout = HeartbeatInterval;
    }

    /// <summary>Shorter times, for <see cref="SiloCluster.FastFailover"/>. On a busy machine, a killed silo was declared dead
    /// after 1 s, and the ranges of a frozen one went on after 11 s. If a silo joins while another one is frozen, it waits until
    /// that one's last sign of life is old.</summary>
    public static void ConfigureFast(ClusterMembershipOptions options)
    {
        options.ProbeTimeout = TimeSpan.FromSeconds(0.5);
        options.NumMissedProbesLimit = 2;
        options.NumVotesForDeathDeclaration = 1;
        options.TableRefreshTimeout = TimeSpan.FromSeconds(2);
        options.IAmAliveTablePublishTimeout = HeartbeatInterval;
    }
}
