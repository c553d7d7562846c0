using OpSync.Codec.Primitives;

namespace OpSync.Modules.Fleet.Driving;

/// <summary>
/// Four independent observations about a node. A reported block may not be executed, and unavailable does not mean absent.
/// </summary>
/// <param name="Reported">The head that the node reports.</param>
/// <param name="Executed">The latest block that it has executed, which may decrease.</param>
/// <param name="Refused">The block that it rejects, until it executes that block or the chain replaces it.</param>
/// <param name="Unavailable">Information that the node does not provide.</param>
internal sealed record NodeFacts(NodeFact? Reported, NodeFact? Executed, NodeFact? Refused, NodeFact? Unavailable)
{
    public static readonly NodeFacts None = new(null, null, null, null);

    /// <summary>Returns the observations after a response. Unchanged ones keep their timestamps.</summary>
    internal NodeFacts Update(
        BlockId? reported, BlockId? executed, (BlockId Block, string Why)? refused, string? unavailable, Instant now)
    {
        NodeFacts next = new(
            reported is null ? null : new NodeFact(reported, now), executed is null ? null : new NodeFact(executed, now),
            refused is { } bad ? new NodeFact(bad.Block, now, bad.Why) : null,
            unavailable is null ? null : new NodeFact(null, now, unavailable));
        return new NodeFacts(
            Keep(Reported, next.Reported), Keep(Executed, next.Executed),
            Keep(Refused, next.Refused), Keep(Unavailable, next.Unavailable));
    }

    private static NodeFact? Keep(NodeFact? before, NodeFact? next) =>
        before is { } old && next is { } same && (old.Block, old.Text) == (same.Block, same.Text) ? before : next;
}

/// <summary>One observation about a node, and when it was first made.</summary>
/// <param name="Text">The node's message or a description; may be empty.</param>
internal readonly record struct NodeFact(BlockId? Block, Instant Since, string Text = "");
