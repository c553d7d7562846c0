using OpSync.Codec.Primitives;
using OpSync.GrainSimulationKit.WholeService.Oracles;
using OpSync.Modules.Fleet.Driving;
using OpSync.Modules.Fleet.Payloads;
using OpSync.Modules.Heads.Tip;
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

    public Task<NodeStepResult> DoAsync(NodeAddress node, NodeStep step, CancellationToken cancellationToken)
    {
        INodeCalls calls = Array.Find(world.OpNodes, n => n.Name == node.Url.Host)?.Connect(instance, cancellationToken)
            ?? new ReplicaCalls(world, instance, node, step.Attempt, cancellationToken);
        return ExecutorOf(node.ChainId, step.Store).DoAsync(step, calls);
    }

    private NodeStepExecutor ExecutorOf(ulong chainId, StoreAccess access = StoreAccess.Normal) =>
        new(new NodeStore(instance.Host.StoreOf(chainId), () => BeginReadAsync(chainId, access)));

    private async ValueTask BeginReadAsync(ulong chainId, StoreAccess access)
    {
        if (access == StoreAccess.None) world.Violations.Fail(DriverOracle.Name, "a step of the tip path read the store", "");
        if (!instance.IsStoreHung && !instance.Host.UnwritableChains.Contains(chainId)) return;

        TimeSpan timeout = access == StoreAccess.Brief ? StoreReadGuard.BriefTimeout : StoredView.LookupTimeout;
        await Task.Delay(timeout, instance.Host.Time);
        throw new IOException("The read timed out.");
    }

    private sealed class NodeStore(SimStore store, Func<ValueTask> beginRead) : INodeStore
    {
        public BlockId Genesis => new(0, store.GenesisHash);

        public async ValueTask<CanonicalEntry?> FindAsync(ulong number)
        {
            await beginRead();
            return await store.GetCanonicalAsync(number, default);
        }

        public async ValueTask<StoredBlock?> GetAsync(BlockId block)
        {
            await beginRead();
            return await store.GetAsync(block.Hash, default);
        }

        public async ValueTask<ulong> FindRunEndAsync(ulong number)
        {
            await beginRead();
            IReadOnlyList<BlockRun> runs =
                await store.GetRunsAsync(new BlockRange(number, long.MaxValue), TrustRank.Signed, default);
            return runs is [var run, ..] && run.Range.First == number ? run.Range.Last : number;
        }

        public async ValueTask<IReadOnlyList<BlockLink>> ReadLinksAsync(BlockRange range)
        {
            await beginRead();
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
