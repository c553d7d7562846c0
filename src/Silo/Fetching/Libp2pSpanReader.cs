using System.Runtime.CompilerServices;
using Microsoft.Extensions.Logging;
using OpSync.Codec.Bulk;
using OpSync.Codec.OpStack;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Protocols.RequestResponse;
using OpSync.Libp2p.Swarms;

namespace OpSync.Silo.Fetching;

/// <summary>Requests blocks from a libp2p peer.</summary>
internal static class Libp2pSpanReader
{
    /// <summary>Requests one block over payload_by_number, which every node supports.</summary>
    public static async IAsyncEnumerable<SpanPart> ReadOneAsync(
        Swarm swarm, PeerId peer, IReadOnlyList<string> protocols,
        ulong number, ReadReservation reservation, ExchangeLimits limits,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        byte[] request = new byte[PayloadByNumber.RequestSize];
        PayloadByNumber.WriteRequest(number, request);
        limits = limits with { ResponseSizeMax = PayloadByNumber.SizeMax, ExpectedSize = reservation.ForNext };
        ExchangeResult result = await Exchange.RequestAsync(
            swarm, peer, protocols, request, limits, cancellationToken).ConfigureAwait(false);
        yield return result.Response is { } wire
            ? new SpanPart(wire, result.FirstByteAfter, result.Elapsed - result.BudgetWait)
            : SpanPart.EndAll(FetchOutcomes.From(result.Outcome));
    }

    /// <summary>Requests consecutive blocks from an OpSync peer and yields each as it arrives.</summary>
    public static async IAsyncEnumerable<SpanPart> ReadSpanAsync(
        Swarm swarm, PeerId peer, ulong chainId, PayloadsRequest request, ReadReservation reservation, ExchangeLimits limits,
        ILogger log, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await using ExchangeStream exchange = new(swarm, peer, BulkProtocols.Payloads(chainId), limits, cancellationToken);
        PayloadsFrames frames = new(in request);
        byte[] buffer = new byte[PayloadsFrames.BytesNeededMax];
        byte[] requestBytes = new byte[PayloadsRequest.Size];
        request.Write(requestBytes);
        ExchangeOutcome outcome = await exchange.RequestAsync(requestBytes).ConfigureAwait(false);
        TimeSpan firstByte = default;
        byte[]? signature = null;
        while (outcome == ExchangeOutcome.Ok)
        {
            Memory<byte> part = buffer.AsMemory(0, frames.BytesNeeded);
            outcome = await exchange.ReadAsync(part).ConfigureAwait(false);
            if (outcome != ExchangeOutcome.Ok) break;
            if (firstByte == default) firstByte = exchange.Spent;
            if (part.Length == PayloadItem.SignatureSize) signature = part.ToArray();   // no other part has this length
            switch (frames.Take(part.Span))
            {
                case PayloadsFrame.Payload:
                    (outcome, PooledResponse? wire) =
                        await exchange.ReadPartAsync(frames.WireLength, reservation.ForNext).ConfigureAwait(false);
                    if (wire is null) break;
                    yield return new SpanPart(wire, firstByte, exchange.Spent, Signature: signature);
                    firstByte = default;
                    signature = null;
                    if (request.First + (ulong)frames.Count <= request.Last) break;
                    await exchange.FinishAsync().ConfigureAwait(false);
                    yield break;
                case PayloadsFrame.End:
                    yield return SpanPart.Of(frames.Code, frames.End);
                    yield break;
                case PayloadsFrame.Fault:
                    Log.Malformed(log, peer.ToString(), request.First + (ulong)frames.Count, frames.Fault.ToString());
                    yield return SpanPart.Malformed;
                    yield break;
            }
        }

        // If the peer turns out not to support the protocol, each block is requested individually.
        yield return SpanPart.EndAll(outcome == ExchangeOutcome.Unsupported ? null : FetchOutcomes.From(outcome));
    }
}
