using System.Collections.Concurrent;
using System.Text.Json;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Driving;
using OpSync.Modules.Fleet.OpNode;
using OpSync.Modules.Fleet.Payloads;

namespace OpSync.Modules.Fleet.Calls;

/// <summary>Calls an op-node, or another implementation of its API.</summary>
/// <param name="preEnvelope">Nodes that do not support payload envelopes.</param>
internal sealed class OpNodeCalls(NodeRpc rpc, ChainSpec chain, Uri url, ConcurrentDictionary<Uri, bool> preEnvelope)
    : NodeCalls(rpc, chain)
{
    /// <summary>
    /// Detects op-node. kona-node and base-consensus accept "latest" as a height and return their execution client's head, while
    /// op-node rejects it (-32602).
    /// </summary>
    public async Task<string> NameAsync() =>
        (await BlockAsync("latest").ConfigureAwait(false)).Error?.Status == NodeStatusCode.HardforkMismatch
            ? ClientName.OpNode
            : "";

    /// <summary>
    /// Polls the heads. Any implementation may report a block that its execution client does not have: op-node does so with
    /// <c>--syncmode=execution-layer</c> as soon as the client returns SYNCING. The others report no head at all after a restart.
    /// </summary>
    public override async Task<(NodeHeads? Heads, NodeRpcResponse? Error)> GetHeadsAsync(string client)
    {
        (JsonElement result, NodeRpcResponse? failure) = await Rpc.CallAsync("optimism_syncStatus", "[]").ConfigureAwait(false);
        if (failure is not null) return (null, failure);
        if (SyncStatus.IsFromSidecar(result))
            return (null, new NodeRpcResponse(NodeStatusCode.ChainMismatch, $"Invalid op-node: {SyncStatus.SidecarError}."));
        if (SyncStatus.Read(result, out SyncStatus? status) is { } fault)
            return (null, new NodeRpcResponse(NodeStatusCode.Failed, fault));
        BlockId? safe = Known(status!.SafeL2);
        BlockId? finalized = Known(status.FinalizedL2);
        BlockId? head = Known(status.UnsafeL2);
        (BlockId? executed, failure) = client == ClientName.OpNode ? default : await BlockAsync("latest").ConfigureAwait(false);

        // The node may have been unresponsive during software detection.
        if (client == ClientName.OpNode || failure?.Status == NodeStatusCode.HardforkMismatch)
        {
            if (head is not { } own)
            {
                return (null, new NodeRpcResponse(
                    NodeStatusCode.NotReady,
                    "op-node reports no head yet: it is starting or in execution-layer sync. That sync cannot finish if its "
                        + $"client has no peers. In that case, add the client's Engine API: {OpNodeDriver.AddEngineCommand}."));
            }

            return await CheckAsync(new NodeHeads(own, safe, finalized, Client: ClientName.OpNode)).ConfigureAwait(false);
        }

        // Without a safe block, the execution client is missing blocks below the reported head.
        if ((executed ?? (safe is null ? null : head)) is not { } latest) return (null, null);
        NodeHeads heads = new(latest, safe, finalized, Client: client);
        return (heads with { Reported = head ?? latest, ReportsExecuted = executed is not null }, null);
    }

    /// <summary>
    /// Returns why the node must not be sent a block or a reset now, or null. A node or proxy that rejects the query cannot be
    /// checked. The result is not cached, because op-conductor can make a node the sequencer at any time.
    /// </summary>
    public static async Task<NodeRpcResponse?> CheckIsNotSequencingAsync(NodeRpc rpc)
    {
        (JsonElement isActive, NodeRpcResponse? failure) = await rpc.CallAsync(
            "admin_sequencerActive", "[]", JsonValueKind.True).ConfigureAwait(false);
        if (failure is { IsTransient: true }) return failure;
        return isActive.ValueKind != JsonValueKind.True ? null : new NodeRpcResponse(
            NodeStatusCode.ChainMismatch,
            "The op-node is an active sequencer, so OpSync sends it nothing. Remove it and its execution client from nodes, or "
                + "set their driver to \"observe\".");
    }

    public override PayloadForm FormatFor(BlockId block) =>
        preEnvelope.ContainsKey(url) && !HasEnvelope(block) ? PayloadForm.BareOpNode : PayloadForm.OpNode;

    public override async Task<NodeRpcResponse> PushAsync(BlockId block, PayloadSender sender)
    {
        (_, NodeRpcResponse? failure, _) = await sender.SendAsync(block, FormatFor(block), JsonValueKind.Null)
            .ConfigureAwait(false);
        if (failure is null) return new NodeRpcResponse(NodeStatusCode.Valid);
        if (failure.Status != NodeStatusCode.HardforkMismatch || HasEnvelope(block)) return failure;
        PayloadReply bare = await sender.SendAsync(block, PayloadForm.BareOpNode, JsonValueKind.Null).ConfigureAwait(false);
        if (bare.Error is not null) return failure;
        preEnvelope[url] = true;
        return new NodeRpcResponse(NodeStatusCode.Valid);
    }

    /// <summary>Resets the derivation pipeline, so that the node finds its heads again.</summary>
    public async Task<NodeStepResult> ResetAsync()
    {
        (_, NodeRpcResponse? failure) =
            await Rpc.CallAsync("admin_resetDerivationPipeline", "[]", JsonValueKind.Null).ConfigureAwait(false);

        // A node that rejects the method would reject it again, so that counts as a reset without effect.
        return failure is { IsTransient: true } ? new NodeStepResult.Failed(failure) : new NodeStepResult.WasReset();
    }

    /// <summary>Finds the highest block that op-node's execution client has, up to the reported head.</summary>
    private async Task<(NodeHeads? Heads, NodeRpcResponse? Error)> CheckAsync(NodeHeads heads)
    {
        // Search down from the reported head in steps of 1, 2, 4 and so on, then bisect. The search continues above a height
        // that the node cannot report.
        NodeHeads unverified = heads with { ReportsExecuted = false };
        ulong genesis = Chain.Genesis.Number;
        ulong reported = heads.Unsafe.Number;
        ulong lowestMissing = reported + 1;
        ulong? below = null;
        BlockId? has = null;
        for (ulong step = 1; below is null || lowestMissing - below > 1; step *= 2)
        {
            ulong at = below is { } low
                ? low + ((lowestMissing - low) / 2)
                : lowestMissing - Math.Min(step, lowestMissing - genesis);
            (BlockId? block, NodeRpcResponse? failure) = await BlockAsync(at).ConfigureAwait(false);
            if (failure is { IsTransient: true } && at < reported) return (null, failure);
            if (failure?.Status != NodeStatusCode.Lacking)
            {
                below = at;
                has = block?.Number == at ? block : null;
            }
            else if (at > genesis)
            {
                lowestMissing = at;
            }
            else
            {
                return (unverified, null);
            }
        }

        return (has is { } executed ? heads with { Unsafe = executed, Reported = heads.Unsafe } : unverified, null);
    }

    private static BlockId? Known(in L2BlockRef block) => SyncStatus.IsKnown(block) ? block.Id : null;

    /// <summary>op-node has supported envelopes since Ecotone. Older versions are usable only for earlier blocks.</summary>
    private bool HasEnvelope(BlockId block) => Chain.VersionAt(Chain.TimestampOf(block.Number)).HasEnvelope();

    protected override async Task<(BlockId? Block, NodeRpcResponse? Error)> BlockAsync(string which)
    {
        (JsonElement output, NodeRpcResponse? failure) = await Rpc.CallAsync(
            "optimism_outputAtBlock", $"[\"{which}\"]").ConfigureAwait(false);
        bool isMissing = failure is { Status: NodeStatusCode.Failed, IsTransient: false, Text: var text }
            && text.Contains("not found", StringComparison.OrdinalIgnoreCase);
        if (isMissing) return (null, failure! with { Status = NodeStatusCode.Lacking });

        // The output root needs the block's state, and each client and proxy has its own error for lacking that or the method.
        bool isPermanent = failure is { IsTransient: false, Status: not (NodeStatusCode.NoMethod or NodeStatusCode.Lacking) }
            && which != "latest";
        if (isPermanent) return (null, failure! with { Status = NodeStatusCode.Pruned });
        if (failure is not null) return (null, failure);
        JsonElement block = output.Member("blockRef");
        return block.Member("number").Number() is { } number && Hash32.TryParse(block.Member("hash").Text(), out Hash32 hash)
            ? (new BlockId(number, hash), null)
            : (null, new NodeRpcResponse(NodeStatusCode.Failed, "its block has no number or no hash"));
    }
}
