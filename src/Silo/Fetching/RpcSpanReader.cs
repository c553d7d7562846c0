using System.Runtime.CompilerServices;
using System.Text.Json;
using Microsoft.Extensions.Logging;
using OpSync.Codec.Json;
using OpSync.Codec.Primitives;
using OpSync.Libp2p.Protocols.RequestResponse;
using OpSync.Silo.Http;

namespace OpSync.Silo.Fetching;

/// <summary>Requests consecutive blocks in one JSON-RPC batch, and converts them to the responses of a peer.</summary>
internal static class RpcSpanReader
{
    /// <param name="onProblem">Called if the whole batch fails. Failures of the raw method are never reported.</param>
    public static async IAsyncEnumerable<SpanPart> ReadAsync(
        RpcSyncClient client, ulong first, int count, IReadBudget budget, Action<CallProblem> onProblem, ILogger log,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        if (count > 1 && client.RawBlocks.IsUsable
            && await RpcRawBlocks.TryFetchAsync(client, first, count, budget, cancellationToken).ConfigureAwait(false) is { } raw)
        {
            try
            {
                while (raw.TryPop(out SpanPart part)) yield return part;
            }
            finally
            {
                foreach (SpanPart unused in raw) unused.Wire!.Dispose();
            }

            yield break;
        }

        using RpcBlocks blocks =
            await client.GetAsync(first, count, isFull: true, budget, cancellationToken).ConfigureAwait(false);
        if (blocks.Problem is { } problem) onProblem(problem);
        RpcBlockDecoder decoder = new(client, client.Chain, blocks.Results, budget);
        int received = 0;
        await foreach (SpanPart part in ConvertAsync(blocks, first, count, decoder, log, cancellationToken).ConfigureAwait(false))
        {
            if (part.Wire is not null) received++;
            yield return part;
        }

        // The probe comes last, so that it delays no block.
        if (count > 1 && received == count && HexJson.TryReadBlockId(blocks.Results.First(), out BlockId served)
            && client.RawBlocks.OnJsonResults(count))
        {
            await RpcRawBlocks.ProbeAsync(client, served, budget, cancellationToken).ConfigureAwait(false);
        }
    }

    private static async IAsyncEnumerable<SpanPart> ConvertAsync(
        RpcBlocks blocks, ulong first, int count, RpcBlockDecoder decoder, ILogger log,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        if (blocks.Problem is { } problem)
        {
            // After a rejected batch, each block is requested individually.
            bool isForAll = count > 1 && problem.Fault is CallFault.TooMany or CallFault.Failed or CallFault.Unsupported;
            yield return isForAll
                ? SpanPart.EndAll(null)
                : SpanPart.EndAll(FetchOutcomes.From(problem.Fault)) with { Error = FetchOutcomes.ErrorOf(problem) };
            yield break;
        }

        bool isLogged = false;
        for (int i = 0; i < count; i++)
        {
            if (blocks.Read(i, out JsonElement block) is { } fault)
            {
                yield return SpanPart.Gap(FetchOutcomes.From(fault.Fault)) with { Error = FetchOutcomes.ErrorOf(fault) };
                continue;
            }

            (PooledResponse? wire, CallProblem? unreadable) =
                await decoder.DecodeAsync(block, cancellationToken).ConfigureAwait(false);
            if (unreadable is not null)
            {
                // A missing or differently formatted field is not misbehavior. The format may be specific to this endpoint, so
                // another source is tried.
                FetchOutcome outcome = FetchOutcomes.From(unreadable.Fault);
                if (!isLogged && outcome != FetchOutcome.RateLimited) Log.BlockNotRead(log, first + (ulong)i, unreadable.Text);
                isLogged = true;
                yield return SpanPart.Gap(outcome) with { Error = FetchOutcomes.ErrorOf(unreadable) };
            }
            else
            {
                yield return new SpanPart(wire, blocks.Elapsed, blocks.Elapsed);
            }
        }
    }
}
