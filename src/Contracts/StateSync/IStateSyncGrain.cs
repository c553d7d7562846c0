using OpSync.Codec.Primitives;
using Orleans.CodeGeneration;

namespace OpSync.Contracts.StateSync;

/// <summary>Fetches and keeps the states of one chain. Keyed by chain id: the states of a chain share one store, where one is
/// fetched at a time, and fetching and pruning take turns.</summary>
[Alias("opsync.IStateSyncGrain"), Version(1)]
public interface IStateSyncGrain : IGrainWithIntegerKey
{
    /// <summary>Fetches the state after a block. If an older one is being fetched, this one takes its place, and all that was
    /// stored counts. Persisted before it returns.</summary>
    /// <param name="block">The block, which must be stored; null for the newest safe one.</param>
    [Alias("post")]
    Task<StateSyncPostResult> Post(BlockId? block);

    /// <summary>The states that are kept, being fetched, or were given up, the newest first.</summary>
    [Alias("list")]
    Task<StateReport[]> List();

    /// <summary>Gives up a fetch. What it stored is deleted, as far as no other state needs it.</summary>
    /// <returns>False if no such state is being fetched.</returns>
    [Alias("cancel")]
    Task<bool> Cancel(Hash32 root);

    /// <summary>Forgets states that are kept, and deletes what no other needs. Deleting waits until no state is being
    /// fetched.</summary>
    /// <param name="roots">State roots, at most 128; none to delete what given-up fetches left behind.</param>
    /// <returns>False if one of them is being fetched: then nothing is forgotten.</returns>
    [Alias("prune")]
    Task<bool> Prune([Immutable] Hash32[] roots);

    /// <summary>Makes sure that an unfinished fetch runs, and that the newest states are fetched if they are followed. Called
    /// when a silo starts, and whenever one comes or goes.</summary>
    [Alias("poke")]
    Task Poke();
}

/// <summary>Builds references: the key is the chain id.</summary>
public static class StateSyncGrainKey
{
    /// <summary>The grain of a chain's states.</summary>
    public static IStateSyncGrain GetStateSync(this IGrainFactory grains, ulong chainId) =>
        grains.GetGrain<IStateSyncGrain>(unchecked((long)chainId));
}

/// <summary>What became of an order for a state.</summary>
/// <param name="Report">The state; null if it was refused.</param>
/// <param name="Refusal">Why, in words for a person.</param>
[GenerateSerializer, Immutable, Alias("opsync.state-posted")]
public sealed record StateSyncPostResult([property: Id(0)] StateReport? Report, [property: Id(1)] string? Refusal = null);
