using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;

namespace OpSync.Contracts.Heads;

/// <summary>A response from a trusted source.</summary>
/// <param name="Unsafe">Its latest block, or null if unknown.</param>
/// <param name="Safe">Its safe block, or null.</param>
/// <param name="Finalized">Its finalized block, or null.</param>
/// <param name="StatusJson">The <c>optimism_syncStatus</c> response in UTF-8; null for an execution client.</param>
/// <param name="Problem">
/// Human-readable reason for a failure, in which case the response fields are null; null on success.
/// </param>
/// <param name="LocalSafe">Its latest block derived from L1. With interop, the safe head also waits for other chains.</param>
/// <param name="Source">URL that identifies the trusted source; null for the first one.</param>
/// <param name="L1">The L1 height it reports; 0 if not reported.</param>
/// <param name="Kind">The detected kind of source.</param>
[GenerateSerializer, Immutable, Alias("opsync.source-news")]
public sealed record SourceUpdate(
    [property: Id(0)] L2BlockRef? Unsafe,
    [property: Id(1)] L2BlockRef? Safe,
    [property: Id(2)] L2BlockRef? Finalized,
    [property: Id(3)] byte[]? StatusJson,
    [property: Id(4)] string? Problem = null,
    [property: Id(5)] L2BlockRef? LocalSafe = null,
    [property: Id(6)] string? Source = null,
    [property: Id(8)] ulong L1 = 0,
    [property: Id(9)] SourceKind? Kind = null)
{
    /// <summary>True if <see cref="Problem"/> is that the source belongs to another chain.</summary>
    [Id(10)] public bool IsWrongChain { get; init; }

    /// <inheritdoc cref="SourceReport.HardforkMismatch"/>
    [Id(11)] public string? HardforkMismatch { get; init; }

    /// <inheritdoc cref="SourceReport.HardforkTime"/>
    [Id(12)] public ulong? HardforkTime { get; init; }

    /// <summary>
    /// Unix time from which its safe and finalized heads count only if they are signed; null if they always do.
    /// </summary>
    [Id(13)] public ulong? TrustedBefore { get; init; }

    /// <inheritdoc cref="SourceReport.LacksHardforkTimes"/>
    [Id(14)] public bool LacksHardforkTimes { get; init; }

    /// <summary>Unix time of its latest L1 block; 0 if not reported.</summary>
    [Id(16)] public ulong L1Time { get; init; }

    /// <summary>Unix time of its finalized L1 block, or of ours for an execution client; 0 if unknown.</summary>
    [Id(17)] public ulong L1FinalizedTime { get; init; }

    /// <summary>True if it may derive batches without checking their parent hash.</summary>
    [Id(18)] public bool SkipsParentCheck { get; init; }

    /// <summary>True if its dependency set has several chains, or it has activated interop that our config withdraws.</summary>
    [Id(19)] public bool HasInterop { get; init; }

    /// <summary>The resolved address of its URL; null if it has none. Sources with the same address share a vote.</summary>
    [Id(30)] public string? Server { get; init; }

    /// <summary>The block that it reports as finalized, if that is ahead of finalized L1; otherwise null.</summary>
    [Id(40)] public L2BlockRef? EarlyFinalized { get; init; }

    /// <summary>Unix time of the L1 block up to which it has derived; 0 if not reported.</summary>
    [Id(41)] public ulong L1DerivedTime { get; init; }

    /// <summary>Height of its finalized L1 block; 0 if not reported.</summary>
    [Id(42)] public ulong L1Finalized { get; init; }

    /// <summary>True if its own derivation pipeline has reached its safe head.</summary>
    [Id(43)] public bool HasDerivedSafe { get; init; }

    /// <summary>The L1 block of its <c>optimism_safeHeadAtL1Block</c> at a finalized height; null if it serves none.</summary>
    [Id(44)] public BlockId? ProofL1Block { get; init; }

    /// <summary>The safe head that it had derived at <see cref="ProofL1Block"/>; or null.</summary>
    [Id(45)] public BlockId? ProofSafeHead { get; init; }

    /// <inheritdoc cref="SourceReport.LacksSafeHeadDatabase"/>
    [Id(46)] public bool LacksSafeHeadDatabase { get; init; }

    /// <summary>Why it has no proof although it may have a safe head database; or null.</summary>
    [Id(47)] public string? ProofProblem { get; init; }

    /// <summary>True for a consensus client that never reports L1 blocks.</summary>
    [Id(48)] public bool OmitsL1 { get; init; }

    /// <summary>Height of its pending safe head; 0 if not reported.</summary>
    [Id(60)] public ulong PendingSafe { get; init; }
}
