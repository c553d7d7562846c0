using Orleans.CodeGeneration;
using Orleans.Metadata;

namespace OpSync.Contracts.Ranges;

/// <summary>Coordinates automatic pruning with the ranges of one chain. Implemented by the chain grain.</summary>
[Alias("opsync.IReadHoldGrain"), Version(1), DefaultGrainType("chain")]
public interface IReadHoldGrain : IGrainWithIntegerKey
{
    /// <summary>Reserves the heights that no range needs for pruning. New ranges that need them wait until it ends.</summary>
    /// <param name="due">The heights that are due for pruning, from the lowest stored one.</param>
    /// <returns>The height below which blocks may be pruned.</returns>
    [Alias("reserve-pruning")]
    Task<ulong> ReservePruning(BlockRange due);

    /// <summary>Renews the reservation, which is necessary every minute, or releases it.</summary>
    [Alias("report-pruning")]
    Task ReportPruning(bool isRunning);
}

/// <summary>Builds references to a chain grain's read holds: the key is the chain id.</summary>
public static class ReadHoldGrainKey
{
    /// <summary>The read holds of a chain.</summary>
    public static IReadHoldGrain GetReadHolds(this IGrainFactory grains, ulong chainId) =>
        grains.GetGrain<IReadHoldGrain>(unchecked((long)chainId));
}
