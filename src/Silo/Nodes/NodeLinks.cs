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
        return top is { } found
            ? await StepsOf(chain, cancellationToken).FindTipAsync(found, safe, finalized).ConfigureAwait(false) : null;
    }

    public Task<NodeTip?> FindTipAsync(ulong chainId, NodeTip tip, ulong height, CancellationToken cancellationToken) =>
        StepsOf(chains.Get(chainId), cancellationToken).FindTipAsync(tip, height);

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
        ServedChain chain = chains.Get(node.ChainId);
        NodeRpc rpc = new(client, node, time, cancellationToken);
        NodeCalls calls = node.Kind == NodeKind.Engine
            ? new EngineCalls(rpc, chain.Spec) : new OpNodeCalls(rpc, chain.Spec, node.Url, _old);
        try
        {
            NodeReply reply = await (step is NodeStep.FindHeads find
                ? HeadWalk.FindAsync(client, rpc, node, chain, find.Heads, time, cancellationToken)
                : StepsOf(chain, cancellationToken).DoAsync(
                    step, new Visit(this, newest, node, chain, rpc, calls, cancellationToken))).ConfigureAwait(false);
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

    private NodeSteps StepsOf(ServedChain chain, CancellationToken cancellationToken) =>
        new(new StoredView(chain, newest, cancellationToken));

    private static EarlyBlocks Listen(NewestBlocks newest)
    {
        EarlyBlocks early = new();
        newest.Heard += early.Hear;
        return early;
    }

    /// <summary>The calls of one step, with what the silo knows already: who answers there, and which block it got
    /// early.</summary>
    private sealed class Visit(
        NodeLinks links, NewestBlocks newest, NodeAddress node, ServedChain chain, NodeRpc rpc, NodeCalls calls,
        CancellationToken cancellationToken) : INodeCalls
    {
        private ArrayBufferWriter<byte> _room = new(), _otherRoom = new();
        private ReadOnlyMemory<byte> _following;

        public async Task<(NodeHeads? Heads, NodeAnswer? Trouble)> LookAsync()
        {
            (NodeProgram program, NodeAnswer? fault) = await links._contact.FindAsync(
                node, chain.Spec.Genesis, rpc, calls).ConfigureAwait(false);
            if (fault is not null) return (null, fault);
            (NodeHeads? heads, NodeAnswer? trouble) = await calls.LookAsync(program.Client).ConfigureAwait(false);
            if (heads is null) return (null, trouble);
            NodeServer? server = await links._servers.FindAsync(node.Url, cancellationToken).ConfigureAwait(false);
            return (heads with { Server = server, Program = program }, null);
        }

        public Task<(BlockId? Block, NodeAnswer? Trouble)> BlockAsync(ulong? number) => calls.BlockAsync(number);

        public Task<NodeAnswer> PushAsync(StoredBlock block, StoredBlock? following)
        {
            ReadOnlyMemory<byte> body = _following.IsEmpty ? Write(block) : _following;
            Task<NodeAnswer> answering = links._early.Take(node.Url, block.Hash) ?? calls.PushAsync(block, body);
            _following = following is null ? default : Write(following);
            return answering;
        }

        public Task<NodeReply> DoAsync(NodeStep step) => (step, calls) switch
        {
            (NodeStep.Choose heads, EngineCalls engine) => engine.ChooseAsync(heads),
            (NodeStep.Reset, OpNodeCalls opNode) => opNode.ResetAsync(),
            _ => throw new ArgumentOutOfRangeException(nameof(step), step, "Not for a link."),
        };

        private ReadOnlyMemory<byte> Write(StoredBlock block)
        {
            PayloadForm form = calls.FormOf(block);
            if (newest.FindCall(block.Hash, form) is { } written) return written;
            (_room, _otherRoom) = (_otherRoom, _room);   // the call before may still be under way
            _room.ResetWrittenCount();
            PayloadCall.Write(_room, chain.Spec, block, form);
            return _room.WrittenMemory;
        }
    }
}
