using OpSync.Codec.Primitives;
using Orleans.CodeGeneration;
using Orleans.Concurrency;

namespace OpSync.Contracts.Ranges;

/// <summary>Syncs one chain up to trusted target blocks. Keyed by chain id.</summary>
[Alias("opsync.ISyncManagerGrain"), Version(1)]
public interface ISyncManagerGrain : IGrainWithIntegerKey
{
    /// <summary>
    /// Persists a target and starts syncing to it. Posting the same block again refers to the same target, and restarts it if it
    /// had failed.
    /// </summary>
    [Alias("post")]
    Task<TargetPostResult> Post(TargetPost post);

    /// <summary>Resumes work that was interrupted by a crash or shutdown.</summary>
    [Alias("poke")]
    Task Poke();

    /// <summary>Lists open and recently ended targets, newest first.</summary>
    [Alias("list"), AlwaysInterleave]
    Task<TargetReport[]> List();
}

/// <summary>Builds references to sync managers: the key is the chain id.</summary>
public static class SyncManagerGrainKey
{
    /// <summary>The sync manager of a chain.</summary>
    public static ISyncManagerGrain GetSyncManager(this IGrainFactory grains, ulong chainId) =>
        grains.GetGrain<ISyncManagerGrain>(unchecked((long)chainId));
}

/// <summary>A block to sync to.</summary>
/// <param name="Number">Block height; null if unknown.</param>
/// <param name="Rank">Trust rank of the block.</param>
/// <param name="First">Lowest required block; null to sync down to a stored block.</param>
/// <param name="Source">Peer or RPC endpoint that reported the block and is tried first; or null.</param>
/// <param name="Deadline">When to give up; null for never.</param>
[GenerateSerializer, Immutable, Alias("opsync.target-post")]
public sealed record TargetPost(
    [property: Id(0)] Hash32 Hash,
    [property: Id(1)] ulong? Number,
    [property: Id(2)] TrustRank Rank,
    [property: Id(3)] ulong? First = null,
    [property: Id(4)] string? Source = null,
    [property: Id(5)] DateTimeOffset? Deadline = null)
{
    /// <summary>
    /// Name of the caller's token, which becomes an owner of the target's range. Empty for callers without one; null to record no
    /// owner.
    /// </summary>
    [Id(6)] public string? Caller { get; init; }

    /// <inheritdoc cref="RangePost.IsAdministrator"/>
    [Id(7)] public bool IsAdministrator { get; init; }
}

/// <summary>Result of a <see cref="TargetPost"/>.</summary>
/// <param name="Report">The target; null if it was rejected.</param>
/// <param name="Refusal">Human-readable reason for the rejection.</param>
[GenerateSerializer, Immutable, Alias("opsync.target-posted")]
public sealed record TargetPostResult([property: Id(0)] TargetReport? Report, [property: Id(1)] string? Refusal = null)
{
    /// <summary>True if it was rejected for a cause that ends by itself.</summary>
    [Id(2)] public bool IsTemporary { get; init; }
}
