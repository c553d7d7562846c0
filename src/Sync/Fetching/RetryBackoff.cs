using OpSync.Codec.Primitives;

namespace OpSync.Sync.Fetching;

/// <summary>Backoff delays after failures, shared by block and state requests.</summary>
internal static class RetryBackoff
{
    /// <summary>
    /// Minimum cooldown after a rejected request, so that a rejection without a retry delay does not cause a busy loop.
    /// </summary>
    private static readonly TimeSpan RefusedMin = TimeSpan.FromMilliseconds(50);

    /// <summary>Cooldown for a peer that responded with a rate limit error.</summary>
    public static readonly TimeSpan RateLimited = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Cooldown for a peer that was not connected. If it is gone permanently, the next peer set update removes it.
    /// </summary>
    public static readonly TimeSpan NotConnected = TimeSpan.FromMilliseconds(500);

    /// <summary>Cooldown for a peer that does not support the protocol.</summary>
    public static readonly TimeSpan Unsupported = TimeSpan.FromMinutes(1);

    /// <summary>After a local fault, such as a lack of memory, all requests are suspended for this long.</summary>
    public static readonly TimeSpan LocalFault = TimeSpan.FromMilliseconds(250);

    /// <summary>Number of times that the backoff after local faults doubles, up to 4 seconds.</summary>
    private const int LocalDoublingsMax = 4;

    /// <summary>Number of times that the backoff between retry rounds doubles, up to 8 times the initial delay.</summary>
    public const int DoublingsMax = 3;

    /// <summary>Returns the cooldown for a peer that rejected a request.</summary>
    /// <param name="retryAfter">The retry delay that the peer requested.</param>
    public static TimeSpan AfterRefusal(TimeSpan retryAfter) => retryAfter > RefusedMin ? retryAfter : RefusedMin;

    /// <summary>
    /// Returns the backoff after a repeated local fault. A failed store, or a grain on a lost silo, needs time to recover;
    /// without exponential backoff, the same blocks would be downloaded repeatedly.
    /// </summary>
    /// <param name="before">Number of previous faults.</param>
    public static TimeSpan AfterLocalFault(int before) => new Backoff(LocalFault, LocalDoublingsMax).After(before);

    /// <summary>Returns the backoff before the next retry round.</summary>
    /// <param name="first">Backoff after the first round.</param>
    /// <param name="rounds">Number of previous rounds, at most <see cref="DoublingsMax"/>.</param>
    public static TimeSpan BeforeRound(TimeSpan first, int rounds) => new Backoff(first, DoublingsMax).After(rounds);
}
