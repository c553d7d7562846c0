using OpSync.Contracts.Ranges;
using OpSync.Grains.Storing;
using OpSync.Sync.Ranges;
using OpSync.Sync.Storing;

namespace OpSync.Grains.Ranges;

/// <summary>Selects the last height and the anchor of a requested range, and checks them against the stored chain.</summary>
internal sealed class RangeTargetResolver(ulong chainId, ChainAnchors anchors, IBlockStores stores, TimeProvider time)
{
    /// <summary>The reason for rejecting a range that has no anchor.</summary>
    public const string NoAnchor =
        "The chain has no anchor at the last height or up to 8,192 blocks above it. Specify an anchor with the range.";

    /// <returns>The target, or the human-readable reason for rejecting the request.</returns>
    public async Task<(RangeTarget? Target, string? Refusal)> ResolveAsync(RangePost post)
    {
        if (stores.Find(chainId) is null) return Refuse($"Chain {chainId} is not followed here; add it to the configuration.");
        if (post.Last == RangePost.ToHead)
        {
            if (await anchors.FindHeadAsync() is not { } head)
                return Refuse("No block of this chain is trusted yet: specify the last height and an anchor.");
            post = post with { Last = post.Anchor?.Number ?? head.Number };
        }

        if (RangePostRules.Check(post) is { } refusal) return Refuse(refusal);
        if (await anchors.ChooseAsync(post) is not { } anchor) return Refuse(NoAnchor);
        if (anchors.At(anchor.Number) is { } own && own.Hash != anchor.Hash && own.Rank >= anchor.Rank)
        {
            return Refuse(
                $"The chain's own anchor at height {anchor.Number} is {own.Hash}, of equal or higher rank than the one given.");
        }

        if (RangePostRules.CheckTarget(post, anchor) is { } problem) return Refuse(problem);
        if (await ReorgExecutor.FindAboveAsync(stores.Find(chainId)!, anchor) is { } above)
        {
            return Refuse($"A different block is stored at height {anchor.Number}, and block {above}, which is trusted as much "
                + $"as the anchor given, descends from it. "
                + $"If that block is also wrong, specify an anchor at height {above.Number} or above.");
        }

        // Internal ranges skip this check: their anchors were signed or reported by the trusted source.
        if (post.Kind == RangeKind.Posted && await CheckHeightAsync(anchor.Number) is { } early) return Refuse(early);

        return (new RangeTarget(new BlockRange(post.First, post.Last), anchor, post.LowerLink), null);
    }

    /// <summary>Returns the human-readable reason why no block can exist at a height yet, or null.</summary>
    public async Task<string?> CheckHeightAsync(ulong number) => stores.SpecOf(chainId) is { } spec
        ? RangePostRules.CheckTime(number, spec, (await anchors.FindHeadAsync())?.Number, time.GetUtcNow())
        : null;

    private static (RangeTarget?, string) Refuse(string reason) => (null, reason);
}
