namespace OpSync.Sync.Nodes.Pair;

/// <summary>Determines whether a client's other driver is the other instance of the HA pair or the client's op-node.</summary>
/// <remarks>The conclusion outlasts that instance's reports, because it is needed when the instance has failed.</remarks>
internal sealed class PairDriverTracker
{
    /// <summary>Time within which a change of the other instance's role is normally known here.</summary>
    public static readonly TimeSpan ReportDelay = TimeSpan.FromSeconds(3);

    private Instant? _bothStandbySince;

    /// <summary>True once a role has been reported, which happens only in a pair.</summary>
    public bool IsPaired { get; private set; }

    public PairRole Role { get; private set; }

    /// <summary>True for the other instance, false for the op-node; null if unknown, or while this instance drives.</summary>
    public bool? IsPairDriving { get; private set; }

    /// <summary>The open failover from the op-node to the other instance, which continues when this one takes over.</summary>
    public Failover? OpenFailover { get; private set; }

    /// <returns>True if the other instance has just handed the client over.</returns>
    public bool Update(PairRole role, Failover? openFailover)
    {
        bool isHandover = role == PairRole.Stopped && Role is PairRole.Driving or PairRole.Unknown && IsPairDriving == true;
        IsPaired = true;
        Role = role;
        if (role != PairRole.Standby) _bothStandbySince = null;
        if (role == PairRole.Driving)
        {
            IsPairDriving = true;
            OpenFailover = openFailover;
        }

        return isHandover;
    }

    /// <summary>Records that the client advanced while this instance was on standby.</summary>
    public void OnAdvancedOnStandby(Instant now)
    {
        if (Role is not (PairRole.Standby or PairRole.Stopped)) return;
        _bothStandbySince ??= now;
        if (Role == PairRole.Standby && now - _bothStandbySince < ReportDelay) return;
        IsPairDriving = false;
        OpenFailover = null;
    }

    /// <summary>Records that this instance drives the client.</summary>
    public void OnActive()
    {
        IsPairDriving = null;
        OpenFailover = null;
        _bothStandbySince = null;
    }
}
