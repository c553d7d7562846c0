using System.Buffers;
using System.Collections.Concurrent;
using System.Text.Json;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Sync.Nodes;
using OpSync.Sync.Storing;

namespace OpSync.Silo.Nodes;

/// <summary>Calls an op-node, or a program with its API.</summary>
/// <param name="old">Those that know no envelope.</param>
internal sealed class OpNodeCalls(NodeRpc rpc, ChainSpec chain, Uri url, ConcurrentDictionary<Uri, bool> old)
    : NodeCalls(rpc, chain)
{
    /// <summary>Its program, as far as it shows. kona-node and base-consensus take "latest" for a height, and then say what their
    /// execution client has. op-node calls this no number (-32602).</summary>
    public async Task<string> NameAsync() =>
        (await BlockAsync("latest").ConfigureAwait(false)).Trouble?.Status == NodeStatusCode.OtherForks ? ClientName.OpNode : "";

    /// <summary>All of them may name a block that their execution client lacks: op-node does so with
    /// <c>--syncmode=execution-layer</c>, as soon as that client says SYNCING. After a start the others name none at
    /// all.</summary>
    public override async Task<(NodeHeads? Heads, NodeAnswer? Trouble)> LookAsync(string client)
    {
        (JsonElement result, NodeAnswer? trouble) = await Rpc.CallAsync("optimism_syncStatus", "[]").ConfigureAwait(false);
        if (trouble is not null) return (null, trouble);
        if (SyncStatus.Read(result, out SyncStatus? status) is { } fault)
            return (null, new NodeAnswer(NodeStatusCode.Failed, fault));
        BlockId? safe = Known(status!.SafeL2), finalized = Known(status.FinalizedL2);
        BlockId? head = Known(status.UnsafeL2);
        (BlockId? executed, trouble) = client == ClientName.OpNode ? default : await BlockAsync("latest").ConfigureAwait(false);

        // It may have been silent when it was asked for its program.
        if (client == ClientName.OpNode || trouble?.Status == NodeStatusCode.OtherForks)
        {
            if (head is not { } own)
                return (null, new NodeAnswer(NodeStatusCode.NotReady, "It has just started and knows no heads yet."));
            return await CheckAsync(new NodeHeads(own, safe, finalized, Client: ClientName.OpNode)).ConfigureAwait(false);
        }

        // Without a safe block, its execution client lacks some below the head that it names.
        if ((executed ?? (safe is null ? null : head)) is not { } newest) return (null, null);
        NodeHeads heads = new(newest, safe, finalized, Client: client);
        return (heads with { Named = head ?? newest, TellsExecuted = executed is not null }, null);
    }

    public override PayloadForm FormOf(StoredBlock block) =>
        old.ContainsKey(url) && !HasEnvelope(block) ? PayloadForm.BareOpNode : PayloadForm.OpNode;

    public override async Task<NodeAnswer> PushAsync(StoredBlock block, ReadOnlyMemory<byte> body)
    {
        (_, NodeAnswer? trouble) = await Rpc.WorkAsync(body, JsonValueKind.Null).ConfigureAwait(false);
        if (trouble is null) return new NodeAnswer(NodeStatusCode.Valid);
        if (trouble.Status != NodeStatusCode.OtherForks || HasEnvelope(block)) return trouble;
        ArrayBufferWriter<byte> bare = new();
        PayloadCall.Write(bare, Chain, block, PayloadForm.BareOpNode);
        (_, NodeAnswer? again) = await Rpc.WorkAsync(bare.WrittenMemory, JsonValueKind.Null).ConfigureAwait(false);
        if (again is not null) return trouble;
        old[url] = true;
        return new NodeAnswer(NodeStatusCode.Valid);
    }

    /// <summary>Has it find its heads anew.</summary>
    public async Task<NodeReply> ResetAsync()
    {
        await Rpc.CallAsync("admin_resetDerivationPipeline", "[]", JsonValueKind.Null).ConfigureAwait(false);
        return new NodeReply.WasReset();
    }

    /// <summary>What the execution client of op-node has of the head that op-node names.</summary>
    private async Task<(NodeHeads? Heads, NodeAnswer? Trouble)> CheckAsync(NodeHeads heads)
    {
        // From the named block down in steps of 1, 2, 4 ..., and then by halves. A height at which it fails may be pruned, so
        // the search goes on above that.
        NodeHeads untold = heads with { TellsExecuted = false };
        (ulong genesis, ulong named) = (Chain.Genesis.Number, heads.Unsafe.Number);
        (ulong lacked, ulong? below, BlockId? has) = (named + 1, null, null);
        for (ulong step = 1; below is null || lacked - below > 1; step *= 2)
        {
            ulong at = below is { } low ? low + ((lacked - low) / 2) : lacked - Math.Min(step, lacked - genesis);
            (BlockId? block, NodeAnswer? trouble) = await BlockAsync(at).ConfigureAwait(false);
            if (trouble?.Status is NodeStatusCode.Late or NodeStatusCode.Unreachable && at < named) return (null, trouble);
            if (trouble?.Status != NodeStatusCode.Lacking) (below, has) = (at, block?.Number == at ? block : null);
            else if (at > genesis) lacked = at;
            else return (untold, null);
        }

        return (has is { } executed ? heads with { Unsafe = executed, Named = heads.Unsafe } : untold, null);
    }

    private static BlockId? Known(in L2BlockRef block) => SyncStatus.IsKnown(block) ? block.Id : null;

    /// <summary>op-node knows the envelope since it knows Ecotone. Older ones are only of use before that.</summary>
    private bool HasEnvelope(StoredBlock block) => Chain.VersionAt(block.Timestamp).HasEnvelope();

    protected override async Task<(BlockId? Block, NodeAnswer? Trouble)> BlockAsync(string which)
    {
        (JsonElement output, NodeAnswer? trouble) = await Rpc.CallAsync(
            "optimism_outputAtBlock", $"[\"{which}\"]").ConfigureAwait(false);
        bool isLacking = trouble is { Status: NodeStatusCode.Failed, Text: var text }
            && text.Contains("not found", StringComparison.OrdinalIgnoreCase);
        if (isLacking) return (null, trouble! with { Status = NodeStatusCode.Lacking });
        if (trouble is not null) return (null, trouble);
        JsonElement block = output.Member("blockRef");
        return block.Member("number").Number() is { } number && Hash32.TryParse(block.Member("hash").Text(), out Hash32 hash)
            ? (new BlockId(number, hash), null)
            : (null, new NodeAnswer(NodeStatusCode.Failed, "its block has no number or no hash"));
    }
}
