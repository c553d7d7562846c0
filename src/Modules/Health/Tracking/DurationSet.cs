using OpSync.Modules.Health.Monitoring;

namespace OpSync.Modules.Health.Tracking;

/// <summary>Measures how long each key has been observed, across restarts. Downtime does not count as observed time.</summary>
/// <param name="stored">The entries from before the restart. Each is interrupted until it is resumed or ends.</param>
/// <param name="observedOf">Returns the duration in an entry. An entry without one is not stored.</param>
/// <param name="store">Replaces the document's member that holds the entries.</param>
internal sealed class DurationSet<TKey, TEntry>(
    HealthMonitorDocument document, Dictionary<TKey, TEntry> stored, Func<TEntry, TimeSpan> observedOf,
    Action<Dictionary<TKey, TEntry>> store)
    where TKey : notnull
    where TEntry : class
{
    private readonly Dictionary<TKey, TEntry> _interrupted = new(stored);
    private readonly Dictionary<TKey, (TEntry Entry, TimeSpan Since, TimeSpan SeenAt)> _running = [];
    private TimeSpan? _startedAt;

    /// <summary>Returns true if a stored entry (first) is so close to the current one that no write is needed.</summary>
    public Func<TEntry, TEntry, bool> IsUpToDate { get; init; } = EqualityComparer<TEntry>.Default.Equals;

    public IEnumerable<TKey> Keys => _interrupted.Keys.Union(_running.Keys);

    public TEntry? FindRunning(TKey key) => _running.GetValueOrDefault(key).Entry;

    /// <summary>Removes and returns a key's interrupted entry; null if it has none that meets the condition.</summary>
    public TEntry? Resume(TKey key, Func<TEntry, bool>? condition = null) =>
        _interrupted.TryGetValue(key, out TEntry? entry) && condition?.Invoke(entry) != false && _interrupted.Remove(key)
            ? entry : null;

    /// <summary>Continues every interrupted duration now, without waiting until its key is observed again.</summary>
    public void ResumeAll(TimeSpan clock)
    {
        foreach ((TKey key, TEntry entry) in _interrupted) Record(key, entry, observedOf(entry), clock);
        _interrupted.Clear();
    }

    /// <summary>Returns how long a key has been observed, and resumes it if it is interrupted.</summary>
    public TimeSpan Measure(TKey key, TimeSpan clock)
    {
        if (_running.TryGetValue(key, out var running)) return clock - running.Since;
        return Resume(key) is { } entry ? observedOf(entry) : TimeSpan.Zero;
    }

    /// <summary>Records that a key is observed now.</summary>
    /// <param name="observed">The exact duration, which the entry may hold rounded.</param>
    public void Record(TKey key, TEntry entry, TimeSpan observed, TimeSpan clock) =>
        _running[key] = (entry, clock - observed, clock);

    public void End(TKey key)
    {
        _interrupted.Remove(key);
        _running.Remove(key);
    }

    /// <summary>Ends the running durations whose keys have not been observed for the given time.</summary>
    public void EndAfterGap(TimeSpan gap, TimeSpan clock)
    {
        foreach (TKey key in _running.Keys.Where(k => clock - _running[k].SeenAt >= gap).ToArray()) _running.Remove(key);
    }

    /// <summary>Ends the durations that this evaluation did not record or that were not resumed in time, and saves.</summary>
    public void CompleteEvaluation(TimeSpan clock)
    {
        _startedAt ??= clock;
        if (clock - _startedAt >= ObservedTime.ResumeWindow) _interrupted.Clear();
        EndAfterGap(TimeSpan.FromTicks(1), clock);
        Save();
    }

    /// <summary>Updates the document and marks it as changed, unless it is up to date.</summary>
    public void Save()
    {
        Dictionary<TKey, TEntry> current = new(_interrupted);
        foreach (var (key, running) in _running.Where(r => observedOf(r.Value.Entry) > TimeSpan.Zero))
            current[key] = running.Entry;
        bool isStored = current.Count == stored.Count
            && stored.All(s => current.TryGetValue(s.Key, out TEntry? entry) && IsUpToDate(s.Value, entry));
        if (isStored) return;
        stored = current;
        store(current);
        document.MarkChanged();
    }
}

/// <summary>The limits that all stored durations share.</summary>
internal static class ObservedTime
{
    /// <summary>The most observed time that a crash loses. A shorter finding causes no write.</summary>
    public static readonly TimeSpan Resolution = TimeSpan.FromSeconds(15);

    /// <summary>Time for a rule to find its problem again after a restart. A hanging RPC port takes 30 s.</summary>
    public static readonly TimeSpan ResumeWindow = TimeSpan.FromMinutes(1);

    /// <summary>A resumed finding must last this long again, because the startup itself causes brief findings.</summary>
    public static readonly TimeSpan ConfirmationTime = TimeSpan.FromSeconds(10);

    /// <summary>Rounds an observed time down and limits it, so that a lasting problem causes few writes.</summary>
    public static TimeSpan Round(TimeSpan observed, TimeSpan limit) =>
        observed >= limit ? limit : Resolution * Math.Floor(observed / Resolution);
}
