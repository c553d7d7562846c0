using OpSync.Codec.Primitives;

namespace OpSync.Sync.Heads;

/// <summary>Where an execution client stands.</summary>
/// <param name="Node">Its name.</param>
/// <param name="Client">Which program it is; empty if it does not say, and then its no does not count.</param>
/// <param name="Machine">Where it runs; empty if nobody knows.</param>
/// <param name="Executed">The newest block that it has executed; null while it is away.</param>
/// <param name="Refused">The block that it called invalid last. Those before count on, though the chain may have left
/// them.</param>
/// <param name="Run">Another one if the client has another version, or was resumed: it takes back what it called invalid.</param>
/// <param name="IsKept">True if it says so once, and its word counts for ever. Others repeat theirs.</param>
/// <param name="IsWitness">True if it is not offered the newest blocks, or cannot refuse them. What it has executed counts, and
/// nobody waits for its say.</param>
public sealed record ClientHeadStatus(
    string Node, string Client, string Machine, BlockId? Executed, BlockId? Refused, string Run = "", bool IsKept = false,
    bool IsWitness = false);
