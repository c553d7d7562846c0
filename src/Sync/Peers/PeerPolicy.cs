using OpSync.Codec.Primitives;

namespace OpSync.Sync.Peers;

/// <summary>Decides which requests one peer may receive, and how its responses affect its score and ban status.</summary>
/// <remarks>
/// Rates, in-flight requests and short cooldowns use the monotonic clock. Scores, bans and the misbehavior cooldown survive a
/// restart, so they use the wall clock; if it is set back, no time passes. Decay is computed lazily from the elapsed time.
/// <see cref="SyncPeerScorer"/> computes the score, and <see cref="PeerBans"/> tracks the bans. Not thread-safe.
/// </remarks>
public sealed class PeerPolicy
{
    /// <summary>Maximum number of ledger entries.</summary>
    public const int LedgerMax = 64;

    /// <summary>
    /// Maximum number of pending penalties; beyond it, the oldest is dropped. A suspect peer is suspended quickly, so it causes
    /// only a few.
    /// </summary>
    public const int PendingPenaltiesMax = 16;

    /// <summary>Token debt after a rate limit response: 4 tokens, which is 1 second by default.</summary>
    private const int RateLimitedDebt = 4;

    /// <summary>
    /// Token debt after a failed request, which thus costs twice as much as a successful one and slows the request rate.
    /// </summary>
    private const int ErrorDebt = 1;

    /// <summary>
    /// This many failures indicate that the request rate is too high: an op-node server over its limits fails request after
    /// request (op-node p2p/sync.go). Isolated failures are stream resets.
    /// </summary>
    private const double FailuresMin = 3;

    /// <summary>Each response reduces the failure count by this amount.</summary>
    private const double FailureDecay = 1.0 / 8;

    /// <summary>
    /// Maximum number of in-flight auxiliary (non-block) requests, across all ranges. An OpSync server fails requests beyond 64
    /// per peer.
    /// </summary>
    private const int AuxiliaryMax = 16;

    /// <summary>
    /// Retry delay per waiting unproductive requester, so that about one of them retries in each such interval.
    /// </summary>
    private static readonly TimeSpan ContendedRetry = TimeSpan.FromMilliseconds(50);

    /// <summary>Maximum retry delay for an unproductive requester.</summary>
    private static readonly TimeSpan ContendedRetryMax = TimeSpan.FromSeconds(1);

    private readonly PeerPolicyOptions _options;
    private readonly PeerRateController _rateController;
    private readonly FleetFirstShare _shares = new();
    private readonly Queue<TimeSpan> _inFlight = new();
    private readonly DecayingScoreCounters _counters;
    private readonly SyncPeerScorer _scorer;
    private readonly PeerBans _bans;
    private readonly PeerLedger _ledger = new();
    private readonly List<PendingPenalty> _pendingPenalties = [];
    private DateTimeOffset _wall;
    private long _pardons;
    private TimeSpan _cooldownUntil = TimeSpan.MinValue;
    private TimeSpan _respondedAt = TimeSpan.MinValue;
    private int _timeoutsInRow;
    private double _failures;
    private TimeSpan? _replyTime;
    private long _requests;
    private long _bytes;

    /// <summary>Creates the policy for a new or known peer.</summary>
    /// <param name="restored">
    /// The persisted state, or null. State of another version is ignored, and out-of-range values are clamped.
    /// </param>
    public PeerPolicy(PeerPolicyOptions options, PeerState? restored, DateTimeOffset wall, TimeSpan now)
    {
        ArgumentNullException.ThrowIfNull(options);
        options.Validate();
        _options = options;
        _rateController = new PeerRateController(options, restored, wall, now);
        _counters = new DecayingScoreCounters();
        _scorer = new SyncPeerScorer(_counters);
        _bans = new PeerBans(options);
        _wall = wall;
        if (restored is { Version: PeerState.CurrentVersion }) Restore(restored);
        Advance(wall);
    }

    /// <summary>True if the peer is banned or blocked, and may receive no requests.</summary>
    public bool IsExcluded => _bans.IsExcluded;

    /// <summary>Penalties that are pending until a block is accepted at their height, oldest first.</summary>
    public IReadOnlyList<PendingPenalty> PendingPenalties => _pendingPenalties;

    /// <summary>Maximum number of requests that one range should have in flight. It changes with the block size.</summary>
    public int InFlightCeiling => _rateController.InFlightCeiling;

    /// <summary>Timeout for the next response.</summary>
    public ReplyTimeout Timeout => _rateController.Timeout;

    /// <summary>Sets whether the peer is another OpSync instance, which may allow a higher rate than op-node.</summary>
    public void SetMayGrantMore(bool on) => _rateController.SetMayGrantMore(on);

    /// <summary>Sets whether the peer serves consecutive blocks in one response, as OpSync does.</summary>
    public void SetServesRuns(bool on) => _rateController.ServesRuns = on;

    /// <summary>Applies the rate limit that the transport detected. Only affects a peer that reports its limits.</summary>
    /// <param name="limit">Requests per second; null for none.</param>
    public void SetLimit(double? limit, TimeSpan now)
    {
        if (_options.ReportsLimits) _rateController.SetLimit(limit, now);
    }

    /// <summary>Admits requests. Granted requests count as in flight until their outcome is reported.</summary>
    /// <param name="wanted">Number of requests wanted, 0 or more.</param>
    /// <param name="open">
    /// The in-flight count from the connection's owner. It is more current than the reports, so a completed request does not
    /// block its caller. Null uses the number granted but not yet reported.
    /// </param>
    /// <param name="claim">The requester. Null if the peer is not shared.</param>
    public RequestGrant Admit(int wanted, TimeSpan now, DateTimeOffset wall, int? open = null, PeerRequester? claim = null)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(wanted);
        Advance(wall);
        if (IsExcluded) return new RequestGrant(0, _bans.ExclusionLeft, RefusalReason.Banned);
        PeerRequester requester = claim ?? PeerRequester.Sole;
        TimeSpan cooldown = PeerRequester.MayUseLastResort(requester.Priority) ? TimeoutCooldownLeft(now) : CooldownLeft(now);
        if (cooldown > TimeSpan.Zero) return new RequestGrant(0, cooldown, RefusalReason.Resting);

        while (_inFlight.TryPeek(out TimeSpan since) && now - since >= PeerPolicyOptions.InFlightTimeout) _inFlight.Dequeue();
        int used = open ?? _inFlight.Count;
        int freeSlots = Math.Max(0, _rateController.InFlightMax - used);
        int tokens = _rateController.Available(now);
        int granted = _shares.Grant(requester, wanted, tokens, freeSlots, now);
        if (granted > 0)
        {
            _rateController.Take(granted, used + granted, now);
            _requests += granted;
            for (int i = 0; i < granted; i++) _inFlight.Enqueue(now);
        }

        RequestGrant grant = new(granted, TimeSpan.Zero, null);
        if (granted != wanted)
        {
            TimeSpan roundTrip = _rateController.RoundTrip;
            grant = freeSlots <= tokens
                ? new RequestGrant(granted, roundTrip, RefusalReason.InFlightFull)
                : new RequestGrant(
                    granted, Longer(_rateController.WaitForNext(now), roundTrip, tokens > granted), RefusalReason.RateLimited);
        }

        // The available capacity is reserved for others.
        bool isReserved = requester.IsUnproductive && Math.Min(freeSlots, tokens) > 0;
        TimeSpan retryDelay = isReserved
            ? ContendedRetryMax
            : Min(ContendedRetry * _shares.CountWaiting(requester, now), ContendedRetryMax);
        if (granted == 0 && grant.RetryAfter < retryDelay) grant = grant with { RetryAfter = retryDelay };
        _shares.RecordShortfall(requester, wanted - granted, grant.RetryAfter, now);
        if (grant.Reason == RefusalReason.RateLimited) _rateController.OnLimited();
        return grant;

        // Tokens reserved for others are already in the bucket, so the wait for the next token would be zero.
        static TimeSpan Longer(TimeSpan wait, TimeSpan other, bool kept) => kept && other > wait ? other : wait;
    }

    /// <summary>
    /// Admits a range's auxiliary (non-block) request, such as one for headers, which the peer counts against the same rate
    /// limit. A range that is receiving blocks needs few of these and takes precedence. Unproductive ranges are throttled,
    /// because many of them could use up the capacity that others need.
    /// </summary>
    /// <param name="requester">The <see cref="PeerRequester.Id"/> of the range.</param>
    /// <param name="open">Number of auxiliary requests in flight.</param>
    /// <returns>Zero if the request may be sent, otherwise the retry delay.</returns>
    public TimeSpan AdmitAuxiliary(string requester, int open, TimeSpan now, DateTimeOffset wall)
    {
        Advance(wall);
        if (IsExcluded) return _bans.ExclusionLeft;
        TimeSpan cooldown = CooldownLeft(now);
        if (cooldown > TimeSpan.Zero) return cooldown;
        bool isSpare = _rateController.Available(now) > 0;
        if (open >= AuxiliaryMax || !_shares.AllowsAuxiliary(requester, isSpare, now))
            return ContendedRetryMax;
        _rateController.Owe(1, now);
        return TimeSpan.Zero;
    }

    /// <summary>Reports the outcome of a request.</summary>
    /// <returns>The resulting sanction.</returns>
    public PeerSanction Report(in RequestResult result, TimeSpan now, DateTimeOffset wall)
    {
        FetchOutcome outcome = result.Outcome;
        if (!result.IsLate) _inFlight.TryDequeue(out _);
        if (outcome == FetchOutcome.NotAsked)
        {
            _requests--;
            _rateController.Refund(now);
            return PeerSanction.None;
        }

        _bytes += Math.Max(0, result.Bytes);
        if (result.HasResponse) OnResponse(result, now);
        else if (!result.IsLate) SlowDownIfRefused(outcome, now);
        if (result.IsLate && !SyncPeerScorer.IsRejected(outcome)) return PeerSanction.None;

        if (outcome == FetchOutcome.Malformed && result.RulesMismatch is { } mismatch)
        {
            _rateController.OnMisbehavior(now);
            Defer(PendingPenalty.Of(result.ChainId, in mismatch));
            return PeerSanction.None;
        }

        if (outcome == FetchOutcome.Good && result.AwaitsVerification) return PeerSanction.None;
        ProvenMisbehavior? offense = result.ChainId == 0 ? null : new ProvenMisbehavior(result.ChainId, result.Number, outcome);
        PeerSanction sanction = Record(outcome, now, wall, offense);
        if (outcome != FetchOutcome.Timeout) return sanction;
        bool respondsToOthers = _respondedAt > now - result.Elapsed;
        _rateController.OnTimeout(now, respondsToOthers);

        // A peer that responded to other requests is busy, not gone. Lower concurrency helps it; a cooldown does not.
        return respondsToOthers ? sanction : Worse(sanction, OnTimeout(now));
    }

    /// <summary>Credits the peer for blocks that have been verified and stored.</summary>
    public void CreditVerified(int blocks, DateTimeOffset wall)
    {
        Advance(wall);
        _rateController.OnVerified(blocks);
        for (int i = 0; i < blocks; i++) _ledger.Record(FetchOutcome.Good, _scorer.OnValidResponse(), _wall);
    }

    /// <summary>Penalizes a fault that was proven after the response had been reported.</summary>
    /// <param name="outcome"><see cref="FetchOutcome.HashMismatch"/> or <see cref="FetchOutcome.Malformed"/>.</param>
    /// <param name="chainId">Chain of the block; 0 if unspecified.</param>
    /// <returns>The resulting sanction.</returns>
    public PeerSanction Penalize(FetchOutcome outcome, TimeSpan now, DateTimeOffset wall, ulong chainId = 0, ulong number = 0)
    {
        if (!SyncPeerScorer.IsRejected(outcome))
            throw new ArgumentException($"{outcome} is not a provable fault.", nameof(outcome));
        return Record(outcome, now, wall, chainId == 0 ? null : new ProvenMisbehavior(chainId, number, outcome));
    }

    /// <summary>
    /// Records a block that conflicts with a range's trusted hash at a finalized height. The penalty is deferred until the
    /// finalized block is known locally.
    /// </summary>
    public void DeferPenalty(ulong chainId, BlockId sent) => Defer(PendingPenalty.Of(chainId, sent));

    /// <summary>Applies or drops the pending penalties at a height where a block has been accepted.</summary>
    /// <param name="accepted">The finalized block at that height.</param>
    /// <returns>The resulting sanction.</returns>
    public PeerSanction ResolvePending(ulong chainId, BlockId accepted, TimeSpan now, DateTimeOffset wall)
    {
        PeerSanction worst = PeerSanction.None;
        foreach (PendingPenalty pending in _pendingPenalties.Where(h => h.ChainId == chainId && h.Number == accepted.Number)
            .ToArray())
        {
            _pendingPenalties.Remove(pending);
            if (!pending.IsProvenBy(accepted.Hash)) continue;
            FetchOutcome outcome = pending.Hash.Length > 0 ? FetchOutcome.HashMismatch : FetchOutcome.Malformed;
            worst = Worse(
                worst, Record(outcome, now, wall, new ProvenMisbehavior(chainId, pending.Number, outcome, pending.Gap)));
        }

        return worst;
    }

    /// <summary>
    /// Records the rules under which a chain's responses are validated. If the rules changed, clears the penalties under the
    /// previous rules and the resulting cooldown and ban. Operator decisions are kept.
    /// </summary>
    /// <param name="rules">Fingerprint of the chain rules.</param>
    /// <returns>True if the state must be persisted.</returns>
    public bool SetRules(ulong chainId, string rules, DateTimeOffset wall)
    {
        Advance(wall);
        if (_counters.SetRules(chainId, rules, out bool isFirst) is not { } rejected) return false;
        if (isFirst) return rejected > 0;
        bool anyPending = _pendingPenalties.RemoveAll(h => h.ChainId == chainId) > 0;
        if (rejected == 0) return anyPending;
        if (_counters[ScoreCounter.RejectedPayloads] == 0 || _bans.Offense is null || _bans.Offense.ChainId == chainId)
            _bans.RevertPenalties();
        _pardons++;
        _ledger.Record(LedgerAction.RulesChanged, _wall);
        return true;
    }

    /// <summary>Blocks the peer at an operator's request. This overrides a protection.</summary>
    /// <param name="until">When the block expires; null for never.</param>
    public void Block(DateTimeOffset? until, DateTimeOffset wall)
    {
        Advance(wall);
        _bans.Block(until ?? DateTimeOffset.MaxValue);
        _ledger.Record(LedgerAction.Blocked, _wall);
    }

    /// <summary>
    /// At an operator's request, lifts the ban, the block and the misbehavior cooldown, and clears the penalties.
    /// </summary>
    public void Unblock(DateTimeOffset wall)
    {
        Advance(wall);
        _bans.Unblock();
        _counters.ClearRejected();
        _pendingPenalties.Clear();
        _pardons++;
        _ledger.Record(LedgerAction.Unblocked, _wall);
    }

    /// <summary>Sets or removes an operator's protection. A protected peer gets a cooldown instead of a ban.</summary>
    public void Protect(bool on, DateTimeOffset wall)
    {
        Advance(wall);
        if (_bans.SetProtected(on)) _ledger.Record(on ? LedgerAction.Protected : LedgerAction.Unprotected, _wall);
    }

    /// <summary>The state to persist.</summary>
    public PeerState Persist() => _bans.Persist(new PeerState
    {
        UpdatedAt = _wall,
        Valid = _counters[ScoreCounter.ValidResponses],
        Errors = _counters[ScoreCounter.ResponseErrors],
        Lies = _counters[ScoreCounter.RejectedPayloads],
        Rate = _rateController.LearnedRate,
        Tokens = _rateController.Tokens,
        Requests = _requests,
        Bytes = _bytes,
        Outcomes = _ledger.Outcomes,
        Ledger = _ledger.Entries,
        Held = [.. _pendingPenalties],
        Rules = [.. _counters.Rules],
        Pardons = _pardons,
    });

    /// <summary>Returns a snapshot for display.</summary>
    public PeerSnapshot Snapshot(TimeSpan now, DateTimeOffset wall)
    {
        Advance(wall);
        TimeSpan cooldown = CooldownLeft(now);
        return new PeerSnapshot
        {
            Score = _scorer.Score,
            Errors = _counters[ScoreCounter.ResponseErrors],
            BannedUntil = _bans.ExcludedUntil,
            Blocked = _bans.IsBlocked,
            Protected = _bans.IsProtected,
            CooldownUntil = cooldown > TimeSpan.Zero ? wall + cooldown : null,
            Bans = _bans.Bans,
            InFlight = _inFlight.Count,
            InFlightLimit = _rateController.InFlightMax,
            Rate = _rateController.Rate,
            Timeout = _rateController.Timeout,
            Requests = _requests,
            Bytes = _bytes,
            ReplyTime = _replyTime,
            Outcomes = _ledger.Outcomes,
            Ledger = [.. _ledger.Entries.Reverse()],
            Offense = _bans.IsPenalized ? _bans.Offense?.Text ?? "sent an invalid response" : "",
            Pardons = _pardons,
        };
    }

    /// <summary>
    /// Starts the cooldown after a timeout. Concurrent requests time out together, so only the first one increases the backoff.
    /// </summary>
    private PeerSanction OnTimeout(TimeSpan now)
    {
        if (_cooldownUntil > now) return PeerSanction.None;
        Backoff cooldown = new(PeerPolicyOptions.TimeoutCooldownFirst, PeerPolicyOptions.TimeoutCooldownMax);
        _cooldownUntil = now + cooldown.After(_timeoutsInRow++);
        return PeerSanction.CooledDown;
    }

    private TimeSpan TimeoutCooldownLeft(TimeSpan now) => _cooldownUntil > now ? _cooldownUntil - now : TimeSpan.Zero;

    private TimeSpan CooldownLeft(TimeSpan now)
    {
        TimeSpan cooldown = TimeoutCooldownLeft(now);
        return cooldown > _bans.CooldownLeft ? cooldown : _bans.CooldownLeft;
    }

    /// <summary>Scores an outcome, and applies a sanction if it proves misbehavior.</summary>
    private PeerSanction Record(FetchOutcome outcome, TimeSpan now, DateTimeOffset wall, ProvenMisbehavior? misbehavior)
    {
        Advance(wall);
        if (outcome == FetchOutcome.RateLimited) _rateController.Owe(_options.ReportsLimits ? 0 : RateLimitedDebt, now);
        else if (SyncPeerScorer.CounterFor(outcome) == ScoreCounter.ResponseErrors) _rateController.Owe(ErrorDebt, now);
        _ledger.Record(outcome, _scorer.On(outcome, misbehavior?.ChainId ?? 0), _wall);
        if (!SyncPeerScorer.IsRejected(outcome)) return PeerSanction.None;

        _rateController.OnMisbehavior(now);
        bool isBanned = _counters[ScoreCounter.RejectedPayloads] > _options.RejectedPayloadsPerBan - 1
            || _scorer.ScoreForBan < _options.BanScore;
        PeerSanction sanction = _bans.OnMisbehavior(misbehavior, isBanned);
        if (sanction == PeerSanction.Banned) _ledger.Record(LedgerAction.Banned, _wall);
        return sanction;
    }

    /// <summary>Defers a penalty until it is known whether the peer is at fault.</summary>
    private void Defer(PendingPenalty penalty)
    {
        if (_pendingPenalties.Contains(penalty)) return;
        if (_pendingPenalties.Count == PendingPenaltiesMax) _pendingPenalties.RemoveAt(0);
        _pendingPenalties.Add(penalty);
    }

    /// <summary>Advances wall-clock time.</summary>
    private void Advance(DateTimeOffset wall)
    {
        TimeSpan passed = wall - _wall;
        _wall = wall;
        _bans.Advance(wall, passed);
        if (passed > TimeSpan.Zero) _counters.Decay(passed);
    }

    private void Restore(PeerState state)
    {
        _wall = state.UpdatedAt;
        _scorer.Restore(state);
        _bans.Restore(state);
        _ledger.Restore(state);
        _requests = Math.Max(0, state.Requests);
        _bytes = Math.Max(0, state.Bytes);
        _pendingPenalties.AddRange((state.Held ?? []).TakeLast(PendingPenaltiesMax));
        _pardons = state.Pardons;
    }

    private static TimeSpan Min(TimeSpan a, TimeSpan b) => a < b ? a : b;

    private static PeerSanction Worse(PeerSanction a, PeerSanction b) => a > b ? a : b;

    private void OnResponse(in RequestResult result, TimeSpan now)
    {
        TimeSpan elapsed = result.Elapsed;
        TimeSpan firstByte = result.FirstByteAfter > TimeSpan.Zero ? result.FirstByteAfter : elapsed;
        if (elapsed > TimeSpan.Zero) _rateController.OnResponse(firstByte, elapsed, result.Bytes, now);
        if (result.Outcome == FetchOutcome.Good) _rateController.OnBlock(result.Bytes, elapsed, now);
        _failures = Math.Max(0, _failures - FailureDecay);
        if (result.Outcome == FetchOutcome.Good) _replyTime = _replyTime is { } known ? known + (elapsed - known) / 8 : elapsed;
        if (result.Outcome is FetchOutcome.Good or FetchOutcome.NotFound) _timeoutsInRow = 0;

        // The peer is alive, so end its timeout cooldown. A late request was already penalized when it timed out. If its response
        // still arrives, refund the extra token; otherwise a peer that is only occasionally slow would be underused.
        _cooldownUntil = TimeSpan.MinValue;
        _respondedAt = now;
        if (result.IsLate) _rateController.Refund(now);
    }

    private void SlowDownIfRefused(FetchOutcome outcome, TimeSpan now)
    {
        if (outcome == FetchOutcome.Failed) _failures++;
        bool isTooFast = outcome == FetchOutcome.RateLimited && !_options.ReportsLimits;
        if (!isTooFast && _failures < FailuresMin) return;
        _failures = 0;
        _rateController.OnRefused(now);
    }
}
