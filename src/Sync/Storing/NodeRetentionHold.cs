using OpSync.Codec.OpStack;

namespace OpSync.Sync.Storing;

/// <summary>
/// Decides whether a lagging node prevents stored blocks from being pruned. A node that never returns must not hold them
/// indefinitely.
/// </summary>
public static class NodeRetentionHold
{
    /// <summary>Number of blocks that are fetched for a node on any chain. That is 23 days of OP Mainnet.</summary>
    public const ulong FetchMax = 1_000_000;

    /// <summary>On faster chains, the blocks of this period are fetched. It covers the age of a weekly snapshot.</summary>
    public static readonly TimeSpan FetchPeriodMax = TimeSpan.FromDays(14);

    /// <summary>
    /// How long blocks are retained for an unavailable node. A node that stops on Friday evening can still resume on Monday.
    /// </summary>
    public static readonly TimeSpan UnavailableMax = TimeSpan.FromDays(3);

    /// <summary>Returns false if a node lacks too many blocks, and needs a newer snapshot instead.</summary>
    public static bool CanBackfill(ChainSpec chain, ulong first, ulong last) =>
        last - first < FetchMax || chain.TimeOf(last) - chain.TimeOf(first) <= FetchPeriodMax;

    /// <summary>Returns true if the blocks above a node's head are retained for it.</summary>
    /// <param name="stored">The lowest and the highest stored height.</param>
    /// <param name="head">Height of the node's latest block.</param>
    /// <remarks>The downtime is measured by block timestamps, because the system clock may be wrong by months.</remarks>
    public static bool Holds(ChainSpec chain, BlockRange stored, ulong head, NodeState state)
    {
        // Too far behind: the node must recover by other means.
        if (stored.First > head && !CanBackfill(chain, head + 1, stored.First)) return false;
        bool isUnavailable = state is NodeState.Unreachable or NodeState.Refusing or NodeState.Stopped or NodeState.Paused;
        return !isUnavailable || head >= stored.Last || chain.TimeOf(stored.Last) - chain.TimeOf(head) <= UnavailableMax;
    }
}
