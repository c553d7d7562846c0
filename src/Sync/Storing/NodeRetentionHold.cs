using OpSync.Codec.OpStack;

namespace OpSync.Sync.Storing;

/// <summary>Whether a node that is behind keeps stored blocks from being deleted. One that never comes back must not hold
/// them for ever.</summary>
public static class NodeRetentionHold
{
    /// <summary>Blocks that are fetched for a node at most. Beyond that it needs a snapshot.</summary>
    public const ulong FetchMax = 1_000_000;

    /// <summary>Who stops on a Friday evening finds its blocks on Monday.</summary>
    public static readonly TimeSpan UnavailableMax = TimeSpan.FromDays(3);

    /// <summary>True if the blocks above a node's head are kept for it.</summary>
    /// <param name="stored">The lowest and the highest stored height.</param>
    /// <param name="head">The node's newest block.</param>
    /// <remarks>How long it has been away is told by the chain: the machine's clock may be off by months.</remarks>
    public static bool Holds(ChainSpec chain, BlockRange stored, ulong head, NodeState state)
    {
        if (stored.First > head && stored.First - head > FetchMax) return false;   // it goes on from elsewhere, if at all
        bool isUnavailable = state is NodeState.Unreachable or NodeState.Refusing or NodeState.Stopped or NodeState.Paused;
        return !isUnavailable || head >= stored.Last || chain.TimeOf(stored.Last) - chain.TimeOf(head) <= UnavailableMax;
    }
}
