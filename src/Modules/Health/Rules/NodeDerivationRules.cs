using System.Globalization;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Modules.Health.Tracking;

namespace OpSync.Modules.Health.Rules;

/// <summary>
/// Warns when a node's own op-node keeps it at the tip, but leaves its safe or finalized head far behind OpSync's. That happens
/// when the op-node still inserts gossiped blocks, but no longer derives from L1.
/// </summary>
internal sealed class NodeDerivationRules(ProgressTracker progress)
{
    /// <summary>Minimum lag in chain time. op-node polls L1 finality once per epoch, so two nodes can differ by one.</summary>
    public static readonly TimeSpan LagMin = TimeSpan.FromMinutes(15);

    /// <summary>Each head's height, and the tip's timestamp when that head last moved or was level with OpSync's.</summary>
    private readonly Dictionary<ProgressKey, (ulong Height, DateTimeOffset ReachedAt)> _heads = [];

    /// <param name="clock">Monotonic time.</param>
    public IEnumerable<HealthFinding> Evaluate(ChainSnapshot snapshot, TimeSpan clock)
    {
        if (snapshot.Heads is not { Unsafe.Id.Number: var tip } heads) return [];
        ChainSpec chain = snapshot.Spec;
        List<HealthFinding> findings = [];
        NodeReport[] nodes = [.. snapshot.Nodes.Where(DerivesItself)];
        HashSet<string> names = [.. nodes.Select(static n => n.Name)];
        foreach (ProgressKey gone in _heads.Keys.Where(k => k.ChainId == chain.ChainId && !names.Contains(k.Subject)).ToArray())
            _heads.Remove(gone);
        foreach (NodeReport node in nodes)
        {
            HealthFinding? safe = Check(chain, tip, node, "safe", node.Safe, heads.Safe?.Id, clock);
            HealthFinding? finalized = Check(chain, tip, node, "finalized", node.Finalized, heads.Finalized?.Id, clock);
            HealthFinding? found = finalized?.GracePeriod < safe?.GracePeriod ? finalized : safe ?? finalized;
            if (found is not null) findings.Add(found);
        }

        return findings;
    }

    /// <summary>True if no OpSync sets the node's safe head. A node that is not at the tip has another incident.</summary>
    private static bool DerivesItself(NodeReport node)
    {
        bool hasOwnDriver = node is { State: NodeState.Standby, DrivenBy: null or PairDriver.OpNode };
        return node.IsAtTip && (hasOwnDriver || node.Kind == NodeKind.OpNode);
    }

    private HealthFinding? Check(
        ChainSpec chain, ulong tip, NodeReport node, string head, BlockId? reported, BlockId? own, TimeSpan clock)
    {
        if (reported is not { } block || own is not { } target) return null;
        ProgressKey key = new(chain.ChainId, node.Name, head);

        // The wait for a rare batch is not the op-node's delay.
        if (!_heads.TryGetValue(key, out var last) || last.Height != block.Number || block.Number >= target.Number)
            _heads[key] = last = (block.Number, chain.TimeOf(tip));
        DateTimeOffset blockTime = chain.TimeOf(Math.Min(block.Number, target.Number));
        if (chain.TimeOf(target.Number) - blockTime < LagMin)
        {
            progress.End(key);
            return null;
        }

        // OpSync's own head waits for the next batch, so the tip shows the chain's speed.
        bool isDue = progress.IsLosingGround(key, blockTime, chain.TimeOf(tip), clock, last.ReachedAt);
        string text = string.Create(
            CultureInfo.InvariantCulture,
            $"The op-node receives new blocks, but leaves the {head} head at block {block.Number:N0}, "
                + $"{target.Number - block.Number:N0} blocks behind OpSync's.");
        return new HealthFinding(Conditions.NodeNotDeriving, text)
        {
            ChainId = node.ChainId,
            Node = node.Name,
            IsPlanned = true,
            GracePeriod = isDue ? TimeSpan.Zero : HealthFinding.KeepOpenOnly,
        };
    }
}
