namespace OpSync.Sync.Peers;

/// <summary>A peer's score and status, for display and for the API.</summary>
public sealed record PeerSnapshot
{
    /// <summary>The current decayed score: 0.5 per good response (up to 10), -1 per error (up to 9), -20 per offense.</summary>
    public required double Score { get; init; }

    /// <summary>Decayed count of timeouts and failed responses, at most 9.</summary>
    public required double Errors { get; init; }

    /// <summary>End of the ban or of the operator's block, whichever is later; <see cref="DateTimeOffset.MaxValue"/> for a block
    /// without end; or null.</summary>
    public required DateTimeOffset? BannedUntil { get; init; }

    /// <summary>End of the cooldown, or null.</summary>
    public required DateTimeOffset? CooldownUntil { get; init; }

    /// <summary>Whether an operator blocked it.</summary>
    public required bool Blocked { get; init; }

    /// <summary>Whether an operator protects it from bans.</summary>
    public required bool Protected { get; init; }

    /// <summary>Bans so far.</summary>
    public required int Bans { get; init; }

    /// <summary>Requests granted and not reported yet.</summary>
    public required int InFlight { get; init; }

    /// <summary>The current limit on in-flight requests.</summary>
    public required int InFlightLimit { get; init; }

    /// <summary>The current rate limit in requests per second.</summary>
    public required double Rate { get; init; }

    /// <summary>An RPC endpoint's configured or learned limit in calls per second; null if it has none.</summary>
    public double? Limit { get; init; }

    /// <summary>Timeout for the next response.</summary>
    public required ReplyTimeout Timeout { get; init; }

    /// <summary>Total number of requests granted for this peer.</summary>
    public required long Requests { get; init; }

    /// <summary>Total payload bytes received from this peer.</summary>
    public required long Bytes { get; init; }

    /// <summary>Moving average (weight 1/8) of the time for a good response; null until the first one since startup.</summary>
    public required TimeSpan? ReplyTime { get; init; }

    /// <summary>How often each outcome was reported or proven.</summary>
    public required IReadOnlyDictionary<FetchOutcome, long> Outcomes { get; init; }

    /// <summary>The ledger, newest first.</summary>
    public required IReadOnlyList<LedgerEntry> Ledger { get; init; }

    /// <summary>
    /// The offense that caused the cooldown or ban, as a phrase that follows the peer's name; empty if there is none.
    /// </summary>
    public string Offense { get; init; } = "";

    /// <summary>Number of times that the peer's penalties were cleared, by an operator or by a change of chain rules.</summary>
    public long Pardons { get; init; }

    /// <summary>How often an outcome was reported or proven.</summary>
    public long Count(FetchOutcome outcome) => Outcomes.GetValueOrDefault(outcome);
}
