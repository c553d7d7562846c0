namespace OpSync.Modules.Health.Rules;

/// <summary>Measures the length of a chain's batches from the advances of its safe head. Times are block timestamps.</summary>
/// <remarks>
/// A node derives a long batch block by block, so all advances within a period count as one batch. Shorter batches appear to be
/// as long as that period, which is far below any alert threshold.
/// </remarks>
internal sealed class BatchLengthEstimator
{
    /// <summary>The period as a fraction of the sequencing window: 1 h of 12 h.</summary>
    private const double PeriodShare = 1.0 / 12;

    private ulong? _highestSafe;   // a restarted node derives some blocks again, which is not a new batch
    private (ulong SafeBefore, ulong BeganAt)? _period;

    /// <summary>Returns the batch length in percent of the window. It decreases only when a period ends.</summary>
    /// <param name="previous">The previous result; null if no batch has been observed.</param>
    public int? Observe(ulong safeTime, ulong tipTime, double windowSeconds, int? previous)
    {
        if (safeTime > _highestSafe) _period ??= (_highestSafe.Value, tipTime);
        _highestSafe = Math.Max(safeTime, _highestSafe ?? 0);
        if (_period is not var (safeBefore, beganAt)) return previous;

        int percent = (int)Math.Min(100, Math.Ceiling(100.0 * (_highestSafe.Value - safeBefore) / windowSeconds));
        if (tipTime < beganAt + (PeriodShare * windowSeconds)) return Math.Max(percent, previous ?? 0);
        _period = null;
        return percent;
    }
}
