namespace OpSync.Modules.Fleet.Engine;

/// <summary>The status that a driver reports while it waits to retry.</summary>
/// <param name="Delay">Time until the retry; null for exponential backoff.</param>
internal sealed record RetryStatus(NodeState State, string Text, TimeSpan? Delay = null)
{
    /// <summary>Retry delay while the canonical chain is changing.</summary>
    public static readonly TimeSpan ShortDelay = TimeSpan.FromMilliseconds(250);

    /// <summary>Retry delay for a condition that usually ends without an operator.</summary>
    public static readonly TimeSpan UsualDelay = TimeSpan.FromSeconds(2);

    /// <summary>Retry delay for a client that an operator must repair.</summary>
    public static readonly TimeSpan RepairDelay = TimeSpan.FromSeconds(10);

    /// <summary>True if the obstacle is in the stored chain, not in the node, so the tip path need not wait.</summary>
    public bool YieldsToTip { get; init; }

    /// <summary>Creates the status of a node that waits for the stored chain.</summary>
    public static RetryStatus ForChain(NodeState state, string text, TimeSpan delay) =>
        new(state, text, delay) { YieldsToTip = true };
}
