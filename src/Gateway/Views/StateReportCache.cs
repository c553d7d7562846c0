using System.Collections.Concurrent;
using OpSync.Contracts.StateSync;

namespace OpSync.Gateway.Views;

/// <summary>
/// Provides the most relevant state of each chain. While no download is running, the result is cached for several seconds.
/// </summary>
internal sealed class StateReportCache(GrainReportReader reports, TimeProvider time)
{
    private static readonly TimeSpan IdleAgeMax = TimeSpan.FromSeconds(10);

    private readonly ConcurrentDictionary<ulong, (long TakenAt, StateReport? State)> _idle = new();

    /// <summary>Returns the state being downloaded, or else the one that ended last, or null.</summary>
    public async Task<StateReport?> FindAsync(ulong chainId)
    {
        if (_idle.TryGetValue(chainId, out var known) && time.GetElapsedTime(known.TakenAt) < IdleAgeMax)
            return known.State;
        long now = time.GetTimestamp();
        StateReport[] all = await reports.OfStatesAsync(chainId);

        // An automatically followed state waits for an explicitly requested one.
        StateReport? running = all.Where(static s => s.State == StateSyncState.Running).MinBy(static s => s.IsFollowed);
        if (running is not null)
        {
            _idle.TryRemove(chainId, out _);
            return running;
        }

        // Imported states have no end time, so the highest one wins, which is first in the list.
        StateReport? last = all.Where(static s => s.State is StateSyncState.Complete or StateSyncState.Failed)
            .MaxBy(static s => s.Ended ?? default(DateTimeOffset));
        _idle[chainId] = (now, last);
        return last;
    }

    /// <summary>Invalidates the cache after a state was requested or removed.</summary>
    public void Invalidate(ulong chainId) => _idle.TryRemove(chainId, out _);
}
