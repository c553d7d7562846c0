using OpSync.Codec.Primitives;

namespace OpSync.Sync.Nodes;

/// <summary>Decides who drives an execution client: OpSync, or somebody else beside whom it looks on. That may be the client's
/// own op-node, or another OpSync.</summary>
/// <remarks>
/// <code>
/// Start ──── its head stands still ────► Drives ◄──── nobody came ────► Trial     now and then, if somebody was there before:
///   │                                      ▲                              │       a new block is held back for a moment
///   └──── it rises without a word from here ─────► Aside ◄────────────────┘
///                                          └── stands still, while there are newer blocks
/// </code>
/// Only a head that rises counts. An op-node that lacks some blocks names safe ones all the same, and does not bring the client
/// on.
/// </remarks>
internal sealed class DriverFailover(EngineDriverOptions options)
{
    /// <summary>A driver at the tip is done with a new block within this time, also if it holds one back.</summary>
    private static readonly TimeSpan UsualDelay = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan StallMin = TimeSpan.FromSeconds(5), StallMax = TimeSpan.FromMinutes(5);

    /// <summary>How long a block is held back, and how often. Two OpSyncs may do so for one block: the length differs each
    /// time, so one of them sees the other.</summary>
    private static readonly TimeSpan ProbeMin = TimeSpan.FromMilliseconds(500), ProbeJitter = TimeSpan.FromMilliseconds(1_500),
        ProbeInterval = TimeSpan.FromSeconds(5);

    /// <summary>Trials after which OpSync is alone.</summary>
    private const int ProbesMin = 4;

    /// <summary>Whoever was not seen for so long is looked for once a minute.</summary>
    private static readonly TimeSpan HistoryWindow = TimeSpan.FromMinutes(10), SlowProbeInterval = TimeSpan.FromMinutes(1);

    private readonly TimeSpan _stallThreshold = Max(3 * options.BlockTime, StallMin);
    private Stage _stage;
    private double _jitter = options.Spread;
    private int _probes;                                               // in a row to which nobody came
    private (BlockId, string?)? _seen;                                 // head and progress at the last look
    private bool _isComparable;                                        // what rises beyond that, somebody else has moved
    private (ulong Head, ulong Safe, ulong Finalized) _known;          // the highest that it had, or was told since
    private Instant _movedAt;                                   // of the head
    private Instant? _newerAt;                                  // since when there are blocks that it lacks
    private Instant? _probeAt;                                  // when to look for somebody else again
    private Instant? _otherAt;                                  // when somebody else moved it last
    private (int Times, Instant At) _returns;                   // how often in a row it was given back, and when last

    private enum Stage
    {
        Start,
        Drives,
        Trial,
        Aside,
    }

    /// <summary>True while somebody else drives the client.</summary>
    public bool IsStandby => _stage == Stage.Aside;

    /// <summary>True if nobody else was there when it was tried. Kept over a restart, it makes the next start quicker.</summary>
    public bool IsSoleDriver { get; private set; } = options.IsAlone;

    /// <summary>The longest pause until the next look.</summary>
    public TimeSpan PollInterval => _stage switch
    {
        Stage.Trial => TimeSpan.FromMilliseconds(200),
        Stage.Drives => IsSoleDriver ? TimeSpan.FromSeconds(10) : UsualDelay,
        _ => TimeSpan.FromSeconds(1),
    };

    /// <summary>The client is told these heads now.</summary>
    public void OnForkchoiceSent(NodeStep.Choose heads) => _known = (
        Math.Max(_known.Head, heads.Head.Number), Math.Max(_known.Safe, heads.Safe?.Number ?? 0),
        Math.Max(_known.Finalized, heads.Finalized?.Number ?? 0));

    /// <summary>Takes the heads that the client has.</summary>
    /// <param name="isBusy">True if it fetches blocks by itself: what it has then says nothing of who drives it.</param>
    public void OnHeads(NodeHeads heads, bool isBusy, Instant now)
    {
        bool isCompared = _isComparable && !isBusy, hasRisen = isCompared && heads.Unsafe.Number > _known.Head;
        bool isUnexpected = hasRisen
            || isCompared && (heads.Safe?.Number > _known.Safe || heads.Finalized?.Number > _known.Finalized);
        if (_seen != (heads.Unsafe, heads.Progress)) _movedAt = now;
        (_seen, _isComparable) = ((heads.Unsafe, heads.Progress), !isBusy);
        _known = (heads.Unsafe.Number, heads.Safe?.Number ?? _known.Safe, heads.Finalized?.Number ?? _known.Finalized);
        if (isUnexpected && !IsStandby) Suspect(hasRisen, now);
        if (hasRisen) _otherAt = now;
    }

    /// <summary>The client has heads of which OpSync told it nothing.</summary>
    private void Suspect(bool hasRisen, Instant now)
    {
        // Once may be chance: an answer that came too late, or a person. A trial shows it.
        bool isSure = hasRisen && (_stage == Stage.Trial || _probeAt <= now);
        IsSoleDriver = false;
        if (isSure) EnterStandby(now);
        else if (_stage != Stage.Trial) _probeAt = now;
    }

    /// <summary>It did not answer: what it has then, it may have from anybody.</summary>
    public void OnUnreachable() => (_seen, _isComparable) = (null, false);

    /// <summary>Whether OpSync may tell the client anything.</summary>
    /// <param name="top">The highest stored block.</param>
    /// <param name="isReorgedOut">True if the chain has left the client's newest block. Then it lacks others, however high that
    /// is.</param>
    public bool MayDrive(BlockId top, bool isReorgedOut, Instant now)
    {
        ulong behind = top.Number - Math.Min(top.Number, _known.Head);
        bool hasAll = behind == 0 && !isReorgedOut;
        _newerAt = hasAll ? null : _newerAt ?? now;
        bool isFar = behind * options.BlockTime >= _stallThreshold;
        TimeSpan stalledFor = now - _movedAt, newer = now - (_newerAt ?? now);
        switch (_stage)
        {
            case Stage.Drives:
                if (hasAll || isFar || !(_probeAt <= now)) return true;
                (_stage, _newerAt) = (Stage.Trial, now);
                return false;
            case Stage.Trial when hasAll:   // nobody was seen to bring the block, or the chain has left it: that tells nothing
                (_stage, _probeAt) = (Stage.Drives, now + ProbeInterval);
                return true;
            case Stage.Trial when newer >= ProbeMin + (_jitter * ProbeJitter):
                _jitter = ((_jitter * 997) + 0.37) % 1;
                IsSoleDriver = ++_probes >= ProbesMin && _otherAt is null;
                _probeAt = IsSoleDriver ? null : now + NextProbe(now);
                _stage = Stage.Drives;
                return true;
            case Stage.Start when stalledFor >= (IsSoleDriver || isFar ? UsualDelay : _stallThreshold)
                && (hasAll || newer >= UsualDelay):
                (_stage, _probeAt) = (Stage.Drives, IsSoleDriver ? null : now + ProbeInterval);
                return true;
            case Stage.Aside when stalledFor >= FailoverDelay(now) && newer >= UsualDelay:
                (_stage, _probeAt) = (Stage.Drives, now + ProbeInterval);
                return true;
            default:
                return false;
        }
    }

    private static TimeSpan Max(TimeSpan one, TimeSpan other) => one > other ? one : other;

    /// <summary>Not the same for two OpSyncs either: then one of them drives while the other tries.</summary>
    private TimeSpan NextProbe(Instant now) =>
        _otherAt is null || now - _otherAt < HistoryWindow ? ProbeInterval * (1 - (_jitter / 2)) : SlowProbeInterval;

    private void EnterStandby(Instant now)
    {
        _probes = 0;
        if (_stage != Stage.Start && _otherAt is not null)
            _returns = (now - _returns.At < HistoryWindow ? _returns.Times + 1 : 0, now);
        _stage = Stage.Aside;
    }

    /// <summary>Longer each time that somebody else comes back again, and not the same for two OpSyncs.</summary>
    private TimeSpan FailoverDelay(Instant now)
    {
        TimeSpan delay = _stallThreshold * (now - _returns.At < HistoryWindow ? 1 << Math.Clamp(_returns.Times - 2, 0, 6) : 1);
        return (delay < StallMax ? delay : Max(StallMax, _stallThreshold)) + (_jitter * TimeSpan.FromSeconds(1));
    }
}
