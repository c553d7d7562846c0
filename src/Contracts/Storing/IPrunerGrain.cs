using System.Text.Json.Serialization;
using Orleans.CodeGeneration;

namespace OpSync.Contracts.Storing;

/// <summary>
/// Manages a chain's disk usage: prunes blocks according to the retention policy and on request. Keyed by chain id.
/// </summary>
[Alias("opsync.IStoreKeeperGrain"), Version(1)]
public interface IPrunerGrain : IGrainWithIntegerKey
{
    /// <summary>
    /// Checks the store and starts pruning blocks outside the retention policy. Each silo calls this every minute.
    /// </summary>
    [Alias("look")]
    Task<StoreReport> Reconcile();

    /// <summary>Starts pruning the blocks below a height in the background.</summary>
    /// <param name="force">True to also prune blocks that a node, a range or a state sync still needs.</param>
    [Alias("prune")]
    Task<PrunePostResult> Prune(ulong below, bool force);
}

/// <summary>Builds grain references: the key is the chain id.</summary>
public static class PrunerGrainKey
{
    /// <summary>Returns the pruner of a chain.</summary>
    public static IPrunerGrain GetPruner(this IGrainFactory grains, ulong chainId) =>
        grains.GetGrain<IPrunerGrain>(unchecked((long)chainId));
}

/// <summary>Result of a prune request.</summary>
/// <param name="Blocks">Number of heights to be pruned.</param>
/// <param name="NeededBy">Description of what still needs some of the blocks; null if the request was accepted.</param>
[GenerateSerializer, Immutable, Alias("opsync.prune-posted")]
public sealed record PrunePostResult([property: Id(0)] ulong Blocks, [property: Id(1)] string? NeededBy);

/// <summary>Size of a chain's store and a forecast of its free space.</summary>
/// <remarks>Sent between grains and served as JSON unchanged.</remarks>
[GenerateSerializer, Immutable, Alias("opsync.store-report")]
public sealed record StoreReport
{
    /// <summary>Stored blocks, canonical or not.</summary>
    [Id(0), JsonRequired] public long Blocks { get; init; }

    /// <summary>Bytes of their payloads.</summary>
    [Id(1), JsonRequired] public long Bytes { get; init; }

    /// <summary>Free space in bytes; null if only the database server knows it.</summary>
    [Id(2), JsonPropertyName("freeBytes")] public long? Free { get; init; }

    /// <summary>Days until the disk is full at the combined growth rate of all chains on it; null if never or unknown.</summary>
    [Id(3)] public double? DaysLeft { get; init; }

    /// <summary>Configured retention policy: blocks, days (<c>30d</c>) or bytes (<c>50GB</c>); null to keep everything.</summary>
    [Id(4)] public string? Keep { get; init; }

    /// <summary>Blocks below this height are being deleted; null if none are.</summary>
    [Id(5)] public ulong? Pruning { get; init; }

    /// <summary>Reason why the store cannot accept writes, and the suggested action; null if it is healthy.</summary>
    [Id(6)] public string? Problem { get; init; }

    /// <summary>Bytes used by receipts, in addition to the blocks.</summary>
    [Id(7)] public long ReceiptBytes { get; init; }

    /// <summary>Describes what a changed retention policy is about to delete; null if no deletion is waiting.</summary>
    [Id(8)] public string? PendingPruning { get; init; }
}
