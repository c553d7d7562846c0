namespace OpSync.Sync.Fetching;

/// <summary>One peer as one sync sees it.</summary>
internal struct PeerEntry
{
    public PeerKey Key;
    public int InFlightMax;
    public int InFlight;

    /// <summary>True if it may get another request.</summary>
    public readonly bool HasFreeSlot => InFlight < InFlightMax;

    /// <summary>Bytes expected of its open requests.</summary>
    public long InFlightBytes;

    /// <summary>What it seems to lack.</summary>
    public MissingRangeEstimator MissingRange;

    /// <summary>Heights that it said it lacks since the last one that it gave.</summary>
    public int NotFoundStreak;
    public TimeSpan CooldownUntil;
    public RefusalReason CooldownReason;
    public bool IsPresent;
    public bool IsUnsupported;
    public TimeSpan UnsupportedUntil;
    public int Order;
    public long LeftAt;

    /// <summary>A proven lie keeps it away until then, whatever its own policy says.</summary>
    public TimeSpan PenalizedUntil;

    /// <summary>Put aside until then: it sent a block that does not fit the rules of the chain, and either the peer or the rules
    /// are wrong.</summary>
    public TimeSpan SuspendedUntil;

    /// <summary>Where it comes from.</summary>
    public PeerOrigin Origin;

    /// <summary>When it is asked, compared with the others.</summary>
    public PeerPreference Preference;

    /// <summary>True if one answer of it can bring consecutive blocks.</summary>
    public bool ServesRuns;

    /// <summary>How often its lies were forgiven.</summary>
    public long Pardons;

    /// <summary>How long its answers take.</summary>
    public ResponseTimeModel Replies;

    /// <summary>How much longer than expected its slowest open request takes already, as of the last
    /// <see cref="PeerTable.Refresh"/>.</summary>
    public TimeSpan Overdue;

    /// <summary>When an answer of any kind came from it last.</summary>
    public TimeSpan LastResponseAt;

    /// <summary>Of its last requests, the share that brought a block. 1 to begin with.</summary>
    public double Yield;

    /// <summary>Blocks it gave.</summary>
    public long Blocks;

    /// <summary>Bytes of those blocks.</summary>
    public long Bytes;

    /// <summary>A peer of which nothing is known.</summary>
    /// <param name="order">Decides among peers that are equal otherwise.</param>
    public static PeerEntry New(AvailablePeer offer, int order) => new()
    {
        Key = offer.Peer,
        Order = order,
        CooldownUntil = TimeSpan.MinValue,
        PenalizedUntil = TimeSpan.MinValue,
        SuspendedUntil = TimeSpan.MinValue,
        LastResponseAt = TimeSpan.MinValue,
        Pardons = offer.Pardons,
        Yield = 1,
    };
}
