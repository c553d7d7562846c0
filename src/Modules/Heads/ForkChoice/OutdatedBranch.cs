using OpSync.Codec.Primitives;
using OpSync.Modules.Heads.SourceReports;

namespace OpSync.Modules.Heads.ForkChoice;

/// <summary>
/// The branch that a source without the parent check derives while it lacks a hardfork (rule F5 of ADR 10). It is persisted,
/// because an upgrade corrects the source's rollup config and leaves the branch in its database.
/// </summary>
/// <param name="Height">The activation height of the hardfork.</param>
/// <param name="Block">
/// The branch's block at that height, or its lowest known block above. Null until the source reports one: it may pass the
/// hardfork and be upgraded while OpSync is down.
/// </param>
/// <param name="Source">The <see cref="SourceBallot.Id"/> of the source.</param>
/// <param name="Schedule">OpSync's hardfork times when it was recorded; null if an earlier release recorded it.</param>
internal sealed record OutdatedBranch(ulong Height, BlockId? Block, string? Source, string? Schedule = null)
{
    /// <summary>Returns the branch to persist. It ends when its block is below the finalized head, or our times change.</summary>
    internal static OutdatedBranch? Track(ForkChoiceContext context, SourceBallots responding, SelectedChain chain)
    {
        OutdatedBranch? branch = context.Inputs.Outdated;
        if (branch?.Block is null)
        {
            branch = responding.All.SelectMany(source => FindMismatches(source, context, chain))
                .Prepend(branch?.Resolve(context.Sources, chain))
                .OfType<OutdatedBranch>().MaxBy(static b => b.Block is not null);
        }

        if (branch is null || (branch.Block?.Number ?? branch.Height) <= context.FinalizedHeight) return null;
        string schedule = HardforkMismatch.FormatSchedule(context.Chain);
        if ((branch.Schedule ?? schedule) != schedule) return null;
        BlockId? lowest = branch.Block is { } block ? context.Ancestry.AncestorAt(block, branch.Height) : null;
        return branch with { Block = lowest, Schedule = schedule };
    }

    /// <summary>True if the branch exists, unless a block is below the hardfork or known to be on another branch.</summary>
    internal bool MayContain(BlockId block, AncestryIndex ancestry) =>
        Block is not null && block.Number >= Height && !ancestry.Diverge(block, Block);

    private static IEnumerable<OutdatedBranch> FindMismatches(SourceBallot source, ForkChoiceContext context, SelectedChain chain)
    {
        foreach (SourceHeads report in source.Reports)
        {
            if (report is not { SkipsParentCheck: true, TrustedBefore: { } time }) continue;
            ulong height = Math.Max(context.HeightBefore(time), context.FinalizedHeight) + 1;
            yield return new OutdatedBranch(height, FindUnsignedBlock(report, height, chain), source.Id);
        }
    }

    /// <summary>Prefers the finalized block, because an upgraded node derives the blocks above it again.</summary>
    private static BlockId? FindUnsignedBlock(SourceHeads report, ulong height, SelectedChain chain)
    {
        if (report.Safe is not { Id: var safe } || safe.Number < height || chain.IsSignedAbove(safe)) return null;
        return report.Finalized is { Id: var final } && final.Number >= height ? final : safe;
    }

    /// <summary>Takes the block from the source's next safe head. Returns null if that is signed or below the hardfork.</summary>
    private OutdatedBranch? Resolve(SourceBallots sources, SelectedChain chain)
    {
        // A source that is no longer configured may have a new URL.
        SourceHeads? report = sources.All.FirstOrDefault(b => b.Id == Source) is { } source
            ? source.Reports.LastOrDefault()
            : sources.Latest.FirstOrDefault(static r => r.SkipsParentCheck);
        if (report?.Safe is null) return this;
        return FindUnsignedBlock(report, Height, chain) is { } block ? this with { Block = block } : null;
    }
}
