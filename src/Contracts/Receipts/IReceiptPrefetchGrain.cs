using Orleans.CodeGeneration;

namespace OpSync.Contracts.Receipts;

/// <summary>Has the receipts of a chain's new blocks fetched as soon as somebody has executed them. Keyed by chain id.</summary>
[Alias("opsync.IReceiptKeeperGrain"), Version(1)]
public interface IReceiptPrefetchGrain : IGrainWithIntegerKey
{
    /// <summary>Wakes it. Each silo does so every minute.</summary>
    [Alias("poke")]
    Task Poke();
}

/// <summary>Builds references to keepers: the key is the chain id.</summary>
public static class ReceiptPrefetchGrainKey
{
    /// <summary>The keeper of a chain's receipts.</summary>
    public static IReceiptPrefetchGrain GetReceiptPrefetch(this IGrainFactory grains, ulong chainId) =>
        grains.GetGrain<IReceiptPrefetchGrain>(unchecked((long)chainId));
}
