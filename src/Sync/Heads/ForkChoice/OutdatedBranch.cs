using OpSync.Codec.Primitives;

namespace OpSync.Sync.Heads.ForkChoice;

/// <summary>
/// The branch that a source without the parent check derived while it lacked a hardfork (rule F5 of ADR 10). It is persisted,
/// because an upgrade corrects the source's rollup config and leaves the branch in its database.
/// </summary>
/// <param name="Height">The activation height of the hardfork.</param>
/// <param name="Block">The branch's block at that height, or its lowest known block above.</param>
/// <param name="Schedule">OpSync's hardfork times when it was recorded; null if an earlier release recorded it.</param>
public sealed record OutdatedBranch(ulong Height, BlockId Block, string? Schedule)
{
    /// <summary>Returns the branch to persist. It ends when its block is below the finalized head, or our times change.</summary>
    internal static OutdatedBranch? Track(ForkChoiceContext context, SourceBallots responding, SelectedChain chain)
    {
        OutdatedBranch? branch = context.Inputs.Outdated ?? responding.Reports
            .Where(r => r.SkipsParentCheck && r.IsPastMismatch(context.Chain) && !chain.IsSignedAbove(r.Safe?.Id))
            .Select(r => From(r, context)).FirstOrDefault();
        if (branch is null || branch.Block.Number <= context.FinalizedHeight) return null;
        string schedule = HardforkMismatch.FormatSchedule(context.Chain);
        if ((branch.Schedule ?? schedule) != schedule) return null;
        return new OutdatedBranch(branch.Height, context.Ancestry.AncestorAt(branch.Block, branch.Height), schedule);
    }

    /// <summary>True unless a block is below the hardfork, or known to be on another branch.</summary>
    internal bool MayContain(BlockId block, AncestryIndex ancestry) => block.Number >= Height && !ancestry.Diverge(block, Block);

    /// <summary>Prefers the finalized block, because an upgraded node derives the blocks above it again.</summary>
    private static OutdatedBranch From(SourceHeads report, ForkChoiceContext context)
    {
        ulong height = Math.Max(context.HeightBefore(report.TrustedBefore!.Value), context.FinalizedHeight) + 1;
        BlockId block = report.Finalized is { Id: var final } && final.Number >= height ? final : report.Safe!.Value.Id;
        return new OutdatedBranch(height, block, null);
    }
}
