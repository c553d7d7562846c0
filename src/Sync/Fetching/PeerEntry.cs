namespace OpSync.Sync.Fetching;

/// <summary>The state that one sync tracks for one peer.</summary>
internal struct PeerEntry
{
    public PeerKey Key;
    public int InFlightMax;
    public int InFlight;

    /// <summary>True if the peer has a free request slot.</summary>
    public readonly bool HasFreeSlot => InFlight < InFlightMax;

    /// <summary>Bytes expected from its in-flight requests.</summary>
    public long InFlightBytes;

    /// <summary>Estimate of the heights that the peer lacks.</summary>
    public MissingRangeEstimator MissingRange;

    /// <summary>Number of "not found" responses since the peer last served a block.</summary>
    public int NotFoundStreak;
    public TimeSpan CooldownUntil;
    public RefusalReason CooldownReason;
    public bool IsPresent;
    public bool IsUnsupported;
    public TimeSpan UnsupportedUntil;
    public int Order;
    public long LeftAt;

    /// <summary>
    /// After a conflicting block, this sync excludes the peer until this time, regardless of the peer's own policy.
    /// </summary>
    public TimeSpan PenalizedUntil;

    /// <summary>
    /// The peer is suspended until this time, because it sent a block that violates the chain rules. Either the peer or the rules
    /// are wrong.
    /// </summary>
    public TimeSpan SuspendedUntil;

    /// <summary>The silo that last accepted a request for the peer; null before that, and outside a cluster.</summary>
    public SiloLoad? Silo;

    /// <summary>The peer's network origin.</summary>
    public PeerOrigin Origin;

    /// <summary>The peer's precedence in peer selection.</summary>
    public PeerPreference Preference;

    /// <summary>True if the peer can serve consecutive blocks in one response.</summary>
    public bool ServesRuns;

    /// <summary>Number of times that the peer's penalties were cleared.</summary>
    public long Pardons;

    /// <summary>Model of the peer's response time.</summary>
    public ResponseTimeModel Replies;

    /// <summary>
    /// How far its slowest in-flight request has exceeded the expected time, as of the last <see cref="PeerTable.Refresh"/>.
    /// </summary>
    public TimeSpan Overdue;

    /// <summary>When the peer last sent any response.</summary>
    public TimeSpan LastResponseAt;

    /// <summary>Fraction of recent requests that returned a block. Starts at 1.</summary>
    public double Yield;

    /// <summary>Number of blocks served.</summary>
    public long Blocks;

    /// <summary>Number of responses that were no valid block.</summary>
    public long Malformed;

    /// <summary>Bytes of those blocks.</summary>
    public long Bytes;

    /// <summary>Blocks that arrived after their request was closed. They count only toward the peer's reported share.</summary>
    public long LateBlocks;

    /// <summary>Bytes of those blocks.</summary>
    public long LateBytes;

    /// <summary>Creates the entry for a new peer.</summary>
    /// <param name="order">Breaks ties between otherwise equal peers.</param>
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
