using OpSync.Contracts.Nodes;
using OpSync.Sync.Nodes;

namespace OpSync.Grains.Nodes;

/// <summary>What is known of a node, as others hear it.</summary>
internal static class FactReports
{
    /// <param name="set">How far the time of day is ahead of the clock of the facts.</param>
    public static NodeFactsReport Of(NodeFacts facts, TimeSpan set)
    {
        return new NodeFactsReport
        {
            Named = Of(facts.Named),
            Executed = Of(facts.Executed),
            Refused = Of(facts.Refused),
            Untold = Of(facts.Untold),
        };

        NodeFactReport? Of(NodeFact? fact) => fact is not { } known ? null : new NodeFactReport
        {
            Block = known.Block,
            Since = known.Since.TimeOfDay(set),
            Note = known.Text.Length > 0 ? known.Text : null,
        };
    }
}
