using OpSync.Contracts.Monitoring;
using OpSync.Modules.Health.Tracking;

namespace OpSync.Modules.Health.Monitoring;

/// <summary>Provides this silo's view of the database and of all silos. Absent in a deployment without PostgreSQL.</summary>
internal interface IClusterStatus
{
    /// <summary>Returns the current view from memory.</summary>
    ClusterSnapshot GetSnapshot();
}

/// <summary>One silo's view of the database and of all silos.</summary>
/// <param name="IsDatabaseDown">True if no silo is known to reach the database.</param>
/// <param name="Silos">The silos, by name; null for a single instance.</param>
internal sealed record ClusterSnapshot(bool IsDatabaseDown = false, SiloReport[]? Silos = null)
{
    /// <summary>The connection pooler, while it has no free connection; otherwise null.</summary>
    public ExhaustedPooler? Pooler { get; init; }

    /// <summary>True if the database rejects this silo's password. Connections that are already open may still work.</summary>
    public bool IsPasswordRejected { get; init; }

    /// <summary>A sentence about a flaw in the rejected password's file, or null.</summary>
    public string? PasswordCause { get; init; }

    /// <summary>The ended outages of the database and of all silos, according to the probes and the membership table.</summary>
    public IReadOnlyList<PastOutage> PastOutages { get; init; } = [];

    /// <summary>Number of gateways that report to the health monitor.</summary>
    public int Gateways { get; init; }

    /// <summary>True if some grain calls are expected to hang.</summary>
    public bool IsImpaired =>
        IsDatabaseDown || (Silos ?? []).Any(static s => s.State is SiloState.Unreachable or SiloState.NoDatabase);

    /// <summary>True if the database and all silos are in the same state in both views.</summary>
    public bool HasSameStates(ClusterSnapshot other) => IsDatabaseDown == other.IsDatabaseDown
        && (Silos ?? []).Select(static s => s.State).SequenceEqual((other.Silos ?? []).Select(static s => s.State));
}

/// <param name="Server">The database's address, which is the pooler's.</param>
/// <param name="PoolSize">Maximum connections of each silo.</param>
internal sealed record ExhaustedPooler(string Server, int PoolSize);
