using OpSync.Codec.Bulk;
using OpSync.Codec.OpStack;
using OpSync.Contracts.Peers;

namespace OpSync.Contracts.Fetching;

/// <summary>
/// A request to a data source. Defines the response size limit, the protocols that carry the request, its encoding, and how the
/// response is verified. Performs no I/O.
/// </summary>
/// <remarks>
/// <code>
/// caller ──► peer grain ──► request sender ──► the data source's transport
///            admission      bytes, deadline, fault attribution
/// </code>
/// To add a request type, derive a new record here. It works with libp2p peers immediately. The build fails until each
/// other transport implements it or lists it as unsupported.
/// </remarks>
[GenerateSerializer, Immutable, Alias("opsync.question")]
public closed record PeerRequest
{
    /// <summary>
    /// The requesting range; null for other callers. This request is canceled when the range cancels its requests to the data
    /// source.
    /// </summary>
    [Id(0)]
    public RangeKey? Range { get; init; }

    /// <summary>Timeout for the complete response, from its admission. The default matches op-node.</summary>
    [Id(1)]
    public TimeSpan TimeLimit { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>The caller whose share of the data source the request uses; null for the one that all others share.</summary>
    [Id(2)]
    public string? Caller { get; init; }

    /// <summary>Higher is more urgent; see <see cref="RangePriority"/>.</summary>
    [Id(3)]
    public int Priority { get; init; }

    /// <summary>How long the caller has already waited. Of one caller's requests, the oldest is admitted first.</summary>
    [Id(4)]
    public TimeSpan Age { get; init; }

    /// <summary>The priority with which it waits for its data source and for memory.</summary>
    public virtual int EffectivePriority => Priority;

    /// <summary>True if this requests blocks, so that its outcome counts toward the data source's score.</summary>
    public virtual bool IsForBlocks => false;

    /// <summary>Height of the first requested item; 0 if not applicable.</summary>
    public virtual ulong Height => 0;

    /// <summary>Bytes reserved for the response before it arrives.</summary>
    public virtual int SizeExpected => 64 << 10;

    /// <summary>Maximum response size in bytes.</summary>
    public virtual int SizeMax => 0;

    /// <summary>Fallback request for a peer that does not support <see cref="ProtocolsOf"/>; null if there is none.</summary>
    public virtual PeerRequest? Fallback => null;

    /// <summary>
    /// Returns the libp2p protocols that carry the request, in order of preference; empty if it is not sent to peers.
    /// </summary>
    public virtual IReadOnlyList<string> ProtocolsOf(ulong chainId) => [];

    /// <summary>Encodes the request for libp2p.</summary>
    public virtual byte[] Write() => [];

    /// <summary>Verifies a response in libp2p wire format. Never throws on invalid content.</summary>
    public virtual ParsedResponse Check(ReadOnlySpan<byte> response, ChainSpec chain) => new(BulkFault.BadCode);

    /// <summary>
    /// True if the outcome must be reported to the data source's grain. For requests that are not for blocks, only outcomes
    /// that prove a fault are reported.
    /// </summary>
    public virtual bool MustReport(FetchOutcome outcome) =>
        IsForBlocks || outcome is FetchOutcome.Malformed or FetchOutcome.HashMismatch;
}

/// <summary>Result of parsing and verifying a response. Faults are attributed elsewhere.</summary>
/// <param name="Code">The data source's status code for the whole response.</param>
/// <param name="Value">The requested data. After a fault, the part received before it.</param>
/// <param name="RetryAfter">Delay before retrying; zero if not specified.</param>
/// <param name="Problem">Human-readable description of the fault, or null.</param>
public readonly record struct ParsedResponse(
    BulkFault Fault, BulkCode Code = BulkCode.Success, object? Value = null, TimeSpan RetryAfter = default,
    string? Problem = null);

/// <summary>Result of a <see cref="PeerRequest"/>.</summary>
/// <param name="Value">The verified response, of the type documented on the request; null if there is none.</param>
/// <param name="RetryAfter">Minimum delay before the next request to the data source; zero if not specified.</param>
/// <param name="Elapsed">Time from sending the request to the end of the response.</param>
/// <param name="Problem">Human-readable reason for the failure, if the data source provides one.</param>
[GenerateSerializer, Immutable, Alias("opsync.answer")]
public sealed record PeerResponse(
    [property: Id(0)] FetchOutcome Outcome, [property: Id(1)] object? Value = null,
    [property: Id(2)] TimeSpan RetryAfter = default, [property: Id(3)] TimeSpan Elapsed = default,
    [property: Id(4)] string Problem = "")
{
    /// <summary>The cause of a failure of the data source, if its transport knows it.</summary>
    [Id(5)] public SourceError? Error { get; init; }

    /// <summary>The memory that reading a response of receipts took, also if it failed.</summary>
    [Id(6)] public long Bytes { get; init; }
}
