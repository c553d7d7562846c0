using OpSync.Codec.Primitives;
using OpSync.Modules.Heads.SourceReports;

namespace OpSync.Modules.Heads.ForkChoice;

/// <summary>Describes how the sources' recent reports disagree with the selected chain. No head depends on it.</summary>
internal sealed record SourceDivergence
{
    /// <summary>Since when the latest reports of a majority are on other branches; null if they are not.</summary>
    public Instant? Since { get; private init; }

    /// <summary>A height at which that majority has another block, once it has outlasted an ordinary reorg; or null.</summary>
    public ulong? DisputedFrom { get; private init; }

    /// <summary>The disagreement among the sources that no majority decides, or null.</summary>
    public SourceSplit? Split { get; private init; }

    /// <summary>The sources with a report on another branch, unless they are part of a dispute or a split.</summary>
    public IReadOnlyList<string> Diverged { get; private init; } = [];

    /// <summary>A reported safe block, if all reports contradict the finalized head; otherwise null.</summary>
    public BlockId? ConflictingSafe { get; private init; }

    /// <param name="safe">The safe head; null if it has no majority.</param>
    internal static SourceDivergence Find(ForkChoiceContext context, SelectedChain chain, SourceBallots voting, BlockId? safe)
    {
        // A hardfork mismatch has its own incident, which names the cause.
        voting = voting.WithReports(r => !r.IsPastMismatch(context.Chain));
        if (voting.HasMajority(b => chain.Excludes(b.Reports[^1].Safe?.Id))) return FindDispute(context, chain, voting);
        if (safe is null && FindSplit(voting, context.Ancestry) is { } split) return new() { Split = split };
        bool contradictsFinalized = context.Sources.Reports.All(r => SafeHeadRule.ContradictsFinalized(context, r));
        return new()
        {
            Diverged = FindDiverged(context, chain, safe),
            ConflictingSafe = contradictsFinalized ? context.Sources.Latest.FirstOrDefault()?.Safe?.Id : null,
        };
    }

    private static SourceDivergence FindDispute(ForkChoiceContext context, SelectedChain chain, SourceBallots voting)
    {
        SourceDivergence previous = context.Previous.Divergence;
        Instant since = previous.Since ?? context.Now;

        // One node behind a load balancer may respond several times in a row.
        bool isUnanimous = voting.HasMajority(b => b.Reports.All(r => chain.Excludes(r.Safe?.Id)));
        if (!isUnanimous || context.Now - since < ForkChoiceTimeouts.Default.SequencerSilence)
            return previous with { Since = since };
        ulong? lowest = voting.Reports.Select(static r => r.Safe?.Id).Where(chain.Excludes).Select(static b => b?.Number)
            .Append(previous.DisputedFrom).Min();
        return new() { Since = since, DisputedFrom = lowest };
    }

    private static string[] FindDiverged(ForkChoiceContext context, SelectedChain chain, BlockId? safe) =>
    [
        .. from ballot in context.Sources.All
           where ballot.Reports.Any(r => !r.IsPastMismatch(context.Chain) && (chain.Excludes(r.Safe?.Id)
               || context.Ancestry.Diverge(r.Safe?.Id, safe) || SafeHeadRule.ContradictsFinalized(context, r)))
           select ballot.Name,
    ];

    private static SourceSplit? FindSplit(SourceBallots voting, AncestryIndex ancestry)
    {
        foreach (BlockId block in voting.Latest.Select(static r => r.Safe!.Value.Id).OrderBy(static b => b.Number))
        {
            ILookup<bool, string> sides = voting.All.Where(static b => b.Reports.Length > 0)
                .ToLookup(b => ancestry.Diverge(b.Reports[^1].Safe?.Id, block), static b => b.Name);
            if (sides.Contains(true)) return new SourceSplit(block.Number, [[.. sides[false]], [.. sides[true]]]);
        }

        return null;
    }
}
