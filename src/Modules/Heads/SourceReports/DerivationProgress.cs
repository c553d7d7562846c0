using OpSync.Modules.Heads.ForkChoice;

namespace OpSync.Modules.Heads.SourceReports;

/// <summary>Detects a source whose derivation has stopped while its L1 head advances, as when it cannot fetch a blob.</summary>
/// <remarks>
/// The safe head cannot show that, because some chains post a batch only every few hours. The position of the derivation
/// pipeline can: <c>current_l1</c> advances with each L1 block, and the pending safe head while a long batch is applied.
/// After a restart the position falls and climbs again, so any change is progress. It falls repeatedly in a reset loop or a
/// crash loop, and if several stalled nodes share a URL. Then only a position above all earlier ones is progress.
/// </remarks>
internal sealed class DerivationProgress
{
    /// <summary>Falls without a new highest position that count as a loop. One restart can reset the pipeline twice.</summary>
    private const int LoopFalls = 3;

    /// <summary>
    /// Number of new highest positions in a suspected loop that may only be better samples of its peak. Such samples soon become
    /// rare, whereas a source that advances has about 20 new positions within <see cref="StallThreshold"/>.
    /// </summary>
    private const int RevisionsMax = 10;

    /// <summary>
    /// A loop has ended if the position changes for this long without a fall. A source that was restored from a snapshot can stay
    /// below its highest position for hours. Twice the longest backoff of a crash loop in Kubernetes.
    /// </summary>
    private static readonly TimeSpan LoopTimeout = TimeSpan.FromMinutes(10);

    /// <summary>
    /// Leaves a restarted node time to find its position, and the upstream of a light node time to apply a long batch. With the
    /// incident's grace period, it is less than 5 minutes.
    /// </summary>
    private static readonly TimeSpan StallThreshold = TimeSpan.FromMinutes(4);

    private static readonly ForkChoiceTimeouts Timeouts = ForkChoiceTimeouts.Default;

    private Observation _highest;
    private Observation _changed;   // the first report of the current position
    private int _falls;
    private Instant _fellAt;
    private int _revisionsLeft;   // zero once the source has certainly progressed
    private Instant _reportedAt;
    private ulong _l1HeadTime;
    private bool _hasProgressed;

    /// <summary>True if the latest report shows that derivation has stopped.</summary>
    public bool IsStalled { get; private set; }

    /// <summary>
    /// True if the source has been far behind L1, without progress, since its first report. A stall from before a restart of
    /// OpSync may continue, but a light node whose upstream is catching up reports the same.
    /// </summary>
    public bool MayBeStalled { get; private set; }

    private bool HasFallenRecently => _reportedAt - _fellAt < LoopTimeout;

    /// <summary>Continues from a saved state. The time in between does not count.</summary>
    public static DerivationProgress Restore(DerivationState state, Instant now)
    {
        return new DerivationProgress
        {
            _highest = Read(state.Highest),
            _changed = Read(state.Changed ?? state.Highest with { L1Time = 0, Height = 0, Age = TimeSpan.Zero }),
            _falls = state.Falls,
            _fellAt = now,
            _revisionsLeft = state.RevisionsLeft,
            _reportedAt = now,
        };

        Observation Read(DerivationMark mark) => new(new Position(mark.L1Time, mark.Height), mark.L1HeadTime, now - mark.Age);
    }

    /// <summary>Returns the state at the last report; null while the source keeps up with L1.</summary>
    /// <param name="resolution">Durations are rounded down to a multiple of this, so that the state rarely changes.</param>
    public DerivationState? Save(TimeSpan resolution)
    {
        DerivationMark highest = Write(_highest);
        DerivationMark changed = Write(_changed);
        bool isChanging = changed.Age == TimeSpan.Zero;
        if (_l1HeadTime <= _highest.L1HeadTime || highest.Age == TimeSpan.Zero || (_falls == 0 && isChanging)) return null;

        // While falls are being counted, the current position reveals one that happens during a restart.
        bool needsPosition = _falls < LoopFalls && (!isChanging || HasFallenRecently);
        return new DerivationState(highest, needsPosition ? changed : null, _falls, _revisionsLeft);

        DerivationMark Write(Observation seen)
        {
            long ticks = Math.Min((_reportedAt - seen.At).Ticks, StallThreshold.Ticks);
            TimeSpan age = resolution * (ticks / resolution.Ticks);
            return new(seen.Position.L1Time, seen.Position.Height, seen.L1HeadTime, age);
        }
    }

    public void OnReport(SourceHeads heads, Instant now)
    {
        // Execution clients and some light nodes never report a position. For other sources, zero is the one after a start.
        // Only a node that derives has a pending safe head.
        bool isFirst = _highest.Position == default;
        if (isFirst && heads is { L1DerivedTime: 0, PendingSafe: 0 }) return;

        Position position = new(heads.L1DerivedTime, Math.Max(heads.PendingSafe, heads.Safe?.Id.Number ?? 0));
        Observation current = new(position, heads.L1Time, now);
        bool hasChanged = position != _changed.Position;
        bool wasDown = now - _reportedAt >= Timeouts.ReportLifetime;
        _reportedAt = now;
        _l1HeadTime = heads.L1Time;
        bool isFarBehind = heads.L1Time >= heads.L1DerivedTime + StallThreshold.TotalSeconds;
        if (isFirst) Start(current, isFarBehind);
        else if (hasChanged) OnChanged(current);

        if (hasChanged || (wasDown && !IsStalled)) _changed = current;
        if (hasChanged) _hasProgressed = !isFirst;

        Observation progress = _falls == LoopFalls ? _highest : _changed;
        IsStalled = heads.L1Time > progress.L1HeadTime && now - progress.At >= StallThreshold;
        MayBeStalled = !_hasProgressed && isFarBehind;
    }

    /// <summary>A loop may have begun before the first report, so its first fall and its peak may have been missed.</summary>
    /// <remarks>A healthy source's peak is not stored, so a source that starts far behind L1 counts as one fall.</remarks>
    private void Start(Observation first, bool isFarBehind)
    {
        _highest = first;
        _falls = isFarBehind ? 1 : 0;
        _fellAt = first.At;
        _revisionsLeft = RevisionsMax;
    }

    private void OnChanged(Observation current)
    {
        if (current.Position.L1Time < _changed.Position.L1Time)
        {
            _falls = Math.Min(_falls + 1, LoopFalls);
            _fellAt = current.At;
        }

        // The next fall resumes the loop, so that one with longer rounds is reported too.
        if (_falls == LoopFalls && !HasFallenRecently) _falls--;
        if (!current.Position.IsAbove(_highest.Position)) return;

        // Before the first report, the source cannot have passed the L1 head of that report.
        bool mayBeRepeated = _revisionsLeft > 0 && HasFallenRecently && current.Position.L1Time <= _highest.L1HeadTime;
        if (mayBeRepeated)
        {
            _highest = _highest with { Position = current.Position };
            if (_falls > 1) _revisionsLeft--;   // in the first round, every position is a new highest one
            return;
        }

        _highest = current;
        _falls = 0;
        _revisionsLeft = 0;
    }

    private readonly record struct Observation(Position Position, ulong L1HeadTime, Instant At);

    /// <param name="L1Time">Unix time of the L1 block that the pipeline has reached.</param>
    /// <param name="Height">The highest L2 block that it has derived.</param>
    private readonly record struct Position(ulong L1Time, ulong Height)
    {
        public bool IsAbove(Position other) => L1Time == other.L1Time ? Height > other.Height : L1Time > other.L1Time;
    }
}
