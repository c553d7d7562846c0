using System.Text.Json;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Silo.Http;
using OpSync.Sync.Nodes;
using OpSync.Sync.Storing;

namespace OpSync.Silo.Nodes;

/// <summary>Calls the Engine API of an execution client.</summary>
internal sealed class EngineCalls(NodeRpc rpc, ChainSpec chain) : NodeCalls(rpc, chain)
{
    public override async Task<(NodeHeads? Heads, NodeRpcResponse? Trouble)> GetHeadsAsync(string client)
    {
        (BlockId? latest, NodeRpcResponse? failure) = await BlockAsync("latest").ConfigureAwait(false);
        if (latest is not { } head) return (null, failure);

        // Before its first forkchoice update, a client returns an error or null for these tags.
        (BlockId? safe, _) = await BlockAsync("safe").ConfigureAwait(false);
        (BlockId? finalized, _) = await BlockAsync("finalized").ConfigureAwait(false);
        (JsonElement syncing, failure) = await Rpc.CallAsync("eth_syncing", "[]").ConfigureAwait(false);
        if (failure?.Status is NodeStatusCode.Timeout or NodeStatusCode.Unreachable) return (null, failure);
        return (new NodeHeads(head, Known(safe), Known(finalized), ProgressOf(syncing), client), null);
    }

    public override PayloadForm FormatFor(StoredBlock block) => PayloadForm.Engine;

    public override async Task<NodeRpcResponse> PushAsync(StoredBlock block, ReadOnlyMemory<byte> body)
    {
        long began = Rpc.Time.GetTimestamp();
        (JsonElement result, NodeRpcResponse? failure) = await Rpc.WorkAsync(body, JsonValueKind.Object).ConfigureAwait(false);
        return failure ?? ReadStatus(result) with { ExecutionTime = Rpc.Time.GetElapsedTime(began) };
    }

    /// <summary>Sends a forkchoice update.</summary>
    public async Task<NodeStepResult> UpdateForkchoiceAsync(NodeStep.Choose heads)
    {
        string parameters = $"[{{\"headBlockHash\":\"{heads.Head.Hash}\",\"safeBlockHash\":\"{heads.Safe?.Hash ?? default}\","
            + $"\"finalizedBlockHash\":\"{heads.Finalized?.Hash ?? default}\"}},null]";
        (JsonElement result, NodeRpcResponse? failure) = await Rpc.WorkAsync(
            "engine_forkchoiceUpdatedV3", parameters, JsonValueKind.Object).ConfigureAwait(false);
        if (failure is not null)
            return failure.Status is NodeStatusCode.BadHeads or NodeStatusCode.TooDeep
                ? new NodeStepResult.Chosen(failure) : new NodeStepResult.Failed(failure);
        return new NodeStepResult.Chosen(
            result.TryGetProperty("payloadStatus", out JsonElement status) ? ReadStatus(status)
                : new NodeRpcResponse(NodeStatusCode.Failed, "its answer has no payloadStatus"));
    }

    /// <summary>
    /// Returns the client's EL sync progress from its <c>eth_syncing</c> response, or null if it is not syncing.
    /// </summary>
    internal static string? ProgressOf(JsonElement syncing)
    {
        if (syncing.ValueKind != JsonValueKind.Object) return null;

        // op-geth also reports syncing while it has all blocks and is only indexing transactions. op-reth always reports equal
        // block numbers.
        bool hasAll = syncing.TryGetProperty("currentBlock", out JsonElement current)
            && syncing.TryGetProperty("highestBlock", out JsonElement highest) && JsonElement.DeepEquals(current, highest);
        if (hasAll && !syncing.TryGetProperty("stages", out _)) return null;

        // Exclude `highestBlock`, which only reflects the head that OpSync sent.
        return string.Join(
            ',', syncing.EnumerateObject().Where(static p => p.Name is not ("highestBlock" or "startingBlock")).Select(
                static p => p.Value.GetRawText()));
    }

    private static BlockId? Known(BlockId? block) => block is { Hash: var hash } && hash != default ? block : null;

    protected override async Task<(BlockId? Block, NodeRpcResponse? Trouble)> BlockAsync(string which)
    {
        (JsonElement block, NodeRpcResponse? failure) = await Rpc.CallAsync(
            "eth_getBlockByNumber", $"[\"{which}\",false]").ConfigureAwait(false);
        if (failure is not null) return (null, failure);
        return HexJson.TryReadBlockId(block, out BlockId id)
            ? (id, null) : (null, new NodeRpcResponse(NodeStatusCode.Failed, "its block has no number or no hash"));
    }

    private static NodeRpcResponse ReadStatus(JsonElement status)
    {
        string reason = status.Member("validationError").Text() is { } error
            ? new CallProblem("", error).ShortRemoteMessage : "it gives no reason";
        return status.Member("status").Text() switch
        {
            "VALID" => new NodeRpcResponse(NodeStatusCode.Valid),
            "SYNCING" => new NodeRpcResponse(NodeStatusCode.Syncing),
            "ACCEPTED" => new NodeRpcResponse(NodeStatusCode.Accepted),
            "INVALID" or "INVALID_BLOCK_HASH" => new NodeRpcResponse(NodeStatusCode.Invalid, reason),
            _ => new NodeRpcResponse(NodeStatusCode.Failed, "its answer has no status that is known"),
        };
    }
}
