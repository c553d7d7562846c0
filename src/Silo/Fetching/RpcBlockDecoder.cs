using System.Buffers;
using System.Text.Json;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Libp2p.Protocols.RequestResponse;
using OpSync.Silo.Http;

namespace OpSync.Silo.Fetching;

/// <summary>
/// Converts the JSON blocks of one response to the format that peers send. At the first transaction that cannot be re-encoded,
/// it fetches the raw transactions that any of the blocks needs, so that they share a batch.
/// </summary>
internal sealed class RpcBlockDecoder(RpcSyncClient client, ChainSpec chain, IEnumerable<JsonElement> blocks, IReadBudget budget)
{
    private const string TransactionMethod = "eth_getRawTransactionByBlockHashAndIndex";

    /// <summary>The fallback, which op-geth and op-reth also serve on their Engine port.</summary>
    private const string BlockMethod = RpcRawBlocks.Method;

    private readonly RawTransactionSet _raw = new();
    private bool _hasFetched;
    private CallProblem? _rateLimit;

    /// <summary>Returns one of the blocks as an unverified payload_by_number response, or the problem.</summary>
    /// <remarks>The caller disposes the response.</remarks>
    public async ValueTask<(PooledResponse? Wire, CallProblem? Problem)> DecodeAsync(
        JsonElement block, CancellationToken cancellationToken)
    {
        if (PayloadJson.IsPruned(block))
            return (null, new CallProblem("the endpoint has pruned the block's transactions", Fault: CallFault.NotFound));
        PooledResponse? wire = null;
        if (PayloadJson.ReadUnchecked(block, chain, Allocate, _raw) is not { } error) return (wire, null);
        if (!_raw.FindMissing(block).Any()) return (null, new CallProblem(error));
        if (!_hasFetched)
        {
            _hasFetched = true;
            await FetchMissingAsync(cancellationToken).ConfigureAwait(false);
            return await DecodeAsync(block, cancellationToken).ConfigureAwait(false);
        }

        // An unknown format is not the endpoint's fault, and "not found" costs no score.
        string text = $"{error}. Use an endpoint that serves {TransactionMethod} or {BlockMethod}";
        return (null, _rateLimit ?? new CallProblem(text, Fault: CallFault.NotFound));

        Memory<byte> Allocate(int length)
        {
            wire = PooledResponse.Rent(length);
            return ((IMemoryOwner<byte>)wire).Memory;
        }
    }

    private async Task FetchMissingAsync(CancellationToken cancellationToken)
    {
        RawCall[] transactions =
        [
            .. from block in blocks
               from index in _raw.FindMissing(block)
               select new RawCall($"\"{HashOf(block)}\",\"0x{index:x}\"", data => _raw.Add(data)),
        ];
        await SendAsync(TransactionMethod, transactions, cancellationToken).ConfigureAwait(false);
        if (_rateLimit is not null) return;

        RawCall[] remaining =
        [
            .. from block in blocks
               where _raw.FindMissing(block).Any()
               let count = block.Member("transactions").GetArrayLength()
               select new RawCall($"\"{HashOf(block)}\"", data => _raw.AddBlock(data, count)),
        ];
        await SendAsync(BlockMethod, remaining, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Sends the calls in batches, up to the first one that fails.</summary>
    private async Task SendAsync(string method, RawCall[] calls, CancellationToken cancellationToken)
    {
        int next = 0;
        while (next < calls.Length)
        {
            string[] batch =
                [.. calls.Skip(next).Take(client.BatchMax).Select((c, i) => RpcSyncClient.Call(i, method, c.Parameters))];
            (RpcBlocks responses, int count) =
                await client.SendSomeAsync(batch, null, budget, cancellationToken).ConfigureAwait(false);
            using RpcBlocks disposed = responses;
            for (int i = 0; i < count; i++)
            {
                JsonElement result = default;
                CallProblem? problem = responses.Problem ?? responses.Read(i, out result);
                if (problem is { Fault: CallFault.Limited or CallFault.Spared }) _rateLimit = problem;
                if (RpcSyncClient.ReadData(result) is not { Length: > 0 } data) return;
                calls[next + i].Receive(data);
            }

            next += count;
        }
    }

    private static Hash32 HashOf(JsonElement block) => HexJson.TryReadBlockId(block, out BlockId id) ? id.Hash : default;

    private sealed record RawCall(string Parameters, Action<byte[]> Receive);
}
