using OpSync.Sync.Heads.ForkChoice;

namespace OpSync.Sync.Heads;

/// <summary>Detects a source whose derivation has stopped while its L1 head advances, as when it cannot fetch a blob.</summary>
/// <remarks>
/// The safe head cannot show that, because some chains post a batch only every few hours. The position of the derivation
/// pipeline can: <c>current_l1</c> advances with each L1 block, and the pending safe head while a long batch is applied.
/// After a restart the position falls and climbs again, so any change is progress. It falls repeatedly in a reset loop or a
/// crash loop, and if several stalled nodes share a URL. Then only a position above all earlier ones is progress.
/// </remarks>
public sealed class DerivationProgress
{
    /// <summary>Falls without a new highest position that count as a loop. One restart can reset the pipeline twice.</summary>
    private const int LoopFalls = 3;

    /// <summary>
    /// Leaves a restarted node time to find its position, and the upstream of a light node time to apply a long batch. With the
    /// incident's grace period, it is less than 5 minutes.
    /// </summary>
    private static readonly TimeSpan StallThreshold = TimeSpan.FromMinutes(4);

    private static readonly ForkChoiceTimeouts Timeouts = ForkChoiceTimeouts.Default;

    private Observation _highest;
    private Observation _changed;   // the first report of the current position
    private int _falls;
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

    /// <summary>Continues from a saved state. The time in between does not count.</summary>
    public static DerivationProgress Restore(DerivationState state, Instant now)
    {
        return new DerivationProgress
        {
            _highest = Read(state.Highest),
            _changed = Read(state.Changed ?? state.Highest with { L1Time = 0, Height = 0, Age = TimeSpan.Zero }),
            _falls = state.Falls,
            _reportedAt = now,
        };

        Observation Read(DerivationMark mark) => new(new Position(mark.L1Time, mark.Height), mark.L1HeadTime, now - mark.Age);
    }

    /// <summary>Returns the state at the last report; null while the source keeps up with L1.</summary>
    /// <param name="resolution">Durations are rounded down to a multiple of this, so that the state rarely changes.</param>
    public DerivationState? Save(TimeSpan resolution)
    {
        if (_l1HeadTime <= _highest.L1HeadTime || Write(_highest) is not { } highest) return null;
        return new DerivationState(highest, _falls == LoopFalls ? null : Write(_changed), _falls);

        DerivationMark? Write(Observation seen)
        {
            long ticks = Math.Min((_reportedAt - seen.At).Ticks, StallThreshold.Ticks);
            TimeSpan age = resolution * (ticks / resolution.Ticks);
            return age == TimeSpan.Zero ? null : new(seen.Position.L1Time, seen.Position.Height, seen.L1HeadTime, age);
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
        if (position.L1Time < _changed.Position.L1Time && _falls < LoopFalls) _falls++;
        if (position.IsAbove(_highest.Position))
        {
            _highest = current;
            _falls = 0;
        }

        if (hasChanged || (wasDown && !IsStalled)) _changed = current;
        if (hasChanged) _hasProgressed = !isFirst;

        Observation progress = _falls == LoopFalls ? _highest : _changed;
        IsStalled = heads.L1Time > progress.L1HeadTime && now - progress.At >= StallThreshold;
        MayBeStalled = !_hasProgressed && heads.L1Time >= heads.L1DerivedTime + StallThreshold.TotalSeconds;
    }

    private readonly record struct Observation(Position Position, ulong L1HeadTime, Instant At);

    /// <param name="L1Time">Unix time of the L1 block that the pipeline has reached.</param>
    /// <param name="Height">The highest L2 block that it has derived.</param>
    private readonly record struct Position(ulong L1Time, ulong Height)
    {
        public bool IsAbove(Position other) => L1Time == other.L1Time ? Height > other.Height : L1Time > other.L1Time;
    }
}
