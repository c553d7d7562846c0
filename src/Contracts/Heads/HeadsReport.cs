using OpSync.Codec.Primitives;

namespace OpSync.Contracts.Heads;

/// <summary>How a chain stands towards its tip, for people and for the API.</summary>
[GenerateSerializer, Immutable, Alias("opsync.heads-report")]
public sealed record HeadsReport
{
    /// <summary>The report of a chain of which no block is known.</summary>
    public static HeadsReport Of(ulong chainId, long sequence, FollowState state, string text = "") => new()
    {
        ChainId = chainId,
        Sequence = sequence,
        State = state,
        Text = text,
        Unsafe = null,
        Safe = null,
        Finalized = null,
        Stored = null,
        From = null,
        Missing = 0,
        Signer = null,
    };

    /// <summary>Chain.</summary>
    [Id(0)] public required ulong ChainId { get; init; }

    /// <summary>Rises with each change of a head, of <see cref="Stored"/> or of the state.</summary>
    [Id(1)] public required long Sequence { get; init; }

    /// <summary>Behind, caught up or live.</summary>
    [Id(2)] public required FollowState State { get; init; }

    /// <summary>Why the state is as it is and what can be done, in words for a person; empty if there is nothing to
    /// say.</summary>
    [Id(3)] public required string Text { get; init; }

    /// <summary>Newest block that somebody vouches for.</summary>
    [Id(4)] public required Head? Unsafe { get; init; }

    /// <summary>Newest block derived from L1, as the trusted source says.</summary>
    [Id(5)] public required Head? Safe { get; init; }

    /// <summary>Newest block derived from finalized L1 blocks, as the trusted source says.</summary>
    [Id(6)] public required Head? Finalized { get; init; }

    /// <summary>The highest stored block to which the chain has no gap from <see cref="From"/> on.</summary>
    [Id(7)] public required BlockId? Stored { get; init; }

    /// <summary>The chain is kept whole from this height on.</summary>
    [Id(8)] public required ulong? From { get; init; }

    /// <summary>Blocks missing between <see cref="From"/> and <see cref="Unsafe"/>, as far as known.</summary>
    [Id(9)] public required ulong Missing { get; init; }

    /// <summary>Address of the signer in hex, or null if none is known.</summary>
    [Id(10)] public required string? Signer { get; init; }

    /// <summary>The signer before, while its signatures count too; or null.</summary>
    [Id(11)] public string? PreviousSigner { get; init; }

    /// <summary>Where the signer was learned: <c>configuration</c>, <c>network</c> (a known one), or <c>L1</c>.</summary>
    [Id(12)] public string? SignerFrom { get; init; }

    /// <summary>When the signer was last confirmed by L1; null if it does not come from there.</summary>
    [Id(13)] public DateTimeOffset? SignerReadAt { get; init; }

    /// <summary>What the trusted sources say together; null if none is configured.</summary>
    [Id(14)] public SourceReport? Source { get; init; }

    /// <summary>Peers that pass new blocks on to this service.</summary>
    [Id(15)] public int MeshPeers { get; init; }

    /// <summary>The latest reorganisations, oldest first, at most 16.</summary>
    [Id(16)] public Reorg[] Reorganisations { get; init; } = [];

    /// <summary>Newest block that the trusted source derived from L1, if it says so. With interop <see cref="Safe"/> waits below
    /// it for other chains.</summary>
    [Id(17)] public BlockId? LocalSafe { get; init; }

    /// <summary>What is wrong with the clock of a silo that refuses new blocks for their time; null if nothing is.</summary>
    [Id(18)] public string? ClockProblem { get; init; }

    /// <summary>Each trusted source.</summary>
    [Id(19)] public SourceReport[] Sources { get; init; } = [];

    /// <summary>Where trusted sources contradict each other or the sequencer, and what follows from it, for a person; null if
    /// they do not.</summary>
    [Id(20)] public string? Dispute { get; init; }

    /// <summary>True if no stored block is known to be right, so that nodes get none.</summary>
    [Id(21)] public bool IsUnsure { get; init; }
}

/// <summary>How a trusted source of a chain answers, or all of them together.</summary>
/// <param name="Host">Host and port. No path and no user: keys lie there.</param>
/// <param name="Problem">Why its last answers count for nothing, for a person; null if they count.</param>
/// <param name="StatusJson">Its last answer to <c>optimism_syncStatus</c>; null if there is none that counts.</param>
/// <param name="Safe">What it called safe in its last answer; null if that counts for nothing, or named none.</param>
/// <param name="Trouble">Stable name of the problem; null if there is none.</param>
/// <param name="SilentSince">When one that is silent answered last; null if it is not silent, or has never answered.</param>
[GenerateSerializer, Immutable, Alias("opsync.source-report")]
public sealed record SourceReport(
    [property: Id(0)] SourceKind Kind,
    [property: Id(1)] string Host,
    [property: Id(2)] string? Problem,
    [property: Id(3)] byte[]? StatusJson,
    [property: Id(4)] BlockId? Safe = null,
    [property: Id(5)] string? Trouble = null,
    [property: Id(6)] DateTimeOffset? SilentSince = null);
