using OpSync.Contracts.Monitoring;
using OpSync.Modules.Health.Monitoring;

namespace OpSync.Modules.Health.Rules;

/// <summary>Health rules for the database and the silos.</summary>
internal static class ClusterHealthRules
{
    /// <summary>Silos detect the same database outage a few seconds apart, and a busy silo may miss a few probes.</summary>
    private static readonly TimeSpan SuspicionGracePeriod = TimeSpan.FromSeconds(5);

    /// <summary>Default maximum of a gateway, for block reads and for its membership queries.</summary>
    private const int GatewayConnections = 11;

    /// <summary>Connections for the pooler's probe, a command and a backup.</summary>
    private const int SpareConnections = 4;

    public static IEnumerable<HealthFinding> Evaluate(ClusterSnapshot cluster)
    {
        SiloReport[] silos = cluster.Silos ?? [];
        if (cluster.IsPasswordRejected)
        {
            yield return DescribeRejectedPassword(cluster);
        }
        else if (cluster.IsDatabaseDown)
        {
            const string text = "The database is not responding. Safe and finalized heads, reorgs, catch-up and commands wait. "
                + "New nodes, including a replaced pod without a name, receive no blocks.";
            yield return new HealthFinding(Conditions.DatabaseUnavailable, text) { IsUrgent = true, GracePeriod = TimeSpan.Zero };
        }
        else if (Name(static s => s.State == SiloState.NoDatabase) is { } disconnected)
        {
            yield return new HealthFinding(Conditions.DatabaseUnavailable, $"{disconnected} cannot reach the database.")
            {
                GracePeriod = SuspicionGracePeriod,
            };
        }

        if (cluster.Pooler is { } pooler) yield return new HealthFinding(Conditions.PoolerExhausted, Describe(pooler, cluster));

        if (Name(static s => s.State is SiloState.Lost or SiloState.Unreachable) is { } lost)
        {
            yield return new HealthFinding(Conditions.SiloLost, $"{lost} stopped responding.")
            {
                GracePeriod = silos.Any(static s => s.State == SiloState.Lost) ? TimeSpan.Zero : SuspicionGracePeriod,
            };
        }

        if (Name(static s => s.RecentCrashes >= SiloReport.CrashLoopMin) is { } crashing)
        {
            string text = $"{crashing} crashed or stopped responding at least {SiloReport.CrashLoopMin} times in 30 minutes.";
            yield return new HealthFinding(Conditions.SiloCrashLoop, text) { GracePeriod = TimeSpan.Zero };
        }

        string? Name(Func<SiloReport, bool> isAffected) => silos.Where(isAffected).Select(static s => s.Name).ToArray() switch
        {
            [] => null,
            [var one] => $"Silo {one}",
            var several => $"Silos {Incidents.FormatNames(several)}",
        };
    }

    /// <summary>While open connections still work, the grace period covers the time between the steps of a rotation.</summary>
    private static HealthFinding DescribeRejectedPassword(ClusterSnapshot cluster)
    {
        string text = $"The database rejects OpSync's password, so every new connection to it fails. {cluster.PasswordCause}";
        HealthFinding finding = new(Conditions.DatabaseUnavailable, text.TrimEnd())
        {
            Advice = "Put the current password in the file that Passfile names; with the Helm chart, in the Secret's key "
                + "cluster.postgres.passwordKey. That needs no restart. Without such a file, correct the connection string "
                + "or PGPASSWORD, and restart OpSync.",
        };
        return cluster.IsDatabaseDown ? finding with { IsUrgent = true, GracePeriod = TimeSpan.Zero } : finding;
    }

    private static string Describe(ExhaustedPooler pooler, ClusterSnapshot cluster)
    {
        int silos = cluster.Silos?.Count(static s => s.State is not (SiloState.Stopped or SiloState.Lost)) ?? 1;
        int needed = (silos * pooler.PoolSize) + (cluster.Gateways * GatewayConnections) + SpareConnections;
        string parts = cluster.Silos is null ? "" : $": {pooler.PoolSize} per silo, {GatewayConnections} per gateway, "
            + $"and {SpareConnections} spare. A member that cannot start needs its share too";
        return $"The connection pooler of {pooler.Server} has no free connection, so writes and commands may wait. "
            + $"OpSync needs a pool of {needed}{parts}.";
    }
}
