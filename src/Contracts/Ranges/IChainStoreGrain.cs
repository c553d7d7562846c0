using Orleans.CodeGeneration;
using Orleans.Concurrency;
using Orleans.Metadata;

namespace OpSync.Contracts.Ranges;

/// <summary>Withdraws a chain's anchors, and applies its caller quota to work other than ranges. Keyed by chain id.</summary>
/// <remarks>
/// The chain's grain implements it. A higher version of <see cref="IChainGrain"/> would instead fail nearly every request to a
/// new gateway until a silo is upgraded.
/// </remarks>
[Alias("opsync.IChainStoreGrain"), Version(1), DefaultGrainType("chain")]
public interface IChainStoreGrain : IGrainWithIntegerKey
{
    /// <summary>
    /// Removes an operator's anchor, which is persisted before it returns. The ranks that the anchor gave are then lowered in the
    /// background, and its ranges get another anchor or end.
    /// </summary>
    [Alias("withdraw-anchor")]
    Task<AnchorWithdrawalResult> WithdrawAnchor(ulong number);

    /// <summary>Counts a block that a peer has requested toward the caller quota, before it is stored.</summary>
    /// <returns>False if the quota is used up.</returns>
    [Alias("admit-block"), AlwaysInterleave]
    Task<bool> AdmitBlock(ulong number, int bytes);

    /// <summary>Counts a part of a caller's world state toward the caller quota, before it is stored.</summary>
    /// <returns>Human-readable reason if the quota is used up; otherwise null.</returns>
    [Alias("admit-state"), AlwaysInterleave]
    Task<string?> AdmitState(long bytes);

    /// <summary>Deducts all world states from the caller quota, because those of callers were deleted.</summary>
    [Alias("release-states"), AlwaysInterleave]
    Task ReleaseStates();
}

/// <summary>Builds grain references: the key is the chain id.</summary>
public static class ChainStoreGrainKey
{
    /// <summary>The grain of a chain.</summary>
    public static IChainStoreGrain GetChainStore(this IGrainFactory grains, ulong chainId) =>
        grains.GetGrain<IChainStoreGrain>(unchecked((long)chainId));
}

/// <summary>Result of withdrawing an anchor.</summary>
public enum AnchorWithdrawalResult : byte
{
    /// <summary>The chain has no anchor at that height.</summary>
    NotFound = 0,

    /// <summary>The anchor is removed.</summary>
    Withdrawn = 1,

    /// <summary>The anchor is a head of the trusted source, which the next head replaces.</summary>
    SourceHead = 2,

    /// <summary>The configuration lists the anchor, so the next start would add it again.</summary>
    Configured = 3,
}
