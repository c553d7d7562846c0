using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Driving;

namespace OpSync.Modules.Fleet.Engine;

/// <summary>Decides whether OpSync drives an execution client or is on standby for its op-node or another OpSync.</summary>
/// <remarks>
/// <code>
/// Starting ── head stalls ──► Active ── evidence of another driver, or rarely without ──► Probing
///    │                        ▲    ▲                                                       │  │
///    │               failover │    └────────────── the withheld block does not arrive ─────┘  │
///    └── head rises ──────► Standby ◄───────────── it arrives: failback ──────────────────────┘
/// </code>
/// A probe withholds one new block to see whether another driver delivers it. It delays the block only if there is none, so it
/// normally needs evidence: heads that changed without OpSync, or an op-node at the tip on the client's host. Evidence alone is
/// not enough, because an op-node that is missing blocks still updates the safe head but does not advance the client.
/// An active driver returns to Starting if the client advanced during a break in contact, or if its silo may have been replaced.
/// While it is suspended, it only records the client's heads. It resumes in the stage of the previous owner.
/// </remarks>
internal sealed class DriverFailover(EngineDriverOptions options)
{
    /// <summary>Two instances that probe together miss each other in about one of eight probes.</summary>
    private const int ReorgProbes = 3;

    /// <summary>The other instance of a pair may take over a client whose head has stalled for this long.</summary>
    private static readonly TimeSpan SlowReorg = TimeSpan.FromSeconds(2);

    /// <summary>A driver at the tip delivers a new block within this time, even if it is probing.</summary>
    private static readonly TimeSpan UsualDelay = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan StallMin = TimeSpan.FromSeconds(5);

    /// <summary>Limit of the damped failover delay, so that the stalled replica keeps passing the default health check.</summary>
    private static readonly TimeSpan DampedDelayMax = TimeSpan.FromSeconds(15);

    /// <summary>Minimum duration of a probe.</summary>
    private static readonly TimeSpan ProbeMin = TimeSpan.FromMilliseconds(500);

    /// <summary>Jitter of that duration, so that of two OpSyncs that probe together, one sees the other.</summary>
    private static readonly TimeSpan ProbeJitter = TimeSpan.FromMilliseconds(1_500);

    /// <summary>Initial backoff after a probe whose evidence was misleading.</summary>
    private static readonly TimeSpan ProbeBackoffMin = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Probes without evidence are one to two of these intervals apart, differently for each client. They delay fewer than 1% of
    /// blocks, and never the whole fleet at once.
    /// </summary>
    private static readonly TimeSpan RoutineProbeInterval = TimeSpan.FromMinutes(5);

    /// <summary>Probe interval of a silo that may have been replaced. It limits how long two silos drive one client.</summary>
    private static readonly TimeSpan ReplacedProbeInterval = TimeSpan.FromSeconds(5);

    /// <summary>Failbacks less than this apart count as flapping.</summary>
    private static readonly TimeSpan FlapWindow = TimeSpan.FromMinutes(10);

    private readonly TimeSpan _stallThreshold = Max(3 * options.BlockTime, StallMin);
    private readonly SecondDriverDetector _secondDriver = new();
    private Stage _stage = InitialStage(options);
    private double _jitter = options.Spread;
    private (BlockId Head, string? Progress)? _seen;            // at the last poll
    private (ulong Head, ulong Safe, ulong Finalized) _known;   // as polled, or as sent since
    private Baseline _baseline;
    private Instant _movedAt;                                   // when the head last changed
    private Instant? _newerAt;                                  // since when the client is missing blocks
    private Instant? _contactAt;                                // the last poll or forkchoice update
    private Instant? _pollSentAt;
    private bool _wasPollLate;
    private bool _isContested;
    private Instant? _reorgAt;                                  // from a reorg until the client has all blocks
    private int _reorgProbesLeft;
    private Stage? _stageBeforeIsolation;                       // null unless its silo may have been replaced
    private OtherDriver _otherDriver = InitialOtherDriver(options);
    private Evidence _evidence;
    private Instant _evidenceAt;
    private Instant _probeNotBefore;
    private TimeSpan _probeBackoff = ProbeBackoffMin;
    private Instant? _routineProbeAt;
    private (int Times, Instant At) _failbacks;                 // consecutive failbacks, and the time of the latest

    private enum Stage
    {
        Starting,
        Active,
        Probing,
        Standby,
        Suspended,
    }

    /// <summary>The known heads whose change at the next poll can be attributed to a driver.</summary>
    private enum Baseline
    {
        None,

        /// <summary>A recorded forkchoice update may not have been sent.</summary>
        HeadOnly,

        HeadAndTags,
    }

    /// <summary>What probes and polls have ever shown about another driver.</summary>
    private enum OtherDriver
    {
        Unknown,
        Absent,
        Seen,
    }

    /// <summary>The strongest sign of another driver since OpSync became active.</summary>
    private enum Evidence
    {
        None,

        /// <summary>An op-node on the client's host is at the tip, or a silent instance may have taken over.</summary>
        Indirect,

        /// <summary>The client has heads that OpSync did not send.</summary>
        UnexpectedHeads,
    }

    /// <summary>True while OpSync is the client's driver.</summary>
    public bool IsActive => _stage is Stage.Active or Stage.Probing;

    /// <summary>True while another driver advances the client.</summary>
    public bool IsStandby => _stage == Stage.Standby;

    /// <summary>True if a probe found no other driver and none was ever seen. Persisted, it shortens the next start.</summary>
    public bool IsAlone => _otherDriver == OtherDriver.Absent;

    /// <summary>True if another driver may change the client's heads at any time.</summary>
    public bool MayHaveOtherDriver => _isContested || _secondDriver.IsSuspected || _otherDriver == OtherDriver.Seen;

    /// <summary>The latest failover, or null.</summary>
    public Failover? Latest { get; private set; } = options.StartsImmediately ? null : options.OpenFailover;

    /// <summary>The latest failover until its failback; otherwise null.</summary>
    public Failover? Open => Latest is { FailbackAt: null } ? Latest : null;

    /// <summary>Time between polls of the client's heads. Jittered while active, so that a fleet is not polled at once.</summary>
    public TimeSpan PollInterval => _stage switch
    {
        Stage.Probing => TimeSpan.FromMilliseconds(200),
        Stage.Active => (Open is null || IsExclusive ? TimeSpan.FromSeconds(10) : UsualDelay) * (1 - (options.Spread / 4)),
        _ => TimeSpan.FromSeconds(1),
    };

    /// <summary>
    /// How long a due poll waits for the next block. Between that block's payload and its forkchoice update, a poll reveals a
    /// driver that is at least as fast as OpSync.
    /// </summary>
    public TimeSpan PollDeferral =>
        _stage == Stage.Active && (!IsExclusive || _secondDriver.IsCheckDue) ? options.BlockTime * 1.25 : TimeSpan.Zero;

    private bool MayBeReplaced => _stageBeforeIsolation is not null;

    /// <summary>True if no other driver can exist.</summary>
    private bool IsExclusive => options.IsSoleDriver && IsActive && !MayBeReplaced && !_isContested;

    /// <summary>Without this, a single change of the head may be a late response or an operator's action.</summary>
    private bool IsOtherDriverSuspected => _stage == Stage.Probing || _evidence == Evidence.UnexpectedHeads;

    /// <summary>True if another driver has had time to take over since the last contact, so a poll must come first.</summary>
    public bool IsContactStale(Instant now) => IsActive && !IsExclusive && now - _contactAt > _stallThreshold;

    /// <summary>True if another program changes the client's heads, although OpSync is configured as its only driver.</summary>
    public bool HasSecondDriver(Instant now) => _secondDriver.IsDetected(now);

    /// <summary>Follows a decision about the client's owner.</summary>
    public void Apply(in OwnershipChange change, Instant now)
    {
        if (change.IdentifiedFailover is { } identified) Adopt(identified);
        if (change.HasYielded) Suspend();
        if (change.Takeover?.OpenFailover is { } inherited) Adopt(inherited);
        if (change.Takeover?.Driver is { } previous) Resume(previous, change.MayHaveOpNode, now);
        if (change.LearnedDriver is { } learned) Resume(learned, change.MayHaveOpNode, now);
        if (change.StandbyFailover is { } lost && IsActive && Open is null && !options.IsSoleDriver) Adopt(lost);
        if (change.MayGetLateWrite) IgnoreChanges();
        _isContested = change.IsContested;
    }

    /// <summary>Leaves the client, with any open failover, to a successor.</summary>
    private void Suspend()
    {
        _stage = Stage.Suspended;
        if (Open is not null) Latest = null;
    }

    /// <summary>Continues where a predecessor has stopped. A stall that began meanwhile counts toward a failover.</summary>
    private void Resume(ClientDriver driver, bool mayHaveOpNode, Instant now)
    {
        bool wasStandby = driver == ClientDriver.OpNode;
        if (wasStandby || Open is not null) _otherDriver = OtherDriver.Seen;
        else if (!IsAlone) _otherDriver = OtherDriver.Unknown;

        _stage = wasStandby ? Stage.Standby : Stage.Starting;
        IgnoreChanges();
        if (wasStandby) FailBack(now);
        if (driver == ClientDriver.Owner) Activate(now);
        if (mayHaveOpNode) _otherDriver = OtherDriver.Seen;
    }

    /// <summary>Continues the open failover of a predecessor.</summary>
    private void Adopt(Failover open)
    {
        Latest = open;
        _otherDriver = OtherDriver.Seen;
    }

    /// <summary>Records that changes of the client's heads up to the next poll are no evidence of another driver.</summary>
    private void IgnoreChanges()
    {
        _baseline = Baseline.None;
        _evidence = Evidence.None;
    }

    /// <summary>Records whether another silo may have taken over the client.</summary>
    /// <returns>True if that has changed.</returns>
    public bool SetMayBeReplaced(bool mayBeReplaced, Instant now)
    {
        if (mayBeReplaced == MayBeReplaced) return false;
        if (mayBeReplaced)
        {
            _stageBeforeIsolation = _stage;
            if (IsActive) StepDown(now);
            return true;
        }

        bool wasActive = _stageBeforeIsolation is Stage.Active or Stage.Probing;
        _stageBeforeIsolation = null;
        bool isUnchallenged = wasActive && _stage == Stage.Starting && _evidence != Evidence.UnexpectedHeads;
        if (options.StartsImmediately || isUnchallenged) Activate(now);
        return true;
    }

    /// <summary>Records the heads of a forkchoice update that is about to be sent.</summary>
    public void OnForkchoiceSent(NodeStep.UpdateForkchoice heads, Instant now)
    {
        _contactAt = now;
        _known.Head = Math.Max(_known.Head, heads.Head.Number);
        _known.Safe = heads.Tags.Safe?.Number ?? _known.Safe;
        _known.Finalized = heads.Tags.Finalized?.Number ?? _known.Finalized;
        _secondDriver.Record(_known);
    }

    /// <summary>Records that a step sent nothing, so the next safe and finalized blocks are no evidence.</summary>
    public void OnStepAbandoned()
    {
        if (_baseline == Baseline.HeadAndTags) _baseline = Baseline.HeadOnly;
    }

    public void OnPollSent(Instant now) => _pollSentAt = now;

    /// <summary>Records the polled heads of the client.</summary>
    /// <param name="isBusy">True during EL sync, when the client's heads move without any driver.</param>
    public void OnHeads(NodeHeads heads, bool isBusy, Instant now)
    {
        if (_contactAt is null && IsActive && !IsExclusive) Activate(now);   // schedules the probes after a handover
        if (!isBusy && WasTakenOver(heads.Unsafe, now)) StepDown(now);
        RecordContact(now);
        bool expectsNoChange = IsExclusive && _baseline != Baseline.None && !isBusy;
        bool wasOvertaken = expectsNoChange && heads.Unsafe.Number > _known.Head;
        CompareHeads(heads, isBusy, now);
        _secondDriver.OnPolled(_known, expectsNoChange, now);

        // A sole driver that waits for a running op-node at its start also yields to one that returns.
        if (wasOvertaken && options.WatchesFirst && _secondDriver.IsDetected(now)) EnterStandby(now);
    }

    /// <summary>A late response, as after a freeze, may predate a takeover, so it leaves the contact stale.</summary>
    /// <remarks>Consecutive late responses count, because they show a slow client, which must still be driven.</remarks>
    private void RecordContact(Instant now)
    {
        bool isLate = now - _pollSentAt > _stallThreshold;
        _contactAt = isLate && !_wasPollLate ? _pollSentAt : now;
        _wasPollLate = isLate;
    }

    /// <summary>True if the client advanced during a break in contact.</summary>
    private bool WasTakenOver(BlockId head, Instant now)
    {
        bool wasUnreachable = _seen is null && _contactAt is not null;
        return IsActive && !IsExclusive && (wasUnreachable || IsContactStale(now)) && head.Number > _known.Head;
    }

    private void StepDown(Instant now)
    {
        _stage = Stage.Starting;
        _movedAt = now;
    }

    /// <summary>Searches the polled heads for changes that OpSync did not make.</summary>
    private void CompareHeads(NodeHeads heads, bool isBusy, Instant now)
    {
        bool isCompared = _baseline != Baseline.None && !isBusy && !IsExclusive;
        (ulong Head, ulong Safe, ulong Finalized) polled =
            (heads.Unsafe.Number, heads.Safe?.Number ?? _known.Safe, heads.Finalized?.Number ?? _known.Finalized);
        bool hasRisen = isCompared && polled.Head > _known.Head;

        // A lower safe head counts too: a restarted op-node resets it and derives upward again.
        bool haveTagsChanged =
            _baseline == Baseline.HeadAndTags && (polled.Safe, polled.Finalized) != (_known.Safe, _known.Finalized);
        bool isUnexpected = hasRisen || (isCompared && haveTagsChanged);
        if (_seen != (heads.Unsafe, heads.Progress)) _movedAt = now;
        _seen = (heads.Unsafe, heads.Progress);
        _baseline = isBusy ? Baseline.None : Baseline.HeadAndTags;
        _known = polled;
        if (!isUnexpected || _stage is Stage.Standby or Stage.Suspended) return;

        if (hasRisen && IsOtherDriverSuspected)
        {
            EnterStandby(now);
            return;
        }

        if (IsAlone) _otherDriver = OtherDriver.Unknown;
        AddEvidence(Evidence.UnexpectedHeads, now);
    }

    /// <summary>An op-node on the client's host has advanced to the tip, so it may be driving this client.</summary>
    public void OnOpNodeAtTip(Instant now)
    {
        if (_stage == Stage.Active && Open is not null) AddEvidence(Evidence.Indirect, now);
    }

    /// <summary>The client did not respond, so its next heads cannot be attributed to a driver.</summary>
    public void OnUnreachable()
    {
        _seen = null;
        _baseline = Baseline.None;
    }

    /// <summary>Returns whether OpSync may send payloads and forkchoice updates now.</summary>
    /// <param name="top">The highest block, stored or in memory.</param>
    /// <param name="isReorgedOut">True if the client's head was reorged out, so it needs blocks whatever its height.</param>
    public bool MayDrive(BlockId top, bool isReorgedOut, Instant now)
    {
        ulong behind = top.Number - Math.Min(top.Number, _known.Head);
        bool hasAll = behind == 0 && !isReorgedOut;
        _newerAt = hasAll ? null : _newerAt ?? now;
        RecordReorg(hasAll, isReorgedOut, now);
        bool isFar = behind * options.BlockTime >= _stallThreshold;
        TimeSpan stalledFor = now - _movedAt;
        TimeSpan newer = now - (_newerAt ?? now);
        switch (_stage)
        {
            case Stage.Active:
                if (hasAll || isFar || IsExclusive || !IsProbeDue(now)) return true;
                _stage = Stage.Probing;
                _newerAt = now;
                return false;
            case Stage.Probing when hasAll:   // the withheld block was reorged out, which proves nothing
                return Activate(now);
            case Stage.Probing when newer >= ProbeMin + (_jitter * ProbeJitter):
                OnProbeFoundNothing(now);
                return Activate(now);
            case Stage.Starting when stalledFor >= StartDelay(isFar) && (hasAll || newer >= UsualDelay):
                return Activate(now);
            case Stage.Standby when HasOtherDriverStalled(now):
                return FailOver(now);
            default:
                return false;
        }
    }

    /// <summary>
    /// A partitioned instance mistakes a slow reorg for a stall. Both then send each block at the same moment, which
    /// only a probe reveals.
    /// </summary>
    private void RecordReorg(bool hasAll, bool isReorgedOut, Instant now)
    {
        if (!hasAll)
        {
            if (isReorgedOut) _reorgAt ??= now;
            return;
        }

        if (now - _reorgAt >= SlowReorg) _reorgProbesLeft = ReorgProbes;
        if (!_isContested || !IsActive) _reorgProbesLeft = 0;
        _reorgAt = null;
        if (_reorgProbesLeft == 0 || _stage != Stage.Active || _evidence != Evidence.None) return;
        _reorgProbesLeft--;
        AddEvidence(Evidence.Indirect, now);
    }

    /// <summary>After an old poll, as after a freeze, the stall counts only up to that poll.</summary>
    private bool HasOtherDriverStalled(Instant now)
    {
        Instant? observedUntil = now - _contactAt >= UsualDelay ? _contactAt : now;
        return observedUntil - _movedAt >= FailoverDelay(now) && observedUntil - _newerAt >= UsualDelay;
    }

    private bool FailOver(Instant now)
    {
        if (!options.StartsImmediately) Latest = new Failover((Latest?.Count ?? 0) + 1, now, _known.Head);
        _probeBackoff = ProbeBackoffMin;
        return Activate(now);
    }

    private static Stage InitialStage(EngineDriverOptions options)
    {
        if (options.StartsImmediately || options.WasActive) return Stage.Active;
        return options.WasStandby ? Stage.Standby : Stage.Starting;
    }

    private static OtherDriver InitialOtherDriver(EngineDriverOptions options)
    {
        // A client that once had no other driver can have got one while it was observed.
        if (options.OpenFailover is not null || options.WasStandby) return OtherDriver.Seen;
        return options.IsAlone ? OtherDriver.Absent : OtherDriver.Unknown;
    }

    private static TimeSpan Max(TimeSpan one, TimeSpan other) => one > other ? one : other;

    private static TimeSpan Min(TimeSpan one, TimeSpan other) => one < other ? one : other;

    private TimeSpan StartDelay(bool isFar) => IsAlone || isFar ? UsualDelay : _stallThreshold;

    private bool IsProbeDue(Instant now) => (_evidence != Evidence.None && now >= _probeNotBefore) || _routineProbeAt <= now;

    private void OnProbeFoundNothing(Instant now)
    {
        _probeNotBefore = now + _probeBackoff;
        _probeBackoff = Min(2 * _probeBackoff, RoutineProbeInterval);
        if (_otherDriver == OtherDriver.Seen) return;
        _otherDriver = _evidence == Evidence.None ? OtherDriver.Absent : OtherDriver.Unknown;
    }

    private void AddEvidence(Evidence evidence, Instant now)
    {
        if (now - _evidenceAt >= RoutineProbeInterval) _probeBackoff = ProbeBackoffMin;
        if (evidence > _evidence) _evidence = evidence;
        _evidenceAt = now;
    }

    private bool Activate(Instant now)
    {
        _jitter = ((_jitter * 997) + 0.37) % 1;
        _stage = Stage.Active;
        _evidence = Evidence.None;
        _routineProbeAt = IsAlone || options.IsSoleDriver ? null : now + (RoutineProbeInterval * (1 + _jitter));
        if (MayBeReplaced) _routineProbeAt = now + ReplacedProbeInterval;
        return true;
    }

    private void EnterStandby(Instant now)
    {
        FailBack(now);
        _stage = Stage.Standby;
        _otherDriver = OtherDriver.Seen;
    }

    private void FailBack(Instant now)
    {
        if (Open is not { } open) return;
        Latest = open with { FailbackAt = now, FailbackBlock = _known.Head };
        _failbacks = (now - _failbacks.At < FlapWindow ? _failbacks.Times + 1 : 0, now);
    }

    /// <summary>Grows while the other driver flaps. Jittered, so that one of two OpSyncs takes over first.</summary>
    private TimeSpan FailoverDelay(Instant now)
    {
        TimeSpan delay = _stallThreshold * (now - _failbacks.At < FlapWindow ? 1 << Math.Clamp(_failbacks.Times - 2, 0, 2) : 1);
        return Min(delay, Max(DampedDelayMax, _stallThreshold)) + (_jitter * TimeSpan.FromSeconds(1));
    }
}
