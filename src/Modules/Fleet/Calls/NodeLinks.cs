using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using OpSync.Codec.Primitives;
using OpSync.Grains;
using OpSync.Grains.Documents;
using OpSync.Modules.Fleet.Driving;
using OpSync.Modules.Fleet.Payloads;
using OpSync.Modules.Heads.Tip;
using OpSync.Silo.Chains;
using OpSync.Silo.Http;
using OpSync.Sync.Fetching;
using OpSync.Sync.Peers;
using OpSync.Sync.Storing;

namespace OpSync.Modules.Fleet.Calls;

/// <summary>Executes the steps that node grains decide on: polls heads, sends payloads, and sends forkchoice updates.</summary>
internal sealed class NodeLinks(
    JsonRpcClient client, ChainRegistry chains, TipBufferRegistry tips, PayloadCallCache payloadCalls, IByteBudget budget,
    LostBlockFetcher lostBlocks, TimeProvider time, ILogger<NodeLinks> log) : INodeLinks
{
    private readonly NodeSoftwareDetector _software = new(time);

    private readonly NodeEndpointResolver _servers = new(time);

    private readonly CanonicalReader _canonical = new();

    private readonly ConcurrentDictionary<ulong, StoreReadGuard> _guards = new();

    private readonly ConcurrentDictionary<ulong, PayloadProvider> _payloads = new();

    /// <summary>op-nodes that do not support payload envelopes.</summary>
    private readonly ConcurrentDictionary<Uri, bool> _preEnvelope = new();

    public bool HasL1(ulong chainId) => chains.Get(chainId).Options.Following.L1 is not null;

    public async Task<NodeSyncTarget?> FindTipAsync(
        ulong chainId, BlockId? top, BlockId? safe, BlockId? finalized, CancellationToken cancellationToken)
    {
        ServedChain chain = chains.Get(chainId);
        StoredView store = ViewOf(chain, StoreAccess.Normal, cancellationToken);
        top ??= await store.FindHighestAsync().ConfigureAwait(false);
        if (top is not { } found) return null;
        PayloadsOf(chain).SetStoredTop(found.Number);
        return await new NodeStepExecutor(store).FindTipAsync(found, safe, finalized).ConfigureAwait(false);
    }

    public Task<NodeSyncTarget?> FindTipAsync(
        ulong chainId, NodeSyncTarget tip, ulong height, CancellationToken cancellationToken) =>
        new NodeStepExecutor(ViewOf(chains.Get(chainId), StoreAccess.Normal, cancellationToken)).FindTipAsync(tip, height);

    public TipBuffer GetTip(ulong chainId)
    {
        ServedChain chain = chains.Get(chainId);
        lostBlocks.Watch(chain, ViewOf(chain, StoreAccess.Brief, CancellationToken.None));
        return tips.GetTip(chainId);
    }

    public Task<NodeStepResult> DoAsync(NodeAddress node, NodeStep step, CancellationToken cancellationToken) =>
        DoAsync(node, step, new OwnWaitTimer(time), cancellationToken);

    public Task<NodeStepResult> DoAsync(
        NodeAddress node, NodeStep step, OwnWaitTimer ownWaits, CancellationToken cancellationToken)
    {
        ownWaits.Start();
        return Task.Run(() => ExecuteAsync(node, step, ownWaits, cancellationToken), cancellationToken);   // out of the turn
    }

    private async Task<NodeStepResult> ExecuteAsync(
        NodeAddress node, NodeStep step, OwnWaitTimer ownWaits, CancellationToken cancellationToken)
    {
        ownWaits.Stop();
        long startedAt = time.GetTimestamp();
        if (node.Kind == NodeKind.OpNode && step is NodeStep.Push or NodeStep.Reset)
        {
            // A separate client, so that a proxy's rejection of this optional method does not count as a failed call.
            NodeRpc query = new(client, node, time, cancellationToken);
            if (await OpNodeCalls.CheckIsNotSequencingAsync(query).ConfigureAwait(false) is { } refusal)
                return new NodeStepResult.Failed(refusal) { FailedCalls = query.FailedCalls };
        }

        ServedChain chain = chains.Get(node.ChainId);
        NodeRpc rpc = new(client, node, time, cancellationToken) { Attempt = step.Attempt };
        NodeCalls calls = node.Kind == NodeKind.Engine
            ? new EngineCalls(rpc, chain.Spec) : new OpNodeCalls(rpc, chain.Spec, node.Url, _preEnvelope);
        PayloadSender sender = new(PayloadsOf(chain), rpc, step.Store, ownWaits, cancellationToken);
        StoredView store = new(chain, _canonical, GuardOf(chain), step.Store, ownWaits, cancellationToken);
        try
        {
            NodeStepResult reply = await (step is NodeStep.FindHeads find
                ? L2HeadFinderRunner.FindAsync(client, rpc, node, chain, find.Heads, time, cancellationToken)
                : new NodeStepExecutor(store).DoAsync(
                    step, new StepCalls(this, node, chain, rpc, calls, sender, startedAt, cancellationToken)))
                .ConfigureAwait(false);

            // A client that now accepts a block it had rejected was probably upgraded.
            if (reply is NodeStepResult.Failed { IsStoreFault: false }
                or NodeStepResult.Resent { Response.Status: NodeStatusCode.Valid })
            {
                _software.Invalidate(node);
                _servers.Invalidate(node.Url);
            }

            return rpc.FailedCalls == 0 ? reply : reply with { FailedCalls = rpc.FailedCalls };
        }
        catch (Exception e) when (e is IOException or InvalidDataException)
        {
            // Not the node's fault.
            SharedLog.BlockHandlingFailed(log, e);
            return NodeStepExecutor.StoreFault(e);
        }
    }

    private StoredView ViewOf(ServedChain chain, StoreAccess access, CancellationToken cancellationToken) =>
        new(chain, _canonical, GuardOf(chain), access, ownWaits: null, cancellationToken);

    private StoreReadGuard GuardOf(ServedChain chain) =>
        _guards.GetOrAdd(chain.Spec.ChainId, static (_, clock) => new StoreReadGuard(clock), time);

    private PayloadProvider PayloadsOf(ServedChain chain)
    {
        ulong id = chain.Spec.ChainId;
        return _payloads.GetValueOrDefault(id)
            ?? _payloads.GetOrAdd(id, new PayloadProvider(chain, tips.GetTip(id), GuardOf(chain), payloadCalls, budget, time));
    }

    /// <summary>Ownership is checked before each step, and a process can freeze in the middle of a batch.</summary>
    private bool HasOutlastedOwnership(long startedAt) => time.GetElapsedTime(startedAt) >= FencingEpoch.FrozenAfter;

    /// <summary>The calls of one step. Uses what the silo has cached: the node's software and serialized payloads.</summary>
    private sealed class StepCalls(
        NodeLinks links, NodeAddress node, ServedChain chain, NodeRpc rpc, NodeCalls calls, PayloadSender sender,
        long startedAt, CancellationToken cancellationToken) : INodeCalls
    {
        public bool NeedsOwnershipCheck => links.HasOutlastedOwnership(startedAt);

        public async Task<(NodeHeads? Heads, NodeRpcResponse? Error)> GetHeadsAsync()
        {
            (NodeSoftwareInfo software, NodeRpcResponse? fault) = await links._software.FindAsync(
                node, chain.Spec.Genesis, rpc, calls).ConfigureAwait(false);
            if (fault is not null) return (null, fault);
            (NodeHeads? heads, NodeRpcResponse? failure) = await calls.GetHeadsAsync(software.Client).ConfigureAwait(false);
            if (heads is null) return (null, failure);
            ResolvedNodeEndpoint? server = await links._servers.FindAsync(node.Url, cancellationToken).ConfigureAwait(false);
            return (heads with { Server = server, Software = software }, null);
        }

        public Task<(BlockId? Block, NodeRpcResponse? Error)> BlockAsync(ulong? number) => calls.BlockAsync(number);

        public Task<NodeRpcResponse> PushAsync(BlockLink block, BlockId? following)
        {
            Task<NodeRpcResponse> pending = calls.PushAsync(block.Id, sender);
            if (following is { } next) sender.Prefetch(next, calls.FormatFor(next));
            return pending;
        }

        public Task<NodeStepResult> DoAsync(NodeStep step) => (step, calls) switch
        {
            (NodeStep.UpdateForkchoice heads, EngineCalls engine) => engine.UpdateForkchoiceAsync(heads),
            (NodeStep.Reset, OpNodeCalls opNode) => opNode.ResetAsync(),
            _ => throw new ArgumentOutOfRangeException(nameof(step), step, "A node link cannot run this step."),
        };
    }
}
