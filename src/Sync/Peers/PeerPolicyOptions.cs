namespace OpSync.Sync.Peers;

/// <summary>Limits and sanctions for one peer.</summary>
public sealed record PeerPolicyOptions
{
    /// <summary>Initial requests per second, above 0. An op-node server allows each client 4 (op-node p2p/sync.go).</summary>
    public double Rate { get; init; } = 4;

    /// <summary>Whether the rate adapts to the server's limit. If false, it stays at <see cref="Rate"/>.</summary>
    public bool LearnsRate { get; init; } = true;

    /// <summary>
    /// True for an execution client or an RPC endpoint. It takes calls in batches, and they all share one
    /// <see cref="ExecutionRateController"/>.
    /// </summary>
    public bool IsExecution { get; init; }

    /// <summary>
    /// True for an RPC endpoint or a node of the fleet. It rejects excess calls immediately, whereas an op-node delays them.
    /// </summary>
    public bool IsRpc { get; init; }

    /// <summary>True if the operator has set the <see cref="Rate"/> of an RPC endpoint.</summary>
    public bool IsRateConfigured { get; init; }

    /// <summary>
    /// Maximum learned rate for another OpSync instance, which may allow more than op-node. Applies only if rate learning is
    /// enabled.
    /// </summary>
    public const double LearnedRateMax = 1_000;

    /// <summary>Burst size in requests. An op-node server allows 15.</summary>
    public int Burst { get; init; } = 15;

    /// <summary>Maximum number of in-flight requests across all ranges, at least 1.</summary>
    public int InFlightMax { get; init; } = 16;

    /// <summary>
    /// Another OpSync instance may have more than <see cref="InFlightMax"/> requests in flight, up to this expected size of their
    /// blocks (<see cref="ByteWindow"/>). 0 disables that.
    /// </summary>
    public int InFlightBytesMax { get; init; }

    /// <summary>
    /// Initial in-flight limit for a new peer, at least 1. A malicious peer can send this many invalid responses before the first
    /// is detected, so it should not exceed <see cref="RejectedPayloadsPerBan"/>.
    /// </summary>
    public int InFlightStart { get; init; } = 3;

    /// <summary>
    /// A request whose outcome is never reported frees its slot after this time, which is longer than any request deadline.
    /// </summary>
    public static readonly TimeSpan InFlightTimeout = TimeSpan.FromMinutes(2);

    /// <summary>True if the operator configured this peer. It then gets a cooldown instead of a ban.</summary>
    public bool Configured { get; init; }

    /// <summary>Cooldown after proven misbehavior.</summary>
    public static readonly TimeSpan MisbehaviorCooldown = TimeSpan.FromMinutes(10);

    /// <summary>A peer is banned after this many offenses within about one <see cref="MisbehaviorHalfLife"/>.</summary>
    public int RejectedPayloadsPerBan { get; init; } = 3;

    /// <summary>A peer is banned if its score falls below this value.</summary>
    public double BanScore { get; init; } = -100;

    /// <summary>Length of the first ban; each further one is twice as long.</summary>
    public static readonly TimeSpan BanFirst = TimeSpan.FromHours(1);

    /// <summary>Longest ban, however often it is repeated.</summary>
    public static readonly TimeSpan BanMax = TimeSpan.FromHours(24);

    /// <summary>The ban history expires this long after the last ban ended.</summary>
    public static readonly TimeSpan BanHistoryRetention = TimeSpan.FromDays(7);

    /// <summary>Half-life of a misbehavior penalty.</summary>
    public static readonly TimeSpan MisbehaviorHalfLife = TimeSpan.FromHours(6);

    /// <summary>Half-life of all other score components.</summary>
    public static readonly TimeSpan OtherHalfLife = TimeSpan.FromMinutes(2);

    /// <summary>Cooldown after the first timeout. It doubles with each consecutive timeout.</summary>
    public static readonly TimeSpan TimeoutCooldownFirst = TimeSpan.FromSeconds(1);

    /// <summary>Maximum cooldown after timeouts.</summary>
    public static readonly TimeSpan TimeoutCooldownMax = TimeSpan.FromSeconds(30);

    /// <summary>
    /// Returns the policy for execution clients, which have no rate limit and serve up to 128 blocks per response.
    /// </summary>
    public PeerPolicyOptions ForExecutionClients() =>
        this with { IsExecution = true, Rate = 20_000, LearnsRate = false, Burst = 512, InFlightMax = 512, InFlightStart = 16 };

    /// <summary>Checks the bounds.</summary>
    /// <exception cref="ArgumentOutOfRangeException">A value out of bounds.</exception>
    public void Validate()
    {
        if (Rate <= 0 || !double.IsFinite(Rate))
            throw new ArgumentOutOfRangeException(nameof(Rate), Rate, "Must be positive and finite.");
        ArgumentOutOfRangeException.ThrowIfLessThan(Burst, 1, nameof(Burst));
        ArgumentOutOfRangeException.ThrowIfLessThan(InFlightMax, 1, nameof(InFlightMax));
        ArgumentOutOfRangeException.ThrowIfNegative(InFlightBytesMax, nameof(InFlightBytesMax));
        ArgumentOutOfRangeException.ThrowIfLessThan(InFlightStart, 1, nameof(InFlightStart));
        ArgumentOutOfRangeException.ThrowIfLessThan(RejectedPayloadsPerBan, 1, nameof(RejectedPayloadsPerBan));
    }
}
