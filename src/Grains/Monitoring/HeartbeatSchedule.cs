using OpSync.Contracts.Ranges;

namespace OpSync.Grains.Monitoring;

/// <summary>Says when the next sign of life is due. While nothing works there is none, though the process runs.</summary>
internal sealed class HeartbeatSchedule
{
    /// <summary>What services that wait for signs of life take as their shortest time.</summary>
    private static readonly TimeSpan Period = TimeSpan.FromMinutes(1);

    private TimeSpan? _due;

    /// <param name="clock">Time since some start.</param>
    public bool IsDue(IReadOnlyList<ChainSnapshot> chains, TimeSpan clock)
    {
        if (clock < _due || !chains.Any(IsWorking)) return false;

        // Looks come every few seconds: counted from the last one, each would be a little later.
        _due = clock - _due < Period ? _due + Period : clock + Period;
        return true;
    }

    /// <summary>True if the chain gets blocks, can store them, and somebody takes them.</summary>
    private static bool IsWorking(ChainSnapshot snapshot) =>
        snapshot is { Chain: not null, Heads: { } heads, Store: { Problem: null } }
        && (heads.State is FollowState.Off or FollowState.Live
            || snapshot.Ranges.Any(static r => r is { State: RangeState.Running, BlocksPerSecond: > 0 }))
        && (snapshot.Nodes.Count == 0
            || snapshot.Nodes.Any(static n => n.State is not (NodeState.Unreachable or NodeState.Refusing or NodeState.Stopped)));
}
