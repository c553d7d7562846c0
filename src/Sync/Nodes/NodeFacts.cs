using OpSync.Codec.Primitives;

namespace OpSync.Sync.Nodes;

/// <summary>What is known of a node. These are four facts, and none stands for another: a block that it names need not be
/// executed, and what it does not tell is no "no".</summary>
/// <param name="Reported">The newest block that it names. It ends with another one, or when it names none.</param>
/// <param name="Executed">The newest block that it has executed. It ends with another one, also with a lower one.</param>
/// <param name="Refused">The block that it calls invalid. It ends when the node has executed it, when the chain has another one
/// there, or when a person resumes the node.</param>
/// <param name="Unavailable">What it does not tell. It ends with an answer.</param>
public sealed record NodeFacts(NodeFact? Reported, NodeFact? Executed, NodeFact? Refused, NodeFact? Unavailable)
{
    public static readonly NodeFacts None = new(null, null, null, null);

    /// <summary>What is known after an answer. What was known before keeps its time.</summary>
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

/// <summary>Something that is known of a node, and since when.</summary>
/// <param name="Text">Its own words, or what it is about; may be empty.</param>
public readonly record struct NodeFact(BlockId? Block, Instant Since, string Text = "");
