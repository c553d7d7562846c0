using System.Text.Json.Serialization;
using OpSync.Modules.Health.Monitoring;

namespace OpSync.Modules.Health.Tracking;

/// <summary>
/// Decides whether something that is far behind makes progress, which means gaining on the chain or keeping up with it.
/// Movement alone is no progress. Positions are block timestamps, so that every block time gives the same result.
/// </summary>
/// <param name="document">The document whose <see cref="HealthMonitorDocument.Progress"/> is replaced on a change.</param>
internal sealed class ProgressTracker(HealthMonitorDocument document)
{
    /// <summary>
    /// Time without progress until a warning. It exceeds an L1 epoch, by which the finalized heads of two nodes can differ, and
    /// leaves 2 of the documented 10 minutes for a position that advances in batches.
    /// </summary>
    public static readonly TimeSpan Limit = TimeSpan.FromMinutes(8);

    /// <summary>Fraction of the chain's speed that counts as keeping up. Missed L1 slots make a constant lag vary.</summary>
    private const double KeepUpShare = 0.95;

    /// <summary>
    /// After a setback, such as a restored snapshot, gaining for this long is progress, although the lag is still above the
    /// earlier one. It exceeds a round of a crash loop in Kubernetes, and is below <see cref="Limit"/>.
    /// </summary>
    private static readonly TimeSpan RecoveryTime = TimeSpan.FromMinutes(6);

    /// <summary>A lag that was not observed for this long is measured again: the subject was down, or had a failover.</summary>
    private static readonly TimeSpan ObservationGapMax = TimeSpan.FromMinutes(2);

    private readonly DurationSet<ProgressKey, ProgressMark> _marks = new(
        document, document.Progress.ToDictionary(static m => new ProgressKey(m.ChainId, m.Subject, m.Measure)),
        static m => m.Observed, marks => document.Progress = [.. marks.Values]);

    private readonly Dictionary<ProgressKey, Recovery> _recoveries = [];

    /// <summary>Call before the observations of each evaluation.</summary>
    /// <param name="clock">Monotonic time.</param>
    public void BeginEvaluation(TimeSpan clock)
    {
        _marks.ResumeAll(clock);
        _marks.EndAfterGap(ObservationGapMax, clock);
        foreach (ProgressKey ended in _recoveries.Keys.Except(_marks.Keys).ToArray()) _recoveries.Remove(ended);
    }

    public void CompleteEvaluation() => _marks.Save();

    /// <summary>Records the position of a subject that is far behind.</summary>
    /// <param name="chainTime">The timestamp of the chain's latest block.</param>
    /// <param name="reachedAt">
    /// The chain's position when the subject reached its own, if that is known. A first measurement starts there, so that the
    /// batch which is due next does not count as a gain.
    /// </param>
    /// <returns>True if the subject has made no progress for <see cref="Limit"/>, while the chain has advanced.</returns>
    public bool IsLosingGround(
        ProgressKey key, DateTimeOffset position, DateTimeOffset chainTime, TimeSpan clock, DateTimeOffset? reachedAt = null)
    {
        TimeSpan observed = _marks.Measure(key, clock);
        Recovery current = new(chainTime - position, position, clock);
        Recovery recovery = _recoveries.TryGetValue(key, out Recovery last) ? last.ContinueWith(current) : current;
        ProgressMark? mark = _marks.FindRunning(key);
        if (mark is null || KeepsUp(mark, position, chainTime) || clock - recovery.Since >= RecoveryTime)
        {
            DateTimeOffset since = mark is null ? reachedAt ?? chainTime : chainTime;
            mark = new ProgressMark(key.ChainId, key.Subject, key.Measure, position, TimeSpan.Zero, since);
            observed = TimeSpan.Zero;
            recovery = current;
        }

        _recoveries[key] = recovery;
        mark = mark with { Observed = ObservedTime.Round(observed, Limit), ChainTime = mark.ChainTime ?? chainTime - observed };
        _marks.Record(key, mark, observed, clock);
        return observed >= Limit && chainTime - mark.ChainTime >= Limit / 2;
    }

    /// <summary>Records that a subject is not far behind.</summary>
    public void End(ProgressKey key)
    {
        _marks.End(key);
        _recoveries.Remove(key);
    }

    /// <summary>True if a subject's advance is progress, compared with the chain's advance in the same time.</summary>
    public static bool KeepsUp(TimeSpan advance, TimeSpan? chainAdvance) =>
        advance > TimeSpan.Zero && advance >= chainAdvance * KeepUpShare;

    private static bool KeepsUp(ProgressMark mark, DateTimeOffset position, DateTimeOffset chainTime) =>
        KeepsUp(position - mark.Position, chainTime - mark.ChainTime);

    /// <summary>A period in which the position has not fallen, and the lag has stayed below its initial value.</summary>
    private readonly record struct Recovery(TimeSpan InitialLag, DateTimeOffset Position, TimeSpan Since)
    {
        public Recovery ContinueWith(Recovery next) =>
            next.InitialLag < InitialLag && next.Position >= Position ? this with { Position = next.Position } : next;
    }
}

/// <param name="Subject">The name of a node or a trusted source; empty for the chain itself.</param>
/// <param name="Measure">Which of its positions is measured.</param>
internal readonly record struct ProgressKey(ulong ChainId, string Subject, string Measure);

/// <summary>A subject's position when its lag began, or when it last made progress.</summary>
/// <param name="Observed">The observed time since then.</param>
/// <param name="ChainTime">The chain's position at that time; null in a document of 0.6.0.</param>
internal sealed record ProgressMark(
    ulong ChainId, [property: JsonPropertyName("Node")] string Subject, [property: JsonPropertyName("Head")] string Measure,
    [property: JsonPropertyName("BlockTime")] DateTimeOffset Position, TimeSpan Observed, DateTimeOffset? ChainTime = null);
