namespace OpSync.Sync.Fetching;

/// <summary>How long nothing is asked after a failure: the same for blocks and for states.</summary>
internal static class RetryBackoff
{
    /// <summary>Least rest of a peer that refused, so that a refusal without a time does not become a loop.</summary>
    private static readonly TimeSpan RefusedMin = TimeSpan.FromMilliseconds(50);

    /// <summary>Rest of a peer that answered with its rate limit.</summary>
    public static readonly TimeSpan RateLimited = TimeSpan.FromSeconds(1);

    /// <summary>Rest of a peer to which we had no connection. If it is gone for good, a new set of peers says so soon.</summary>
    public static readonly TimeSpan NotConnected = TimeSpan.FromMilliseconds(500);

    /// <summary>Rest of a peer that does not speak the protocol.</summary>
    public static readonly TimeSpan Unsupported = TimeSpan.FromMinutes(1);

    /// <summary>After a request failed through a fault of ours, such as no memory, nobody is asked for this time.</summary>
    public static readonly TimeSpan LocalFault = TimeSpan.FromMilliseconds(250);

    /// <summary>The pause after faults of ours doubles this many times: to four seconds.</summary>
    private const int LocalDoublingsMax = 4;

    /// <summary>The pause after a round in which nobody gave a height doubles this many times: to eight times the
    /// first.</summary>
    public const int DoublingsMax = 3;

    /// <summary>The rest of a peer that refused.</summary>
    /// <param name="retryAfter">What it said itself.</param>
    public static TimeSpan AfterRefusal(TimeSpan retryAfter) => retryAfter > RefusedMin ? retryAfter : RefusedMin;

    /// <summary>The pause after a further fault of ours. What fails here, such as a store or a grain of a lost silo, takes
    /// its time to recover; without the growth, peers would give the same blocks again and again.</summary>
    /// <param name="before">Faults before this one.</param>
    public static TimeSpan AfterLocalFault(int before) => LocalFault * (1 << Math.Min(before, LocalDoublingsMax));

    /// <summary>The pause before the next round.</summary>
    /// <param name="first">Pause after the first round.</param>
    /// <param name="rounds">Rounds before this one, at most <see cref="DoublingsMax"/>.</param>
    public static TimeSpan BeforeRound(TimeSpan first, int rounds) => first * (1 << rounds);
}
