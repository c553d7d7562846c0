namespace OpSync.Sync.Peers;

/// <summary>What a peer's policy remembers over a restart. Plain data for JSON.</summary>
public sealed record PeerState
{
    /// <summary>The only version there is.</summary>
    public const int CurrentVersion = 1;

    public int Version { get; init; } = CurrentVersion;

    /// <summary>Wall time at which the counters had these values.</summary>
    public DateTimeOffset UpdatedAt { get; init; }

    /// <summary>Decayed count of good answers.</summary>
    public double Valid { get; init; }

    /// <summary>Decayed count of timeouts and failed answers.</summary>
    public double Errors { get; init; }

    /// <summary>Decayed count of lies.</summary>
    public double Lies { get; init; }

    /// <summary>End of the rest after a lie, or null.</summary>
    public DateTimeOffset? RestingUntil { get; init; }

    /// <summary>End of the ban, or null.</summary>
    public DateTimeOffset? BannedUntil { get; init; }

    /// <summary>End of an operator's block, <see cref="DateTimeOffset.MaxValue"/> for one without end, or null.</summary>
    public DateTimeOffset? BlockedUntil { get; init; }

    /// <summary>An operator protects it from bans.</summary>
    public bool Protected { get; init; }

    /// <summary>Bans so far. While they are remembered, the next one is twice as long as the last.</summary>
    public int Bans { get; init; }

    /// <summary>End of the last ban, after which <see cref="PeerPolicyOptions.BanHistoryRetention"/> runs; or null.</summary>
    public DateTimeOffset? LastBanEnd { get; init; }

    /// <summary>Requests per second that it was found to grant; null if that was not learned.</summary>
    public double? Rate { get; init; }

    /// <summary>Requests of its burst that were left, below 0 in debt; null if unknown.</summary>
    public double? Tokens { get; init; }

    public long Requests { get; init; }

    /// <summary>Payload bytes received.</summary>
    public long Bytes { get; init; }

    /// <summary>How often each outcome was reported or proven.</summary>
    public IReadOnlyDictionary<FetchOutcome, long> Outcomes { get; init; } = new Dictionary<FetchOutcome, long>();

    /// <summary>The ledger, oldest first.</summary>
    public IReadOnlyList<LedgerEntry> Ledger { get; init; } = [];

    /// <summary>Charges held back, oldest first. Null in what was written before there were any, as are the rules.</summary>
    public IReadOnlyList<PendingPenalty>? Held { get; init; }

    /// <summary>The rules by which it was judged, chain by chain.</summary>
    public IReadOnlyList<ChainRulesPenalties>? Rules { get; init; }

    /// <summary>What its rest or its ban is for; null if that is not known.</summary>
    public ProvenMisbehavior? Lie { get; init; }

    /// <summary>How often its lies were forgiven.</summary>
    public long Pardons { get; init; }
}
