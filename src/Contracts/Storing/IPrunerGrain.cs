using System.Text.Json.Serialization;
using Orleans.CodeGeneration;

namespace OpSync.Contracts.Storing;

/// <summary>Looks after the room that a chain takes: deletes what its configuration does not keep, and what somebody orders to be
/// deleted. Keyed by chain id.</summary>
[Alias("opsync.IStoreKeeperGrain"), Version(1)]
public interface IPrunerGrain : IGrainWithIntegerKey
{
    /// <summary>Looks at the store and begins to delete what is beyond the rule. Each silo calls it every minute.</summary>
    [Alias("look")]
    Task<StoreReport> Reconcile();

    /// <summary>Begins to delete the blocks below a height, in the background.</summary>
    /// <param name="force">True to delete also what a node, a range or a state still needs.</param>
    [Alias("prune")]
    Task<PrunePostResult> Prune(ulong below, bool force);
}

/// <summary>Builds references to keepers: the key is the chain id.</summary>
public static class PrunerGrainKey
{
    /// <summary>The keeper of a chain's store.</summary>
    public static IPrunerGrain GetPruner(this IGrainFactory grains, ulong chainId) =>
        grains.GetGrain<IPrunerGrain>(unchecked((long)chainId));
}

/// <summary>What became of an order to delete.</summary>
/// <param name="Blocks">Heights that go.</param>
/// <param name="NeededBy">Who still needs some of them, in words; null if the order was taken.</param>
[GenerateSerializer, Immutable, Alias("opsync.prune-posted")]
public sealed record PrunePostResult([property: Id(0)] ulong Blocks, [property: Id(1)] string? NeededBy);

/// <summary>How much a chain's store holds, and how long its room lasts.</summary>
/// <remarks>For grains, and in JSON as it is.</remarks>
[GenerateSerializer, Immutable, Alias("opsync.store-report")]
public sealed record StoreReport
{
    /// <summary>Stored blocks, canonical or not.</summary>
    [Id(0), JsonRequired] public long Blocks { get; init; }

    /// <summary>Bytes of their payloads.</summary>
    [Id(1), JsonRequired] public long Bytes { get; init; }

    /// <summary>Bytes that it can still take; null where only the database server knows.</summary>
    [Id(2), JsonPropertyName("freeBytes")] public long? Free { get; init; }

    /// <summary>Days until its disk is full, at the pace of all chains on it; null if it never is, or if nobody knows.</summary>
    [Id(3)] public double? DaysLeft { get; init; }

    /// <summary>The rule of the configuration: blocks, days (<c>30d</c>) or bytes (<c>50GB</c>); null to keep all.</summary>
    [Id(4)] public string? Keep { get; init; }

    /// <summary>Blocks below this height are being deleted; null if none are.</summary>
    [Id(5)] public ulong? Pruning { get; init; }

    /// <summary>Why nothing can be stored now, and what to do; null if all is well.</summary>
    [Id(6)] public string? Problem { get; init; }

    /// <summary>Bytes that receipts take beside the blocks.</summary>
    [Id(7)] public long ReceiptBytes { get; init; }
}
