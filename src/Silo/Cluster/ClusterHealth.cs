using OpSync.Contracts.Monitoring;

namespace OpSync.Silo.Cluster;

/// <summary>One silo's conclusions from its probes of the store and of the other silos. Orleans decides membership.</summary>
internal sealed record ClusterHealth
{
    /// <summary>Consecutive failed probes after which a silo counts as lost.</summary>
    public const int MissesMax = 3;

    /// <summary>Consecutive rounds without any response after which the store counts as lost.</summary>
    public const int StoreMissesMax = 2;

    /// <summary>
    /// Consecutive rounds in which another silo must have the store while this one does not. Silos notice the start and the end
    /// of a database outage at slightly different times, which must not move grains.
    /// </summary>
    public const int ConfirmationsMin = 4;

    /// <summary>Rounds for which isolation outlasts its cause. A reconnected silo may yet learn of its eviction.</summary>
    public const int ReconnectRounds = 3;

    /// <summary>Rounds after a database outage in which Orleans may still back off from the membership table.</summary>
    public const int RecoveryRoundsMax = 300;

    /// <summary>The other active silos.</summary>
    public IReadOnlyList<SiloObservation> Others { get; private init; } = [];

    public bool HasStore => StoreMisses < StoreMissesMax;

    public bool HasMissedStoreProbe => StoreMisses > 0;

    /// <summary>True if the latest round found this silo or another one unreachable or without the store.</summary>
    public bool HasMissedProbe => HasMissedStoreProbe || Others.Any(static s => s.State != SiloState.Active);

    /// <summary>True if no responding silo has the store.</summary>
    public bool IsDatabaseDown =>
        !HasStore && !Others.Any(static s => s is { Responds: true, Report.HasMissedStoreProbe: false });

    /// <summary>True if other silos may have evicted this one without its knowledge.</summary>
    public bool IsIsolated => IsolationRounds > 0;

    /// <summary>True if this silo has lost the store and another has not.</summary>
    public bool MustEvacuate => Confirmations >= ConfirmationsMin;

    private int RecoveryRounds { get; init; }

    private long StoreMisses { get; init; }

    private long Confirmations { get; init; }

    private int IsolationRounds { get; init; }

    public SiloObservation? Find(SiloAddress silo) => Others.FirstOrDefault(s => s.Address.Equals(silo));

    /// <summary>True if the membership table is readable, and may have changes that no silo announces to this one.</summary>
    /// <param name="version">The version of the table that this silo has seen.</param>
    public bool MustReadMembership(long version) => !HasMissedStoreProbe
        && (RecoveryRounds > 0 || Others.Any(s => s.State == SiloState.Unreachable || s.Report?.MembershipVersion > version));

    /// <summary>True if a vote may be from a database outage, and the silo has responded to one of the last 2 probes.</summary>
    public bool IsVoteStale(SiloAddress suspect) => RecoveryRounds > 0 && Find(suspect) is { Responds: true, Misses: <= 1 };

    /// <summary>True if this silo cannot read the membership table, and a newer one on another silo no longer lists it.</summary>
    /// <param name="activeIn">A version of the table in which this silo is active.</param>
    public bool WasEvicted(SiloAddress self, long activeIn) => HasMissedStoreProbe && Others.Any(
        s => s.Report is { } report && report.MembershipVersion > activeIn && !report.Members.Contains(self.ToParsableString()));

    /// <summary>Returns the state after a round of probes.</summary>
    public ClusterHealth After(bool hasStoreResponded, IReadOnlyList<SiloObservation> others)
    {
        ClusterHealth next = new() { Others = others, StoreMisses = hasStoreResponded ? 0 : StoreMisses + 1 };
        bool isConfirmed = !next.HasStore && others.Any(static s => s.IsHealthy);
        bool isCutOff = !next.HasStore && others.Count > 0 && others.All(static s => s.Responds != true);
        return next with
        {
            Confirmations = isConfirmed ? Confirmations + 1 : 0,
            RecoveryRounds = hasStoreResponded ? Math.Max(0, RecoveryRounds - 1) : RecoveryRoundsMax,
            IsolationRounds = isCutOff ? ReconnectRounds + 1 : Math.Max(0, IsolationRounds - 1),
        };
    }
}
