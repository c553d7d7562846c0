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

    private readonly Dictionary<(ulong Chain, string Node, string Head), Lag> _lags = [];
    private bool _isRestored;

    /// <param name="clock">Monotonic time.</param>
    public IEnumerable<HealthFinding> Evaluate(ChainSnapshot snapshot, TimeSpan clock)
    {
        if (!_isRestored) Restore(clock);
        foreach (var old in _lags.Where(l => clock - l.Value.SeenAt >= ObservationGapMax).ToArray()) _lags.Remove(old.Key);
        if (snapshot.Heads is not { } heads) return [];
        List<HealthFinding> findings = [];
        foreach (NodeReport node in snapshot.Nodes.Where(DerivesItself))
        {
            HealthFinding? safe = Check(snapshot.Spec, node, "safe", node.Safe, heads.Safe?.Id, clock);
            HealthFinding? finalized = Check(snapshot.Spec, node, "finalized", node.Finalized, heads.Finalized?.Id, clock);
            HealthFinding? found = finalized?.GracePeriod < safe?.GracePeriod ? finalized : safe ?? finalized;
            if (found is not null) findings.Add(found);
        }

        Save();
        return findings;
    }

    private void Restore(TimeSpan clock)
    {
        _isRestored = true;
        foreach (NodeHeadLag lag in document.NodeLags)
            _lags[(lag.ChainId, lag.Node, lag.Head)] = new Lag(lag.BlockTime, clock - lag.Observed) { SeenAt = clock };
    }

    private void Save()
    {
        HashSet<NodeHeadLag> lasting =
        [
            .. from lag in _lags
               let observed = PendingFindingLog.Round(lag.Value.SeenAt - lag.Value.Since, StallThreshold)
               where observed > TimeSpan.Zero
               select new NodeHeadLag(lag.Key.Chain, lag.Key.Node, lag.Key.Head, lag.Value.BlockTime, observed),
        ];
        if (!lasting.SetEquals(document.NodeLags)) document.NodeLags = [.. lasting];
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
        _lags.Remove(key, out Lag? lag);
        if (distance < LagMin) return null;

        // A head that advances faster than the chain is catching up, as after a snapshot was restored.
        if (lag is null || blockTime - lag.BlockTime > clock - lag.Since) lag = new Lag(blockTime, clock);
        _lags.Add(key, lag with { SeenAt = clock });
        string text = string.Create(
            CultureInfo.InvariantCulture,
            $"The op-node receives new blocks, but leaves the {head} head at block {block.Number:N0}, "
                + $"{target.Number - block.Number:N0} blocks behind OpSync's.");
        return new HealthFinding(Conditions.NodeNotDeriving, text)
        {
            ChainId = node.ChainId,
            Node = node.Name,
            IsPlanned = true,
            GracePeriod = clock - lag.Since >= StallThreshold ? TimeSpan.Zero : HealthFinding.KeepOpenOnly,
        };
    }

    /// <param name="BlockTime">Time of the node's head when the lag began, or when the head last gained on the chain.</param>
    /// <param name="Since">When that was.</param>
    private sealed record Lag(DateTimeOffset BlockTime, TimeSpan Since)
    {
        public TimeSpan SeenAt { get; init; }
    }
}

/// <summary>A node's safe or finalized head that is far behind OpSync's, and how long that has been observed.</summary>
internal sealed record NodeHeadLag(ulong ChainId, string Node, string Head, DateTimeOffset BlockTime, TimeSpan Observed);
