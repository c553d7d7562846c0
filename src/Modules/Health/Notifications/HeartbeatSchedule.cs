using OpSync.Contracts.Ranges;
using OpSync.Modules.Health.Rules;

namespace OpSync.Modules.Health.Notifications;

/// <summary>
/// Determines when the next heartbeat is due. None is sent while no chain is working, even though the process is running.
/// </summary>
internal sealed class HeartbeatSchedule
{
    /// <summary>The shortest interval that heartbeat monitoring services accept.</summary>
    private static readonly TimeSpan Period = TimeSpan.FromMinutes(1);

    private TimeSpan? _due;

    /// <param name="clock">Monotonic time.</param>
    public bool IsDue(IReadOnlyList<ChainSnapshot> chains, TimeSpan clock)
    {
        if (clock < _due || !chains.Any(IsWorking)) return false;

        // Schedule from the previous due time: evaluations run every few seconds, so scheduling from the current time would
        // drift.
        _due = clock - _due < Period ? _due + Period : clock + Period;
        return true;
    }

    /// <summary>
    /// True if the chain receives blocks, can store them, and has either no nodes or at least one that accepts them.
    /// </summary>
    private static bool IsWorking(ChainSnapshot snapshot) =>
        snapshot is { Chain: not null, Heads: { } heads, Store: { Problem: null } }
        && (heads.State is FollowState.Off or FollowState.Live
            || snapshot.Ranges.Any(static r => r is { State: RangeState.Running, SmoothedBlocksPerSecond: > 0 }))
        && (snapshot.Nodes.Count == 0
            || snapshot.Nodes.Any(static n => n.State is not (NodeState.Unreachable or NodeState.Refusing or NodeState.Stopped)));
}
