using Orleans.CodeGeneration;

namespace OpSync.Contracts.Ranges;

/// <summary>Commands of a caller for a range that other callers may share. Implemented by the chain grain.</summary>
/// <remarks>
/// Call it only if <see cref="ChainReport.HasRangeOwners"/> is set. It is separate from <see cref="IChainGrain"/> for the same
/// reason as <see cref="IReadHoldGrain"/>.
/// </remarks>
[Alias("opsync.IRangeOwnerGrain"), Version(1)]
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

/// <summary>Result of a caller's command for a range.</summary>
public enum RangeCommandResult : byte
{
    /// <summary>The command has taken effect.</summary>
    Done = 0,

    /// <summary>Rejected, because the range is not open.</summary>
    Ended = 1,

    /// <summary>Rejected, because another owner needs the range.</summary>
    Shared = 2,
}
