using OpSync.Codec.Primitives;
using OpSync.Sync.Storing;

namespace OpSync.Sync.Nodes;

/// <summary>Carries out a step for a node, and holds what the node says or is to hear against the stored chain.</summary>
public sealed class NodeSteps(INodeStore store)
{
    /// <summary>How far a node can be brought, with those heads of the trusted source for which the store vouches.</summary>
    public async Task<NodeTip> FindTipAsync(BlockId top, BlockId? safe, BlockId? finalized) => new(
        top, await VouchAsync(safe, TrustRank.Safe), await VouchAsync(finalized, TrustRank.Finalized));

    /// <inheritdoc cref="INodeLinks.FindTipAsync(ulong, NodeTip, ulong, CancellationToken)"/>
    public async Task<NodeTip?> FindTipAsync(NodeTip tip, ulong height) =>
        await FindAsync(height) is { } entry ? tip.At(new BlockId(height, entry.Hash), entry.Rank) : null;

    /// <param name="step">One that needs only the node and the store.</param>
    public Task<NodeReply> DoAsync(NodeStep step, INodeCalls node) => step switch
    {
        NodeStep.Look => LookAsync(node),
        NodeStep.Compare compare => CompareAsync(compare.Number, node),
        NodeStep.Confirm confirm => ConfirmAsync(confirm, node),
        NodeStep.Push push => PushAsync(push, node),
        NodeStep.Choose choose => ChooseAsync(choose, node),
        _ => node.DoAsync(step),
    };

    private async Task<NodeReply> LookAsync(INodeCalls node)
    {
        (NodeHeads? heads, NodeAnswer? trouble) = await node.LookAsync();
        if (trouble is not null) return new NodeReply.Failed(trouble);
        if (heads is null) return new NodeReply.Headless();
        return new NodeReply.Looked(heads, await PlaceAsync(heads.Unsafe));
    }

    private async Task<NodeReply> CompareAsync(ulong number, INodeCalls node)
    {
        BlockId? ours = await FindAsync(number) is { } entry ? new BlockId(number, entry.Hash) : null;
        (BlockId? theirs, NodeAnswer? trouble) = await node.BlockAsync(number);
        if (trouble is { Status: NodeStatusCode.Unreachable or NodeStatusCode.Late }) return new NodeReply.Failed(trouble);
        bool isTold = trouble is null or { Status: NodeStatusCode.Lacking };
        return isTold ? new NodeReply.Compared(number, theirs, ours) : new NodeReply.Untold(number, ours);
    }

    private static async Task<NodeReply> ConfirmAsync(NodeStep.Confirm confirm, INodeCalls node)
    {
        (BlockId? theirs, NodeAnswer? fault) = await node.BlockAsync(confirm.Number);
        (BlockId? head, NodeAnswer? trouble) = await node.BlockAsync(null);
        if (trouble is not null) return new NodeReply.Failed(trouble);
        if (head != confirm.Head) return new NodeReply.Outdated();
        return fault is null or { Status: NodeStatusCode.Lacking }
            ? new NodeReply.Confirmed(theirs) : new NodeReply.Unconfirmed();
    }

    /// <summary>Hands blocks over, each one when the one before was taken.</summary>
    private async Task<NodeReply> PushAsync(NodeStep.Push push, INodeCalls node)
    {
        IReadOnlyList<StoredBlock> blocks = await store.ReadAsync(new BlockRange(push.First, push.Last));
        if (blocks.Count == 0) return new NodeReply.Pushed(null, 0, PushEnd.Missing);
        BlockId? last = null;
        TimeSpan worked = default;
        for (int i = 0; i < blocks.Count; i++)
        {
            // The store may have gone over to another fork, also in the middle of the page.
            if ((last?.Hash ?? push.Parent) is { } below && blocks[i].ParentHash != below)
                return new NodeReply.Pushed(last, i, PushEnd.Detached);
            NodeAnswer answer = await node.PushAsync(blocks[i], i + 1 < blocks.Count ? blocks[i + 1] : null);
            if (answer.Status != NodeStatusCode.Valid)
                return new NodeReply.Pushed(last, i, PushEnd.Refused, answer, blocks[i].Id);
            last = blocks[i].Id;
            worked += answer.Worked;
        }

        return new NodeReply.Pushed(last, blocks.Count) { Worked = worked };
    }

    /// <summary>Names the heads, if the stored chain still has them: what was decided a moment ago may be dead by now, and a
    /// client that took a dead block for final may lose its database.</summary>
    private async Task<NodeReply> ChooseAsync(NodeStep.Choose choose, INodeCalls node)
    {
        bool isSound = await VouchAsync(choose.Head, TrustRank.Signed) == choose.Head
            && await VouchAsync(choose.Safe, TrustRank.Safe) == choose.Safe
            && await VouchAsync(choose.Finalized, TrustRank.Finalized) == choose.Finalized;
        return isSound ? await node.DoAsync(choose) : new NodeReply.Outdated();
    }

    /// <summary>What a block of a node is to the stored chain. A node with another genesis is of another chain, so its
    /// first block counts as unknown, not as replaced.</summary>
    private async ValueTask<StoredPlace> PlaceAsync(BlockId block)
    {
        if (block == store.Genesis) return StoredPlace.Canonical;
        if (await store.FindAsync(block.Number) is { Rank: >= TrustRank.Signed } stands)
            return stands.Hash == block.Hash ? StoredPlace.Canonical : StoredPlace.Replaced;
        return await store.HasAsync(block.Hash) ? StoredPlace.Left : StoredPlace.Unknown;
    }

    /// <summary>The block if the chain vouches for it with a rank; else null.</summary>
    private async ValueTask<BlockId?> VouchAsync(BlockId? block, TrustRank rankMin) =>
        block is { } named && await FindAsync(named.Number) is { } stands && stands.Hash == named.Hash && stands.Rank >= rankMin
            ? block : null;

    /// <summary>What readers have at a height, or null.</summary>
    private async ValueTask<CanonicalEntry?> FindAsync(ulong number) =>
        number == store.Genesis.Number ? new CanonicalEntry(number, store.Genesis.Hash, TrustRank.Finalized)
            : await store.FindAsync(number) is { Rank: >= TrustRank.Signed } entry ? entry : null;
}
