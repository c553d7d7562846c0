using OpSync.Contracts.Nodes;
using OpSync.Modules.Fleet.Driving;

namespace OpSync.Modules.Fleet.Nodes;

/// <summary>Maps observations about a node to their report form.</summary>
internal static class NodeFactsMapper
{
    /// <param name="clockOffset">Offset of the wall clock from the monotonic clock of the observations.</param>
    public static NodeFactsReport Map(NodeFacts facts, TimeSpan clockOffset)
    {
        return new NodeFactsReport
        {
            Named = Map(facts.Reported),
            Executed = Map(facts.Executed),
            Refused = Map(facts.Refused),
            Untold = Map(facts.Unavailable),
        };

        NodeFactReport? Map(NodeFact? fact)
        {
            if (fact is not { } known) return null;
            return new NodeFactReport
            {
                Block = known.Block,
                Since = known.Since.TimeOfDay(clockOffset),
                Note = known.Text.Length > 0 ? known.Text : null,
            };
        }
    }
}
