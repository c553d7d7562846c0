namespace OpSync.Modules.Health.Tracking;

/// <summary>Decides whether a safe head that advances in steps, minutes or hours apart, loses ground.</summary>
/// <remarks>
/// The lag grows between any two batches, so only the lags at the ends of steps are compared. With rare batches, each step ends
/// near the tip. The steps of a slow source end further and further behind it.
/// </remarks>
/// <param name="lagMin">The lag from which a step ends far behind.</param>
internal sealed class SafeHeadStepTracker(TimeSpan lagMin)
{
    /// <summary>An outage loses ground in a single step.</summary>
    private const int LosingStepsMin = 2;

    /// <summary>The total loss for a warning. The time for which batches wait for inclusion varies by less.</summary>
    private static readonly TimeSpan LossMin = TimeSpan.FromMinutes(5);

    /// <summary>A step ends once the head has not moved for this long, because a batch may be applied in parts.</summary>
    private static readonly TimeSpan RestTime = TimeSpan.FromMinutes(1);

    /// <summary>A head that moves for this long without a rest has no steps, so its speed decides instead.</summary>
    private static readonly TimeSpan StepTimeMax = TimeSpan.FromMinutes(5);

    private ulong? _height;
    private TimeSpan? _movingSince;
    private Step _ended;    // the last step that has ended, or the first observation
    private Step _latest;   // at the last move
    private (int Steps, TimeSpan Time) _loss;

    /// <summary>When the head was last seen to move; null if it has not.</summary>
    public TimeSpan? MovedAt { get; private set; }

    /// <summary>True if consecutive steps began far behind and lost ground, and the head has made no progress since.</summary>
    public bool IsLosingGround => _loss.Steps >= LosingStepsMin && _loss.Time >= LossMin;

    /// <param name="position">The timestamp of the highest derived block.</param>
    /// <param name="chainTime">The timestamp of the chain's latest block.</param>
    /// <param name="clock">Monotonic time.</param>
    public void Observe(ulong height, DateTimeOffset position, DateTimeOffset chainTime, TimeSpan clock)
    {
        if (height != _height)
        {
            _latest = new Step(position, chainTime);
            if (_height is null) _ended = _latest;
            else MovedAt = clock;
            _height = height;
            _movingSince ??= MovedAt;
            if (clock - _movingSince >= StepTimeMax) _ended = _latest;
            if (!HasLostGround()) _loss = default;
        }
        else if (clock - MovedAt >= RestTime)
        {
            if (HasLostGround()) _loss = (_loss.Steps + 1, _loss.Time + _latest.Lag - _ended.Lag);
            _ended = _latest;
            _movingSince = null;
        }
    }

    /// <summary>A head that falls, as after a restart of the source, begins a new measurement.</summary>
    private bool HasLostGround() => _ended.Lag >= lagMin && _latest.Position > _ended.Position
        && !ProgressTracker.KeepsUp(_latest.Position - _ended.Position, _latest.ChainTime - _ended.ChainTime);

    private readonly record struct Step(DateTimeOffset Position, DateTimeOffset ChainTime)
    {
        public TimeSpan Lag => ChainTime - Position;
    }
}
