using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;

namespace OpSync.Grains.Monitoring;

/// <summary>Health rules for the connection between the two instances of an HA pair.</summary>
internal static class PairHealthRules
{
    public static IEnumerable<HealthFinding> Evaluate(PairReport? other) => other is not { Problem: { } problem } ? []
        :
        [
            new HealthFinding(
                Conditions.PairSilent,
                $"The other instance of the HA pair at {other.Address} is unreachable: {problem}. Each instance drives the nodes "
                    + "alone, and pauses, rolling restarts and new nodes are not shared."),
        ];
}
