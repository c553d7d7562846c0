using OpSync.Codec.Primitives;

namespace OpSync.Sync.Peers;

/// <summary>Decides how one peer's responses affect its limits, its score and its ban status.</summary>
/// <remarks>
/// Rates, in-flight requests and short cooldowns use the monotonic clock. Scores, bans and the misbehavior cooldown survive a
/// restart, so they use the wall clock; if it is set back, no time passes. Decay is computed lazily from the elapsed time.
/// <see cref="PeerAdmission"/> decides which requests may be sent, <see cref="SyncPeerScorer"/> computes the score, and
/// <see cref="PeerBans"/> tracks the bans. Not thread-safe.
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

    private readonly PeerPolicyOptions _options;
    private readonly RateController _rateController;
    private readonly PeerAdmission _admission;
    private readonly Queue<TimeSpan> _inFlight = new();
    private readonly DecayingScoreCounters _counters;
    private readonly SyncPeerScorer _scorer;
    private readonly PeerBans _bans;
    private readonly PeerLedger _ledger = new();
    private readonly List<PendingPenalty> _pendingPenalties = [];
    private DateTimeOffset _wall;
    private long _pardons;
    private TimeSpan _respondedAt = TimeSpan.MinValue;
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
        _rateController = options.IsExecution
            ? new ExecutionRateController(options, restored, wall, now)
            : new PeerRateController(options, restored, wall, now);
        _counters = new DecayingScoreCounters();
        _scorer = new SyncPeerScorer(_counters);
        _bans = new PeerBans(options);
        _admission = new PeerAdmission(options, _rateController, _bans);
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

    /// <summary>The limits of an execution client or an RPC endpoint; null for a libp2p peer.</summary>
    internal ExecutionRateController? Execution => _rateController as ExecutionRateController;

    private PeerRateController? Libp2p => _rateController as PeerRateController;

    /// <summary>Sets whether the peer is another OpSync instance, which may allow a higher rate than op-node.</summary>
    public void SetMayGrantMore(bool on) => Libp2p?.SetMayGrantMore(on);

    /// <summary>Sets whether the peer serves consecutive blocks in one response, as OpSync does.</summary>
    public void SetServesRuns(bool on) => Libp2p?.ServesRuns = on;

    /// <summary>Admits requests for blocks. Granted requests count as in flight until their outcome is reported.</summary>
    /// <param name="wanted">Number of requests wanted, 0 or more.</param>
    /// <param name="load">
    /// The in-flight calls according to the connection's owner. They are more current than the reports, so a completed request
    /// does not block its caller. Null uses the number granted but not yet reported.
    /// </param>
    /// <param name="claim">The requester. Null if the peer is not shared.</param>
    public RequestGrant Admit(int wanted, TimeSpan now, DateTimeOffset wall, SourceLoad? load = null, PeerRequester? claim = null)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(wanted);
        Advance(wall);
        while (_inFlight.TryPeek(out TimeSpan since) && now - since >= PeerPolicyOptions.InFlightTimeout) _inFlight.Dequeue();
        RequestGrant grant = _admission.Admit(
            claim ?? PeerRequester.Sole, wanted, responseBytes: null, load ?? new SourceLoad(_inFlight.Count), now);
        OnBlocksRequested(grant.Granted, now);
        return grant;
    }

    /// <summary>Counts admitted requests whose outcomes will be passed to <see cref="Report"/>.</summary>
    public void OnBlocksRequested(int count, TimeSpan now)
    {
        _requests += count;
        for (int i = 0; i < count; i++) _inFlight.Enqueue(now);
    }

    /// <summary>Admits other calls to an execution client or an RPC endpoint. They do not affect its score.</summary>
    /// <param name="responseBytes">The expected size of each call's response.</param>
    public RequestGrant AdmitCalls(
        PeerRequester requester, int wanted, int responseBytes, SourceLoad load, TimeSpan now, DateTimeOffset wall)
    {
        Advance(wall);
        return _admission.Admit(requester, wanted, responseBytes, load, now);
    }

    /// <summary>Handles the end of calls from <see cref="AdmitCalls"/>.</summary>
    /// <inheritdoc cref="ExecutionRateController.OnCallsEnded"/>
    public void OnCallsEnded(FetchOutcome outcome, double slots, TimeSpan elapsed, bool isNewBlock, TimeSpan now)
    {
        Execution!.OnCallsEnded(outcome, slots, elapsed, isNewBlock, now);
        if (outcome != FetchOutcome.Good) return;

        // The source is alive, so old blocks that hang must not put it in a cooldown.
        _respondedAt = now;
        _admission.OnResponse(outcome);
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
        return _admission.AdmitAuxiliary(requester, open, now);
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
        _rateController.OnTimeout(result.Elapsed, now, respondsToOthers);

        // A peer that responded to other requests is busy, not gone. Lower concurrency helps it; a cooldown does not.
        return respondsToOthers ? sanction : Worse(sanction, _admission.OnTimeout(now));
    }

    /// <summary>Credits the peer for blocks that have been verified and stored.</summary>
    public void CreditVerified(int blocks, DateTimeOffset wall)
    {
        Advance(wall);
        Libp2p?.OnVerified(blocks);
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
        Rate = Libp2p?.LearnedRate,
        Tokens = _rateController.Bucket.Level,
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
        TimeSpan cooldown = _admission.CooldownLeft(now);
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
            Rate = _rateController.Bucket.Rate,
            Limit = Execution?.Limit,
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

    /// <summary>Scores an outcome, and applies a sanction if it proves misbehavior.</summary>
    private PeerSanction Record(FetchOutcome outcome, TimeSpan now, DateTimeOffset wall, ProvenMisbehavior? misbehavior)
    {
        Advance(wall);
        if (outcome == FetchOutcome.RateLimited) _rateController.Bucket.Owe(_options.IsRpc ? 0 : RateLimitedDebt, now);
        else if (SyncPeerScorer.CounterFor(outcome) == ScoreCounter.ResponseErrors) _rateController.Bucket.Owe(ErrorDebt, now);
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

    private static PeerSanction Worse(PeerSanction a, PeerSanction b) => a > b ? a : b;

    private void OnResponse(in RequestResult result, TimeSpan now)
    {
        TimeSpan elapsed = result.Elapsed;
        TimeSpan firstByte = result.FirstByteAfter > TimeSpan.Zero ? result.FirstByteAfter : elapsed;
        if (elapsed > TimeSpan.Zero) _rateController.OnResponse(firstByte, elapsed, result.Bytes, now);
        if (result.Outcome == FetchOutcome.Good) _rateController.OnBlock(result.Bytes, elapsed, now);
        _failures = Math.Max(0, _failures - FailureDecay);
        if (result.Outcome == FetchOutcome.Good) _replyTime = _replyTime is { } known ? known + (elapsed - known) / 8 : elapsed;
        _admission.OnResponse(result.Outcome);
        _respondedAt = now;

        // A late request was already penalized when it timed out. If its response still arrives, refund the extra token;
        // otherwise a peer that is only occasionally slow would be underused.
        if (result.IsLate) _rateController.Refund(now);
    }

    private void SlowDownIfRefused(FetchOutcome outcome, TimeSpan now)
    {
        if (outcome == FetchOutcome.Failed) _failures++;
        bool isTooFast = outcome == FetchOutcome.RateLimited && !_options.IsRpc;
        if (!isTooFast && _failures < FailuresMin) return;
        _failures = 0;
        _rateController.OnRefused(now);
    }
}
