using Orleans.CodeGeneration;

namespace OpSync.Contracts.Receipts;

/// <summary>Prefetches the receipts of a chain's new blocks as soon as a client has executed them. Keyed by chain id.</summary>
[Alias("opsync.IReceiptKeeperGrain"), Version(1)]
public interface IReceiptPrefetchGrain : IGrainWithIntegerKey
{
    /// <summary>Activates the grain. Each silo calls this every minute.</summary>
    [Alias("poke")]
    Task Poke();
}

/// <summary>Builds grain references: the key is the chain id.</summary>
public static class ReceiptPrefetchGrainKey
{
    /// <summary>Returns the receipt prefetch grain of a chain.</summary>
    public static IReceiptPrefetchGrain GetReceiptPrefetch(this IGrainFactory grains, ulong chainId) =>
        grains.GetGrain<IReceiptPrefetchGrain>(unchecked((long)chainId));
}
