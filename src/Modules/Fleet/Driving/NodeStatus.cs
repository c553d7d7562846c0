namespace OpSync.Modules.Fleet.Driving;

/// <summary>A node's human-readable status.</summary>
/// <param name="Text">The reason and suggested action; may be empty.</param>
/// <param name="Since">When this state began.</param>
internal readonly record struct NodeStatus(NodeState State, string Text, Instant Since);

/// <summary>A <see cref="NodeStatus"/> with wall-clock time, for reports.</summary>
internal readonly record struct NodeStatusView(NodeState State, string Text, DateTimeOffset Since);
