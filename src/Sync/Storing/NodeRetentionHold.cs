using OpSync.Codec.OpStack;

namespace OpSync.Sync.Storing;

/// <summary>
/// Decides whether a lagging node prevents stored blocks from being pruned. A node that never returns must not hold them
/// indefinitely.
/// </summary>
public static class NodeRetentionHold
{
    /// <summary>Maximum number of blocks that are fetched for a node. A node that is further behind needs a snapshot.</summary>
    public const ulong FetchMax = 1_000_000;

    /// <summary>
    /// How long blocks are retained for an unavailable node. A node that stops on Friday evening can still resume on Monday.
    /// </summary>
    public static readonly TimeSpan UnavailableMax = TimeSpan.FromDays(3);

    /// <summary>Returns true if the blocks above a node's head are retained for it.</summary>
    /// <param name="stored">The lowest and the highest stored height.</param>
    /// <param name="head">Height of the node's latest block.</param>
    /// <remarks>The downtime is measured by block timestamps, because the system clock may be wrong by months.</remarks>
    public static bool Holds(ChainSpec chain, BlockRange stored, ulong head, NodeState state)
    {
        // Too far behind: the node must recover by other means.
        if (stored.First > head && stored.First - head > FetchMax) return false;
        bool isUnavailable = state is NodeState.Unreachable or NodeState.Refusing or NodeState.Stopped or NodeState.Paused;
        return !isUnavailable || head >= stored.Last || chain.TimeOf(stored.Last) - chain.TimeOf(head) <= UnavailableMax;
    }
}
