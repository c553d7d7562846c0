using System.Collections.Concurrent;
using OpSync.Contracts.StateSync;

namespace OpSync.Gateway.Views;

/// <summary>The one state of each chain that people look for. Where none is being fetched, the grain is left in peace for some
/// seconds.</summary>
internal sealed class StateReportCache(GrainReportReader reports, TimeProvider time)
{
    private static readonly TimeSpan IdleAgeMax = TimeSpan.FromSeconds(10);

    private readonly ConcurrentDictionary<ulong, (long TakenAt, StateReport? State)> _idle = new();

    /// <summary>The state that is being fetched, or else the one that ended last; null if there is none.</summary>
    public async Task<StateReport?> FindAsync(ulong chainId)
    {
        if (_idle.TryGetValue(chainId, out var known) && time.GetElapsedTime(known.TakenAt) < IdleAgeMax)
            return known.State;
        long now = time.GetTimestamp();
        StateReport[] all = await reports.OfStatesAsync(chainId);

        // A followed state waits for one that was ordered.
        StateReport? running = all.Where(static s => s.State == StateSyncState.Running).MinBy(static s => s.IsFollowed);
        if (running is not null)
        {
            _idle.TryRemove(chainId, out _);
            return running;
        }

        // What was imported has no time and counts by its height: the highest is first.
        StateReport? last = all.Where(static s => s.State is StateSyncState.Complete or StateSyncState.Failed)
            .MaxBy(static s => s.Ended ?? default(DateTimeOffset));
        _idle[chainId] = (now, last);
        return last;
    }

    /// <summary>Something was ordered or removed: the next look asks.</summary>
    public void Invalidate(ulong chainId) => _idle.TryRemove(chainId, out _);
}
