using OpSync.Codec.Primitives;

namespace OpSync.Gateway.Streaming.Rules;

/// <summary>The parameters of a stream of records, with its tags resolved.</summary>
/// <param name="To">The last height; null if the stream never ends. It may be one below <paramref name="From"/>.</param>
/// <param name="Parent">The hash of the caller's block below <paramref name="From"/>, or null.</param>
/// <param name="Head">The head above which nothing is sent.</param>
internal sealed record ChainStreamQuery(ulong ChainId, BlockId Genesis, ulong From, ulong? To, Hash32? Parent, HeadTag Head)
{
    /// <summary>Name of the caller's token; empty without one.</summary>
    public string Caller { get; init; } = "";

    /// <summary>True if the caller may have missing blocks fetched.</summary>
    public bool MayFetch { get; init; }

    /// <summary>True if the caller has the scope admin, so that the caller quota does not apply.</summary>
    public bool IsAdministrator { get; init; }

    /// <summary>The additions that the caller has requested.</summary>
    public StreamIncludes Includes { get; init; } = StreamIncludes.None;

    /// <summary>True if the stream's format or its receipts need the stored headers.</summary>
    public bool NeedsHeaders { get; init; }
}

/// <summary>One of a chain's three heads.</summary>
internal enum HeadTag
{
    Unsafe,
    Safe,
    Finalized,
}
