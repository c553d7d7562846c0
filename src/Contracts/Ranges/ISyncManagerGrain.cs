using OpSync.Codec.Primitives;
using Orleans.CodeGeneration;
using Orleans.Concurrency;

namespace OpSync.Contracts.Ranges;

/// <summary>Makes one chain complete up to blocks that somebody vouches for. Keyed by chain id.</summary>
[Alias("opsync.ISyncManagerGrain"), Version(1)]
public interface ISyncManagerGrain : IGrainWithIntegerKey
{
    /// <summary>Writes a target down and begins. The same block posted again is the same target, and begins anew if it had
    /// failed.</summary>
    [Alias("post")]
    Task<TargetPostResult> Post(TargetPost post);

    /// <summary>Goes on with what a crash or a stop interrupted.</summary>
    [Alias("poke")]
    Task Poke();

    /// <summary>The targets, newest first: the open ones and those that ended lately.</summary>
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
/// <param name="Number">Its height; null if not known.</param>
/// <param name="Rank">Who vouches for it.</param>
/// <param name="First">Lowest block that must be there; null for all down to a stored one.</param>
/// <param name="Source">Peer or endpoint that named it, and is asked first; or null.</param>
/// <param name="Deadline">When to give up; null for never.</param>
[GenerateSerializer, Immutable, Alias("opsync.target-post")]
public sealed record TargetPost(
    [property: Id(0)] Hash32 Hash,
    [property: Id(1)] ulong? Number,
    [property: Id(2)] TrustRank Rank,
    [property: Id(3)] ulong? First = null,
    [property: Id(4)] string? Source = null,
    [property: Id(5)] DateTimeOffset? Deadline = null);

/// <summary>What became of a <see cref="TargetPost"/>.</summary>
/// <param name="Report">The target; null if it was refused.</param>
/// <param name="Refusal">Why, in words for a person.</param>
[GenerateSerializer, Immutable, Alias("opsync.target-posted")]
public sealed record TargetPostResult([property: Id(0)] TargetReport? Report, [property: Id(1)] string? Refusal = null);

/// <summary>How a target stands, for people and for the API.</summary>
[GenerateSerializer, Immutable, Alias("opsync.target-report")]
public sealed record TargetReport
{
    /// <summary>Hash of the block.</summary>
    [Id(0)] public required Hash32 Hash { get; init; }

    /// <summary>Its height, once that is known.</summary>
    [Id(1)] public ulong? Number { get; init; }

    /// <summary>Where it stands.</summary>
    [Id(2)] public required TargetState State { get; init; }

    /// <summary>Peers and endpoints that were asked for it, in this order.</summary>
    [Id(3)] public string[] Asked { get; init; } = [];

    /// <summary>The range that fetches its ancestors, if they are many; or null.</summary>
    [Id(4)] public string? RangeId { get; init; }

    /// <summary>When it was posted.</summary>
    [Id(5)] public required DateTimeOffset Began { get; init; }

    /// <summary>When it ended, or null.</summary>
    [Id(6)] public DateTimeOffset? Ended { get; init; }

    /// <summary>When it is given up; null for never.</summary>
    [Id(7)] public DateTimeOffset? Deadline { get; init; }

    /// <summary>Why it ended so, for a person, if the state does not say it; or null.</summary>
    [Id(8)] public string? Text { get; init; }
}
