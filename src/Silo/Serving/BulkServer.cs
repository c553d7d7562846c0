using System.Collections.Concurrent;
using Microsoft.Extensions.Options;
using OpSync.Codec.Bulk;
using OpSync.Codec.Primitives;
using OpSync.Libp2p.Streams;
using OpSync.Libp2p.Swarms;
using OpSync.Silo.Chains;
using OpSync.Sync.Fetching;

namespace OpSync.Silo.Serving;

/// <summary>Serves the requests of OpSync peers from the store (docs/internals/protocols.md, "OpSync to OpSync").</summary>
/// <remarks>
/// <code>
/// request ──► tokens ──► page ──► end
///               ▲          │
///               └──────────┘
/// </code>
/// Each request type has an <see cref="ResponsePages"/> subclass that produces its pages. A new request type needs its own
/// subclass and an entry in <see cref="Handlers"/>.
///
/// Blocks wait for the peer's rate limit one by one, as single requests do, so a peer gets the same rate with either protocol.
/// Header and state responses never wait: they end when the peer's tokens run out, and include a retry delay.
/// </remarks>
internal sealed class BulkServer(
    ChainRegistry chains, IOptionsMonitor<ServeOptions> options, ServeGate gate,
    FairShareQuota responseBudget, Action<int> served, Action<string> refused,
    TimeProvider time, CancellationToken stopping)
{
    private readonly ConcurrentDictionary<ulong, StoredSpanCache> _spanCaches = new();

    private BulkOptions Bulk => options.CurrentValue.Bulk;

    /// <summary>Returns the protocols of every chain and their handlers.</summary>
    public IEnumerable<(string Protocol, ProtocolHandler Handler)> Handlers()
    {
        foreach (ServedChain chain in chains.Chains)
        {
            ulong id = chain.Spec.ChainId;
            yield return (BulkProtocols.Headers(id), Serve(HeadersRequest.Size, bytes =>
                HeadersRequest.TryRead(bytes, out HeadersRequest request) && IsInBounds(chain, request.Number)
                    ? new HeaderPages(chain, request, Bulk) : null));
            yield return (BulkProtocols.Payloads(id), Serve(PayloadsRequest.Size, bytes =>
                PayloadsRequest.TryRead(bytes, out PayloadsRequest request) && IsInBounds(chain, request.First)
                    ? new BlockPages(chain, request, Bulk) : null));
            yield return (BulkProtocols.Ancestors(id), Serve(AncestorsRequest.Size, bytes =>
                AncestorsRequest.TryRead(bytes, out AncestorsRequest request) ? new AncestorPages(chain, request, Bulk) : null));
            yield return (BulkProtocols.Status(id), (inbound, token) => ServeAsync(
                inbound, StatusReply.RequestSize, null, _ => SendStatusAsync(chain, inbound, token), token));
            if (chain.Tries is not { } tries) continue;
            yield return (BulkProtocols.State(id), Serve(
                StateItemsRequest.HeadSize,
                bytes => StateItemsRequest.TryRead(bytes, out StateItemsRequest? request)
                    ? new StatePages(tries, request!, Bulk) : null,
                static head => StateItemsRequest.TryReadHead(head, out int count) ? count * StateItemsRequest.ItemSize : 0));
        }
    }

    /// <summary>Creates the handler for a request with a paged response.</summary>
    /// <param name="requestSize">Size of the request, or of its fixed-size prefix.</param>
    /// <param name="read">Parses the request; returns null if it is invalid.</param>
    /// <param name="restSize">Returns the number of bytes that follow the prefix.</param>
    private ProtocolHandler Serve(int requestSize, Func<byte[], ResponsePages?> read, Func<byte[], int>? restSize = null) =>
        (inbound, token) => ServeAsync(
            inbound, requestSize, restSize,
            request => read(request) is { } pages
                ? SendAsync(inbound, pages, token) : RefuseAsync(inbound.Stream, BulkCode.InvalidRequest, default, token),
            token);

    private async ValueTask ServeAsync(
        InboundStream inbound, int requestSize, Func<byte[], int>? restSize, Func<byte[], ValueTask> response,
        CancellationToken cancellationToken)
    {
        if (!gate.Throttle.TryEnter(inbound.Peer))
        {
            refused(nameof(ServeOptions.PeerOpenMax));
            await RefuseAsync(inbound.Stream, BulkCode.Failed, default, cancellationToken).ConfigureAwait(false);
            return;
        }

        try
        {
            byte[] request = new byte[requestSize];
            using (Deadline deadline = new(options.CurrentValue.ReadTimeout, time, cancellationToken))
            {
                await inbound.Stream.ReadExactlyAsync(request, deadline.Token).ConfigureAwait(false);
                Array.Resize(ref request, requestSize + (restSize?.Invoke(request) ?? 0));
                await inbound.Stream.ReadExactlyAsync(request.AsMemory(requestSize), deadline.Token).ConfigureAwait(false);
            }

            await response(request).ConfigureAwait(false);
        }
        finally
        {
            gate.Throttle.Leave(inbound.Peer);
        }
    }

    private async ValueTask SendAsync(InboundStream inbound, ResponsePages pages, CancellationToken cancellationToken)
    {
        long started = time.GetTimestamp();
        bool isFirst = true;
        BulkEnd? end = null;
        TimeSpan retryAfter = default;
        while (end is null)
        {
            int wanted = pages.TokensWanted;
            if (wanted == 0) end = pages.LastEnd;
            else if (!isFirst && (pages.BytesLeft <= 0 || time.GetElapsedTime(started) > Bulk.GatherMax)) end = BulkEnd.Capped;
            if (end is not null) break;

            (int granted, retryAfter) = await TakeTokensAsync(
                inbound, wanted, pages.Waits, cancellationToken).ConfigureAwait(false);
            if (granted == 0)
            {
                end = BulkEnd.RateLimited;
                break;
            }

            (int used, bool isSent, end) = await SendPageAsync(
                inbound, pages, granted, isFirst, cancellationToken).ConfigureAwait(false);
            isFirst &= !isSent;

            // A store lookup costs a token even if it finds nothing.
            gate.Refund(inbound.Peer, inbound.RemoteIp, granted - Math.Max(1, used));
        }

        BulkEnd reason = end ?? BulkEnd.Failed;
        if (isFirst)
        {
            BulkCode code = reason switch
            {
                BulkEnd.NotFound => BulkCode.NotFound,
                BulkEnd.RateLimited => BulkCode.RateLimited,
                _ => BulkCode.Failed,
            };
            await RefuseAsync(inbound.Stream, code, retryAfter, cancellationToken).ConfigureAwait(false);
            return;
        }

        byte[] last = new byte[pages.EndMark + BulkProtocols.EndSize];
        BulkResponse.WriteEnd(reason, retryAfter, last.AsSpan(pages.EndMark));
        await WriteLastAsync(inbound.Stream, last, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// Acquires the available tokens. If there are none and the response may wait, waits for one, as a single request would.
    /// </summary>
    private async ValueTask<(int Granted, TimeSpan RetryAfter)> TakeTokensAsync(
        InboundStream inbound, int max, bool waits, CancellationToken cancellationToken)
    {
        (int granted, TimeSpan retryAfter) = await gate.TakeUpToAsync(
            inbound.Peer, inbound.RemoteIp, max, cancellationToken).ConfigureAwait(false);
        if (granted > 0) return (granted, default);
        if (!waits) return (0, retryAfter);
        string? limit = await gate.WaitForTokenAsync(inbound.Peer, inbound.RemoteIp, cancellationToken).ConfigureAwait(false);
        if (limit is null) return (1, default);
        refused(limit);
        return (0, retryAfter);
    }

    /// <summary>Reads and sends one page, within the memory budget shared by all responses.</summary>
    /// <returns>The tokens used, whether anything was sent, and the reason that the response ends, if it does.</returns>
    private async ValueTask<(int Used, bool IsSent, BulkEnd? End)> SendPageAsync(
        InboundStream inbound, ResponsePages pages, int tokens, bool isFirst, CancellationToken cancellationToken)
    {
        using ResponseBufferLease lease = new(responseBudget, inbound.RemoteIp);
        if (!lease.TryReserve(pages.SizeExpected)) return OverBudget();
        try
        {
            // A page holds at least one item, however large.
            ResponsePage page = await pages.ReadAsync(tokens, lease.Buffers, cancellationToken).ConfigureAwait(false);
            if (!lease.TryReserve(page.Size)) return OverBudget();

            // One deadline for all, so that a slow reader does not hold the page in memory for long.
            using Deadline deadline = new(options.CurrentValue.WriteTimeout, time, cancellationToken);
            if (isFirst && page.Parts.Count > 0)
                await inbound.Stream.WriteAsync(new[] { (byte)BulkCode.Success }, deadline.Token).ConfigureAwait(false);
            foreach (ReadOnlyMemory<byte> part in page.Parts)
                await inbound.Stream.WriteAsync(part, deadline.Token).ConfigureAwait(false);
            served(page.Blocks);
            return (page.Tokens, page.Parts.Count > 0, page.End);
        }
        catch (MemoryBudgetExceededException)
        {
            return OverBudget();
        }
        catch (IOException e) when (e is not StreamResetException)
        {
            return (0, false, BulkEnd.Failed);
        }

        (int Used, bool IsSent, BulkEnd? End) OverBudget()
        {
            refused(nameof(ServeOptions.AnswerBytesMax));
            return (0, false, BulkEnd.Failed);
        }
    }

    private async ValueTask SendStatusAsync(ServedChain chain, InboundStream inbound, CancellationToken cancellationToken)
    {
        (int granted, TimeSpan retryAfter) = await TakeTokensAsync(
            inbound, 1, waits: false, cancellationToken).ConfigureAwait(false);
        byte[] response = BulkResponse.CreateError(granted == 0 ? BulkCode.RateLimited : BulkCode.Failed, retryAfter);
        try
        {
            StoredSpanCache spans = _spanCaches.GetOrAdd(
                chain.Spec.ChainId, _ => new StoredSpanCache(chain.Store, Bulk.StatusAge, time, stopping));
            if (granted > 0)
            {
                AvailableSpan[] held = await spans.GetAsync(cancellationToken).ConfigureAwait(false);
                ServeOptions limits = options.CurrentValue;
                response = new StatusReply(held, limits.PeerRate, limits.PeerBurst, Bulk.HeadersPerBlock).Write();
            }
        }
        catch (IOException)
        {
            // The store failed; the response already has the failure code.
        }

        await WriteLastAsync(inbound.Stream, response, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>The bounds of payload_by_number: not below genesis, not in the future.</summary>
    private bool IsInBounds(ServedChain chain, ulong number)
    {
        long unixSeconds = (time.GetUtcNow() + options.CurrentValue.FutureMax).ToUnixTimeSeconds();
        return number >= chain.Spec.Genesis.Number && unixSeconds >= 0
            && chain.Spec.ExpectedNumberAt((ulong)unixSeconds) is { } newest && number <= newest;
    }

    private ValueTask RefuseAsync(
        Libp2pStream stream, BulkCode code, TimeSpan retryAfter, CancellationToken cancellationToken) =>
        WriteLastAsync(stream, BulkResponse.CreateError(code, retryAfter), cancellationToken);

    private async ValueTask WriteLastAsync(Libp2pStream stream, byte[] bytes, CancellationToken cancellationToken)
    {
        using Deadline deadline = new(options.CurrentValue.WriteTimeout, time, cancellationToken);
        await stream.WriteAsync(bytes, deadline.Token).ConfigureAwait(false);
        await stream.CloseWriteAsync(deadline.Token).ConfigureAwait(false);
    }
}
