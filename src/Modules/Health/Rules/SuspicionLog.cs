using OpSync.Modules.Health.Tracking;
using OpSync.Modules.Health.Monitoring;

namespace OpSync.Modules.Health.Rules;

/// <summary>
/// Measures how long a fault has been suspected, across restarts. The grain that confirms the fault keeps its evidence only in
/// memory, and would repeat the whole detection.
/// </summary>
/// <param name="document">The document whose <see cref="HealthMonitorDocument.Suspicions"/> is replaced on a change.</param>
internal sealed class SuspicionLog(HealthMonitorDocument document)
{
    private readonly Dictionary<string, Suspicion> _interrupted = document.Suspicions.ToDictionary(static s => s.Key);
    private readonly Dictionary<string, TimeSpan> _since = [];
    private readonly Dictionary<string, Suspicion> _current = [];
    private TimeSpan? _startedAt;

    /// <summary>Records a suspicion of this evaluation, and returns whether it has lasted for the threshold.</summary>
    /// <param name="clock">Monotonic time.</param>
    public bool Observe(string key, TimeSpan threshold, TimeSpan clock)
    {
        _interrupted.Remove(key, out Suspicion? stored);
        _since.TryAdd(key, clock - (stored?.Observed ?? TimeSpan.Zero));
        TimeSpan observed = clock - _since[key];
        _current[key] = new Suspicion(key, PendingFindingLog.Round(observed, threshold - PendingFindingLog.ConfirmationTime));
        return observed >= threshold;
    }

    /// <summary>Ends an evaluation, and the suspicions that it did not repeat.</summary>
    public void Complete(TimeSpan clock)
    {
        _startedAt ??= clock;
        if (clock - _startedAt >= PendingFindingLog.ResumeWindow) _interrupted.Clear();
        foreach (string ended in _since.Keys.Except(_current.Keys).ToArray()) _since.Remove(ended);
        Suspicion[] lasting = [.. _interrupted.Values, .. _current.Values.Where(static s => s.Observed > TimeSpan.Zero)];
        if (!lasting.SequenceEqual(document.Suspicions)) document.Suspicions = lasting;
        _current.Clear();
    }
}

/// <summary>A suspected fault, and how long it has been observed.</summary>
internal sealed record Suspicion(string Key, TimeSpan Observed);
