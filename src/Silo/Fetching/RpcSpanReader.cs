using System.Runtime.CompilerServices;
using System.Text.Json;
using Microsoft.Extensions.Logging;
using OpSync.Libp2p.Protocols.RequestResponse;
using OpSync.Silo.Http;

namespace OpSync.Silo.Fetching;

/// <summary>Converts a JSON-RPC batch of consecutive blocks to the responses that a peer would have sent.</summary>
internal static class RpcSpanReader
{
    public static async IAsyncEnumerable<SpanPart> ReadAsync(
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
