using System.Globalization;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;

namespace OpSync.Modules.Health.Rules;

/// <summary>Health rules for faults that polling reveals even if OpSync does not drive the node.</summary>
internal static class NodeObservationRules
{
    /// <summary>Longer than the evaluation interval, so that even a brief stall opens an incident.</summary>
    private static readonly TimeSpan EndedStallShown = TimeSpan.FromSeconds(10);

    public static IEnumerable<HealthFinding> Evaluate(NodeReport node, DateTimeOffset now)
    {
        if (node.Stall is { } stall && now - (stall.EndedAt ?? now) < EndedStallShown)
        {
            string text = string.Create(
                CultureInfo.InvariantCulture,
                $"The client stalled at block {stall.Block:N0}. As a fallback, OpSync would have taken over.");
            HealthFinding found =
                Finding(Conditions.NodeStalled, text) with { Since = stall.At, GracePeriod = TimeSpan.Zero };
            if (stall.EndedAt is { } end)
            {
                const string ended = "The stall has ended, so this incident resolves within seconds.";
                found = found with { Until = end, Advice = node.IsSilent ? null : ended };
            }

            yield return found;
        }

        if (node.Finality is { IsConflict: true } conflict)
        {
            string text = string.Create(
                CultureInfo.InvariantCulture,
                $"At height {conflict.Number:N0}, the client finalized block {conflict.Client.Hash}, "
                    + $"but OpSync finalized {conflict.Own.Hash}.");
            yield return Finding(Conditions.NodeFinalityConflict, text) with { GracePeriod = TimeSpan.Zero };
        }

        if (node is { State: NodeState.Paused, IsSilent: true })
        {
            yield return Finding(Conditions.NodePausedUnreachable, "The paused node is unreachable.");
        }

        HealthFinding Finding(Condition condition, string description) =>
            new(condition, description) { ChainId = node.ChainId, Node = node.Name };
    }
}
