using Orleans.CodeGeneration;
using Orleans.Metadata;

namespace OpSync.Contracts.Ranges;

/// <summary>The range commands between members of 0.6.0 and later ones. Implemented by the chain grain.</summary>
/// <remarks>
/// These calls do not tell an administrator from other callers, so they trust every caller that is no owner.
/// <see cref="IRangeCommandGrain"/> replaces them.
/// </remarks>
[Alias("opsync.IRangeOwnerGrain"), Version(1), DefaultGrainType("chain")]
public interface IRangeOwnerGrain : IGrainWithIntegerKey
{
    /// <summary>Withdraws the caller if it is one of the range's several owners, and otherwise cancels the range.</summary>
    /// <param name="caller">See <see cref="RangePost.Caller"/>.</param>
    [Alias("cancel-range-as")]
    Task<RangeCommandResult> CancelRangeAs(string rangeId, string caller);

    /// <summary>Pauses a range, unless the caller is one of its several owners.</summary>
    /// <param name="caller">See <see cref="RangePost.Caller"/>.</param>
    [Alias("pause-range-as")]
    Task<RangeCommandResult> PauseRangeAs(string rangeId, string caller);
}

/// <summary>Builds references to a chain grain's range owners: the key is the chain id.</summary>
public static class RangeOwnerGrainKey
{
    /// <summary>The range owners of a chain.</summary>
    public static IRangeOwnerGrain GetRangeOwners(this IGrainFactory grains, ulong chainId) =>
        grains.GetGrain<IRangeOwnerGrain>(unchecked((long)chainId));
}
