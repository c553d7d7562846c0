using OpSync.Codec.Primitives;
using OpSync.Sync.Nodes;
using OpSync.Sync.Nodes.Tip;
using OpSync.Sync.Storing;

namespace OpSync.GrainSimulationKit.WholeService;

/// <summary>Connects the production <see cref="NodeStepExecutor"/> to the simulated stores and clients.</summary>
internal sealed class SimNodeLinks(ServiceWorld world, Instance instance) : INodeLinks
{
    private readonly Dictionary<ulong, TipBuffer> _tips =
        world.Chains.ToDictionary(static c => c.Id, static _ => new TipBuffer());

    public bool HasL1(ulong chainId) => false;

    public TipBuffer GetTip(ulong chainId) => _tips[chainId];

    public async Task<NodeSyncTarget?> FindTipAsync(
        ulong chainId, BlockId? top, BlockId? safe, BlockId? finalized, CancellationToken cancellationToken) =>
        (top ?? await instance.Host.StoreOf(chainId).GetHeadAsync(TrustRank.Signed, cancellationToken)) is { } found
            ? await ExecutorOf(chainId).FindTipAsync(found, safe, finalized)
            : null;

    public Task<NodeSyncTarget?> FindTipAsync(
        ulong chainId, NodeSyncTarget tip, ulong height, CancellationToken cancellationToken) =>
        ExecutorOf(chainId).FindTipAsync(tip, height);

    public Task<NodeStepResult> DoAsync(NodeAddress node, NodeStep step, CancellationToken cancellationToken) =>
        ExecutorOf(node.ChainId).DoAsync(step, new ReplicaCalls(world, instance, node, cancellationToken));

    private NodeStepExecutor ExecutorOf(ulong chainId) => new(new NodeStore(instance.Host.StoreOf(chainId)));

    private sealed class NodeStore(SimStore store) : INodeStore
    {
        public BlockId Genesis => new(0, store.GenesisHash);

        public ValueTask<CanonicalEntry?> FindAsync(ulong number) => store.GetCanonicalAsync(number, default);

        public ValueTask<StoredBlock?> GetAsync(BlockId block) => store.GetAsync(block.Hash, default);

        public async ValueTask<ulong> FindRunEndAsync(ulong number) =>
            await store.GetRunsAsync(new BlockRange(number, long.MaxValue), TrustRank.Signed, default) is [var run, ..]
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
}
