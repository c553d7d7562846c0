using OpSync.Codec.Primitives;
using OpSync.Sync.Storing;

namespace OpSync.Sync.Nodes;

/// <summary>Executes a step for a node, and checks what is sent and received against the stored chain.</summary>
public sealed class NodeStepExecutor(INodeStore store)
{
    /// <summary>Returns the sync target, with the safe and finalized heads only if the store confirms their rank.</summary>
    public async Task<NodeSyncTarget> FindTipAsync(BlockId top, BlockId? safe, BlockId? finalized) => new(
        top, await ConfirmRankAsync(safe, TrustRank.Safe), await ConfirmRankAsync(finalized, TrustRank.Finalized));

    /// <inheritdoc cref="INodeLinks.FindTipAsync(ulong, NodeSyncTarget, ulong, CancellationToken)"/>
    public async Task<NodeSyncTarget?> FindTipAsync(NodeSyncTarget tip, ulong height)
    {
        if (await FindAsync(height) is not { } entry) return null;
        NodeSyncTarget target = tip.At(new BlockId(height, entry.Hash), entry.Rank);

        // A safe head above a gap may be on another branch than the blocks that were marked safe before it.
        return entry.Rank == TrustRank.Safe && tip.Safe is { } safe && safe.Number > height
            && await store.FindRunEndAsync(height) < safe.Number ? target with { Safe = null } : target;
    }

    /// <param name="step">A step that needs only the node and the store.</param>
    public async Task<NodeStepResult> DoAsync(NodeStep step, INodeCalls node)
    {
        try
        {
            return await ExecuteAsync(step, node);
        }
        catch (IOException e)
        {
            return StoreFault(e);
        }
    }

    /// <summary>Returns the result of a step that failed because the store is unavailable or a stored block is corrupt.</summary>
    public static NodeStepResult.Failed StoreFault(Exception cause)
    {
        NodeRpcResponse fault = new(NodeStatusCode.NotReady, $"OpSync cannot read its own store: {cause.Message}");
        return new NodeStepResult.Failed(fault) { IsStoreFault = true };
    }

    private Task<NodeStepResult> ExecuteAsync(NodeStep step, INodeCalls node) => step switch
    {
        NodeStep.GetHeads => GetHeadsAsync(step.Store, node),
        NodeStep.GetLatest => GetLatestAsync(node),
        NodeStep.Compare compare => CompareAsync(compare.Number, node),
        NodeStep.Confirm confirm => ConfirmAsync(confirm, node),
        NodeStep.Push push => PushAsync(push, node),
        NodeStep.Resend resend => ResendAsync(resend, node),
        NodeStep.UpdateForkchoice { Store: not StoreAccess.None } forkchoice => UpdateForkchoiceAsync(forkchoice, node),
        _ => node.DoAsync(step),
    };

    private async Task<NodeStepResult> GetHeadsAsync(StoreAccess access, INodeCalls node)
    {
        (NodeHeads? heads, NodeRpcResponse? error) = await node.GetHeadsAsync();
        if (error is not null) return new NodeStepResult.Failed(error);
        if (heads is null) return new NodeStepResult.HeadsUnknown();
        try
        {
            if (access != StoreAccess.None) return await RelateAsync(heads);
        }
        catch (IOException)
        {
            // The node's status and the tip path need its heads, also while the store is unavailable.
        }

        return new NodeStepResult.HeadsReported(heads, HeadRelation.Unknown);
    }

    private static async Task<NodeStepResult> GetLatestAsync(INodeCalls node)
    {
        (BlockId? block, NodeRpcResponse? error) = await node.BlockAsync(null);
        return new NodeStepResult.Latest(block, error);
    }

    private async Task<NodeStepResult> RelateAsync(NodeHeads heads)
    {
        (HeadRelation relation, TrustRank? rank) = await GetRelationAsync(heads.Unsafe);
        ulong? runEnd = rank == TrustRank.Safe ? await store.FindRunEndAsync(heads.Unsafe.Number) : null;
        HeadRelation? ofFinalized = heads.Finalized is { } finalized ? (await GetRelationAsync(finalized)).Relation : null;
        return new NodeStepResult.HeadsReported(heads, relation)
        {
            Rank = rank,
            RunEnd = runEnd,
            IsFinalizedCanonical = ofFinalized == HeadRelation.Canonical,
            IsFinalizedReorgedOut = ofFinalized is HeadRelation.Replaced or HeadRelation.Left,
        };
    }

    private async Task<NodeStepResult> ResendAsync(NodeStep.Resend resend, INodeCalls node)
    {
        BlockLink? block = (resend.Buffered ?? await store.GetAsync(resend.Block))?.Link;
        return new NodeStepResult.Resent(resend.Block, block is null ? null : await node.PushAsync(block.Value, null));
    }

    private async Task<NodeStepResult> CompareAsync(ulong number, INodeCalls node)
    {
        BlockId? ours = await FindAsync(number) is { } entry ? new BlockId(number, entry.Hash) : null;
        (BlockId? theirs, NodeRpcResponse? error) = await node.BlockAsync(number);
        if (error is { Status: NodeStatusCode.Unreachable or NodeStatusCode.Timeout }) return new NodeStepResult.Failed(error);
        bool isReported = error is null or { Status: NodeStatusCode.Lacking };
        return isReported ? new NodeStepResult.Compared(number, theirs, ours) : new NodeStepResult.BlockUnavailable(number, ours);
    }

    private static async Task<NodeStepResult> ConfirmAsync(NodeStep.Confirm confirm, INodeCalls node)
    {
        (BlockId? theirs, NodeRpcResponse? fault) = await node.BlockAsync(confirm.Number);
        (BlockId? head, NodeRpcResponse? error) = await node.BlockAsync(null);
        if (error is not null) return new NodeStepResult.Failed(error);
        if (head != confirm.Head) return new NodeStepResult.Outdated();
        return fault is null or { Status: NodeStatusCode.Lacking }
            ? new NodeStepResult.Confirmed(theirs) : new NodeStepResult.Unconfirmed();
    }

    /// <summary>Sends blocks one at a time, each after the previous one was accepted.</summary>
    private async Task<NodeStepResult> PushAsync(NodeStep.Push push, INodeCalls node)
    {
        IReadOnlyList<BlockLink> blocks =
            push.Buffered is { } buffered ? [buffered.Link] : await store.ReadLinksAsync(new BlockRange(push.First, push.Last));
        if (blocks.Count == 0) return new NodeStepResult.Pushed(null, 0, PushStopReason.Missing);
        BlockId? last = null;
        TimeSpan executionTime = default;
        for (int i = 0; i < blocks.Count; i++)
        {
            // The chain may have reorged, even in the middle of the batch.
            if ((last?.Hash ?? push.Parent) is { } below && blocks[i].ParentHash != below)
                return new NodeStepResult.Pushed(last, i, PushStopReason.Detached);
            NodeRpcResponse response;
            try
            {
                response = await node.PushAsync(blocks[i], i + 1 < blocks.Count ? blocks[i + 1].Id : null);
            }
            catch (Exception e) when (i > 0 && e is IOException or InvalidDataException)
            {
                // The accepted blocks must count toward the next forkchoice update. The next step reports the fault.
                return new NodeStepResult.Pushed(last, i) { ExecutionTime = executionTime };
            }

            if (response.Status != NodeStatusCode.Valid)
                return new NodeStepResult.Pushed(last, i, PushStopReason.Refused, response, blocks[i].Id);
            last = blocks[i].Id;
            executionTime += response.ExecutionTime;
            if (executionTime >= EngineDriverOptions.ForkchoiceDelayMax)
            {
                return new NodeStepResult.Pushed(last, i + 1) { ExecutionTime = executionTime };
            }
        }

        return new NodeStepResult.Pushed(last, blocks.Count) { ExecutionTime = executionTime };
    }

    /// <summary>
    /// Sends the forkchoice update if its blocks are still canonical. They may have been reorged out since the step was decided,
    /// and a client that finalizes a non-canonical block may lose its database.
    /// </summary>
    private async Task<NodeStepResult> UpdateForkchoiceAsync(NodeStep.UpdateForkchoice forkchoice, INodeCalls node)
    {
        bool isCurrent = (forkchoice.KeepsHead || await ConfirmRankAsync(forkchoice.Head, TrustRank.Signed) == forkchoice.Head)
            && await ConfirmRankAsync(forkchoice.Safe, TrustRank.Safe) == forkchoice.Safe
            && await ConfirmRankAsync(forkchoice.Finalized, TrustRank.Finalized) == forkchoice.Finalized;
        if (!isCurrent) return new NodeStepResult.Outdated();
        if (forkchoice.Own == default) return await node.DoAsync(forkchoice);
        return await node.DoAsync(
            forkchoice with { Own = (await KeepAsync(forkchoice.Own.Safe), await KeepAsync(forkchoice.Own.Finalized)) });

        // A client's own tag is never sent back once it is above the new head or known to be on another branch.
        async ValueTask<BlockId?> KeepAsync(BlockId? own) => own is { } block && block.Number <= forkchoice.Head.Number
            && (await GetRelationAsync(block)).Relation is HeadRelation.Canonical or HeadRelation.Unknown ? own : null;
    }

    /// <summary>Returns the relation of a node's block to the stored chain, and its rank if it is canonical.</summary>
    private async ValueTask<(HeadRelation Relation, TrustRank? Rank)> GetRelationAsync(BlockId block)
    {
        if (block == store.Genesis) return (HeadRelation.Canonical, null);
        if (await store.FindAsync(block.Number) is { Rank: >= TrustRank.Signed } existing)
            return existing.Hash == block.Hash ? (HeadRelation.Canonical, existing.Rank) : (HeadRelation.Replaced, null);
        return (await store.GetAsync(block) is null ? HeadRelation.Unknown : HeadRelation.Left, null);
    }

    /// <summary>Returns the block if it is canonical with at least the given rank; otherwise null.</summary>
    private async ValueTask<BlockId?> ConfirmRankAsync(BlockId? block, TrustRank rankMin) =>
        block is { } named && await FindAsync(named.Number) is { } existing
            && existing.Hash == named.Hash && existing.Rank >= rankMin
            ? block : null;

    /// <summary>Returns the canonical entry at a height, or null.</summary>
    private async ValueTask<CanonicalEntry?> FindAsync(ulong number)
    {
        if (number == store.Genesis.Number) return new CanonicalEntry(number, store.Genesis.Hash, TrustRank.Finalized);
        return await store.FindAsync(number) is { Rank: >= TrustRank.Signed } entry ? entry : null;
    }
}
