using System.Globalization;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Modules.Health.Tracking;
using OpSync.Modules.Health.Monitoring;

namespace OpSync.Modules.Health.Rules;

/// <summary>
/// Warns when a node's own op-node keeps it at the tip, but leaves its safe or finalized head far behind OpSync's. That happens
/// when the op-node still inserts gossiped blocks, but no longer derives from L1.
/// </summary>
/// <param name="document">The document whose <see cref="HealthMonitorDocument.NodeLags"/> is replaced on a change.</param>
internal sealed class NodeDerivationRules(HealthMonitorDocument document)
{
    /// <summary>Minimum lag in chain time. op-node polls L1 finality once per epoch, so two nodes can differ by one.</summary>
    private static readonly TimeSpan LagMin = TimeSpan.FromMinutes(15);

    /// <summary>How long the lag must last. One rare batch covers hours, and a restarted op-node derives it again.</summary>
    private static readonly TimeSpan StallThreshold = TimeSpan.FromMinutes(10);

    /// <summary>A lag that was not observed for this long is measured again: the node was down, or had a failover.</summary>
    private static readonly TimeSpan ObservationGapMax = TimeSpan.FromMinutes(2);

    private readonly DurationSet<(ulong Chain, string Node, string Head), NodeHeadLag> _lags = new(
        document, document.NodeLags.ToDictionary(static l => (l.ChainId, l.Node, l.Head)), static l => l.Observed,
        lags => document.NodeLags = [.. lags.Values]);

    /// <param name="clock">Monotonic time.</param>
    public IEnumerable<HealthFinding> Evaluate(ChainSnapshot snapshot, TimeSpan clock)
    {
        _lags.ResumeAll(clock);
        _lags.EndAfterGap(ObservationGapMax, clock);
        if (snapshot.Heads is not { } heads) return [];
        List<HealthFinding> findings = [];
        foreach (NodeReport node in snapshot.Nodes.Where(DerivesItself))
        {
            HealthFinding? safe = Check(snapshot.Spec, node, "safe", node.Safe, heads.Safe?.Id, clock);
            HealthFinding? finalized = Check(snapshot.Spec, node, "finalized", node.Finalized, heads.Finalized?.Id, clock);
            HealthFinding? found = finalized?.GracePeriod < safe?.GracePeriod ? finalized : safe ?? finalized;
            if (found is not null) findings.Add(found);
        }

        _lags.Save();
        return findings;
    }

    /// <summary>True if no OpSync sets the node's safe head. A node that is not at the tip has another incident.</summary>
    private static bool DerivesItself(NodeReport node)
    {
        bool hasOwnDriver = node is { State: NodeState.Standby, DrivenBy: null or PairDriver.OpNode };
        return node.IsAtTip && (hasOwnDriver || node.Kind == NodeKind.OpNode);
    }

    private HealthFinding? Check(ChainSpec chain, NodeReport node, string head, BlockId? reported, BlockId? own, TimeSpan clock)
    {
        if (reported is not { } block || own is not { } target) return null;
        var key = (chain.ChainId, node.Name, head);
        DateTimeOffset blockTime = chain.TimeOf(Math.Min(block.Number, target.Number));
        TimeSpan distance = chain.TimeOf(target.Number) - blockTime;

        // A head that advances faster than the chain is catching up, as after a snapshot was restored.
        bool isCatchingUp = blockTime - _lags.FindRunning(key)?.BlockTime > _lags.Measure(key, clock);
        if (distance < LagMin || isCatchingUp) _lags.End(key);
        if (distance < LagMin) return null;

        TimeSpan observed = _lags.Measure(key, clock);
        DateTimeOffset startTime = _lags.FindRunning(key)?.BlockTime ?? blockTime;
        NodeHeadLag lag = new(chain.ChainId, node.Name, head, startTime, ObservedTime.Round(observed, StallThreshold));
        _lags.Record(key, lag, observed, clock);
        string text = string.Create(
            CultureInfo.InvariantCulture,
            $"The op-node receives new blocks, but leaves the {head} head at block {block.Number:N0}, "
                + $"{target.Number - block.Number:N0} blocks behind OpSync's.");
        return new HealthFinding(Conditions.NodeNotDeriving, text)
        {
            ChainId = node.ChainId,
            Node = node.Name,
            IsPlanned = true,
            GracePeriod = observed >= StallThreshold ? TimeSpan.Zero : HealthFinding.KeepOpenOnly,
        };
    }
}

/// <summary>A node's safe or finalized head that is far behind OpSync's, and how long that has been observed.</summary>
/// <param name="BlockTime">Time of the node's head when the lag began, or when the head last gained on the chain.</param>
internal sealed record NodeHeadLag(ulong ChainId, string Node, string Head, DateTimeOffset BlockTime, TimeSpan Observed);
