using OpSync.Codec.Primitives;
using Orleans.CodeGeneration;

namespace OpSync.Contracts.StateSync;

/// <summary>
/// Fetches and stores the world states of one chain. Keyed by chain id, because a chain's states share one store: only one state
/// is fetched at a time, and fetching and pruning never overlap.
/// </summary>
[Alias("opsync.IStateSyncGrain"), Version(2)]
public interface IStateSyncGrain : IGrainWithIntegerKey
{
    /// <summary>
    /// Fetches the state after a block. Supersedes a running fetch of an older state if the caller is its only owner, and
    /// reuses everything it stored. Persisted before it returns.
    /// </summary>
    /// <param name="block">A stored block; null for the latest safe block.</param>
    /// <param name="caller">
    /// Name of the caller's token, which becomes an owner of the fetch. Empty for callers without one; null to record no owner.
    /// </param>
    [Alias("post")]
    Task<StateSyncPostResult> Post(BlockId? block, string? caller = null);

    /// <summary>Lists stored, running and abandoned states, newest first.</summary>
    [Alias("list")]
    Task<StateReport[]> List();

    /// <summary>Cancels a fetch and deletes the data it stored, unless another state needs that data.</summary>
    /// <returns>False if no such state is being fetched.</returns>
    [Alias("cancel")]
    Task<bool> Cancel(Hash32 root);

    /// <summary>Withdraws an owner from a running or failed fetch. The last owner's withdrawal cancels a running one.</summary>
    /// <param name="block">Hash of the block.</param>
    /// <param name="caller">Name of the caller's token; empty without one.</param>
    /// <returns>False if the caller is no owner, or the state is stored.</returns>
    [Alias("withdraw")]
    Task<bool> Withdraw(Hash32 block, string caller);

    /// <summary>
    /// Removes stored states and deletes the data that no other state needs. Deletion waits until no fetch is running.
    /// </summary>
    /// <param name="roots">State roots, at most 128; empty to delete only the leftovers of abandoned fetches.</param>
    /// <returns>False if one of the states is being fetched, in which case nothing is removed.</returns>
    [Alias("prune")]
    Task<bool> Prune([Immutable] Hash32[] roots);

    /// <summary>
    /// Resumes an unfinished fetch, and fetches the latest states if state following is enabled. Called when a silo starts and on
    /// every cluster membership change.
    /// </summary>
    [Alias("poke")]
    Task Poke();
}

/// <summary>Builds references: the key is the chain id.</summary>
public static class StateSyncGrainKey
{
    /// <summary>Returns the state sync grain of a chain.</summary>
    public static IStateSyncGrain GetStateSync(this IGrainFactory grains, ulong chainId) =>
        grains.GetGrain<IStateSyncGrain>(unchecked((long)chainId));
}

/// <summary>Result of a state sync request.</summary>
/// <param name="Report">The state's status; null if the request was rejected.</param>
/// <param name="Refusal">Human-readable reason for the rejection.</param>
[GenerateSerializer, Immutable, Alias("opsync.state-posted")]
public sealed record StateSyncPostResult([property: Id(0)] StateReport? Report, [property: Id(1)] string? Refusal = null)
{
    /// <summary>True if it was rejected for a cause that ends by itself.</summary>
    [Id(2)] public bool IsTemporary { get; init; }
}
