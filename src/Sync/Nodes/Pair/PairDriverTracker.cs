namespace OpSync.Sync.Nodes.Pair;

/// <summary>Determines whether a client's other driver is the other instance of the HA pair or the client's op-node.</summary>
/// <remarks>The conclusion outlasts that instance's reports, because it is needed when the instance has failed.</remarks>
internal sealed class PairDriverTracker
{
    /// <summary>Time within which a change of the other instance's role is normally known here.</summary>
    public static readonly TimeSpan ReportDelay = TimeSpan.FromSeconds(3);

    /// <summary>Probes normally make one of two driving instances yield within this time.</summary>
    public static readonly TimeSpan OverlapMax = TimeSpan.FromSeconds(10);

    /// <summary>An instance notices that it was replaced in its next poll, which a hung store or a slow client delays.</summary>
    /// <remarks>Meanwhile, neither instance sends safe and finalized heads, which must reach the client within 30 s.</remarks>
    private static readonly TimeSpan OverlapAfterTakeoverMax = TimeSpan.FromSeconds(20);

    private Instant? _bothStandbySince;
    private Instant? _drivingSince;
    private Instant? _overlapDeadline;

    /// <summary>True once a role has been reported, which happens only in a pair.</summary>
    public bool IsPaired { get; private set; }

    public PairRole Role { get; private set; }

    /// <summary>True for the other instance, false for the op-node; null if unknown, or while this instance drives.</summary>
    public bool? IsPairDriving { get; private set; }

    /// <summary>The open failover from the op-node to the other instance, which continues when this one takes over.</summary>
    public Failover? OpenFailover { get; private set; }

    /// <summary>On standby, true if the instances have yielded to each other, so that no driver has failed.</summary>
    public bool HaveBothYielded => Role == PairRole.Standby && IsPairDriving == true && OpenFailover is null;

    /// <returns>True if the other instance has just handed the client over.</returns>
    public bool Update(PairRole role, Failover? openFailover, Instant now)
    {
        bool isHandover = role == PairRole.Stopped && Role is PairRole.Driving or PairRole.Unknown && IsPairDriving == true;
        IsPaired = true;
        Role = role;
        _drivingSince = role == PairRole.Driving ? _drivingSince ?? now : null;
        if (role != PairRole.Standby) _bothStandbySince = null;
        if (role != PairRole.Driving) _overlapDeadline = null;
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

    /// <summary>Records that this instance begins to drive, because the client has stalled.</summary>
    /// <remarks>If the other instance has only just begun too, the stall does not show that it lacks new blocks.</remarks>
    public void OnTakeover(Instant now) =>
        _overlapDeadline = now - _drivingSince > OverlapMax ? now + OverlapAfterTakeoverMax : null;

    /// <summary>Records that both instances drive the client, and returns true if that has lasted too long.</summary>
    public bool OnOverlap(Instant now)
    {
        _overlapDeadline ??= now + OverlapMax;
        return now >= _overlapDeadline;
    }

    /// <summary>Records that this instance drives the client.</summary>
    public void OnActive()
    {
        IsPairDriving = null;
        OpenFailover = null;
        _bothStandbySince = null;
    }
}
