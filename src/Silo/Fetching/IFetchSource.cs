using OpSync.Codec.OpStack;
using OpSync.Contracts.Fetching;

namespace OpSync.Silo.Fetching;

/// <summary>A source that can be asked, whatever its transport.</summary>
internal interface IFetchSource
{
    /// <summary>Who it is.</summary>
    PeerKey Key { get; }

    /// <summary>True if the blocks of one answer come all at once, and not one after the other.</summary>
    bool RespondsInOneBatch => false;

    /// <summary>Asks a question whose answer is read as a whole.</summary>
    /// <param name="reservation">The bytes reserved for the answer. It takes more from the byte budget if needed.</param>
    /// <param name="cancellationToken">Gives the question up.</param>
    /// <returns>The checked answer. <see cref="FetchOutcome.Unsupported"/> if this transport does not know the question.</returns>
    Task<PeerResponse> QueryAsync(ChainSpec chain, PeerRequest request, ReadReservation reservation, CancellationToken cancellationToken);

    /// <summary>Asks for consecutive heights. Gives each block as it arrives, or the reason why no more come. Throws nothing for
    /// what the peer or the network does. Read on behind the last block, so that the peer sees an end and not a reset.</summary>
    /// <param name="count">Heights, 1 or more.</param>
    /// <param name="bytesMax">Most bytes of payloads in the answer, if it has several.</param>
    /// <param name="reservation">The bytes reserved for the answer. It takes more from the byte budget if needed.</param>
    /// <param name="cancellationToken">Gives up the whole exchange.</param>
    IAsyncEnumerable<SpanPart> Request(
        RangeKey range, ulong first, int count, int bytesMax, ReadReservation reservation, CancellationToken cancellationToken);

    /// <summary>The token that ends what a range asks of this source.</summary>
    CancellationToken TokenOf(RangeKey range);

    /// <summary>Changes the count of open requests: 1 when a request begins, -1 when it has an outcome.</summary>
    void Count(int change);

    /// <summary>Takes one of the few places for exchanges that go on after a deadline. False if all are taken.</summary>
    bool TryBeginLate();

    /// <summary>Gives the place back.</summary>
    void EndLate();
}
