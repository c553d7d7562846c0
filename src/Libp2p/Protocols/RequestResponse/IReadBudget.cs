namespace OpSync.Libp2p.Protocols.RequestResponse;

/// <summary>Memory budget for responses that exceed <see cref="ExchangeLimits.ExpectedSize"/>.</summary>
public interface IReadBudget
{
    /// <summary>
    /// Reserves <paramref name="moreBytes"/>. While this waits, the stream is not read and its read timeout is paused. The caller
    /// of the exchange releases the reservation when it is done with the response.
    /// </summary>
    ValueTask ExtendAsync(int moreBytes, CancellationToken cancellationToken);
}
