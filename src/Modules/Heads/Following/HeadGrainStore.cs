using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Ranges;
using OpSync.Modules.Heads.ForkChoice;
using OpSync.Sync.Storing;

namespace OpSync.Modules.Heads.Following;

/// <summary>
/// The stored blocks of a followed chain. Rank changes go through the chain grain, which owns the anchors, so that they also
/// apply to blocks that are stored later.
/// </summary>
/// <param name="isDeactivated">True once the activation has ended and must leave decisions to its successor.</param>
internal sealed class HeadGrainStore(IBlockStore store, ChainSpec chain, IGrainFactory grains, Func<bool> isDeactivated)
    : HeadStore(store, chain)
{
    private readonly IChainGrain _chain = grains.GetChain(chain.ChainId);

    public override ValueTask<CanonicalEntry?> MakeCanonicalAsync(IReadOnlyList<BlockId> blocks) =>
        base.MakeCanonicalAsync(EnsureActive(blocks));

    public override ValueTask LowerAsync(BlockRange heights, TrustRank maxRank) =>
        new(_chain.LowerRank(EnsureActive(heights), maxRank));

    public override ValueTask RaiseAsync(Anchor anchor) => new(_chain.MoveHead(EnsureActive(anchor)));

    private T EnsureActive<T>(T value) =>
        isDeactivated() ? throw new OperationCanceledException("The grain was deactivated.") : value;
}
