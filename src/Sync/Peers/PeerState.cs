namespace OpSync.Sync.Peers;

/// <summary>The persisted state of a peer's policy. Plain data, serialized as JSON.</summary>
public sealed record PeerState
{
    /// <summary>The current and only format version.</summary>
    public const int CurrentVersion = 1;

    public int Version { get; init; } = CurrentVersion;

    /// <summary>Wall-clock time at which the counters had these values.</summary>
    public DateTimeOffset UpdatedAt { get; init; }

    /// <summary>Decayed count of good responses.</summary>
    public double Valid { get; init; }

    /// <summary>Decayed count of timeouts and failed responses.</summary>
    public double Errors { get; init; }

    /// <summary>Decayed count of proven offenses (rejected payloads).</summary>
    public double Lies { get; init; }

    /// <summary>End of the misbehavior cooldown, or null.</summary>
    public DateTimeOffset? RestingUntil { get; init; }

    /// <summary>End of the ban, or null.</summary>
    public DateTimeOffset? BannedUntil { get; init; }

    /// <summary>End of an operator's block, <see cref="DateTimeOffset.MaxValue"/> for one without end, or null.</summary>
    public DateTimeOffset? BlockedUntil { get; init; }

    /// <summary>An operator protects it from bans.</summary>
    public bool Protected { get; init; }

    /// <summary>Number of bans so far. Until the history expires, each ban is twice as long as the previous one.</summary>
    public int Bans { get; init; }

    /// <summary>End of the last ban, after which <see cref="PeerPolicyOptions.BanHistoryRetention"/> runs; or null.</summary>
    public DateTimeOffset? LastBanEnd { get; init; }

    /// <summary>The learned rate in requests per second; null if none was learned.</summary>
    public double? Rate { get; init; }

    /// <summary>Tokens left in the bucket, negative in debt; null if unknown.</summary>
    public double? Tokens { get; init; }

    public long Requests { get; init; }

    /// <summary>Payload bytes received.</summary>
    public long Bytes { get; init; }

    /// <summary>How often each outcome was reported or proven.</summary>
    public IReadOnlyDictionary<FetchOutcome, long> Outcomes { get; init; } = new Dictionary<FetchOutcome, long>();

    /// <summary>The ledger, oldest first.</summary>
    public IReadOnlyList<LedgerEntry> Ledger { get; init; } = [];

    /// <summary>Pending penalties, oldest first. Like the rules, null in documents written by older versions.</summary>
    public IReadOnlyList<PendingPenalty>? Held { get; init; }

    /// <summary>For each chain, the rules under which the peer's responses were validated.</summary>
    public IReadOnlyList<ChainRulesPenalties>? Rules { get; init; }

    /// <summary>The misbehavior that caused the cooldown or ban; null if unknown.</summary>
    public ProvenMisbehavior? Lie { get; init; }

    /// <summary>Number of times that the peer's penalties were cleared.</summary>
    public long Pardons { get; init; }
}
