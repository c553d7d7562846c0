using OpSync.Codec.Bulk;
using OpSync.Codec.Primitives;

namespace OpSync.Devp2p.Eth;

/// <summary>Serves one client's requests in a way that avoids the penalties of geth and reth.</summary>
/// <remarks>
/// <list type="bullet">
/// <item>A short headers response ends the session with geth, and with reth after 4 occurrences, so responses include all
/// requested headers.</item>
/// <item>Requests for a block that has not arrived yet are held: otherwise reth would retry 18 times per second, and geth would
/// disconnect.</item>
/// <item>There is no acceptable response for pruned blocks. Disconnecting costs the client 30 seconds, whereas a bad response can
/// get us banned for 12 hours.</item>
/// <item>The exception is a request for a single header by number, which is only a comparison: geth sends it for
/// <c>--eth.requiredblocks</c> and accepts an empty response.</item>
/// </list>
/// </remarks>
internal sealed class EthServer(IEthBlocks blocks, TimeProvider time)
{
    /// <summary>Maximum time to hold a request for a block that has not arrived yet. reth times out after 2 s.</summary>
    public static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(1.5);

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>Maximum distance above the latest block for which a request is held.</summary>
    private const ulong AheadMax = 64;

    /// <summary>Fills the response to a request.</summary>
    /// <param name="response">
    /// The empty response. It stays empty for receipts and pooled transactions, which are not served.
    /// </param>
    /// <returns>False if the client needs pruned blocks and must be disconnected.</returns>
    public ValueTask<bool> TryServeAsync(EthRequest request, EthResponseBuilder response, CancellationToken cancellationToken) =>
        request.ResponseType switch
        {
            EthMessageId.BlockHeaders => TryAddHeadersAsync(request, response, cancellationToken),
            EthMessageId.BlockBodies => TryAddBodiesAsync(request, response, cancellationToken),
            _ => new ValueTask<bool>(true),
        };

    private async ValueTask<bool> TryAddHeadersAsync(
        EthRequest request, EthResponseBuilder response, CancellationToken cancellationToken)
    {
        HeadersQuery query = request.Headers;
        if (query.Count == 0) return true;
        ServedBlockRange served;
        do
        {
            served = blocks.Served;
            await blocks.ReadHeadersAsync(query, response, cancellationToken);
        }
        while (response.Count == 0 && MayArriveSoon(query, served)
            && await WaitForChangeAsync(served, request.ArrivedAt, cancellationToken));
        if (response.IsFull || (response.Count > 0 && !query.IsDownwards)) return true;

        // No blocks exist below genesis or above the latest block, and every client has genesis. Any other missing block has been
        // pruned.
        ulong first = query.Start;
        if (query.StartHash is not null)
        {
            if (response.Count == 0 || !HeaderInfo.TryRead(response.First, out HeaderInfo info)) return true;
            first = info.Number;
        }

        bool isComparison = query is { Count: 1, StartHash: null };
        return isComparison || query.HeightAt(first, response.Count) is not { } missing || missing > served.Last
            || (missing == 0 && response.Count > 0);
    }

    private static bool MayArriveSoon(HeadersQuery query, ServedBlockRange served) =>
        query.StartHash is not null || (query.Start > served.Last && query.Start - served.Last <= AheadMax);

    private async ValueTask<bool> TryAddBodiesAsync(
        EthRequest request, EthResponseBuilder response, CancellationToken cancellationToken)
    {
        if (request.Hashes.IsEmpty) return true;
        Hash32 first = request.Hashes.Span[0];
        while (true)
        {
            ServedBlockRange served = blocks.Served;
            await blocks.ReadBodiesAsync(request.Hashes, response, cancellationToken);
            if (response.Count > 0) return true;
            if (await blocks.FindNumberAsync(first, cancellationToken) < served.First) return false;
            if (!await WaitForChangeAsync(served, request.ArrivedAt, cancellationToken)) return true;
        }
    }

    /// <summary>Waits until the served range changes. Returns false on timeout.</summary>
    private async ValueTask<bool> WaitForChangeAsync(ServedBlockRange known, long arrivedAt, CancellationToken cancellationToken)
    {
        while (time.GetElapsedTime(arrivedAt) < WaitMax)
        {
            await Task.Delay(PollInterval, time, cancellationToken);
            if (blocks.Served != known) return true;
        }

        return false;
    }
}
