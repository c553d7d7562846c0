using OpSync.Codec.Bulk;
using OpSync.Codec.OpStack;

namespace OpSync.Contracts.Fetching;

/// <summary>Something that can be asked of a source. It says how large its answer may be, who speaks it, how it is written, and
/// how its answer is checked. It does no I/O.</summary>
/// <remarks>
/// <code>
/// whoever wants to know ──► PeerGrain.Ask ──► Asker ──► the source's transport
///                           may it be asked   bytes, deadline, whose fault it was
/// </code>
/// A new question is a record of its own here. Peers are asked by it at once. Other transports answer it as soon as they know
/// it, and until then say that they do not speak it.
/// </remarks>
[GenerateSerializer, Immutable, Alias("opsync.question")]
public abstract record PeerRequest
{
    /// <summary>The range that asks. When it cancels its requests at the source, this ends too. Null for anybody else.</summary>
    [Id(0)]
    public RangeKey? Range { get; init; }

    /// <summary>Time for the whole answer. The default is op-node's.</summary>
    [Id(1)]
    public TimeSpan TimeLimit { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>True if it asks for blocks. Then it counts against the rate at which the source gives them.</summary>
    public virtual bool IsForBlocks => false;

    /// <summary>Height of the first thing asked for; 0 if that has none.</summary>
    public virtual ulong Height => 0;

    /// <summary>Bytes that are reserved for the answer before it comes.</summary>
    public virtual int SizeExpected => 64 << 10;

    /// <summary>Bytes of the longest answer.</summary>
    public virtual int SizeMax => 0;

    /// <summary>The question for a peer that lacks <see cref="ProtocolsOf"/>; null if there is none.</summary>
    public virtual PeerRequest? Fallback => null;

    /// <summary>The libp2p protocols that carry it, the preferred one first; none if peers are not asked this.</summary>
    public virtual IReadOnlyList<string> ProtocolsOf(ulong chainId) => [];

    /// <summary>Gives the request as libp2p carries it.</summary>
    public virtual byte[] Write() => [];

    /// <summary>Checks an answer in the form in which libp2p carries it. Never throws for what is in the bytes.</summary>
    public virtual ParsedResponse Check(ReadOnlySpan<byte> response, ChainSpec chain) => new(BulkFault.BadCode);

    /// <summary>True if the source's grain must hear of such an end. Of what does not count against the rate, it hears only
    /// what proves a fault.</summary>
    public virtual bool MustReport(FetchOutcome outcome) =>
        IsForBlocks || outcome is FetchOutcome.Malformed or FetchOutcome.HashMismatch;
}

/// <summary>What the bytes of an answer say. Whose fault it is if they are wrong is decided elsewhere.</summary>
/// <param name="Code">What the source says of the whole.</param>
/// <param name="Value">What was asked for. After a fault, what came before it.</param>
/// <param name="RetryAfter">When to ask again; zero if not said.</param>
public readonly record struct ParsedResponse(
    BulkFault Fault, BulkCode Code = BulkCode.Success, object? Value = null, TimeSpan RetryAfter = default);

/// <summary>What came of a <see cref="PeerRequest"/>.</summary>
/// <param name="Value">The checked answer, of the type that the question names; null if there is none.</param>
/// <param name="RetryAfter">The source is not to be asked again before this has passed; zero if not said.</param>
/// <param name="Elapsed">From sending the request to the end of the answer.</param>
/// <param name="Problem">Why there is no answer, in words for a person, if the source has any.</param>
[GenerateSerializer, Immutable, Alias("opsync.answer")]
public sealed record PeerResponse(
    [property: Id(0)] FetchOutcome Outcome, [property: Id(1)] object? Value = null,
    [property: Id(2)] TimeSpan RetryAfter = default, [property: Id(3)] TimeSpan Elapsed = default,
    [property: Id(4)] string Problem = "");
