using OpSync.Codec.OpStack;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Nodes;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.Serving;
using OpSync.Contracts.StateSync;
using OpSync.Contracts.Storing;

namespace OpSync.Modules.Health.Rules;

/// <summary>A snapshot of the reports of all of a chain's grains.</summary>
internal sealed record ChainSnapshot(ChainSpec Spec)
{
    /// <summary>Null if the grain did not respond.</summary>
    public ChainReport? Chain { get; init; }

    /// <summary>Null if the head grain did not respond.</summary>
    public HeadsReport? Heads { get; init; }

    /// <summary>Null if the grain did not respond.</summary>
    public StoreReport? Store { get; init; }

    /// <summary>True if the request for <see cref="Store"/> failed or timed out.</summary>
    public bool IsStoreUnreadable { get; init; }

    /// <summary>The open ranges of every kind but chunks.</summary>
    public IReadOnlyList<RangeReport> Ranges { get; init; } = [];

    /// <summary>The chunks for which streams are waiting.</summary>
    public IReadOnlyList<RangeReport> AwaitedChunks { get; init; } = [];

    /// <summary>The open streams; null if their registry did not respond.</summary>
    public IReadOnlyList<StreamReport>? Streams { get; init; } = [];

    public IReadOnlyList<StateReport> States { get; init; } = [];

    public IReadOnlyList<NodeReport> Nodes { get; init; } = [];

    /// <summary>False if any of the chain's grains did not respond. Nodes are not considered.</summary>
    public bool IsComplete { get; init; } = true;

    public bool IsLate => Heads is not { State: FollowState.Live or FollowState.Off };

    /// <summary>True if the chain's lateness can explain that of a node.</summary>
    /// <remarks>A node that has another driver needs nothing from OpSync's store, and gossip still shows its lag.</remarks>
    public bool IsLateFor(NodeReport node)
    {
        if (node is not { State: NodeState.Standby, Head.Number: var head, Missing: ulong missing }) return IsLate;
        double? tipLateSeconds = node.LateSeconds - (Spec.TimeOf(head + missing) - Spec.TimeOf(head)).TotalSeconds;
        return IsLate && tipLateSeconds is not <= NodeLagRules.LateSecondsMin;
    }

    public HealthFinding Attribute(HealthFinding finding) => finding with { ChainId = Spec.ChainId };
}
