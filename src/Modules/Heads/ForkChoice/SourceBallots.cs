using System.Security.Cryptography;
using System.Text;
using OpSync.Codec.Primitives;
using OpSync.Modules.Heads.SourceReports;

namespace OpSync.Modules.Heads.ForkChoice;

/// <summary>The recent reports of one trusted source, oldest first.</summary>
/// <param name="Group">Sources of the same group share one vote.</param>
internal sealed record SourceBallot(string Name, string Group, SourceHeads[] Reports)
{
    /// <summary>Identifies the source in stored documents. Its name is a URL, which may contain a secret.</summary>
    public string Id => Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(Name)), 0, 16);

    /// <summary>True if it has reported no safe head for less than <see cref="ForkChoiceTimeouts.MissingVote"/>.</summary>
    public bool IsAbsent { get; init; }

    /// <summary>True if the source has a vote although it has no report, because OpSync has just started.</summary>
    public bool IsAwaited { get; init; }

    /// <summary>True once a poll has succeeded or failed.</summary>
    public bool IsPolled { get; init; }

    /// <summary>True if it is stalled, or minutes behind another source.</summary>
    public bool IsSlow { get; init; }

    /// <summary>True if its last known dependency set has several chains.</summary>
    public bool HasInterop { get; init; }

    /// <summary>True if its latest report, however old, is of a program that may skip the parent check.</summary>
    public bool SkipsParentCheck { get; init; }
}

/// <summary>An immutable set of sources that vote, and the majority arithmetic.</summary>
internal sealed class SourceBallots(SourceBallot[] all)
{
    /// <summary>Parts of a vote. Up to 16 duplicates can share it evenly.</summary>
    private const int Vote = 720_720;

    public IReadOnlyList<SourceBallot> All => all;

    public IEnumerable<SourceHeads> Reports => all.SelectMany(static b => b.Reports);

    /// <summary>The latest report of each source that has one.</summary>
    public IEnumerable<SourceHeads> Latest => all.Where(static b => b.Reports.Length > 0).Select(static b => b.Reports[^1]);

    /// <summary>Keeps the matching reports. A source that has none loses its vote, unless it is awaited.</summary>
    public SourceBallots WithReports(Predicate<SourceHeads> counts)
    {
        List<SourceBallot> kept = new(all.Length);
        foreach (SourceBallot ballot in all)
        {
            if (ballot.Reports.Length > 0 && Array.TrueForAll(ballot.Reports, counts))
            {
                kept.Add(ballot);
                continue;
            }

            SourceHeads[] reports = Array.FindAll(ballot.Reports, counts);
            if (ballot.IsAwaited || reports.Length > 0) kept.Add(ballot with { Reports = reports });
        }

        return new SourceBallots([.. kept]);
    }

    /// <summary>Adds sources that have a vote, and are in favor of nothing.</summary>
    public SourceBallots WithAbstentions(IEnumerable<SourceBallot> sources) =>
        new([.. all.UnionBy(sources.Select(static b => b with { Reports = [] }), static b => b.Name)]);

    public SourceBallots WithSources(Predicate<SourceBallot> votes) => new(Array.FindAll(all, votes));

    /// <summary>True if more than half of the votes are in favor. A source without reports is never in favor.</summary>
    public bool HasMajority(Func<SourceBallot, bool> isInFavor) =>
        all.Sum(b => b.Reports.Length > 0 && isInFavor(b) ? WeightOf(b) : -WeightOf(b)) > 0;

    /// <summary>Returns the highest block that a majority has reached; each source votes with its highest one.</summary>
    /// <param name="blockOf">Returns the block for which a report votes, or null.</param>
    public BlockId? FindMajorityBlock(Func<SourceHeads, BlockId?> blockOf, AncestryIndex ancestry)
    {
        if (all is [var only]) return FindVote(only, blockOf);
        Dictionary<string, BlockId?> votes = all.ToDictionary(static b => b.Name, b => FindVote(b, blockOf));
        return votes.Values.OrderByDescending(static block => block?.Number).FirstOrDefault(
            block => HasMajority(b => votes[b.Name]?.Number >= block?.Number && !ancestry.Diverge(votes[b.Name], block)));
    }

    /// <summary>True if all recent safe heads of a majority are on other branches than a block.</summary>
    public bool Outvote(BlockId? block, AncestryIndex ancestry) =>
        HasMajority(b => Array.TrueForAll(b.Reports, r => ancestry.Diverge(r.Safe?.Id, block)));

    /// <summary>Returns how far each source has derived, for <see cref="SafeHeadHold"/>.</summary>
    /// <remarks>A restarting source is absent, then slow. It still votes, because others may have missed the batch.</remarks>
    public SourceProgress[] MeasureProgress(Predicate<SourceHeads> isDiverged)
    {
        bool awaitsAbsent = Reports.Any(static r => !r.MayMixNodes);

        // A report without a safe head does not show which blocks the source has derived.
        SourceBallots voters = WithReports(static r => r.Safe is not null).WithSources(static b => b.Reports.Length > 0)
            .WithAbstentions(all.Where(b => b.IsAbsent && awaitsAbsent));
        return [.. voters.All.Select(b => MeasureProgress(b, voters.WeightOf(b), isDiverged))];
    }

    /// <summary>Returns the highest block of a source's reports, and of equally high ones the latest; or null.</summary>
    private static BlockId? FindVote(SourceBallot ballot, Func<SourceHeads, BlockId?> blockOf)
    {
        BlockId? highest = null;
        foreach (SourceHeads report in ballot.Reports)
        {
            if (blockOf(report) is { } block && block.Number >= (highest?.Number ?? 0)) highest = block;
        }

        return highest;
    }

    /// <summary>Several nodes may respond behind a URL, so the report that holds a safe head the longest counts.</summary>
    private static SourceProgress MeasureProgress(SourceBallot ballot, int weight, Predicate<SourceHeads> isDiverged)
    {
        SourceHeads[] reports = Array.FindAll(ballot.Reports, r => !isDiverged(r));
        if (reports is []) return new SourceProgress(weight, 0, 0, NeedsTimeout: false, IsDiverged: ballot.Reports.Length > 0);
        ulong height = reports.Max(static r => Math.Max(r.Safe!.Value.Id.Number, r.LocalSafe?.Number ?? 0));
        bool needsTimeout = Array.Exists(reports, static r => !r.ReportsDerivation);
        return new SourceProgress(weight, height, reports.Min(ReadBefore), needsTimeout, IsDiverged: false);
    }

    private static ulong? ReadBefore(SourceHeads report)
    {
        if (!report.HasL1Position) return null;

        // A real source may still be reading its current L1 block. A mock's L1 precedes its blocks, and may never advance.
        bool isMock = report.L1DerivedTime == report.L1Time && report.L1Time < report.Safe?.Timestamp;
        return isMock ? report.L1DerivedTime + 1 : report.L1DerivedTime;
    }

    private int WeightOf(SourceBallot ballot) => Vote / all.Count(b => b.Group == ballot.Group);
}
