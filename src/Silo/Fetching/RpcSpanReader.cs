using System.Text.Json;
using Microsoft.Extensions.Logging;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Libp2p.Protocols.RequestResponse;
using OpSync.Silo.Http;

namespace OpSync.Silo.Fetching;

/// <summary>Converts a JSON-RPC batch of consecutive blocks to the responses that a peer would have sent.</summary>
internal static class RpcSpanReader
{
    public static IEnumerable<SpanPart> Read(RpcBlocks blocks, ulong first, int count, ChainSpec chain, ILogger log)
    {
        if (blocks.Problem is { } problem)
        {
            // After a rejected batch, each block is requested individually.
            bool isForAll = count > 1 && problem.Fault is CallFault.TooMany or CallFault.Failed or CallFault.Unsupported;
            yield return SpanPart.EndAll(isForAll ? null : FetchOutcomes.From(problem.Fault));
            yield break;
        }

        for (int i = 0; i < count; i++)
        {
            if (blocks.Read(i, out JsonElement block) is { } fault)
            {
                yield return SpanPart.Gap(FetchOutcomes.From(fault.Fault));
            }
            else if (PayloadJson.ReadUnchecked(block, chain, out byte[]? wire) is { } unreadable)
            {
                // A missing or differently formatted field is not misbehavior. The format may be specific to this endpoint, so
                // another source is tried.
                Log.BlockNotRead(log, first + (ulong)i, unreadable);
                yield return SpanPart.Gap(FetchOutcome.Failed);
            }
            else
            {
                yield return new SpanPart(new PooledResponse(wire!), blocks.Elapsed, blocks.Elapsed);
            }
        }
    }
}
