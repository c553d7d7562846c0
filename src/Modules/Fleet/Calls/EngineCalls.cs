using System.Text.Json;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Driving;
using OpSync.Modules.Fleet.Payloads;
using OpSync.Silo.Http;

namespace OpSync.Modules.Fleet.Calls;

/// <summary>Calls the Engine API of an execution client.</summary>
internal sealed class EngineCalls(NodeRpc rpc, ChainSpec chain) : NodeCalls(rpc, chain)
{
    private static readonly string[] UnsetTagMessages =
        ["not found", "unknown block", "not be found", "no safe", "no finalized", "not supported"];

    public override async Task<(NodeHeads? Heads, NodeRpcResponse? Error)> GetHeadsAsync(string client)
    {
        (BlockId? latest, NodeRpcResponse? failure) = await BlockAsync("latest").ConfigureAwait(false);
        if (latest is not { } head) return (null, failure);

        // In this order, tags that rise between the two queries do not appear crossed.
        (BlockId? finalized, NodeRpcResponse? finalizedFailure) = await BlockAsync("finalized").ConfigureAwait(false);
        (BlockId? safe, NodeRpcResponse? safeFailure) = await BlockAsync("safe").ConfigureAwait(false);
        (JsonElement syncing, failure) = await Rpc.CallAsync("eth_syncing", "[]").ConfigureAwait(false);
        if (failure?.Status is NodeStatusCode.Timeout or NodeStatusCode.Unreachable) return (null, failure);
        NodeHeads heads = new(head, Known(safe), Known(finalized), ProgressOf(syncing), client);
        return (heads with { AreTagsKnown = IsConclusive(safeFailure) && IsConclusive(finalizedFailure) }, null);
    }

    public override PayloadForm FormatFor(BlockId block) => PayloadForm.Engine;

    public override async Task<NodeRpcResponse> PushAsync(BlockId block, PayloadSender sender)
    {
        PayloadReply reply = await sender.SendAsync(block, PayloadForm.Engine, JsonValueKind.Object, () => HasBlockAsync(block))
            .ConfigureAwait(false);
        return reply.Error ?? ReadStatus(reply.Result) with { ExecutionTime = reply.Duration };
    }

    /// <summary>Sends a forkchoice update.</summary>
    public async Task<NodeStepResult> UpdateForkchoiceAsync(NodeStep.UpdateForkchoice heads)
    {
        (BlockId? safe, BlockId? finalized) = heads.Tags;
        string parameters = $"[{{\"headBlockHash\":\"{heads.Head.Hash}\",\"safeBlockHash\":\"{safe?.Hash ?? default}\","
            + $"\"finalizedBlockHash\":\"{finalized?.Hash ?? default}\"}},null]";
        (JsonElement result, NodeRpcResponse? failure) = await Rpc.WorkAsync(
            "engine_forkchoiceUpdatedV3", parameters, JsonValueKind.Object, () => HasHeadsAsync(heads)).ConfigureAwait(false);
        if (failure is not null)
        {
            return failure.Status is NodeStatusCode.BadHeads or NodeStatusCode.TooDeep
                ? new NodeStepResult.ForkchoiceUpdated(failure) : new NodeStepResult.Failed(failure);
        }

        return new NodeStepResult.ForkchoiceUpdated(
            result.TryGetProperty("payloadStatus", out JsonElement status) ? ReadStatus(status)
                : new NodeRpcResponse(NodeStatusCode.Failed, "the response has no payloadStatus"));
    }

    /// <summary>
    /// Returns the client's EL sync progress from its <c>eth_syncing</c> response, or null if it is not syncing.
    /// </summary>
    internal static string? ProgressOf(JsonElement syncing)
    {
        if (syncing.ValueKind != JsonValueKind.Object) return null;

        // A client that has its head still reports syncing while it indexes transactions (op-geth, with a highest block of 0) or
        // downloads old blocks (Nethermind). op-reth always reports equal block numbers.
        bool hasAll = syncing.Member("currentBlock").Number() >= syncing.Member("highestBlock").Number();
        if (hasAll && !syncing.TryGetProperty("stages", out _)) return null;

        // Exclude `highestBlock`, which only reflects the head that OpSync sent.
        return string.Join(
            ',', syncing.EnumerateObject().Where(static p => p.Name is not ("highestBlock" or "startingBlock")).Select(
                static p => p.Value.GetRawText()));
    }

    /// <summary>
    /// Returns false if a query for the safe or finalized tag failed. Before the first forkchoice update, clients return null or
    /// an error such as "finalized block not found" or "Unknown block", which means that the tag is not set.
    /// </summary>
    private static bool IsConclusive(NodeRpcResponse? failure) =>
        failure is null or { Status: NodeStatusCode.Lacking or NodeStatusCode.HardforkMismatch }
            || UnsetTagMessages.Any(m => failure.Text.Contains(m, StringComparison.OrdinalIgnoreCase));

    private async Task<bool> HasBlockAsync(BlockId block) =>
        (await Rpc.CallAsync("eth_getBlockByHash", $"[\"{block.Hash}\",false]").ConfigureAwait(false)).Error is null;

    private async Task<bool> HasHeadsAsync(NodeStep.UpdateForkchoice update)
    {
        (string, BlockId?)[] sent = [("latest", update.Head), ("safe", update.Tags.Safe), ("finalized", update.Tags.Finalized)];
        foreach ((string tag, BlockId? block) in sent)
        {
            if (block is not null && (await BlockAsync(tag).ConfigureAwait(false)).Block != block) return false;
        }

        return true;
    }

    private static BlockId? Known(BlockId? block) => block is { Hash: var hash } && hash != default ? block : null;

    protected override async Task<(BlockId? Block, NodeRpcResponse? Error)> BlockAsync(string which)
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
            ? new CallProblem("", error).ShortRemoteMessage : "no reason given";
        return status.Member("status").Text() switch
        {
            "VALID" => new NodeRpcResponse(NodeStatusCode.Valid),
            "SYNCING" => new NodeRpcResponse(NodeStatusCode.Syncing),
            "ACCEPTED" => new NodeRpcResponse(NodeStatusCode.Accepted),
            "INVALID" or "INVALID_BLOCK_HASH" => new NodeRpcResponse(NodeStatusCode.Invalid, reason),
            _ => new NodeRpcResponse(NodeStatusCode.Failed, "the response has an unknown status"),
        };
    }
}
