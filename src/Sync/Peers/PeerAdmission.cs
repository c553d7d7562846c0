using OpSync.Codec.Primitives;
using static OpSync.Sync.Fetching.Monotonic;

namespace OpSync.Sync.Peers;

/// <summary>Decides whether calls to one data source may be sent now. Every reason to wait is here. Not thread-safe.</summary>
/// <remarks>
/// <code>
/// a call waits, in this order, because        for                                      refusal
/// 1. the source is banned or blocked          the rest of the ban                      Banned
/// 2. its blocks have timed out                1 to 30 s, or until one arrives          Resting
/// 3. it has sent invalid data                 10 minutes, unless it is a last resort   Resting
/// 4. it has rejected calls                    its Retry-After, or a backoff            RateLimited
/// 5. its window is full                       earlier responses                        InFlightFull
/// 6. its token bucket is empty                the tokens of a batch                    RateLimited
/// 7. the rest is the share of others          their turn: <see cref="FleetFirstShare"/>   as in 5 or 6
/// </code>
/// A request for blocks by number is refused, so that its range can use another source. Other requests to an execution client or
/// an RPC endpoint wait in the grain's <c>SendQueue</c> for up to 2 s, each caller's oldest first. The tip's receipts ask before
/// all others and skip reason 7 (<see cref="TipCreditMax"/>), so they wait only for calls that were already sent. A libp2p peer's
/// status and state need no admission, because the peer does not count them as requests for blocks.
/// <code>
/// before admission, it waits because          see
/// the stream has no memory for the result     ReceiptFetcher, in the gateway
/// the source is not connected, or is moving   PeerGrain
///
/// after admission, because
/// the source keeps failing at its height      <see cref="FailureBackoff{TError}"/>
/// the silo has no memory for the response     ReadReservation
/// a Retry-After has just arrived (reason 4)   RpcSyncClient.Cooldown
/// it needs further calls, under a quota       <see cref="CallMeter.ScheduleExtra"/>
/// </code>
/// </remarks>
internal sealed class PeerAdmission(PeerPolicyOptions options, RateController limits, PeerBans bans)
{
    /// <summary>
    /// Maximum number of in-flight auxiliary (non-block) requests, across all ranges. An OpSync server fails requests beyond 64
    /// per peer.
    /// </summary>
    private const int AuxiliaryMax = 16;

    /// <summary>
    /// The tip skips the shares for at most this many calls in a row, and earns one more with each call of others. Retries of
    /// receipts that never arrive could otherwise stop the fleet's blocks.
    /// </summary>
    private const int TipCreditMax = 32;

    /// <summary>
    /// Retry delay per waiting unproductive requester, so that about one of them retries in each such interval.
    /// </summary>
    private static readonly TimeSpan ContendedRetry = TimeSpan.FromMilliseconds(50);

    /// <summary>Maximum retry delay for an unproductive requester.</summary>
    private static readonly TimeSpan ContendedRetryMax = TimeSpan.FromSeconds(1);

    private readonly FleetFirstShare _shares = new();
    private TimeSpan _cooldownUntil = TimeSpan.MinValue;
    private TimeSpan _tipWaitsUntil = TimeSpan.MinValue;
    private int _timeoutsInRow;
    private int _tipCredit = TipCreditMax;

    /// <summary>Admits as many of the wanted calls as the limits allow.</summary>
    /// <param name="responseBytes">The expected size of each call's response; null for blocks.</param>
    public RequestGrant Admit(PeerRequester requester, int wanted, int? responseBytes, SourceLoad load, TimeSpan now)
    {
        if (bans.IsExcluded) return new RequestGrant(0, bans.ExclusionLeft, RefusalReason.Banned);

        bool isLastResort = responseBytes is not null || PeerRequester.MayUseLastResort(requester.Priority, options.IsRpc);
        TimeSpan cooldown = isLastResort ? TimeoutCooldownLeft(now) : CooldownLeft(now);
        if (cooldown > TimeSpan.Zero) return new RequestGrant(0, cooldown, RefusalReason.Resting);

        TimeSpan pause = (limits as ExecutionRateController)?.PauseLeft(now) ?? TimeSpan.Zero;
        if (pause > TimeSpan.Zero) return new RequestGrant(0, pause, RefusalReason.RateLimited);

        // Calls that hang must stop neither the fleet's blocks nor the tip's receipts.
        int freeSlots = limits.CountFreeSlots(load, responseBytes, now);
        if (requester.IsFleet && (responseBytes is null ? load.Blocks : load.TipCalls) == 0) freeSlots = Math.Max(freeSlots, 1);

        int tokens = limits.Bucket.Available(now);
        if (NeedsNoTrial(requester, wanted, Math.Min(tokens, freeSlots))) requester = requester with { IsUnproductive = false };
        bool isTip = requester.Priority == RangePriority.Tip;
        bool goesFirst = isTip && _tipCredit > 0;
        int granted = goesFirst
            ? Math.Min(wanted, Math.Min(tokens, freeSlots))
            : GrantShare(requester, wanted, tokens, freeSlots, now);
        _tipCredit = Math.Clamp(_tipCredit + (isTip ? -granted : granted), 0, TipCreditMax);
        if (granted > 0) limits.Take(granted, load, responseBytes, now);

        RequestGrant grant = granted == wanted
            ? new RequestGrant(granted, TimeSpan.Zero, null)
            : ExplainShortfall(granted, wanted, tokens, freeSlots, now);
        if (grant.Reason == RefusalReason.RateLimited) (limits as PeerRateController)?.OnLimited();
        if (!goesFirst) return ReserveShare(requester, wanted, grant, Math.Min(tokens, freeSlots), now);
        _tipWaitsUntil = now + grant.RetryAfter;
        return grant;
    }

    /// <inheritdoc cref="PeerPolicy.AdmitAuxiliary"/>
    public TimeSpan AdmitAuxiliary(string requester, int open, TimeSpan now)
    {
        if (bans.IsExcluded) return bans.ExclusionLeft;
        TimeSpan cooldown = CooldownLeft(now);
        if (cooldown > TimeSpan.Zero) return cooldown;
        bool isSpare = limits.Bucket.Available(now) > 0;
        if (open >= AuxiliaryMax || !_shares.AllowsAuxiliary(requester, isSpare, now)) return ContendedRetryMax;
        limits.Bucket.Owe(1, now);
        return TimeSpan.Zero;
    }

    /// <summary>Returns the remaining cooldown after timeouts or misbehavior.</summary>
    public TimeSpan CooldownLeft(TimeSpan now) => Max(TimeoutCooldownLeft(now), bans.CooldownLeft);

    /// <summary>
    /// Starts the cooldown after a timeout. Concurrent requests time out together, so only the first one increases the backoff.
    /// </summary>
    public PeerSanction OnTimeout(TimeSpan now)
    {
        if (_cooldownUntil > now) return PeerSanction.None;
        Backoff cooldown = new(PeerPolicyOptions.TimeoutCooldownFirst, PeerPolicyOptions.TimeoutCooldownMax);
        _cooldownUntil = now + cooldown.After(_timeoutsInRow++);
        return PeerSanction.CooledDown;
    }

    /// <summary>Ends the cooldown after a timeout, because the source is alive.</summary>
    public void OnResponse(FetchOutcome outcome)
    {
        if (outcome is FetchOutcome.Good or FetchOutcome.NotFound) _timeoutsInRow = 0;
        _cooldownUntil = TimeSpan.MinValue;
    }

    private TimeSpan TimeoutCooldownLeft(TimeSpan now) => _cooldownUntil > now ? _cooldownUntil - now : TimeSpan.Zero;

    /// <summary>
    /// A new range first gets a single block, which would cost each chunk of a stream a round trip. That is needless while an
    /// endpoint without a quota has plenty of room.
    /// </summary>
    private bool NeedsNoTrial(in PeerRequester requester, int wanted, int available) =>
        options.IsRpc && limits is ExecutionRateController { Limit: null } && 2 * wanted <= available
        && !RangePriority.IsFleet(requester.Priority);

    /// <summary>A new range may borrow a token for its first block, but not the one for which the tip is waiting.</summary>
    private int GrantShare(in PeerRequester requester, int wanted, int tokens, int freeSlots, TimeSpan now) =>
        _shares.Grant(requester, wanted, tokens, now < _tipWaitsUntil ? Math.Min(tokens, freeSlots) : freeSlots, now);

    /// <summary>Keeps a requester's share of what it did not get, until it retries.</summary>
    private RequestGrant ReserveShare(in PeerRequester requester, int wanted, RequestGrant grant, int available, TimeSpan now)
    {
        if (grant.Granted == 0)
        {
            // If capacity is available, it is reserved for others.
            bool isReserved = requester.IsUnproductive && available > 0;
            TimeSpan contended = isReserved ? ContendedRetryMax : ContendedRetry * _shares.CountWaiting(requester, now);
            grant = grant with { RetryAfter = Max(grant.RetryAfter, Min(contended, ContendedRetryMax)) };
        }

        _shares.RecordShortfall(requester, wanted - grant.Granted, grant.RetryAfter, now);
        return grant;
    }

    private RequestGrant ExplainShortfall(int granted, int wanted, int tokens, int freeSlots, TimeSpan now)
    {
        if (freeSlots <= tokens) return new RequestGrant(granted, limits.RoundTrip, RefusalReason.InFlightFull);

        // Tokens reserved for others are already in the bucket, so the wait for the next token would be zero.
        TimeSpan wait = limits.WaitForNext(wanted - granted, now);
        return new RequestGrant(granted, tokens > granted ? Max(wait, limits.RoundTrip) : wait, RefusalReason.RateLimited);
    }
}
