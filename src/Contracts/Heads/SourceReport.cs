using OpSync.Codec.Primitives;

namespace OpSync.Contracts.Heads;

/// <summary>Status of one trusted source of a chain, or of all of them combined.</summary>
/// <param name="Host">Host and port. Path and user info are omitted because they may contain API keys.</param>
/// <param name="Problem">Human-readable reason why its latest responses are ignored; null if they are used.</param>
/// <param name="StatusJson">Its latest <c>optimism_syncStatus</c> response; null if there is no usable one.</param>
/// <param name="Safe">The safe head in its latest response; null if the response is ignored or has none.</param>
/// <param name="Trouble">Stable code of the problem; null if there is none.</param>
/// <param name="SilentSince">
/// Time of an unresponsive source's last response; null if it is responding or has never responded.
/// </param>
[GenerateSerializer, Immutable, Alias("opsync.source-report")]
public sealed record SourceReport(
    [property: Id(0)] SourceKind Kind,
    [property: Id(1)] string Host,
    [property: Id(2)] string? Problem,
    [property: Id(3)] byte[]? StatusJson,
    [property: Id(4)] BlockId? Safe = null,
    [property: Id(5)] string? Trouble = null,
    [property: Id(6)] DateTimeOffset? SilentSince = null)
{
    /// <summary>Describes a hardfork for which the source has a different time than OpSync; null if there is none.</summary>
    [Id(7)] public string? HardforkMismatch { get; init; }

    /// <summary>The earlier of the two activation times, in Unix seconds.</summary>
    [Id(8)] public ulong? HardforkTime { get; init; }

    /// <summary>True if the source responds but does not report its hardfork times.</summary>
    [Id(9)] public bool LacksHardforkTimes { get; init; }

    /// <summary>True if a proof, and not inference, confirms its finality; null before its first response.</summary>
    [Id(10)] public bool? HasProof { get; init; }

    /// <summary>True for an op-node that derives from L1, and would serve that proof with <c>--safedb.path</c>.</summary>
    [Id(11)] public bool LacksSafeHeadDatabase { get; init; }

    /// <summary>True if it has no problem yet, but is far behind L1 and has not derived since its first response.</summary>
    [Id(12)] public bool MayBeStopped { get; init; }

    /// <summary>Why its proof of finality cannot be used; null if it can, or if it serves none.</summary>
    [Id(13)] public string? ProofProblem { get; init; }

    /// <summary>The position in its last response; null if the last poll failed.</summary>
    [Id(14)] public SourcePosition? Position { get; init; }

    /// <summary>True if fork choice has just started, and its first poll of the source has not ended.</summary>
    [Id(15)] public bool AwaitsFirstPoll { get; init; }
}
