using System.Globalization;
using System.Text.Json;
using OpSync.Codec.Json;
using OpSync.Codec.Primitives;
using OpSync.Codec.Receipts;
using OpSync.Contracts.Fetching;
using OpSync.Libp2p.Protocols.RequestResponse;
using OpSync.Silo.Http;

namespace OpSync.Silo.Fetching;

/// <summary>The method by which an endpoint serves receipts.</summary>
internal enum ReceiptFetchMethod
{
    /// <summary>Per block, by hash.</summary>
    ByHash,

    /// <summary>Per block, by number only.</summary>
    ByNumber,

    /// <summary>Per transaction, because the endpoint does not support <c>eth_getBlockReceipts</c>.</summary>
    ByTransaction,
}

/// <summary>Requests receipts and transaction locations from an RPC endpoint.</summary>
internal static class RpcReceipts
{
    /// <summary>
    /// Maximum wait of an urgent request for the rate limit. Other requests reserve at most <see cref="RpcSyncClient.WaitMax"/>
    /// ahead, so an urgent one is sent right after them.
    /// </summary>
    private static readonly TimeSpan UrgentWaitMax = TimeSpan.FromSeconds(2);

    private static readonly PeerResponse Oversized = new(FetchOutcome.Failed, new OversizedReceipts());

    /// <summary>Requests receipts and converts them to the format that execution clients exchange.</summary>
    public static async Task<PeerResponse> FetchAsync(
        RpcSyncClient client, GetReceiptsRequest request, IReadBudget budget, CancellationToken cancellationToken)
    {
        if (!request.ChecksHead)
            return await FetchByAnyMethodAsync(client, request, budget, cancellationToken).ConfigureAwait(false);
        (RpcBlocks responses, _) = await client.SendSomeAsync(
            [RpcSyncClient.Call(0, "eth_blockNumber", "")], WaitMaxOf(request), budget, cancellationToken).ConfigureAwait(false);
        using RpcBlocks disposed = responses;
        JsonElement result = default;
        if ((responses.Problem ?? responses.Read(0, out result)) is { } problem) return ToFailure(problem);
        if (result.Number() is not { } head) return ToFailure(new CallProblem("the eth_blockNumber response is invalid"));

        // A client without a transaction index lacks single receipts, although it may serve those of the block.
        client.ReceiptMethod = ReceiptFetchMethod.ByHash;
        PeerResponse response = await FetchByAnyMethodAsync(client, request, budget, cancellationToken).ConfigureAwait(false);
        return response.Outcome == FetchOutcome.Unsupported
            ? response with { Value = new ReceiptsDenial() }
            : request.WithDenial(response, head);
    }

    private static async Task<PeerResponse> FetchByAnyMethodAsync(
        RpcSyncClient client, GetReceiptsRequest request, IReadBudget budget, CancellationToken cancellationToken)
    {
        while (true)
        {
            ReceiptFetchMethod method = client.ReceiptMethod;
            PeerResponse response = method == ReceiptFetchMethod.ByTransaction
                ? await FetchByTransactionAsync(client, request, budget, cancellationToken).ConfigureAwait(false)
                : await FetchByBlockAsync(client, request, method, budget, cancellationToken).ConfigureAwait(false);
            if (response.Outcome != FetchOutcome.Unsupported) return response;

            // After the last method, the next request starts over with the first: the endpoint may have been upgraded.
            client.ReceiptMethod = method == ReceiptFetchMethod.ByTransaction ? ReceiptFetchMethod.ByHash : method + 1;
            if (method == ReceiptFetchMethod.ByTransaction) return response;
        }
    }

    /// <summary>Requests the block that contains a transaction. The result is not verified.</summary>
    public static async Task<PeerResponse> FindAsync(
        RpcSyncClient client, GetTransactionBlockRequest request, IReadBudget budget, CancellationToken cancellationToken)
    {
        string call = RpcSyncClient.Call(0, "eth_getTransactionByHash", $"\"{request.Transaction}\"");
        using RpcBlocks response = await client.SendAsync([call], budget, cancellationToken).ConfigureAwait(false);
        JsonElement result = default;
        CallProblem? problem = response.Problem ?? response.Read(0, out result);

        // Only a null result proves absence. An error such as "pruned history unavailable" does not.
        if (ReferenceEquals(problem, RpcBlocks.NullResult)) return new PeerResponse(FetchOutcome.NotFound);
        if (problem is not null) return ToFailure(problem);
        if (result.ValueKind != JsonValueKind.Object) return new PeerResponse(FetchOutcome.Failed);

        // A pending transaction has a null or zero block hash.
        JsonElement hash = result.Member("blockHash");
        if (hash.ValueKind is JsonValueKind.Null or JsonValueKind.Undefined) return new PeerResponse(FetchOutcome.NotFound);
        if (!Hash32.TryParse(hash.Text(), out Hash32 block)) return new PeerResponse(FetchOutcome.Failed);
        bool isAboveHead = result.Member("blockNumber").Number() > request.Head;
        return block.IsZero || isAboveHead ? new PeerResponse(FetchOutcome.NotFound) : new PeerResponse(FetchOutcome.Good, block);
    }

    private static async Task<PeerResponse> FetchByBlockAsync(
        RpcSyncClient client, GetReceiptsRequest request, ReceiptFetchMethod method,
        IReadBudget budget, CancellationToken cancellationToken)
    {
        string[] calls =
        [
            .. request.Blocks.Take(client.BatchMax).Select((b, i) => RpcSyncClient.Call(
                i, "eth_getBlockReceipts",
                method == ReceiptFetchMethod.ByHash ? $"\"{b.Block.Hash}\"" : Quantity(b.Block.Number))),
        ];
        (RpcBlocks responses, int count) = await client.SendSomeAsync(calls, WaitMaxOf(request), budget, cancellationToken)
            .ConfigureAwait(false);
        using RpcBlocks disposed = responses;
        if (count == 1 && ReferenceEquals(responses.Problem, JsonRpcClient.TooLarge)) return Oversized;
        if (responses.Problem is { } batchProblem) return ToFailure(batchProblem);

        // A call's ID is the index of its block. Failed calls leave an empty list, so that the others keep their index.
        ReadOnlyMemory<byte>[] lists = new ReadOnlyMemory<byte>[request.Blocks.Length];
        Array.Fill(lists, ReceiptList.Write([]));
        for (int i = 0; i < count; i++)
        {
            CallProblem? problem = responses.Read(i, out JsonElement result);
            if (problem is null && ReceiptJson.Read(result, out Receipt[] receipts) is null)
                lists[i] = ReceiptList.Write(receipts);
            else if (i == 0 && problem?.Fault != CallFault.NotFound)
                return problem is null ? new PeerResponse(FetchOutcome.Failed) : ToFailure(problem);
        }

        return FetchOutcomes.From(request.Check(lists));
    }

    /// <summary>Requests the transaction hashes of the first block, then the receipt of each transaction.</summary>
    private static async Task<PeerResponse> FetchByTransactionAsync(
        RpcSyncClient client, GetReceiptsRequest request, IReadBudget budget, CancellationToken cancellationToken)
    {
        Hash32[] transactions;
        string blockCall = RpcSyncClient.Call(0, "eth_getBlockByHash", $"\"{request.Blocks[0].Block.Hash}\",false");
        (RpcBlocks block, _) = await client.SendSomeAsync([blockCall], WaitMaxOf(request), budget, cancellationToken)
            .ConfigureAwait(false);
        using (block)
        {
            JsonElement found = default;
            if ((block.Problem ?? block.Read(0, out found)) is { } missing) return ToFailure(missing);
            transactions =
            [
                .. found.Member("transactions").Items()
                    .Select(static t => Hash32.TryParse(t.Text(), out Hash32 hash) ? hash : default),
            ];
        }

        List<Receipt> receipts = [];
        while (receipts.Count < transactions.Length)
        {
            string[] next =
            [
                .. transactions.Skip(receipts.Count).Select(
                    static (t, i) => RpcSyncClient.Call(i, "eth_getTransactionReceipt", $"\"{t}\"")),
            ];
            (RpcBlocks responses, int count) = await client.SendSomeAsync(next, WaitMaxOf(request), budget, cancellationToken)
                .ConfigureAwait(false);
            using RpcBlocks disposed = responses;
            if (count == 1 && ReferenceEquals(responses.Problem, JsonRpcClient.TooLarge)) return Oversized;
            if (responses.Problem is { } batchProblem) return ToFailure(batchProblem);
            for (int i = 0; i < count; i++)
            {
                if (responses.Read(i, out JsonElement result) is { } problem) return ToFailure(problem);
                if (ReceiptJson.ReadOne(result, out Receipt receipt) is not null) return new PeerResponse(FetchOutcome.Failed);
                receipts.Add(receipt);
            }
        }

        return FetchOutcomes.From((request with { Blocks = request.Blocks[..1] }).Check([ReceiptList.Write(receipts)]));
    }

    private static TimeSpan WaitMaxOf(GetReceiptsRequest request) => request.IsUrgent ? UrgentWaitMax : RpcSyncClient.WaitMax;

    private static string Quantity(ulong number) => $"\"0x{number.ToString("x", CultureInfo.InvariantCulture)}\"";

    private static PeerResponse ToFailure(CallProblem problem) => FetchOutcomes.ToResponse(problem);
}
