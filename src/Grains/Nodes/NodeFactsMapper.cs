using OpSync.Contracts.Nodes;
using OpSync.Sync.Nodes;

namespace OpSync.Grains.Nodes;

/// <summary>What is known of a node, as others hear it.</summary>
internal static class NodeFactsMapper
{
    /// <param name="clockOffset">How far the time of day is ahead of the clock of the facts.</param>
    public static NodeFactsReport Map(NodeFacts facts, TimeSpan clockOffset)
    {
        return new NodeFactsReport
        {
            Named = Map(facts.Reported),
            Executed = Map(facts.Executed),
            Refused = Map(facts.Refused),
            Untold = Map(facts.Unavailable),
        };

        NodeFactReport? Map(NodeFact? fact) => fact is not { } known ? null : new NodeFactReport
        {
            Block = known.Block,
            Since = known.Since.TimeOfDay(clockOffset),
            Note = known.Text.Length > 0 ? known.Text : null,
        };
    }
}
