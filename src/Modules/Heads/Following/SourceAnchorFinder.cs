using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Grains;
using OpSync.Modules.Heads.SourceReports;
using OpSync.Sync.Chains;
using OpSync.Sync.Storing;

namespace OpSync.Modules.Heads.Following;

/// <summary>
/// Requests the anchor of an old range from the trusted sources that report its height as finalized, and whose safe head is on
/// OpSync's chain. If none supplies it, the history source may, under the same conditions.
/// </summary>
/// <remarks>
/// A source that stalled on a dead branch contradicts no stored block, so it may still vote. Only a link from its safe head to
/// one of OpSync's heads shows that its lower blocks are canonical.
/// </remarks>
/// <param name="demandLinks">Backfills the chain down to a height. A new installation has no blocks below its first head.</param>
internal sealed class SourceAnchorFinder(
    HeadsReport heads, IBlockStore store, IHeadSourcePoller poller, HistorySourceCooldown cooldown, Action<ulong> demandLinks)
{
    /// <summary>A height that is further above the head is probably a typo, so its caller should not retry.</summary>
    private const ulong AheadMax = 8_192;

    private const string UnlinkedText = "No trusted source can supply one yet: none that has finalized the block responds "
        + "with a safe head that stored blocks link to OpSync's chain.";

    public static SourceAnchorResult NoSource { get; } = Reject("There is no trusted source of this chain to request one from.");

    public static SourceAnchorResult NotServed { get; } = Defer("No silo follows this chain yet.");

    /// <param name="sources">All sources of the chain, each with its recent reports.</param>
    public async Task<SourceAnchorResult> FindAsync(ulong number, (SourceEndpoint Source, SourceHeads[] Reports)[] sources)
    {
        SourceAnchorResult result = await FindInSourcesAsync(number, sources);
        if (result.Block is not null || poller.Find(heads.ChainId)?.Following.HistorySource is not { } url) return result;
        SourceAnchorResult history = await FindInHistoryAsync(number, url);
        if (history.Block is not null) return history;
        return new SourceAnchorResult(null, $"{result.Problem} {history.Problem}")
        {
            IsTemporary = result.IsTemporary || history.IsTemporary,
        };
    }

    /// <summary>The history source is not polled, so its heads are requested for each anchor.</summary>
    private async Task<SourceAnchorResult> FindInHistoryAsync(ulong number, Uri url)
    {
        SourceEndpoint source = new(url, SourceKind.Execution, []);
        if (heads.Unsafe is not { } tip) return Defer("The history source cannot be checked until OpSync has a head.");
        if (number > tip.Id.Number) return Reject("The history source supplies only blocks below OpSync's head.");
        SourceBlockResult[] tagged = await Task.WhenAll(
            poller.FindTaggedAsync(heads.ChainId, source, "safe"), poller.FindTaggedAsync(heads.ChainId, source, "finalized"));
        if (Array.Find(tagged, static t => t.Block is null) is { } failed) return FromHistory(failed);
        BlockId safe = tagged[0].Block!.Value;
        BlockId finalized = tagged[1].Block!.Value;
        DemandLinks(number, safe, finalized);
        if (!await IsOnChainAsync(safe))
        {
            if (safe.Number <= tip.Id.Number) cooldown.Start(url, safe);   // otherwise OpSync is only behind
            return Defer($"The safe head of the history source, block {safe.Number}, does not link to OpSync's chain.");
        }

        if (await cooldown.IsActiveAsync(url, IsOnChainAsync))
            return Defer("A recent safe head of the history source did not link to OpSync's chain.");
        if (finalized.Number < number) return Defer($"The history source has finalized only block {finalized.Number}.");
        return FromHistory(await poller.FindBlockAsync(heads.ChainId, [source], number));

        static SourceAnchorResult FromHistory(SourceBlockResult found) => found.Block is null
            ? new SourceAnchorResult(null, $"The history source failed ({found.Problem}).") { IsTemporary = found.IsTemporary }
            : new SourceAnchorResult(found.Block, null);
    }

    private async Task<SourceAnchorResult> FindInSourcesAsync(
        ulong number, (SourceEndpoint Source, SourceHeads[] Reports)[] sources)
    {
        if (sources is []) return NoSource;
        List<(SourceEndpoint Source, SourceHeads[] Reports)> linked = [];
        foreach ((SourceEndpoint source, SourceHeads[] reports) in sources)
        {
            foreach (SourceHeads report in reports) DemandLinks(number, report.Safe?.Id, report.Finalized?.Id);
            if (await AreOnChainAsync(reports)) linked.Add((source, reports));
        }

        if (linked is []) return Defer(UnlinkedText);

        // Above its own finalized head, a lagging node behind the same URL may be on a dead branch.
        SourceEndpoint[] usable =
            [.. linked.Where(s => s.Reports.All(r => r.Finalized?.Id.Number >= number)).Select(static s => s.Source)];
        if (usable is [])
        {
            bool mayExist = linked.Count < sources.Length || heads.Unsafe?.Id.Number + AheadMax >= number
                || linked.Exists(s => s.Reports.Any(r => r.Tip?.Number + AheadMax >= number));
            return mayExist
                ? Defer(ExplainUnfinalized(number, sources, linked))
                : Reject($"Block {number} is far above the head of the chain.");
        }

        SourceBlockResult found = await poller.FindBlockAsync(heads.ChainId, usable, number);
        if (found.Block is not null) return new SourceAnchorResult(found.Block, null);
        string problem = $"No trusted source returned block {number} ({found.Problem}).";
        return found.IsTemporary || usable.Length < sources.Length ? Defer(problem) : Reject(problem);
    }

    /// <summary>No source supplies a block above its finalized head, so such a block must itself be linked to the head.</summary>
    private void DemandLinks(ulong number, BlockId? safe, BlockId? finalized)
    {
        if (safe is { } linking && finalized is { } final) demandLinks(number <= final.Number ? linking.Number : number);
    }

    /// <summary>Names the sources' finalized height, because the block may be old and only the sources may be behind.</summary>
    private static string ExplainUnfinalized(
        ulong number, (SourceEndpoint Source, SourceHeads[] Reports)[] sources,
        List<(SourceEndpoint Source, SourceHeads[] Reports)> linked)
    {
        if (Array.Exists(sources, s => s.Reports is [_, ..] && s.Reports.All(r => r.Finalized?.Id.Number >= number)))
            return UnlinkedText;
        ulong? highest = linked.Where(static s => s.Reports.All(static r => r.Finalized is not null))
            .Max(static s => s.Reports.Min(static r => r.Finalized?.Id.Number));
        return highest is null
            ? "No trusted source can supply one yet: none reports a finalized head that L1 has confirmed."
            : $"The trusted sources have not finalized block {number}: they recently reported block {highest} as finalized.";
    }

    /// <summary>Checks every recent report, because any of the nodes behind a source's URL may respond to the request.</summary>
    private async Task<bool> AreOnChainAsync(SourceHeads[] reports)
    {
        foreach (BlockId? safe in reports.Select(static r => r.Safe?.Id).Distinct())
        {
            if (safe is not { } block || !await IsOnChainAsync(block)) return false;
        }

        return reports.Length > 0;
    }

    /// <summary>A stored block is not enough: below a gap, it may be on a branch that was reorged out.</summary>
    private async Task<bool> IsOnChainAsync(BlockId block)
    {
        foreach (Head? head in (Head?[])[heads.Finalized, heads.Safe, heads.Unsafe])
        {
            if (head is { } known && await store.LinksAsync(block, known.Id)) return true;
        }

        return false;
    }

    private static SourceAnchorResult Reject(string problem) => new(null, problem);

    private static SourceAnchorResult Defer(string problem) => new(null, problem) { IsTemporary = true };
}
