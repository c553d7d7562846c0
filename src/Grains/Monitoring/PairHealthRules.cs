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
                $"The second service at {other.Address} cannot be told anything: {problem}. Each looks after the nodes alone, "
                    + "and pauses, turns and new nodes hold at one of them only.")
            {
                Advice = "Once they reach each other, both know again what was decided meanwhile.",
            },
        ];
}
