using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Sync.Heads;
using OpSync.Sync.Storing;

namespace OpSync.GrainKit;

/// <summary>What the configuration of a simulated silo says of its chains. No source is asked here: a test tells the grain what
/// one says.</summary>
internal sealed class SimChains(World world) : IBlockStores, IHeadWatch
{
    public IReadOnlyCollection<ulong> ChainIds { get; } = [.. world.Plan.Chains.Select(static c => c.Id)];

    public IBlockStore? Find(ulong chainId) => ChainIds.Contains(chainId) ? world.StoreOf(chainId) : null;

    public string? RulesOf(ulong chainId) => ChainIds.Contains(chainId) ? $"fork missing from {world.ForkMissingFrom}" : null;

    public KeepRule? KeepOf(ulong chainId) => null;

    public KeepRule? ReceiptsOf(ulong chainId) => null;

    public ChainSpec? SpecOf(ulong chainId) => ChainIds.Contains(chainId) ? world.Plan.Chain(chainId).Spec : null;

    (ChainSpec Spec, ChainFollowing Following)? IHeadWatch.Find(ulong chainId) =>
        SpecOf(chainId) is { } spec && world.Plan.Following is { } following ? (spec, following) : null;

    public void Keep(ulong chainId, IReadOnlyList<SourceEndpoint> offered, bool isSignerInDoubt = false, ulong? height = null)
    {
    }

    public Task<BlockId?> FindSignedAsync(ulong chainId, ulong number, CancellationToken cancellationToken) =>
        Task.FromResult<BlockId?>(null);
}
