using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;

namespace OpSync.Sync.Peers;

/// <summary>What one peer may be asked, and what its answers do to its standing.</summary>
/// <remarks>
/// Rates, requests in flight and short rests run on the monotonic clock. Scores, bans and the rest after a lie outlive the
/// process, so they run on the wall clock; if that goes back, no time has passed. Score and ban decay while nobody looks:
/// everything is worked out from the time passed. The score is the <see cref="SyncPeerScorer"/>'s, the bans are those of
/// <see cref="PeerBans"/>. Not thread-safe.
/// </remarks>
public sealed class PeerPolicy
{
    /// <summary>Lines kept in the ledger.</summary>
    public const int LedgerMax = 64;

    /// <summary>Charges held back. Of more, the oldest one is dropped: a peer that is put aside soon sends no more than a
    /// few.</summary>
    public const int PendingPenaltiesMax = 16;

    /// <summary>A peer that says it is asked too fast is left alone for as long as four tokens take: a second, by
    /// default.</summary>
    private const int RateLimitedDebt = 4;

    /// <summary>A request that failed costs twice as much as one that was answered: the peer is asked more slowly.</summary>
    private const int ErrorDebt = 1;

    /// <summary>So many failures tell that a server is asked too fast: an op-node server beyond its limits fails one after the
    /// other (op-node p2p/sync.go). Single ones are streams that were reset.</summary>
    private const double FailuresMin = 3;

    /// <summary>An answer makes up for this part of a failure.</summary>
    private const double FailureDecay = 1.0 / 8;

    /// <summary>Questions open at a time that are not for blocks, over all ranges. An OpSync fails those beyond 64 requests of a
    /// peer.</summary>
    private const int AuxiliaryMax = 16;

    /// <summary>Of a crowd that gets nothing, one comes back after this time,</summary>
    private static readonly TimeSpan ContendedRetry = TimeSpan.FromMilliseconds(50);

    /// <summary>and each of them after this time at the latest.</summary>
    private static readonly TimeSpan ContendedRetryMax = TimeSpan.FromSeconds(1);

    private readonly PeerPolicyOptions _options;
    private readonly PeerRateController _rateController;
    private readonly FairShare _shares = new();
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

    /// <summary>A policy for a peer, known or new.</summary>
    /// <param name="restored">What was persisted, or null. Another version counts as nothing; values out of bounds are
    /// cut.</param>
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

    /// <summary>Who may be asked: a ban or a block says nobody.</summary>
    public bool IsExcluded => _bans.IsExcluded;

    /// <summary>Charges that wait for a block to be accepted at their height, oldest first.</summary>
    public IReadOnlyList<PendingPenalty> PendingPenalties => _pendingPenalties;

    /// <summary>What the next answer may take.</summary>
    public ReplyTimeout Timeout => _rateController.Timeout;

    /// <summary>The peer turned out to be another OpSync, which may grant more than op-node does, or not.</summary>
    public void SetMayGrantMore(bool on) => _rateController.SetMayGrantMore(on);

    /// <summary>Takes over the limit that was found where the peer is called: only of one that says its limits.</summary>
    /// <param name="limit">Requests per second; null for none.</param>
    public void SetLimit(double? limit, TimeSpan now)
    {
        if (_options.SaysLimits) _rateController.SetLimit(limit, now);
    }

    /// <summary>Asks for requests. What is granted counts as in flight until it is reported.</summary>
    /// <param name="wanted">Requests wished, 0 or more.</param>
    /// <param name="open">Requests open right now, from whoever holds the connection. It is ahead of the reports: a caller that
    /// already has its answer is not refused for it. Null counts what was granted and not reported.</param>
    /// <param name="claim">On whose behalf. Null shares with nobody.</param>
    public RequestGrant Admit(int wanted, TimeSpan now, DateTimeOffset wall, int? open = null, PeerRequester? claim = null)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(wanted);
        Advance(wall);
        if (IsExcluded) return new RequestGrant(0, _bans.ExclusionLeft, RefusalReason.Banned);
        TimeSpan cooldown = CooldownLeft(now);
        if (cooldown > TimeSpan.Zero) return new RequestGrant(0, cooldown, RefusalReason.Resting);

        while (_inFlight.TryPeek(out TimeSpan since) && now - since >= PeerPolicyOptions.InFlightTimeout) _inFlight.Dequeue();
        int used = open ?? _inFlight.Count;
        int freeSlots = Math.Max(0, _rateController.InFlightMax - used);
        int tokens = _rateController.Available(now);
        PeerRequester requester = claim ?? PeerRequester.Sole;
        int granted = _shares.Grant(requester, wanted, tokens, freeSlots, now);
        if (granted > 0)
        {
            _rateController.Take(granted, used + granted, now);
            _requests += granted;
            for (int i = 0; i < granted; i++) _inFlight.Enqueue(now);
        }

        RequestGrant grant = granted == wanted ? new RequestGrant(granted, TimeSpan.Zero, null)
            : freeSlots <= tokens ? new RequestGrant(granted, _rateController.RoundTrip, RefusalReason.InFlightFull)
            : new RequestGrant(granted, Longer(_rateController.WaitForNext(now), _rateController.RoundTrip, tokens > granted), RefusalReason.RateLimited);
        bool isReserved = requester.IsUnproductive && Math.Min(freeSlots, tokens) > 0;   // what is there is for others
        TimeSpan retryDelay = isReserved ? ContendedRetryMax : Min(ContendedRetry * _shares.CountWaiting(requester, now), ContendedRetryMax);
        if (granted == 0 && grant.RetryAfter < retryDelay) grant = grant with { RetryAfter = retryDelay };
        _shares.RecordShortfall(requester, wanted - granted, grant.RetryAfter, now);
        if (grant.Reason == RefusalReason.RateLimited) _rateController.OnLimited();
        return grant;

        // What is kept for others is there already: the wait for the next token would be none.
        static TimeSpan Longer(TimeSpan wait, TimeSpan other, bool kept) => kept && other > wait ? other : wait;
    }

    /// <summary>Asks for a question of a range that is not for blocks, such as one for headers. The peer counts it against the
    /// same rate. Who gets blocks may always ask: it needs few. From many that get none, such questions would use up what others
    /// need.</summary>
    /// <param name="requester">The <see cref="PeerRequester.Id"/> of the range.</param>
    /// <param name="open">Such questions that are open.</param>
    /// <returns>Zero if it may be asked, else the time after which to try again.</returns>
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

    /// <summary>A request ended.</summary>
    /// <param name="elapsed">Time it took; of good answers a moving average is kept. Zero if it was not measured: then nothing is
    /// learned from it of the peer's speed.</param>
    /// <param name="firstByte">Time to the first byte of the answer; zero if not known.</param>
    /// <param name="late">It was reported as timed out before, and this is what came of it then.</param>
    /// <param name="chainId">Chain of the block asked for; 0 where it is not told.</param>
    /// <param name="gap">Of malformed bytes: what speaks for wrong rules and against a lie. Then the charge is held back.</param>
    /// <param name="awaitsProof">Of a good answer: whether it is the right block is not known yet. It counts once
    /// <see cref="CreditVerified"/> says so.</param>
    /// <returns>What changed.</returns>
    public PeerSanction Report(
        FetchOutcome outcome, int bytes, TimeSpan elapsed, TimeSpan now, DateTimeOffset wall, TimeSpan firstByte = default, bool late = false,
        ulong chainId = 0, ulong number = 0, ChainRulesMismatch? gap = null, bool awaitsProof = false)
    {
        if (!late) _inFlight.TryDequeue(out _);
        if (outcome == FetchOutcome.NotAsked)
        {
            _requests--;
            _rateController.Refund(now);
            return PeerSanction.None;
        }

        _bytes += Math.Max(0, bytes);
        bool responded = outcome is FetchOutcome.Good or FetchOutcome.NotFound or FetchOutcome.Malformed;
        if (responded && elapsed > TimeSpan.Zero) _rateController.OnResponse(firstByte > TimeSpan.Zero ? firstByte : elapsed, elapsed, bytes, now);
        if (responded) _failures = Math.Max(0, _failures - FailureDecay);
        bool isTooFast = outcome == FetchOutcome.RateLimited && !_options.SaysLimits;
        if (!late && (isTooFast || (outcome == FetchOutcome.Failed && ++_failures >= FailuresMin)))
        {
            _failures = 0;
            _rateController.OnRefused(now);
        }

        if (outcome == FetchOutcome.Good) _replyTime = _replyTime is { } known ? known + (elapsed - known) / 8 : elapsed;
        if (outcome is FetchOutcome.Good or FetchOutcome.NotFound) _timeoutsInRow = 0;

        // It lives: there is no more reason to leave it alone. What a late request cost was counted when it was late. An answer that comes
        // all the same gives the extra tokens back, or whoever is only slow now and then would be asked too little.
        if (responded) (_cooldownUntil, _respondedAt) = (TimeSpan.MinValue, now);
        if (late && responded) _rateController.Refund(now);
        if (late && !SyncPeerScorer.IsRejected(outcome)) return PeerSanction.None;

        if (outcome == FetchOutcome.Malformed && gap is { } mismatch)
        {
            Defer(PendingPenalty.Of(chainId, in mismatch));
            return PeerSanction.None;
        }

        if (outcome == FetchOutcome.Good && awaitsProof) return PeerSanction.None;
        PeerSanction sanction = Record(outcome, now, wall, chainId == 0 ? null : new ProvenMisbehavior(chainId, number, outcome));
        if (outcome != FetchOutcome.Timeout) return sanction;
        bool respondsToOthers = _respondedAt > now - elapsed;
        _rateController.OnTimeout(now, respondsToOthers);

        // A peer that answered others meanwhile is busy and not gone: fewer requests at a time help, a pause does not.
        return respondsToOthers ? sanction : Worse(sanction, OnTimeout(now));
    }

    /// <summary>Blocks that it gave are on the chain, and stored.</summary>
    public void CreditVerified(int blocks, DateTimeOffset wall)
    {
        Advance(wall);
        for (int i = 0; i < blocks; i++) _ledger.Record(FetchOutcome.Good, _scorer.OnValidResponse(), _wall);
    }

    /// <summary>A fault was proven after the answer had been reported.</summary>
    /// <param name="outcome"><see cref="FetchOutcome.HashMismatch"/> or <see cref="FetchOutcome.Malformed"/>.</param>
    /// <param name="chainId">Chain of the block; 0 where it is not told.</param>
    /// <returns>What changed.</returns>
    public PeerSanction Penalize(FetchOutcome outcome, TimeSpan now, DateTimeOffset wall, ulong chainId = 0, ulong number = 0)
    {
        if (!SyncPeerScorer.IsRejected(outcome))
            throw new ArgumentException($"{outcome} is no fault that can be proven.", nameof(outcome));
        return Record(outcome, now, wall, chainId == 0 ? null : new ProvenMisbehavior(chainId, number, outcome));
    }

    /// <summary>The peer sent another block than a range trusts, at a height that is final: the charge waits until the final
    /// block is known here.</summary>
    public void DeferPenalty(ulong chainId, BlockId sent) => Defer(PendingPenalty.Of(chainId, sent));

    /// <summary>A block was accepted at a height of a chain: charges that were held back there are made or dropped.</summary>
    /// <param name="accepted">The final block of that height.</param>
    /// <returns>What changed.</returns>
    public PeerSanction ResolvePending(ulong chainId, BlockId accepted, TimeSpan now, DateTimeOffset wall)
    {
        PeerSanction worst = PeerSanction.None;
        foreach (PendingPenalty pending in _pendingPenalties.Where(h => h.ChainId == chainId && h.Number == accepted.Number).ToArray())
        {
            _pendingPenalties.Remove(pending);
            if (!pending.IsProvenBy(accepted.Hash)) continue;
            FetchOutcome outcome = pending.Hash.Length > 0 ? FetchOutcome.HashMismatch : FetchOutcome.Malformed;
            worst = Worse(worst, Record(outcome, now, wall, new ProvenMisbehavior(chainId, pending.Number, outcome, pending.Gap)));
        }

        return worst;
    }

    /// <summary>Notes by which rules the answers of a chain are judged from now on. If they differ from those before, all that
    /// was charged by those is forgotten, with the rest and the ban that came of it. What an operator decided stays.</summary>
    /// <param name="rules">Fingerprint of its rules.</param>
    /// <returns>Whether there is anything to write down.</returns>
    public bool SetRules(ulong chainId, string rules, DateTimeOffset wall)
    {
        Advance(wall);
        if (_counters.SetRules(chainId, rules, out bool isFirst) is not { } rejected) return false;
        if (isFirst) return rejected > 0;
        bool anyPending = _pendingPenalties.RemoveAll(h => h.ChainId == chainId) > 0;
        if (rejected == 0) return anyPending;
        if (_counters[ScoreCounter.RejectedPayloads] == 0 || _bans.Offense is null || _bans.Offense.ChainId == chainId) _bans.RevertPenalties();
        _pardons++;
        _ledger.Record(LedgerAction.RulesChanged, _wall);
        return true;
    }

    /// <summary>An operator's word: nothing is to do with this peer. Stronger than a protection.</summary>
    /// <param name="until">End, or null for until further notice.</param>
    public void Block(DateTimeOffset? until, DateTimeOffset wall)
    {
        Advance(wall);
        _bans.Block(until ?? DateTimeOffset.MaxValue);
        _ledger.Record(LedgerAction.Blocked, _wall);
    }

    /// <summary>An operator's word: the ban, the block and the rest after a lie are over, and the lies forgiven.</summary>
    public void Unblock(DateTimeOffset wall)
    {
        Advance(wall);
        _bans.Unblock();
        _counters.ClearRejected();
        _pendingPenalties.Clear();
        _pardons++;
        _ledger.Record(LedgerAction.Unblocked, _wall);
    }

    /// <summary>An operator's word: the peer is rested instead of banned from now on, or not any more.</summary>
    public void Protect(bool on, DateTimeOffset wall)
    {
        Advance(wall);
        if (_bans.SetProtected(on)) _ledger.Record(on ? LedgerAction.Protected : LedgerAction.Unprotected, _wall);
    }

    /// <summary>What must outlive the process.</summary>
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

    /// <summary>A snapshot for people.</summary>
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
            Offense = _bans.IsPenalized ? _bans.Offense?.Text ?? "gave a wrong answer" : "",
            Pardons = _pardons,
        };
    }

    /// <summary>Requests that were open together time out together: only the first of them makes the rest grow.</summary>
    private PeerSanction OnTimeout(TimeSpan now)
    {
        if (_cooldownUntil > now) return PeerSanction.None;
        double factor = Math.Pow(2, Math.Min(_timeoutsInRow++, 30));
        TimeSpan cooldown = PeerPolicyOptions.TimeoutCooldownFirst * factor;
        _cooldownUntil = now + (cooldown < PeerPolicyOptions.TimeoutCooldownMax ? cooldown : PeerPolicyOptions.TimeoutCooldownMax);
        return PeerSanction.CooledDown;
    }

    private TimeSpan CooldownLeft(TimeSpan now)
    {
        TimeSpan cooldown = _cooldownUntil > now ? _cooldownUntil - now : TimeSpan.Zero;
        return cooldown > _bans.CooldownLeft ? cooldown : _bans.CooldownLeft;
    }

    /// <summary>Scores an outcome, and draws the consequences if it proves a lie.</summary>
    private PeerSanction Record(FetchOutcome outcome, TimeSpan now, DateTimeOffset wall, ProvenMisbehavior? misbehavior)
    {
        Advance(wall);
        if (outcome == FetchOutcome.RateLimited) _rateController.Owe(_options.SaysLimits ? 0 : RateLimitedDebt, now);
        else if (SyncPeerScorer.CounterFor(outcome) == ScoreCounter.ResponseErrors) _rateController.Owe(ErrorDebt, now);
        _ledger.Record(outcome, _scorer.On(outcome, misbehavior?.ChainId ?? 0), _wall);
        if (!SyncPeerScorer.IsRejected(outcome)) return PeerSanction.None;

        bool isBanned = _counters[ScoreCounter.RejectedPayloads] > _options.BanLies - 1 || _scorer.ScoreForBan < _options.BanScore;
        PeerSanction sanction = _bans.OnMisbehavior(misbehavior, isBanned);
        if (sanction == PeerSanction.Banned) _ledger.Record(LedgerAction.Banned, _wall);
        return sanction;
    }

    /// <summary>Holds a charge back until it is known who is wrong.</summary>
    private void Defer(PendingPenalty penalty)
    {
        if (_pendingPenalties.Contains(penalty)) return;
        if (_pendingPenalties.Count == PendingPenaltiesMax) _pendingPenalties.RemoveAt(0);
        _pendingPenalties.Add(penalty);
    }

    /// <summary>Lets wall time pass.</summary>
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
}
