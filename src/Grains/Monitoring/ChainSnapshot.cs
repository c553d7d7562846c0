using OpSync.Codec.OpStack;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Nodes;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.StateSync;
using OpSync.Contracts.Storing;

namespace OpSync.Grains.Monitoring;

/// <summary>What all grains of a chain say at one moment.</summary>
internal sealed record ChainSnapshot(ChainSpec Spec)
{
    /// <summary>Null if it did not answer.</summary>
    public ChainReport? Chain { get; init; }

    /// <summary>Null if they did not answer.</summary>
    public HeadsReport? Heads { get; init; }

    /// <summary>Null if it did not answer.</summary>
    public StoreReport? Store { get; init; }

    /// <summary>The open ranges, those of the service too, and the ones that ended lately.</summary>
    public IReadOnlyList<RangeReport> Ranges { get; init; } = [];

    public IReadOnlyList<StateReport> States { get; init; } = [];

    public IReadOnlyList<NodeReport> Nodes { get; init; } = [];
}
