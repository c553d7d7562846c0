using OpSync.Codec.OpStack;
using OpSync.Contracts.Fetching;

namespace OpSync.Silo.Fetching;

/// <summary>A data source, independent of its transport.</summary>
internal interface IFetchSource
{
    /// <summary>Identifies the source.</summary>
    PeerKey Key { get; }

    /// <summary>True if all blocks of a response arrive together instead of being streamed.</summary>
    bool RespondsInOneBatch => false;

    /// <summary>Limits the concurrent exchanges for blocks; null if the limit on in-flight blocks is sufficient.</summary>
    ExchangeSlots? ExchangeSlots => null;

    /// <summary>Tracks the requests that the source keeps failing; null if they are not backed off.</summary>
    SourceFailureMonitor? Failures => null;

    /// <summary>Sends a request whose response is read in full.</summary>
    /// <param name="reservation">The bytes reserved for the response. Extended from the memory budget if needed.</param>
    /// <param name="cancellationToken">Cancels the request.</param>
    /// <returns>
    /// The validated response, or <see cref="FetchOutcome.Unsupported"/> if this transport does not support the request.
    /// </returns>
    Task<PeerResponse> QueryAsync(
        ChainSpec chain, PeerRequest request, ReadReservation reservation, CancellationToken cancellationToken);

    /// <summary>
    /// Requests consecutive heights. Yields each block as it arrives, or the reason that the response ended. Does not throw on
    /// peer or network failures. Enumerate past the last block so that the peer sees a clean close instead of a reset.
    /// </summary>
    /// <param name="count">Number of heights, 1 or more.</param>
    /// <param name="bytesMax">Maximum total payload size of a multi-block response.</param>
    /// <param name="reservation">The bytes reserved for the response. Extended from the memory budget if needed.</param>
    /// <param name="cancellationToken">Cancels the whole exchange.</param>
    IAsyncEnumerable<SpanPart> Request(
        RangeKey range, ulong first, int count, int bytesMax, ReadReservation reservation, CancellationToken cancellationToken);

    /// <summary>Records the time from a request to the first byte of its first block.</summary>
    void RecordFirstByte(TimeSpan after)
    {
    }

    /// <summary>Returns the token that cancels a range's requests to this source.</summary>
    CancellationToken TokenOf(RangeKey range);

    /// <summary>Changes the count of open requests: 1 when a request begins, -1 when it has an outcome.</summary>
    void Count(int change);

    /// <summary>
    /// Acquires one of the few slots for exchanges that continue past their deadline. Returns false if none is free.
    /// </summary>
    bool TryBeginLate();

    /// <summary>Releases the slot.</summary>
    void EndLate();
}
