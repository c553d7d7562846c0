using System.Text.Json;
using OpSync.Codec.Json;
using OpSync.Codec.Primitives;
using OpSync.Codec.Receipts;
using OpSync.Contracts.Fetching;
using OpSync.Libp2p.Protocols.RequestResponse;
using OpSync.Silo.Http;

namespace OpSync.Silo.Fetching;

/// <summary>
/// Fetches one block's receipts with <c>eth_getTransactionReceipt</c>, if an endpoint lacks <c>eth_getBlockReceipts</c> or its
/// response would exceed the endpoint's size limit. Thread-safe.
/// </summary>
/// <remarks>
/// A large block can take more calls than one request's deadline or the endpoint's rate limit allows. Interrupted fetches are
/// therefore kept, up to the size of the largest list in total, and the next request for such a block continues its fetch.
/// </remarks>
internal sealed class TransactionReceiptFetcher
{
    /// <summary>Calls in the first batch. The client's own limit may have been lowered for far larger results.</summary>
    private const int CallsMax = 32;

    private const int InterruptedMax = 128;

    private readonly Lock _lock = new();
    private readonly List<BlockFetch> _interrupted = [];   // the oldest first

    /// <summary>Fetches and verifies the receipts of a request's first block.</summary>
    public async Task<PeerResponse> FetchAsync(
        RpcSyncClient client, GetReceiptsRequest request, IReadBudget budget, CancellationToken cancellationToken)
    {
        Hash32 block = request.Blocks[0].Block.Hash;
        BlockFetch? fetch = TakeInterrupted(block);
        if (fetch is null)
        {
            string call = RpcSyncClient.Call(0, "eth_getBlockByHash", $"\"{block}\",false");
            using RpcBlocks response = await client.SendAsync([call], budget, cancellationToken).ConfigureAwait(false);
            JsonElement found = default;
            if ((response.Problem ?? response.Read(0, out found)) is { } missing) return FetchOutcomes.ToResponse(missing);
            IEnumerable<JsonElement> hashes = found.Member("transactions").Items();
            fetch = new BlockFetch(block, [.. hashes.Select(static t => Hash32.TryParse(t.Text(), out Hash32 h) ? h : default)]);
        }

        bool canContinue = true;
        try
        {
            // Waiting for the rate limit must not become a timeout of the endpoint.
            TimeSpan deadline = client.Now + (request.TimeLimit / 2);
            CallProblem? problem = await ContinueAsync(client, fetch, deadline, budget, cancellationToken).ConfigureAwait(false);
            canContinue = problem?.Fault is CallFault.Limited or CallFault.Spared or CallFault.Timeout;
            if (ReferenceEquals(problem, JsonRpcClient.TooLarge)) return RpcReceipts.Oversized;
            if (problem is not null) return FetchOutcomes.ToResponse(problem);
            return FetchOutcomes.From((request with { Blocks = request.Blocks[..1] }).Check([ReceiptList.Write(fetch.Receipts)]));
        }
        finally
        {
            if (canContinue) Keep(fetch);
        }
    }

    private BlockFetch? TakeInterrupted(Hash32 block)
    {
        lock (_lock)
        {
            BlockFetch? fetch = _interrupted.Find(f => f.Block == block);
            if (fetch is not null) _interrupted.Remove(fetch);
            return fetch;
        }
    }

    private void Keep(BlockFetch fetch)
    {
        lock (_lock)
        {
            _interrupted.Add(fetch);
            while (_interrupted.Count > InterruptedMax || _interrupted.Sum(static f => f.Bytes) > GetReceiptsRequest.ListBytesMax)
                _interrupted.RemoveAt(0);
        }
    }

    /// <returns>Null once all receipts are there.</returns>
    private static async Task<CallProblem?> ContinueAsync(
        RpcSyncClient client, BlockFetch fetch, TimeSpan deadline, IReadBudget budget, CancellationToken cancellationToken)
    {
        using ReceiptResponseReader reader = new();
        await budget.ExtendAsync((int)fetch.Bytes, cancellationToken).ConfigureAwait(false);
        while (fetch.Receipts.Count < fetch.Transactions.Length)
        {
            int size = client.HasQuota ? Math.Min(fetch.BatchSize, client.BatchMax) : fetch.BatchSize;
            string[] calls =
            [
                .. fetch.Transactions.Skip(fetch.Receipts.Count).Take(size).Select(
                    static (t, i) => RpcSyncClient.Call(i, "eth_getTransactionReceipt", $"\"{t}\"")),
            ];
            if (await client.PaceExtraAsync(calls.Length, deadline, cancellationToken).ConfigureAwait(false) is { } spared)
                return spared;
            using RpcBlocks responses =
                await client.SendOnceAsync(calls, reader.ReadAsync, budget, cancellationToken).ConfigureAwait(false);
            long bytesBefore = fetch.Bytes;
            CallProblem? problem = null;
            for (int i = 0; i < calls.Length && problem is null; i++)
                problem = reader.GetList(responses, i, out ReadOnlyMemory<byte> list) ?? fetch.Add(list);
            if (fetch.Bytes > GetReceiptsRequest.ListBytesMax) return JsonRpcClient.TooLarge;
            await budget.ExtendAsync((int)(fetch.Bytes - bytesBefore), cancellationToken).ConfigureAwait(false);
            if (problem is null) continue;

            // Some providers do not support batches, and report that with various errors.
            bool isTooMany = problem.Fault == CallFault.TooMany
                || responses.Problem?.Fault is CallFault.Failed or CallFault.Unsupported;
            if (!isTooMany || calls.Length == 1) return problem;
            fetch.BatchSize = calls.Length / 2;
        }

        return null;
    }

    /// <summary>The progress of one block.</summary>
    private sealed class BlockFetch(Hash32 block, Hash32[] transactions)
    {
        public Hash32 Block => block;

        public Hash32[] Transactions { get; } = transactions;

        public List<Receipt> Receipts { get; } = [];

        public int BatchSize { get; set; } = CallsMax;

        /// <summary>Size of the hashes, and of the receipts so far.</summary>
        public long Bytes { get; private set; } = (long)transactions.Length * Hash32.Size;

        /// <summary>Copies the next receipt.</summary>
        public CallProblem? Add(ReadOnlyMemory<byte> list)
        {
            if (!ReceiptList.TryRead(list.ToArray(), out Receipt[]? read) || read is not [var receipt])
                return new CallProblem("the eth_getTransactionReceipt response is invalid");
            Receipts.Add(receipt);
            Bytes += list.Length;
            return null;
        }
    }
}
