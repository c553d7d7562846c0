namespace OpSync.Sync.Nodes;

/// <summary>How a node stands, for people.</summary>
/// <param name="Text">Why, and what to do; empty if there is nothing to say.</param>
/// <param name="Since">When this state began.</param>
public readonly record struct NodeStatus(NodeState State, string Text, Instant Since);

/// <summary>A <see cref="NodeStatus"/> as reports have it, with the time of day.</summary>
public readonly record struct NodeStatusView(NodeState State, string Text, DateTimeOffset Since);
