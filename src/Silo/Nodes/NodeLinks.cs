using System.Buffers;
using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using OpSync.Codec.Primitives;
using OpSync.Silo.Asking;
using OpSync.Silo.Chains;
using OpSync.Sync.Nodes;
using OpSync.Sync.Storing;

namespace OpSync.Silo.Nodes;

/// <summary>Does for nodes what their grains decide: asks for heads, hands blocks over, chooses heads.</summary>
internal sealed class NodeLinks(
    JsonRpcClient client, ChainRegistry chains, NewestBlocks newest, TimeProvider time, ILogger<NodeLinks> log) : INodeLinks
{
    /// <summary>Bytes of stored blocks in memory for one node.</summary>
    private const long PageBytesMax = 4 << 20;

    private readonly NodePrograms _contact = new(time);

    private readonly NodeServers _servers = new();

    private readonly EarlyBlocks _early = Listen(newest);

    /// <summary>op-nodes that know no envelope.</summary>
    private readonly ConcurrentDictionary<Uri, bool> _old = new();

    public bool HasL1(ulong chainId) => chains.Get(chainId).Following.L1 is not null;

    public async Task<NodeTip?> FindTipAsync(
        ulong chainId, BlockId? top, BlockId? safe, BlockId? finalized, CancellationToken cancellationToken)
    {
        ServedChain chain = chains.Get(chainId);
        top ??= await chain.Store.GetHeadAsync(TrustRank.Signed, cancellationToken).ConfigureAwait(false);
        if (top is not { } found) return null;
        StoredView stored = new(chain);
        return new NodeTip(
            found, await stored.VouchAsync(safe, TrustRank.Safe, cancellationToken).ConfigureAwait(false),
            await stored.VouchAsync(finalized, TrustRank.Finalized, cancellationToken).ConfigureAwait(false));
    }

    public async Task<NodeTip?> FindTipAsync(ulong chainId, NodeTip tip, ulong height, CancellationToken cancellationToken)
    {
        ServedChain chain = chains.Get(chainId);
        if (height == chain.Spec.Genesis.Number) return tip.At(chain.Spec.Genesis, TrustRank.Finalized);
        CanonicalEntry? stands = await chain.Store.GetCanonicalAsync(height, cancellationToken).ConfigureAwait(false);
        return stands is { Rank: >= TrustRank.Signed } entry
            ? tip.At(new BlockId(height, entry.Hash), entry.Rank) : null;
    }

    public IDisposable ExpectBlock(NodeAddress node, BlockId taken, CancellationToken cancellationToken)
    {
        EngineCalls calls = new(new NodeRpc(client, node, time, cancellationToken), chains.Get(node.ChainId).Spec);
        return _early.Expect(
            node.Url, taken.Hash, b => calls.PushAsync(b.Block, b.WriteCall(PayloadForm.Engine)), cancellationToken);
    }

    public Task<NodeReply> DoAsync(NodeAddress node, NodeStep step, CancellationToken cancellationToken) =>
        Task.Run(() => CarryOutAsync(node, step, cancellationToken), cancellationToken);   // out of the grain's turn

    private async Task<NodeReply> CarryOutAsync(NodeAddress node, NodeStep step, CancellationToken cancellationToken)
    {
        NodeRpc rpc = new(client, node, time, cancellationToken);
        ServedChain chain = chains.Get(node.ChainId);
        StoredView stored = new(chain);
        NodeCalls calls = node.Kind == NodeKind.Engine
            ? new EngineCalls(rpc, chain.Spec) : new OpNodeCalls(rpc, chain.Spec, node.Url, _old);
        try
        {
            NodeReply reply = await (step switch
            {
                NodeStep.Look => LookAsync(node, rpc, calls, stored, cancellationToken),
                NodeStep.FindHeads find => HeadWalk.FindAsync(client, rpc, node, chain, find.Heads, time, cancellationToken),
                NodeStep.Compare compare => CompareAsync(calls, stored, compare.Number, cancellationToken),
                NodeStep.Push push => PushAsync(node, calls, chain, push, cancellationToken),
                NodeStep.Reset when calls is OpNodeCalls opNode => opNode.ResetAsync(),
                NodeStep.Confirm confirm when calls is EngineCalls engine => ConfirmAsync(engine, confirm),
                NodeStep.Choose choose when calls is EngineCalls engine => ChooseAsync(engine, stored, choose, cancellationToken),
                _ => throw new ArgumentOutOfRangeException(nameof(step), step, "Not for a link."),
            }).ConfigureAwait(false);
            if (reply is NodeReply.Failed)
            {
                _contact.Forget(node);
                _servers.Forget(node.Url);
            }

            return rpc.FailedCalls == 0 ? reply : reply with { FailedCalls = rpc.FailedCalls };
        }
        catch (Exception e) when (e is IOException or InvalidDataException)
        {
            // Not the node's fault.
            newest.Clear();
            Log.HandOverFailed(log, e);
            return new NodeReply.Failed(
                new NodeAnswer(NodeStatusCode.NotReady, $"OpSync cannot read its own store: {e.Message}"));
        }
    }

    private async Task<NodeReply> LookAsync(
        NodeAddress node, NodeRpc rpc, NodeCalls calls, StoredView stored, CancellationToken cancellationToken)
    {
        (NodeProgram program, NodeAnswer? fault) = await _contact.FindAsync(
            node, stored.Genesis, rpc, calls).ConfigureAwait(false);
        if (fault is not null) return new NodeReply.Failed(fault);
        (NodeHeads? heads, NodeAnswer? trouble) = await calls.LookAsync(program.Client).ConfigureAwait(false);
        if (trouble is not null) return new NodeReply.Failed(trouble);
        if (heads is null) return new NodeReply.Headless();
        NodeServer? server = await _servers.FindAsync(node.Url, cancellationToken).ConfigureAwait(false);
        return new NodeReply.Looked(
            heads with { Server = server, Program = program },
            await stored.PlaceAsync(heads.Unsafe, cancellationToken).ConfigureAwait(false));
    }

    private static async Task<NodeReply> CompareAsync(
        NodeCalls calls, StoredView stored, ulong number, CancellationToken cancellationToken)
    {
        BlockId? ours = await stored.FindAsync(number, cancellationToken).ConfigureAwait(false);
        (BlockId? theirs, NodeAnswer? trouble) = await calls.BlockAsync(number).ConfigureAwait(false);
        if (trouble is { Status: NodeStatusCode.Unreachable or NodeStatusCode.Late }) return new NodeReply.Failed(trouble);
        bool isTold = trouble is null or { Status: NodeStatusCode.Lacking };
        return isTold ? new NodeReply.Compared(number, theirs, ours) : new NodeReply.Untold(number, ours);
    }

    private static async Task<NodeReply> ConfirmAsync(EngineCalls calls, NodeStep.Confirm confirm)
    {
        (BlockId? theirs, NodeAnswer? fault) = await calls.BlockAsync(confirm.Number).ConfigureAwait(false);
        (BlockId? head, NodeAnswer? trouble) = await calls.NewestAsync().ConfigureAwait(false);
        if (trouble is not null) return new NodeReply.Failed(trouble);
        if (head != confirm.Head) return new NodeReply.Outdated();
        return fault is null or { Status: NodeStatusCode.Lacking }
            ? new NodeReply.Confirmed(theirs) : new NodeReply.Unconfirmed();
    }

    /// <summary>Names the heads, if the stored chain still has them: what was decided a moment ago may be dead by now.</summary>
    private static async Task<NodeReply> ChooseAsync(
        EngineCalls calls, StoredView stored, NodeStep.Choose choose, CancellationToken cancellationToken)
    {
        foreach ((BlockId? block, TrustRank rankMin) in choose.Claims())
        {
            if (await stored.VouchAsync(block, rankMin, cancellationToken).ConfigureAwait(false) != block)
                return new NodeReply.Outdated();
        }

        return await calls.ChooseAsync(choose).ConfigureAwait(false);
    }

    private static EarlyBlocks Listen(NewestBlocks newest)
    {
        EarlyBlocks early = new();
        newest.Heard += early.Hear;
        return early;
    }

    /// <summary>Hands blocks over, each one when the one before was taken. The next call is written while the node
    /// works.</summary>
    private async Task<NodeReply> PushAsync(
        NodeAddress node, NodeCalls calls, ServedChain chain, NodeStep.Push push, CancellationToken cancellationToken)
    {
        IReadOnlyList<StoredBlock> blocks = await newest.ReadAsync(
            chain, new BlockRange(push.First, push.Last), PageBytesMax, cancellationToken).ConfigureAwait(false);
        if (blocks.Count == 0) return new NodeReply.Pushed(null, 0, PushEnd.Missing);
        if (push.Parent is { } parent && blocks[0].ParentHash != parent) return new NodeReply.Pushed(null, 0, PushEnd.Detached);
        ArrayBufferWriter<byte> room = new(), nextRoom = new();
        ReadOnlyMemory<byte> body = Write(blocks[0], room);
        BlockId? last = null;
        TimeSpan worked = default;
        for (int i = 0; i < blocks.Count; i++)
        {
            // The store may have gone over to another fork in the middle of the page.
            if (i > 0 && blocks[i].ParentHash != blocks[i - 1].Hash) return new NodeReply.Pushed(last, i, PushEnd.Detached);
            Task<NodeAnswer> answering = _early.Take(node.Url, blocks[i].Hash) ?? calls.PushAsync(blocks[i], body);
            ReadOnlyMemory<byte> next = i + 1 < blocks.Count ? Write(blocks[i + 1], nextRoom) : default;
            NodeAnswer answer = await answering.ConfigureAwait(false);
            if (answer.Status != NodeStatusCode.Valid)
                return new NodeReply.Pushed(last, i, PushEnd.Refused, answer, blocks[i].Id);
            last = blocks[i].Id;
            worked += answer.Worked;
            (body, room, nextRoom) = (next, nextRoom, room);
        }

        return new NodeReply.Pushed(last, blocks.Count) { Worked = worked };

        ReadOnlyMemory<byte> Write(StoredBlock block, ArrayBufferWriter<byte> target)
        {
            PayloadForm form = calls.FormOf(block);
            if (newest.FindCall(block.Hash, form) is { } written) return written;
            target.ResetWrittenCount();
            PayloadCall.Write(target, chain.Spec, block, form);
            return target.WrittenMemory;
        }
    }
}
