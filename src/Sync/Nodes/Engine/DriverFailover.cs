using OpSync.Codec.Primitives;
using OpSync.Sync.Nodes.Pair;

namespace OpSync.Sync.Nodes.Engine;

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
/// In an HA pair, a handover from the other instance leads to Active immediately, and is no failover.
/// Neither is the takeover of a client whose safe head the other instance has let stall.
/// </remarks>
internal sealed class DriverFailover(EngineDriverOptions options)
{
    /// <summary>A driver at the tip delivers a new block within this time, even if it is probing.</summary>
    private static readonly TimeSpan UsualDelay = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan StallMin = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan StallMax = TimeSpan.FromMinutes(5);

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
    private readonly PairDriverTracker _pair = new();
    private readonly SecondDriverDetector _secondDriver = new();
    private readonly SafeHeadStallDetector _safeStall = new();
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
    private Stage? _stageBeforeIsolation;                       // null unless its silo may have been replaced
    private OtherDriver _otherDriver = InitialOtherDriver(options);
    private Evidence _evidence;
    private Instant _activatedAt;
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

        /// <summary>An op-node on the client's host is at the tip, or the pair's other instance claims the client.</summary>
        Indirect,

        /// <summary>The client has heads that OpSync did not send.</summary>
        UnexpectedHeads,
    }

    /// <summary>True while OpSync is the client's driver.</summary>
    public bool IsActive => _stage is Stage.Active or Stage.Probing;

    /// <summary>True while another driver advances the client.</summary>
    public bool IsStandby => _stage == Stage.Standby;

    /// <inheritdoc cref="PairDriverTracker.IsPairDriving"/>
    public bool? IsPairDriving => _pair.IsPairDriving;

    /// <summary>True if a probe found no other driver and none was ever seen. Persisted, it shortens the next start.</summary>
    public bool IsAlone => _otherDriver == OtherDriver.Absent;

    /// <summary>True if another driver may change the client's heads at any time.</summary>
    public bool MayHaveOtherDriver => _otherDriver == OtherDriver.Seen || _pair.IsPaired;

    /// <summary>The latest failover, or null.</summary>
    public Failover? Latest { get; private set; } = options.IsSoleDriver ? null : options.OpenFailover;

    /// <summary>Time between polls of the client's heads. Jittered while active, so that a fleet is not polled at once.</summary>
    public TimeSpan PollInterval => _stage switch
    {
        Stage.Probing => TimeSpan.FromMilliseconds(200),
        Stage.Active => (Latest is { FailbackAt: null } ? UsualDelay : TimeSpan.FromSeconds(10)) * (1 - (options.Spread / 4)),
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
    private bool IsExclusive => options.IsSoleDriver && !MayBeReplaced;

    /// <summary>Without this, a single change of the head may be a late response or an operator's action.</summary>
    private bool IsOtherDriverSuspected =>
        _stage == Stage.Probing || _evidence == Evidence.UnexpectedHeads
            || (_stage == Stage.Starting && _pair.Role == PairRole.Driving);

    /// <summary>True if another driver has had time to take over since the last contact, so a poll must come first.</summary>
    public bool IsContactStale(Instant now) => IsActive && !IsExclusive && now - _contactAt > _stallThreshold;

    /// <summary>True while the other instance of the HA pair drives too, or may have begun to at the same time.</summary>
    public bool MayShareClient(Instant now) => _pair.Role switch
    {
        PairRole.Driving => true,
        PairRole.Stopped => false,
        _ => _pair.IsPaired && now - _activatedAt <= PairDriverTracker.ReportDelay,
    };

    /// <summary>True if another program changes the client's heads, although OpSync is configured as its only driver.</summary>
    public bool HasSecondDriver(Instant now) => _secondDriver.IsDetected(now);

    /// <summary>Records the role of the other instance of the HA pair.</summary>
    /// <param name="openFailover">That instance's open failover from the client's op-node, or null.</param>
    /// <param name="isSecond">True in the one instance that yields if both keep driving.</param>
    /// <returns>True if it has handed the client over.</returns>
    public bool SetPairRole(PairRole role, Failover? openFailover, bool isSecond, Instant now)
    {
        if (_pair.Update(role, openFailover, now))
        {
            Latest = _pair.OpenFailover ?? Latest;
            _baseline = Baseline.None;   // its last block is no evidence of another driver
            return Activate(now);
        }

        if (IsStandby) PassOnFailover(now);
        if (!IsActive) return false;

        // Both instances may have taken over, and the one that saw the op-node stop may have yielded.
        if (Latest is not { FailbackAt: null }) Latest = openFailover ?? Latest;
        if (role == PairRole.Driving) OnBothDriving(isSecond, now);
        else _pair.OnActive();
        return false;
    }

    /// <summary>Probes can collide, and a client that is far behind gets none, so the second instance has a deadline.</summary>
    private void OnBothDriving(bool isSecond, Instant now)
    {
        if (_pair.OnOverlap(now) && isSecond)
        {
            EnterStandby(now);
            _movedAt = now;
        }
        else if (now - _activatedAt > PairDriverTracker.ReportDelay)
        {
            AddEvidence(Evidence.Indirect, now);
        }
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
        if (IsExclusive || (wasActive && _stage == Stage.Starting && _evidence != Evidence.UnexpectedHeads)) Activate(now);
        return true;
    }

    /// <summary>Records the heads of a forkchoice update that is about to be sent.</summary>
    public void OnForkchoiceSent(NodeStep.UpdateForkchoice heads, Instant now)
    {
        _contactAt = now;
        _known.Head = Math.Max(_known.Head, heads.Head.Number);
        _known.Safe = heads.Safe?.Number ?? _known.Safe;
        _known.Finalized = heads.Finalized?.Number ?? _known.Finalized;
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
        bool isComparable = _baseline != Baseline.None;
        bool expectsNoChange = IsExclusive && isComparable && !isBusy;
        if (IsStandby && isComparable && heads.Unsafe.Number > _known.Head) _pair.OnAdvancedOnStandby(now);
        CompareHeads(heads, isBusy, now);
        _secondDriver.OnPolled(_known, expectsNoChange, now);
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
        if (!isUnexpected || IsStandby) return;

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
        if (_stage == Stage.Active && Latest is { FailbackAt: null }) AddEvidence(Evidence.Indirect, now);
    }

    /// <summary>The client did not respond, so its next heads cannot be attributed to a driver.</summary>
    public void OnUnreachable()
    {
        _seen = null;
        _safeStall.Reset();
        _baseline = Baseline.None;
    }

    /// <summary>Compares the client's safe head with this instance's.</summary>
    public void TrackSafeHead(NodeHeads client, NodeSyncTarget target, Instant now)
    {
        if (IsStandby && _pair.Role == PairRole.Driving) _safeStall.OnStandby(client, target, now);
        else if (IsActive && !MayShareClient(now)) _safeStall.OnDriving(target);
        else _safeStall.Reset();
    }

    /// <summary>Leaves the client to the other instance of the HA pair, and returns true, if that one drives it.</summary>
    public bool TryYieldToPair(Instant now)
    {
        if (_pair.Role != PairRole.Driving) return false;

        if (!IsStandby) EnterStandby(now);
        _movedAt = now;
        return true;
    }

    /// <summary>Returns whether OpSync may send payloads and forkchoice updates now.</summary>
    /// <param name="top">The highest block, stored or in memory.</param>
    /// <param name="isReorgedOut">True if the client's head was reorged out, so it needs blocks whatever its height.</param>
    public bool MayDrive(BlockId top, bool isReorgedOut, Instant now)
    {
        ulong behind = top.Number - Math.Min(top.Number, _known.Head);
        bool hasAll = behind == 0 && !isReorgedOut;
        _newerAt = hasAll ? null : _newerAt ?? now;
        bool isFar = behind * options.BlockTime >= _stallThreshold;
        TimeSpan stalledFor = now - _movedAt;
        TimeSpan newer = now - (_newerAt ?? now);
        switch (_stage)
        {
            case Stage.Active when hasAll && IsOvertakenByPair(top):
                EnterStandby(now);
                return false;
            case Stage.Active:
                if (hasAll || isFar || !IsProbeDue(now)) return true;
                _stage = Stage.Probing;
                _newerAt = now;
                return false;
            case Stage.Probing when hasAll:   // the withheld block was reorged out, which proves nothing
                return Activate(now);
            case Stage.Probing when newer >= ProbeMin + (_jitter * ProbeJitter):
                OnProbeFoundNothing(now);
                return Activate(now);
            case Stage.Starting when stalledFor >= StartDelay(isFar) && MayStart(hasAll, newer):
                _pair.OnTakeover(now);
                return Activate(now);
            case Stage.Standby:
                return TryTakeOver(top, newer, now);
            default:
                return false;
        }
    }

    /// <param name="newer">Time for which the client has been missing blocks.</param>
    private bool TryTakeOver(BlockId top, TimeSpan newer, Instant now)
    {
        TimeSpan stalledFor = now - _movedAt;
        if (stalledFor >= FailoverDelay(now) && newer >= UsualDelay)
        {
            if (!options.IsSoleDriver && !_pair.HaveBothYielded) Latest = BeginFailover(now);
            _probeBackoff = ProbeBackoffMin;
        }
        else if (_safeStall.IsStalled(now) && _seen?.Head == top && stalledFor < _stallThreshold)
        {
            // Only the other instance probes, and so yields. Its probe needs a new block for a client at the tip.
            _probeNotBefore = now + PairDriverTracker.OverlapMax;
        }
        else
        {
            return false;
        }

        _pair.OnTakeover(now);
        return Activate(now);
    }

    private static Stage InitialStage(EngineDriverOptions options)
    {
        if (options.IsSoleDriver || options.WasActive) return Stage.Active;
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

    private bool MayStart(bool hasAll, TimeSpan newer) => hasAll ? _pair.Role != PairRole.Driving : newer >= UsualDelay;

    /// <summary>True if the other instance has sent blocks that this one lacks, which leaves no block for a probe.</summary>
    private bool IsOvertakenByPair(BlockId top) =>
        _pair.Role == PairRole.Driving && _evidence == Evidence.UnexpectedHeads && _known.Head > top.Number;

    private Failover BeginFailover(Instant now) =>
        _pair.OpenFailover ?? new Failover((Latest?.Count ?? 0) + 1, now, _known.Head) { IsFromPair = _pair.IsPairDriving };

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
        _activatedAt = now;
        _pair.OnActive();
        _evidence = Evidence.None;
        _routineProbeAt = IsAlone || IsExclusive ? null : now + (RoutineProbeInterval * (1 + _jitter));
        if (MayBeReplaced) _routineProbeAt = now + ReplacedProbeInterval;
        return true;
    }

    private void EnterStandby(Instant now)
    {
        bool yieldsToPair = _pair.Role == PairRole.Driving && Latest is { IsFromPair: not true };
        if (yieldsToPair) PassOnFailover(now);
        else FailBack(now);
        _stage = Stage.Standby;
        _otherDriver = OtherDriver.Seen;
    }

    /// <summary>After yielding to the other instance, this one reports its failover until that one does.</summary>
    private void PassOnFailover(Instant now)
    {
        if (Latest is not { FailbackAt: null }) return;
        if (_pair.OpenFailover is not null || Latest.IsFromPair is null) Latest = null;
        else if (_pair.IsPairDriving == false) FailBack(now);
    }

    private void FailBack(Instant now)
    {
        if (Latest is not { FailbackAt: null } open) return;
        Latest = open with { FailbackAt = now, FailbackBlock = _known.Head };
        _failbacks = (now - _failbacks.At < FlapWindow ? _failbacks.Times + 1 : 0, now);
    }

    /// <summary>Grows while the other driver flaps. Jittered, so that one of two OpSyncs takes over first.</summary>
    private TimeSpan FailoverDelay(Instant now)
    {
        TimeSpan delay = _stallThreshold * (now - _failbacks.At < FlapWindow ? 1 << Math.Clamp(_failbacks.Times - 2, 0, 6) : 1);
        return Min(delay, Max(StallMax, _stallThreshold)) + (_jitter * TimeSpan.FromSeconds(1));
    }
}
