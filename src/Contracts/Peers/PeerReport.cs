using System.Text.Json.Serialization;
using OpSync.Contracts.Ranges;

namespace OpSync.Contracts.Peers;

/// <summary>Status and statistics of a peer.</summary>
/// <remarks>Sent between grains and served as JSON, like <see cref="RangeReport"/>.</remarks>
[GenerateSerializer, Immutable, Alias("opsync.peer-report")]
public sealed record PeerReport
{
    /// <summary>Base58 peer id, or the name of an endpoint or an execution client.</summary>
    [Id(0)] public required string PeerId { get; init; }

    /// <summary>Known addresses.</summary>
    [Id(1), JsonRequired] public string[] Addresses { get; init; } = [];

    /// <summary>Chains it is used for.</summary>
    [Id(2), JsonRequired] public ulong[] Chains { get; init; } = [];

    /// <summary>True for a configured peer, which is never evicted and gets a cooldown instead of a ban.</summary>
    [Id(3), JsonRequired] public bool Configured { get; init; }

    /// <summary>Connected to the silo that owns the link.</summary>
    [Id(4), JsonRequired] public bool Connected { get; init; }

    /// <summary>Protected from bans by an operator.</summary>
    [Id(22), JsonRequired] public bool Protected { get; init; }

    /// <summary>Learned rate limit in requests per second.</summary>
    [Id(23), JsonRequired] public double Rate { get; init => field = Math.Round(value, 1); }

    /// <summary>Reason why the peer is disconnected, unusable or failing.</summary>
    [Id(5), JsonIgnore] public string Problem { get; init; } = "";

    /// <summary>
    /// True if blocked by an operator. <see cref="BannedUntil"/> is the expiry time; <see cref="DateTimeOffset.MaxValue"/> means
    /// indefinite.
    /// </summary>
    [Id(21), JsonIgnore] public bool Blocked { get; init; }

    /// <summary>
    /// One of <c>ok</c>, <c>resting</c> (in cooldown), <c>banned</c> and <c>blocked</c>, or a description of the problem.
    /// </summary>
    [JsonRequired]
    public string State
    {
        get
        {
            if (Blocked) return "blocked";
            if (BannedUntil is not null) return "banned";
            if (Problem.Length > 0) return Problem;
            return RestingUntil is not null ? "resting" : "ok";
        }

        init
        {
            Blocked = value == "blocked";
            Problem = value is "ok" or "resting" or "banned" or "blocked" ? "" : value;
        }
    }

    /// <summary>The suggested action for a data source whose requests fail. Otherwise absent.</summary>
    [Id(28), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] public string? Advice { get; init; }

    /// <summary>User agent.</summary>
    [Id(6), JsonRequired] public string Agent { get; init; } = "";

    /// <summary>Current score.</summary>
    [Id(7), JsonRequired] public double Score { get; init => field = Math.Round(value, 2); }

    /// <summary>End of its ban or block, or null.</summary>
    [Id(8), JsonRequired] public DateTimeOffset? BannedUntil { get; init; }

    /// <summary>End of its cooldown, or null. The peer receives no new requests until then.</summary>
    [Id(9), JsonRequired] public DateTimeOffset? RestingUntil { get; init; }

    /// <summary>Number of in-flight requests.</summary>
    [Id(10), JsonRequired] public int InFlight { get; init; }

    /// <summary>Requests since the first activation.</summary>
    [Id(11), JsonRequired] public long Requests { get; init; }

    /// <summary>Number of good responses.</summary>
    [Id(12), JsonRequired] public long Ok { get; init; }

    /// <summary>Number of "not found" responses.</summary>
    [Id(13), JsonRequired] public long NotFound { get; init; }

    /// <summary>Number of rate-limited requests.</summary>
    [Id(14), JsonRequired] public long RateLimited { get; init; }

    /// <summary>Number of requests that timed out.</summary>
    [Id(15), JsonRequired] public long Timeouts { get; init; }

    /// <summary>Errors and resets.</summary>
    [Id(16), JsonRequired] public long Failed { get; init; }

    /// <summary>Number of malformed responses.</summary>
    [Id(17), JsonRequired] public long Malformed { get; init; }

    /// <summary>Blocks proven wrong.</summary>
    [Id(18), JsonRequired] public long Rejected { get; init; }

    /// <summary>Payload bytes received.</summary>
    [Id(19), JsonRequired] public long Bytes { get; init; }

    /// <summary>Current limit on in-flight requests.</summary>
    [Id(24), JsonIgnore] public int InFlightMax { get; init; }

    /// <summary>The ranges of <see cref="RangeIds"/>.</summary>
    [Id(25), JsonIgnore] public PeerWork[] Ranges { get; init; } = [];

    /// <summary>Ids of the ranges that sent it requests within the last few seconds, at most 16.</summary>
    [JsonRequired, JsonPropertyName("ranges")]
    public string[] RangeIds
    {
        get => [.. Ranges.Select(static r => RangeName.Format(r.ChainId, r.RangeId))];
        init => Ranges = [.. value.Select(
            static id => RangeName.TryParse(id, out ulong chain, out string? range) ? new PeerWork(chain, range) : default)];
    }

    /// <summary>Latest changes of the score, newest first.</summary>
    [Id(20), JsonRequired]
    public PeerLedgerEntry[] Ledger
    {
        get;
        init => field = [.. value.Select(static e => e with { Amount = Math.Round(e.Amount, 2) })];
    } = [];

    /// <summary>True if the peer is known only through discovery.</summary>
    [Id(26), JsonIgnore] public bool Found { get; init; }

    /// <summary>True if the peer gossips new blocks but serves no old ones, like op-node from v1.20.</summary>
    [Id(27), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] public bool GossipOnly { get; init; }

    /// <summary>The silo that runs the peer's grain. Absent outside a cluster.</summary>
    [Id(50), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] public string? Silo { get; init; }
}

/// <summary>One score change.</summary>
/// <param name="Amount">Amount added to the score at that time.</param>
[GenerateSerializer, Immutable, Alias("opsync.ledger-entry")]
public sealed record PeerLedgerEntry(
    [property: Id(0)] DateTimeOffset When,
    [property: Id(1)] string Reason,
    [property: Id(2)] double Amount);

/// <summary>A range that a peer is serving.</summary>
/// <param name="RangeId">Range id within the chain.</param>
[GenerateSerializer, Immutable, Alias("opsync.peer-work")]
public readonly record struct PeerWork([property: Id(0)] ulong ChainId, [property: Id(1)] string RangeId);
