using OpSync.Codec.Bulk;
using OpSync.Codec.Primitives;

namespace OpSync.Devp2p.Eth;

/// <summary>Answers the requests of one client. The rules are what clients punish: see the remarks.</summary>
/// <remarks>
/// <list type="bullet">
/// <item>Fewer headers than asked for end the session with geth, and after four times with reth. So an answer has all of
/// them.</item>
/// <item>A block that is not there yet is waited for: reth would ask 18 times a second, and geth hang up.</item>
/// <item>For blocks that are no longer held there is no good answer. To hang up costs the client half a minute, a bad answer
/// may cost us the client for half a day.</item>
/// <item>But who asks for one header by its height only compares: geth does so with <c>--eth.requiredblocks</c>, and takes "none"
/// for an answer.</item>
/// </list>
/// </remarks>
internal sealed class EthServer(IEthBlocks blocks, TimeProvider time)
{
    /// <summary>Time that a client waits at most for a block that is not there yet. reth gives up after 2 s.</summary>
    public static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(1.5);

    private static readonly TimeSpan s_pollInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>Blocks above the newest one that are worth waiting for.</summary>
    private const ulong AheadMax = 64;

    /// <summary>Fills the answer to a request.</summary>
    /// <param name="response">Its answer, still empty. Receipts and pooled transactions stay so: none are held.</param>
    /// <returns>False where only hanging up is left: the client needs blocks that are no longer held.</returns>
    public ValueTask<bool> TryServeAsync(EthRequest request, EthResponseBuilder response, CancellationToken cancellationToken) =>
        request.ResponseType switch
        {
            EthMessageId.BlockHeaders => TryAddHeadersAsync(request, response, cancellationToken),
            EthMessageId.BlockBodies => TryAddBodiesAsync(request, response, cancellationToken),
            _ => new ValueTask<bool>(true),
        };

    private async ValueTask<bool> TryAddHeadersAsync(EthRequest request, EthResponseBuilder response, CancellationToken cancellationToken)
    {
        HeadersQuery query = request.Headers;
        if (query.Count == 0) return true;
        ServedBlockRange served;
        do
        {
            served = blocks.Served;
            await blocks.ReadHeadersAsync(query, response, cancellationToken);
        }
        while (response.Count == 0 && MayArriveSoon(query, served) && await WaitForChangeAsync(served, request.ArrivedAt, cancellationToken));
        if (response.IsFull || (response.Count > 0 && !query.IsDownwards)) return true;

        // Below genesis and above the newest block there is nothing, and genesis itself every client has. Any other block that
        // lacks is too old.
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

    private async ValueTask<bool> TryAddBodiesAsync(EthRequest request, EthResponseBuilder response, CancellationToken cancellationToken)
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

    /// <summary>Waits until other blocks are held than before; false when the client has waited long enough.</summary>
    private async ValueTask<bool> WaitForChangeAsync(ServedBlockRange known, long arrivedAt, CancellationToken cancellationToken)
    {
        while (time.GetElapsedTime(arrivedAt) < WaitMax)
        {
            await Task.Delay(s_pollInterval, time, cancellationToken);
            if (blocks.Served != known) return true;
        }

        return false;
    }
}
