using OpSync.Codec.Primitives;
using OpSync.Sync.Nodes;
using OpSync.Sync.Storing;

namespace OpSync.Simulation.WholeService;

/// <summary>Connects the production <see cref="NodeStepExecutor"/> to the simulated store and clients.</summary>
internal sealed class SimNodeLinks(ServiceWorld world, SimStore store) : INodeLinks, INodeStore
{
    private readonly TipBuffer _tip = new();

    public BlockId Genesis => world.Chain.Blocks.IdAt(0);

    public bool HasL1(ulong chainId) => false;

    public TipBuffer GetTip(ulong chainId) => _tip;

    public async Task<NodeSyncTarget?> FindTipAsync(
        ulong chainId, BlockId? top, BlockId? safe, BlockId? finalized, CancellationToken cancellationToken) =>
        (top ?? await store.GetHeadAsync(TrustRank.Signed, cancellationToken)) is { } found
            ? await new NodeStepExecutor(this).FindTipAsync(found, safe, finalized)
            : null;

    public Task<NodeSyncTarget?> FindTipAsync(
        ulong chainId, NodeSyncTarget tip, ulong height, CancellationToken cancellationToken) =>
        new NodeStepExecutor(this).FindTipAsync(tip, height);

    public Task<NodeStepResult> DoAsync(NodeAddress node, NodeStep step, CancellationToken cancellationToken) =>
        new NodeStepExecutor(this).DoAsync(
            step, new ReplicaCalls(world, world.ClientAt(node.Url), node.Url.Port, cancellationToken));

    public ValueTask<CanonicalEntry?> FindAsync(ulong number) => store.GetCanonicalAsync(number, default);

    public ValueTask<StoredBlock?> GetAsync(BlockId block) => store.GetAsync(block.Hash, default);

    public async ValueTask<ulong> FindRunEndAsync(ulong number) =>
        await store.GetIslandsAsync(new BlockRange(number, long.MaxValue), TrustRank.Signed, default) is [var run, ..]
        && run.Range.First == number
            ? run.Range.Last
            : number;

    public async ValueTask<IReadOnlyList<BlockLink>> ReadLinksAsync(BlockRange range)
    {
        List<BlockLink> links = [];
        for (ulong number = range.First; number <= range.Last; number++)
        {
            if (await store.GetAsync(number, TrustRank.Signed, default) is not { } block) break;
            links.Add(block.Link);
        }

        return links;
    }
}
