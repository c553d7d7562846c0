namespace OpSync.Sync.Peers;

/// <summary>Limits and reactions towards one peer.</summary>
public sealed record PeerPolicyOptions
{
    /// <summary>Requests per second to begin with, above 0. 4 is what an op-node server grants each asker (op-node
    /// p2p/sync.go).</summary>
    public double Rate { get; init; } = 4;

    /// <summary>Whether the rate follows what the server grants. False keeps it at <see cref="Rate"/>, whatever the answers
    /// say.</summary>
    public bool LearnsRate { get; init; } = true;

    /// <summary>Whether the server says at once that it is asked too much. An op-node does not: it lets requests wait. Who calls
    /// such a server finds its limit (<see cref="EndpointRateController"/>), and tells it by <see cref="PeerPolicy.SetLimit"/>.</summary>
    public bool SaysLimits { get; init; }

    /// <summary>Highest rate to try with a peer that may grant more than op-node does: another OpSync. Only where the rate is
    /// learned.</summary>
    public const double LearnedRateMax = 1_000;

    /// <summary>Requests at once after a pause. 15 is what an op-node server grants.</summary>
    public int Burst { get; init; } = 15;

    /// <summary>Requests open at a time, over all ranges, 1 or more.</summary>
    public int InFlightMax { get; init; } = 16;

    /// <summary>Requests open at a time with a peer that has shown nothing yet, 1 or more. A liar gives that many bad answers
    /// before its first one is known: no more than <see cref="BanLies"/>.</summary>
    public int InFlightStart { get; init; } = 3;

    /// <summary>If the end of a request is never reported, its slot is free again after this time. Longer than any deadline of a
    /// request.</summary>
    public static readonly TimeSpan InFlightTimeout = TimeSpan.FromMinutes(2);

    /// <summary>The operator named this peer: it rests where others are banned.</summary>
    public bool Configured { get; init; }

    /// <summary>No new work for this long after a lie.</summary>
    public static readonly TimeSpan MisbehaviorCooldown = TimeSpan.FromMinutes(10);

    /// <summary>This many lies within about one <see cref="MisbehaviorHalfLife"/> ban a peer.</summary>
    public int BanLies { get; init; } = 3;

    /// <summary>A score below this bans.</summary>
    public double BanScore { get; init; } = -100;

    /// <summary>Length of the first ban; each further one is twice as long.</summary>
    public static readonly TimeSpan BanFirst = TimeSpan.FromHours(1);

    /// <summary>Longest ban, however often it is repeated.</summary>
    public static readonly TimeSpan BanMax = TimeSpan.FromHours(24);

    /// <summary>Earlier bans are forgotten this long after the last one ended.</summary>
    public static readonly TimeSpan BanHistoryRetention = TimeSpan.FromDays(7);

    /// <summary>Half of a lie's weight is gone after this time.</summary>
    public static readonly TimeSpan MisbehaviorHalfLife = TimeSpan.FromHours(6);

    /// <summary>Half of any other weight is gone after this time.</summary>
    public static readonly TimeSpan OtherHalfLife = TimeSpan.FromMinutes(2);

    /// <summary>Rest after a first timeout; doubles with each that follows without an answer between.</summary>
    public static readonly TimeSpan TimeoutCooldownFirst = TimeSpan.FromSeconds(1);

    /// <summary>Longest rest after timeouts.</summary>
    public static readonly TimeSpan TimeoutCooldownMax = TimeSpan.FromSeconds(30);

    /// <summary>The policy for execution clients. They limit nobody, and give up to 128 blocks at once.</summary>
    public PeerPolicyOptions ForExecutionClients() =>
        this with { Rate = 20_000, LearnsRate = false, Burst = 512, InFlightMax = 512, InFlightStart = 32 };

    /// <summary>Checks the bounds.</summary>
    /// <exception cref="ArgumentOutOfRangeException">A value out of bounds.</exception>
    public void Validate()
    {
        if (!(Rate > 0) || !double.IsFinite(Rate)) throw new ArgumentOutOfRangeException(nameof(Rate), Rate, "Above 0 and finite.");
        ArgumentOutOfRangeException.ThrowIfLessThan(Burst, 1, nameof(Burst));
        ArgumentOutOfRangeException.ThrowIfLessThan(InFlightMax, 1, nameof(InFlightMax));
        ArgumentOutOfRangeException.ThrowIfLessThan(InFlightStart, 1, nameof(InFlightStart));
        ArgumentOutOfRangeException.ThrowIfLessThan(BanLies, 1, nameof(BanLies));
    }
}
