using OpSync.Sync.Storing;

namespace OpSync.Sync.Chains;

/// <summary>Counts the bytes that peers and callers without the scope admin have added to a chain's store.</summary>
/// <remarks>
/// The store does not record who fetched a block, and a command can prune it without any grain. The count is therefore kept with
/// the heights that were fetched, and falls in proportion when fewer of these heights are stored.
/// </remarks>
internal sealed class CallerQuota(ChainState state)
{
    /// <summary>Bounds the document. Beyond it, the two closest spans are merged.</summary>
    private const int SpansMax = 32;

    /// <summary>The quota in bytes; null if the chain has none. Nothing is counted then.</summary>
    public long? Limit { get; set; }

    public long Used => state.CallerSpans.Sum(static s => s.Bytes) + state.CallerStateBytes;

    /// <summary>Human-readable reason why nothing more may be added; null if more may.</summary>
    public string? Refusal => Limit is { } limit && Used >= limit ? CallerQuotaRules.Describe(limit) : null;

    /// <summary>Counts what a range has received since its previous report.</summary>
    public void Count(OpenRange range, RangeProgress progress, ChainDecision decision)
    {
        // Until its anchor's block arrives, a range stores nothing of what it receives.
        ulong top = range.Target.Anchor.Number;
        if (!range.Rules.IsForCaller || progress.Cursor >= top || progress.Result == RangeResult.AnchorMismatch) return;

        // Each activation of a range counts from zero.
        long added = progress.Bytes >= range.CountedBytes ? progress.Bytes - range.CountedBytes : progress.Bytes;
        range.CountedBytes = progress.Bytes;
        if (added == 0 || !RangeOwners.IsUnderQuota(range)) return;

        // A range links downward, so its latest blocks are those directly above the cursor.
        ulong first = progress.Cursor + 1 ?? range.Heights.First;
        ulong blocks = (ulong)Math.Max(1, Math.Ceiling((double)progress.Fetched * added / progress.Bytes));
        Add(new BlockRange(first, Math.Min(top, first + blocks - 1)), added, decision);
    }

    public void Add(BlockRange heights, long bytes, ChainDecision decision)
    {
        if (Limit is null) return;
        List<CallerSpan> spans = state.CallerSpans;
        spans.Add(new CallerSpan(heights.First, heights.Last, bytes, Stored: 0));
        spans.Sort(static (a, b) => a.First.CompareTo(b.First));
        while (spans.Count > 1)
        {
            int lower = Enumerable.Range(0, spans.Count - 1).MinBy(GapAbove);
            if (GapAbove(lower) > 0 && spans.Count <= SpansMax) break;
            spans[lower] = spans[lower].Merge(spans[lower + 1]);
            spans.RemoveAt(lower + 1);
        }

        decision.MustWrite = true;

        long GapAbove(int index) => (long)spans[index + 1].First - (long)spans[index].Last - 1;
    }

    /// <summary>Sets the bytes of the world states that callers have fetched.</summary>
    public void SetStateBytes(long bytes, ChainDecision decision)
    {
        decision.MustWrite |= bytes != state.CallerStateBytes;
        state.CallerStateBytes = bytes;
    }

    /// <summary>Deducts the blocks that were pruned since the previous call.</summary>
    /// <param name="stored">All stored blocks, as read after the previous call.</param>
    public void Deduct(IReadOnlyList<BlockRun> stored, ChainDecision decision)
    {
        List<CallerSpan> left = [.. state.CallerSpans.Select(s => s.Deduct(stored)).Where(static s => s.Bytes > 0)];
        decision.MustWrite |= !left.SequenceEqual(state.CallerSpans);
        state.CallerSpans = left;
    }
}

/// <summary>Heights at which callers or peers have added blocks.</summary>
/// <param name="Stored">Number of these heights that were last found in the store. Blocks are counted before that.</param>
internal sealed record CallerSpan(ulong First, ulong Last, long Bytes, ulong Stored)
{
    /// <param name="next">A span that does not begin lower.</param>
    public CallerSpan Merge(CallerSpan next) => new(First, Math.Max(Last, next.Last), Bytes + next.Bytes, Stored + next.Stored);

    public CallerSpan Deduct(IReadOnlyList<BlockRun> runs)
    {
        ulong stored = runs.Select(static r => r.Range).Where(new BlockRange(First, Last).Overlaps)
            .Aggregate(0UL, (sum, run) => sum + Math.Min(run.Last, Last) - Math.Max(run.First, First) + 1);
        return this with { Stored = stored, Bytes = stored < Stored ? (long)((double)Bytes * stored / Stored) : Bytes };
    }
}
