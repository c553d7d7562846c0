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
    private const string RawMethodName = "debug_getRawReceipts";

    private static readonly ReadOnlyMemory<byte> EmptyList = ReceiptList.Write([]);

    /// <summary>The response for a block whose receipts exceed OpSync's own limit.</summary>
    public static PeerResponse Oversized { get; } = new(FetchOutcome.Failed, new OversizedReceipts());

    /// <summary>Requests receipts and converts them to the format that execution clients exchange.</summary>
    public static async Task<PeerResponse> FetchAsync(
        RpcSyncClient client, GetReceiptsRequest request, IReadBudget budget, CancellationToken cancellationToken)
    {
        if (!request.ChecksHead)
            return await FetchRawOrJsonAsync(client, request, budget, cancellationToken).ConfigureAwait(false);
        string call = RpcSyncClient.Call(0, "eth_blockNumber", "");
        using RpcBlocks responses = await client.SendAsync([call], budget, cancellationToken).ConfigureAwait(false);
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

    /// <summary>A single block is usually new or a retry, so it is likely to be missing. Only batches are tried raw.</summary>
    private static async Task<PeerResponse> FetchRawOrJsonAsync(
        RpcSyncClient client, GetReceiptsRequest request, IReadBudget budget, CancellationToken cancellationToken)
    {
        int count = Math.Min(request.Blocks.Length, client.BatchMax);
        if (count > 1 && client.RawReceipts.IsUsable)
        {
            using ReceiptResponseReader reader = new();
            Task<RpcBlocks> sending = client.SendOnceAsync(
                [.. Enumerable.Range(0, count).Select(RawCall)], reader.ReadAsync, budget, cancellationToken);
            PeerResponse? raw = await client.RawReceipts
                .TryAsync(sending, responses => Task.FromResult(CheckRaw(reader, responses, count))).ConfigureAwait(false);
            if (raw is not null) return raw;
        }

        PeerResponse response = await FetchByAnyMethodAsync(client, request, budget, cancellationToken).ConfigureAwait(false);
        int received = CountLeadingLists(response);
        if (received > 1 && !request.IsUrgent && client.RawReceipts.OnJsonResults(received))
        {
            using ReceiptResponseReader reader = new();
            await client.RawReceipts.ProbeAsync(
                token => client.SendProbeAsync(RawCall(0), reader.ReadAsync, budget, token),
                probe => CheckRaw(reader, probe, 1) is not null, cancellationToken).ConfigureAwait(false);
        }

        return response;

        string RawCall(int index) => RpcSyncClient.Call(index, RawMethodName, $"\"{request.Blocks[index].Block.Hash}\"");

        PeerResponse? CheckRaw(ReceiptResponseReader reader, RpcBlocks responses, int calls)
        {
            PeerResponse verified = Check(request, reader, responses, calls);
            return CountLeadingLists(verified) == calls ? verified : null;
        }
    }

    private static int CountLeadingLists(PeerResponse response) =>
        (response.Value as ReceiptsResponse)?.Lists.TakeWhile(static list => list is not null).Count() ?? 0;

    private static async Task<PeerResponse> FetchByAnyMethodAsync(
        RpcSyncClient client, GetReceiptsRequest request, IReadBudget budget, CancellationToken cancellationToken)
    {
        while (true)
        {
            ReceiptFetchMethod method = client.ReceiptMethod;
            PeerResponse response = method == ReceiptFetchMethod.ByTransaction
                ? await client.TransactionReceipts.FetchAsync(client, request, budget, cancellationToken).ConfigureAwait(false)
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
                method == ReceiptFetchMethod.ByHash ? $"\"{b.Block.Hash}\"" : RpcSyncClient.Quantity(b.Block.Number))),
        ];
        using ReceiptResponseReader reader = new();
        (RpcBlocks responses, int count) = await client.SendSomeAsync(
            calls, reader.ReadAsync, budget, cancellationToken).ConfigureAwait(false);
        using RpcBlocks disposed = responses;
        if (count == 1 && ReferenceEquals(responses.Problem, JsonRpcClient.TooLarge)) return Oversized;
        CallProblem? problem = reader.GetList(responses, 0, out _);
        if (problem is null || (problem.Fault == CallFault.NotFound && responses.Problem is null))
            return Check(request, reader, responses, count);
        bool exceedsServerLimit = problem.Fault == CallFault.TooMany && (count == 1 || responses.Problem is null);
        if (!exceedsServerLimit) return ToFailure(problem);

        // The endpoint has these receipts, so its failure to serve single ones must not become a denial.
        PeerResponse response =
            await client.TransactionReceipts.FetchAsync(client, request, budget, cancellationToken).ConfigureAwait(false);
        return response.Outcome is FetchOutcome.NotFound or FetchOutcome.Unsupported ? ToFailure(problem) : response;
    }

    /// <summary>Verifies the results of a batch, in which a call's ID is the index of its block.</summary>
    private static PeerResponse Check(GetReceiptsRequest request, ReceiptResponseReader reader, RpcBlocks responses, int count)
    {
        // Failed calls leave an empty list, so that the others keep their index.
        ReadOnlyMemory<byte>[] lists = new ReadOnlyMemory<byte>[request.Blocks.Length];
        Array.Fill(lists, EmptyList);
        for (int i = 0; i < count; i++)
        {
            if (reader.GetList(responses, i, out ReadOnlyMemory<byte> list) is null) lists[i] = list;
        }

        return FetchOutcomes.From(request.Check(lists));
    }

    private static PeerResponse ToFailure(CallProblem problem) => FetchOutcomes.ToResponse(problem);
}
