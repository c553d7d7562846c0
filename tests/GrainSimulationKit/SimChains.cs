using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Modules.Heads.Following;
using OpSync.Sync.Chains;
using OpSync.Sync.Storing;

namespace OpSync.GrainSimulationKit;

/// <summary>
/// The chain configuration of a simulated silo. No source is polled; tests send source reports to the grain directly.
/// </summary>
internal sealed class SimChains(GrainWorld world) : IBlockStores, IHeadSourcePoller
{
    public IReadOnlyCollection<ulong> ChainIds { get; } = [.. world.Plan.Chains.Select(static c => c.Id)];

    public IBlockStore? Find(ulong chainId) => ChainIds.Contains(chainId) ? world.StoreOf(chainId) : null;

    public string? RulesOf(ulong chainId) => ChainIds.Contains(chainId) ? $"fork missing from {world.ForkMissingFrom}" : null;

    public RetentionPolicy? RetentionOf(ulong chainId) => world.Plan.Keep;

    public RetentionPolicy? ReceiptRetentionOf(ulong chainId) => world.Plan.Receipts;

    public long? CallerQuotaOf(ulong chainId) => world.CallerQuota;

    public IEnumerable<BlockId> AnchorsOf(ulong chainId) => world.ConfiguredAnchors;

    public ChainSpec? SpecOf(ulong chainId) => ChainIds.Contains(chainId) ? world.Plan.Chain(chainId).Spec : null;

    (ChainSpec Spec, FollowOptions Following)? IHeadSourcePoller.Find(ulong chainId) =>
        SpecOf(chainId) is { } spec && world.Plan.Following is { } following ? (spec, following) : null;

    public void KeepPolling(ulong chainId, bool isSignerInDoubt = false)
    {
    }

    public Task<BlockId?> FindSignedAsync(ulong chainId, ulong number, CancellationToken cancellationToken) =>
        Task.FromResult<BlockId?>(null);

    /// <summary>Each source has all blocks of its branch, and the first one responds first.</summary>
    public Task<SourceBlockResult> FindBlockAsync(ulong chainId, IReadOnlyList<SourceEndpoint> sources, ulong number)
    {
        if (sources[0].Kind != SourceKind.Execution && number < world.Plan.OldestOutput)
            return Task.FromResult(new SourceBlockResult(null, "optimism_outputAtBlock failed: error -32000"));
        ulong branch = world.Plan.SourceBranches.GetValueOrDefault(sources[0].Key);
        return Task.FromResult(new SourceBlockResult(world.Plan.Chain(chainId).IdAt(number, branch)));
    }

    public Task<SourceBlockResult> FindTaggedAsync(ulong chainId, SourceEndpoint source, string tag) =>
        FindBlockAsync(chainId, [source], world.Plan.HistoryHeads[tag]);
}
