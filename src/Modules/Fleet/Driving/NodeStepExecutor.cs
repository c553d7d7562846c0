using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Engine;
using OpSync.Sync.Storing;

namespace OpSync.Modules.Fleet.Driving;

/// <summary>Executes a step for a node, and checks what is sent and received against the stored chain.</summary>
internal sealed class NodeStepExecutor(INodeStore store)
{
    /// <summary>Maximum number of non-canonical blocks that one comparison reads from the store.</summary>
    private const int BranchReadsMax = 2_048;

    /// <summary>Returns the sync target, with the safe and finalized heads only if the store confirms their rank.</summary>
    public async Task<NodeSyncTarget> FindTipAsync(BlockId top, BlockId? safe, BlockId? finalized)
    {
        CanonicalSnapshot stored = await ReadAsync(safe, finalized);
        return new NodeSyncTarget(top, stored.Confirm(safe, TrustRank.Safe), stored.Confirm(finalized, TrustRank.Finalized));
    }

    /// <inheritdoc cref="INodeLinks.FindTipAsync(ulong, NodeSyncTarget, ulong, CancellationToken)"/>
    public async Task<NodeSyncTarget?> FindTipAsync(NodeSyncTarget tip, ulong height)
    {
        if (await FindAsync(height) is not { } entry) return null;
        NodeSyncTarget target = tip.At(new BlockId(height, entry.Hash), entry.Rank);

        // A safe head above a gap may be on another branch than the blocks that were marked safe before it.
        bool needsLink = target.Safe == target.Top && target.Finalized != target.Top && tip.Safe?.Number > height;
        return needsLink && await store.FindRunEndAsync(height) < tip.Safe?.Number ? target with { Safe = null } : target;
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
        NodeStep.Compare compare => CompareAsync(compare, node),
        NodeStep.Confirm confirm => ConfirmAsync(confirm, node),
        NodeStep.Push push => PushAsync(push, node),
        NodeStep.Resend resend => ResendAsync(resend, node),
        NodeStep.UpdateForkchoice { Store: not StoreAccess.None } forkchoice => UpdateForkchoiceAsync(forkchoice, node),
        NodeStep.UpdateForkchoice or NodeStep.Reset or NodeStep.FindHeads or NodeStep.ProposeForkchoice or NodeStep.Fetch
            or NodeStep.Wait => node.DoAsync(step),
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
            return new NodeStepResult.HeadsReported(heads, HeadRelation.Unknown) { HasStoreFault = true };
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
        ulong next = heads.Unsafe.Number + 1;
        CanonicalSnapshot stored = await ReadAsync(heads.Unsafe, heads.Safe, heads.Finalized, new BlockId(next, default));
        return new NodeStepResult.HeadsReported(heads, await GetRelationAsync(heads.Unsafe, stored))
        {
            IsSafeReorgedOut = await IsReorgedOutAsync(heads.Safe),
            IsFinalizedReorgedOut = await IsReorgedOutAsync(heads.Finalized),
            NextStored = stored.Find(next) is { } entry ? new BlockId(next, entry.Hash) : null,
        };

        async ValueTask<bool> IsReorgedOutAsync(BlockId? tag) =>
            tag is { } block && await GetRelationAsync(block, stored) is HeadRelation.Replaced or HeadRelation.Left;
    }

    private async Task<NodeStepResult> ResendAsync(NodeStep.Resend resend, INodeCalls node)
    {
        BlockLink? block = (resend.Buffered ?? await store.GetAsync(resend.Block))?.Link;
        return new NodeStepResult.Resent(resend.Block, block is null ? null : await node.PushAsync(block.Value, null));
    }

    private async Task<NodeStepResult> CompareAsync(NodeStep.Compare compare, INodeCalls node)
    {
        ulong number = compare.Number;
        CanonicalEntry? stored = compare.Store == StoreAccess.None ? null : await FindAsync(number);
        BlockId? ours = stored is { } entry ? new BlockId(number, entry.Hash) : null;
        (BlockId? theirs, NodeRpcResponse? error) = await node.BlockAsync(number);
        if (error is null or { Status: NodeStatusCode.Lacking }) return new NodeStepResult.Compared(number, theirs, ours);
        if (error.Status is not (NodeStatusCode.Pruned or NodeStatusCode.NoMethod)) return new NodeStepResult.Failed(error);

        theirs = compare.Descendant is { } descendant ? await FindAncestorAsync(descendant, number, ours) : null;
        if (theirs is null) return new NodeStepResult.BlockUnavailable(number, ours);
        return new NodeStepResult.Compared(number, theirs, ours);
    }

    /// <summary>Follows stored parent hashes from a block down to a height. Returns null if a link is missing.</summary>
    /// <param name="canonical">The canonical block of that height, or null.</param>
    private async Task<BlockId?> FindAncestorAsync(BlockId block, ulong number, BlockId? canonical)
    {
        for (int reads = 0; block.Number > number; reads++)
        {
            if ((await FindAsync(block.Number))?.Hash == block.Hash)
            {
                return canonical is not null && await AreLinkedAsync(number, block.Number) ? canonical : null;
            }

            if (reads == BranchReadsMax || await store.GetAsync(block) is not { } stored) return null;
            block = new BlockId(block.Number - 1, stored.ParentHash);
        }

        return block;
    }

    /// <summary>A fault of the store leaves the tags unconfirmed, so that it does not delay the client's head.</summary>
    private async Task<NodeStepResult> ConfirmAsync(NodeStep.Confirm confirm, INodeCalls node)
    {
        try
        {
            return await LinkTagsAsync(confirm, await LowerTagsAsync(confirm.Target, confirm.Head), node);
        }
        catch (IOException)
        {
            return new NodeStepResult.Confirmed(default);
        }
    }

    /// <summary>Replaces each tag above a head with that head, if the store has the head with the tag's rank.</summary>
    private async Task<HeadTags> LowerTagsAsync(NodeSyncTarget target, BlockId head)
    {
        bool reachesHead = target.Safe?.Number >= head.Number || target.Finalized?.Number >= head.Number;
        NodeSyncTarget? ranked = reachesHead ? await FindTipAsync(target, head.Number) : null;
        NodeSyncTarget lowered = ranked?.Top == head ? ranked.Value : target.At(head, TrustRank.None);

        // If the safe head is out of reach, the finalized block is the highest one that is known to be safe.
        return new HeadTags(target.Safe is null ? null : lowered.Safe ?? lowered.Finalized, lowered.Finalized);
    }

    /// <summary>Checks that the head descends from the higher tag. Fork choice has linked the two tags to each other.</summary>
    private async Task<NodeStepResult> LinkTagsAsync(NodeStep.Confirm confirm, HeadTags tags, INodeCalls node)
    {
        if ((tags.Safe ?? tags.Finalized) is not { } tag) return new NodeStepResult.Confirmed(default);
        if (tag.Number <= confirm.ClientHead?.Number)
        {
            // The client also knows the links across a gap in the store. Its response counts only if its head is unchanged.
            (BlockId? theirs, NodeRpcResponse? fault) = await node.BlockAsync(tag.Number);
            (BlockId? latest, NodeRpcResponse? error) = await node.BlockAsync(null);
            if (error is not null) return new NodeStepResult.Failed(error);
            if (latest != confirm.ClientHead) return new NodeStepResult.Outdated();
            bool isReported = fault is null or { Status: NodeStatusCode.Lacking };
            if (isReported) return new NodeStepResult.Confirmed(theirs == tag ? tags : default);
        }

        // The tip path has linked a head above the store to the top of the store.
        ulong storedHead = Math.Min(confirm.Head.Number, confirm.Target.Top.Number);
        bool isLinked = tag == confirm.Head || (tag.Number <= storedHead && await AreLinkedAsync(tag.Number, storedHead));
        return new NodeStepResult.Confirmed(isLinked ? tags : default);
    }

    /// <summary>True if the canonical chain has no gap between two heights, of which the lower one is canonical.</summary>
    private async ValueTask<bool> AreLinkedAsync(ulong lower, ulong upper)
    {
        // Genesis is not stored, so no run contains it.
        ulong first = Math.Max(lower, store.Genesis.Number + 1);
        return upper <= first || await store.FindRunEndAsync(first) >= upper;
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
            if (executionTime >= EngineDriverOptions.ForkchoiceDelayMax || node.NeedsOwnershipCheck)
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
        BlockId? head = forkchoice.KeepsHead ? null : forkchoice.Head;
        CanonicalSnapshot stored =
            await ReadAsync(head, forkchoice.Safe, forkchoice.Finalized, forkchoice.Own.Safe, forkchoice.Own.Finalized);
        bool isCurrent = stored.Confirm(head, TrustRank.Signed) == head && stored.Confirms(forkchoice.Safe, forkchoice.Finalized);
        if (!isCurrent) return new NodeStepResult.Outdated();
        if (forkchoice.Own == default) return await node.DoAsync(forkchoice);
        return await node.DoAsync(
            forkchoice with { Own = (await KeepAsync(forkchoice.Own.Safe), await KeepAsync(forkchoice.Own.Finalized)) });

        // A client's own tag is never sent back once it is above the new head or known to be on another branch.
        async ValueTask<BlockId?> KeepAsync(BlockId? own) => own is { } block && block.Number <= forkchoice.Head.Number
            && await GetRelationAsync(block, stored) is HeadRelation.Canonical or HeadRelation.Unknown ? own : null;
    }

    /// <summary>Returns the relation of a node's block to the stored chain.</summary>
    private async ValueTask<HeadRelation> GetRelationAsync(BlockId block, CanonicalSnapshot stored)
    {
        if (block == store.Genesis) return HeadRelation.Canonical;
        if (block.Number != store.Genesis.Number && stored.Find(block.Number) is { } existing)
            return existing.Hash == block.Hash ? HeadRelation.Canonical : HeadRelation.Replaced;
        return await store.GetAsync(block) is null ? HeadRelation.Unknown : HeadRelation.Left;
    }

    /// <summary>Reads the canonical entries at the heights of the blocks that are not null, with one call.</summary>
    private async ValueTask<CanonicalSnapshot> ReadAsync(params BlockId?[] blocks)
    {
        ulong[] heights = CanonicalSnapshot.HeightsOf(store.Genesis, blocks);
        return new CanonicalSnapshot(store.Genesis, heights.Length == 0 ? [] : await store.FindEntriesAsync(heights));
    }

    /// <summary>Returns the canonical entry at a height, or null.</summary>
    private async ValueTask<CanonicalEntry?> FindAsync(ulong number)
    {
        if (number == store.Genesis.Number) return new CanonicalEntry(number, store.Genesis.Hash, TrustRank.Finalized);
        return await store.FindAsync(number) is { Rank: >= TrustRank.Signed } entry ? entry : null;
    }
}
