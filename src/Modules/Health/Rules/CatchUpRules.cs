using System.Globalization;
using OpSync.Codec.OpStack;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Contracts.Ranges;
using OpSync.Modules.Health.Tracking;

namespace OpSync.Modules.Health.Rules;

/// <summary>Turns the catch-up of a node or a chain into an incident if it makes no progress.</summary>
/// <remarks>
/// The other rules check the current speed. They miss a subject that advances in bursts, each of which restarts their grace
/// period, and a backfill that is slower than the chain.
/// </remarks>
internal sealed class CatchUpRules(ProgressTracker progress)
{
    /// <summary>A restart of OpSync or a failed poll briefly hides sync stages that still advance.</summary>
    private static readonly TimeSpan NodeGracePeriod = TimeSpan.FromSeconds(30);

    /// <summary>For each chain: its number of missing blocks, and its position when that number last changed.</summary>
    private readonly Dictionary<ulong, (ulong Missing, DateTimeOffset Position)> _backfills = [];

    /// <summary>Returns the finding to report for a node.</summary>
    /// <param name="found">The result of <see cref="NodeHealthRules.Evaluate"/>.</param>
    public HealthFinding? CheckNode(ChainSnapshot chain, NodeReport node, HealthFinding? found, HealthInputs inputs)
    {
        // What a node loses during maintenance must not count against its catch-up afterward.
        bool isInMaintenance = inputs.Restart is { } fleet && (fleet.IsDrained(node.Name) || fleet.Restarts(node.Name));
        TimeSpan clock = inputs.Clock;
        ProgressKey key = new(chain.Spec.ChainId, node.Name, "unsafe");
        if (isInMaintenance || node.LateSeconds <= NodeLagRules.LateSecondsMin)
        {
            progress.End(key);
            return found;
        }

        // A late chain has its own incident.
        bool isLagging = found?.Condition == Conditions.NodeBehind || found?.Condition == Conditions.NodeCatchingUp;
        if (!isLagging || chain.IsLate || node is not { Head.Number: var head, Missing: > 0 and ulong missing }) return found;

        RangeReport? backfill = node.State == NodeState.Waiting ? NodeLagRules.FindBackfill(node, chain.Ranges) : null;
        ulong reached = head + Math.Min(missing, backfill?.Stored ?? 0);
        bool isLosingGround = progress.IsLosingGround(key, chain.Spec.TimeOf(reached), chain.Spec.TimeOf(head + missing), clock);

        // The head waits for the sync stages too, and their new highs are progress.
        if (!isLosingGround || node is { State: NodeState.Syncing, IsElSyncAdvancing: true }) return found;
        if (found!.Condition == Conditions.NodeBehind) return found with { GracePeriod = NodeGracePeriod };

        string cause = backfill is null ? "it advances" : "the backfill of its blocks advances";
        string text = string.Create(
            CultureInfo.InvariantCulture, $"The node is {missing:N0} blocks behind, and {cause} more slowly than the chain.");
        return new HealthFinding(Conditions.NodeBehind, text)
        {
            ChainId = node.ChainId,
            Node = node.Name,
            GracePeriod = NodeGracePeriod,
        };
    }

    /// <summary>Returns the finding to report in place of one of <see cref="ChainHealthRules"/>.</summary>
    /// <param name="clock">Monotonic time.</param>
    public HealthFinding CheckChain(ChainSnapshot chain, HealthFinding found, TimeSpan clock)
    {
        bool isBackfill = found.Condition == Conditions.ChainBehind || found.Condition == Conditions.ChainCatchingUp;
        if (!isBackfill || found.GracePeriod == HealthFinding.KeepOpenOnly) return found;
        if (chain.Heads is not { Unsafe.Id.Number: var tip } heads) return found;

        ChainSpec spec = chain.Spec;
        ProgressKey key = new(spec.ChainId, "", "backfill");
        TimeSpan lag = spec.TimeOf(tip) - spec.TimeOf(heads.Stored?.Number ?? spec.Genesis.Number);
        if (lag.TotalSeconds <= NodeLagRules.LateSecondsMin)
        {
            progress.End(key);
            return found;
        }

        // Gossip stores new blocks above a gap that nothing fills. That is not keeping up.
        if (!_backfills.TryGetValue(spec.ChainId, out var backfill) || backfill.Missing != heads.Missing)
        {
            backfill = (heads.Missing, spec.TimeOf(Math.Max(spec.Genesis.Number, tip - Math.Min(tip, heads.Missing))));
            _backfills[spec.ChainId] = backfill;
        }

        if (!progress.IsLosingGround(key, backfill.Position, spec.TimeOf(tip), clock)) return found;
        if (found.Condition == Conditions.ChainBehind) return found with { GracePeriod = TimeSpan.Zero };
        string text = string.Create(
            CultureInfo.InvariantCulture, $"The backfill is not gaining on the chain. Missing blocks: {heads.Missing:N0}.");
        return new HealthFinding(Conditions.ChainBehind, text) { GracePeriod = TimeSpan.Zero };
    }
}
