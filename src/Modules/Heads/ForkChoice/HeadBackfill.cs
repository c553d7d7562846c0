using OpSync.Codec.Primitives;

namespace OpSync.Modules.Heads.ForkChoice;

/// <summary>Backfills the gaps below the head, and the blocks that fork choice needs to resolve ancestry.</summary>
/// <remarks>
/// <code>
/// F..Below..|====|......Chain......|==|..Beside..|==H      one range per purpose
///                  \...Branch...|==|==|                    where another block is canonical, down to the fork point
/// </code>
/// A range is kept while its top is on the head's chain. A stuck one is replaced by one anchored at the missing block.
/// </remarks>
internal sealed class HeadBackfill(IBackfillRanges ranges)
{
    /// <summary>Minimum number of blocks to fetch when the fork point of a branch is unknown.</summary>
    private const ulong StepMin = 256;

    /// <summary>Number of blocks to fetch in the search for a fork point, which is usually near the safe block.</summary>
    private const ulong SearchStep = 32;

    private readonly HashSet<BlockId> _unavailable = [];   // no peer served these on the last attempt
    private (BlockId? Block, Instant Since) _pending;

    /// <summary>The last target, if it was not stored.</summary>
    public BlockId? Pending => _pending.Block;

    /// <summary>
    /// Selects the block to sync to while the head is not stored. An earlier head stays the target until it arrives: slow or
    /// lagging peers never deliver the latest one in time, and the gaps below a block are visible only once it is stored.
    /// </summary>
    public BlockId SelectTarget(ForkChoiceResult choice, AncestryIndex ancestry, Instant now)
    {
        BlockId head = choice.Head!.Value;
        if (_pending.Block is not { } earlier || earlier.Number >= head.Number
            || now - _pending.Since >= ForkChoiceTimeouts.Default.ReportLifetime)
        {
            return head;
        }

        return ancestry.Relate(head, earlier) switch
        {
            Ancestry.SameBranch => earlier,
            Ancestry.Unknown when !choice.RequiresAncestryCheck && ancestry.Relate(earlier, choice.Safe) != Ancestry.Diverged
                => earlier,
            _ => head,
        };
    }

    /// <summary>Records the target of this reconcile pass; null if it is stored.</summary>
    public void SetPending(BlockId? target, Instant now)
    {
        if (target != _pending.Block) _pending = (target, now);
    }

    /// <summary>Cancels obsolete ranges and posts the missing ones.</summary>
    /// <param name="branch">The state of the head's chain in the store.</param>
    /// <param name="contiguous">The top of the contiguous canonical chain.</param>
    /// <param name="runs">The canonical runs from the first followed height on.</param>
    /// <param name="lowest">The first block above genesis.</param>
    /// <param name="proof">The missing blocks between the followed chain and the sources' heads below it, or null.</param>
    /// <returns>The record with the open ranges.</returns>
    public async ValueTask<PersistedHeadState> RunAsync(
        PersistedHeadState record, AncestryIndex ancestry, ForkChoiceResult choice,
        HeadBranchStatus branch, BlockId? contiguous, IReadOnlyList<BlockRun> runs,
        ulong lowest, Gap? proof)
    {
        // Sorted, because dictionary order differs between processes.
        KeyValuePair<string, Gap>[] backfills = [.. record.Backfills.OrderBy(static f => f.Key, StringComparer.Ordinal)];
        Dictionary<string, BackfillProgress> progressById = [];
        BlockId? running = null;
        foreach ((string id, Gap gap) in backfills)
        {
            BackfillProgress progress = progressById[id] = await ranges.FindAsync(id);
            if (gap.IsClaim && IsUnavailable(progress)) _unavailable.Add(gap.Top);
            if (gap.IsClaim && progress is { IsOver: false, IsStuck: false }) running = gap.Top;
        }

        Gap? claim = FindClaim(ancestry, choice, lowest, running);
        List<Gap> open = [];
        foreach ((string id, Gap gap) in backfills)
        {
            BackfillProgress progress = progressById[id];
            BlockId? tip = gap.IsClaim ? claim?.Top : choice.Head;
            bool isWanted = IsWanted(gap, progress, branch, claim, proof);
            if (isWanted && !progress.IsOver && ancestry.Relate(tip, gap.Top) != Ancestry.Diverged)
            {
                open.Add(gap);
                continue;
            }

            if (!progress.IsOver) await ranges.EndAsync(id);
            record = record with { Backfills = record.Backfills.Remove(id) };
        }

        Gap? missing = FindGap(record, ancestry, choice, branch, contiguous, runs, lowest, open);
        foreach (Gap? wanted in (Gap?[])[missing, claim, proof])
        {
            if (wanted is not { } gap || open.Exists(g => g.HasSamePurpose(gap))) continue;
            if (await ranges.PostAsync(gap) is { } posted)
                record = record with { Backfills = record.Backfills.SetItem(posted.Id, posted.Gap) };
        }

        return record;
    }

    private static bool IsWanted(Gap gap, BackfillProgress progress, HeadBranchStatus branch, Gap? claim, Gap? proof)
    {
        if (gap.IsClaim || gap.Purpose == GapPurpose.Below)
        {
            Gap? needed = gap.IsClaim ? claim : proof;
            return needed is { Top: var top } && gap.Range.Contains(top.Number) && (gap.Top == top || !progress.IsStuck);
        }

        return !branch.IsDone
            || (branch.Missing is { } missing && gap.Range.First <= missing.Number && (gap.Top == missing || !progress.IsStuck));
    }

    private static bool IsUnavailable(BackfillProgress progress) => progress is { IsOver: false, Stored: 0, IsStuck: true };

    /// <summary>Finds the highest gap below the head that no range covers.</summary>
    private static Gap? FindGap(
        PersistedHeadState record, AncestryIndex ancestry, ForkChoiceResult choice,
        HeadBranchStatus branch, BlockId? contiguous, IReadOnlyList<BlockRun> runs,
        ulong lowest, List<Gap> open)
    {
        if (branch.Missing is not { } missing) return null;
        Gap[] backfills = [.. open.Where(static g => !g.IsClaim && g.Purpose != GapPurpose.Below)];
        if (Array.Exists(backfills, g => g.Range.Contains(missing.Number))) return null;
        if (missing.Number < record.From || runs.Any(r => r.Range.Contains(missing.Number)))
        {
            ulong step = Math.Max(StepMin, (ulong)branch.NonCanonical.Count);
            return new Gap(Below(missing, step, lowest), missing.Hash, Purpose: GapPurpose.Branch);
        }

        ulong first = contiguous?.Number + 1 ?? record.From!.Value;
        if (contiguous?.Number > missing.Number)
        {
            // A gap below the contiguous head: fetch down to the next run.
            first = runs.Where(r => r.Range.Last < missing.Number).Select(static r => r.Range.Last + 1)
                .LastOrDefault(record.From!.Value);
        }

        foreach (Gap other in backfills.Where(g => g.Range.Last < missing.Number)) first = Math.Max(first, other.Range.Last + 1);
        bool isAttached = contiguous is { } top && top.Number + 1 == first
            && ancestry.Relate(choice.Head!.Value, top) != Ancestry.Diverged;
        GapPurpose purpose =
            Array.Exists(backfills, static g => g.Purpose == GapPurpose.Chain) ? GapPurpose.Beside : GapPurpose.Chain;
        BlockRange heights = new(Math.Min(first, missing.Number), missing.Number);
        return new Gap(heights, missing.Hash, isAttached ? contiguous : null, Purpose: purpose);
    }

    /// <summary>Finds untrusted blocks that are needed to resolve ancestry. Unavailable ones are retried last.</summary>
    /// <param name="running">The top of the open range. It continues, or each new candidate would restart the search.</param>
    private Gap? FindClaim(AncestryIndex ancestry, ForkChoiceResult choice, ulong lowest, BlockId? running)
    {
        ulong above = Math.Max(lowest, choice.Rejected.Select(static r => r.Number + 1).DefaultIfEmpty().Min());
        IEnumerable<BlockId> candidates =
            running is { } top && choice.Unresolved.Count > 0 ? choice.Unresolved.Prepend(top) : choice.Unresolved;
        for (int pass = 0; pass < 2; pass++, _unavailable.Clear())
        {
            if (choice.BlockToFetch is { } unread && !_unavailable.Contains(unread))
                return new Gap(Below(unread, SearchStep, lowest), unread.Hash, IsClaim: true);
            foreach (BlockId block in candidates)
            {
                BlockId at = ancestry.AncestorAt(block, above - 1);
                if (at.Number >= above && !_unavailable.Contains(at))
                    return new Gap(Below(at, Math.Max(StepMin, block.Number - at.Number), above), at.Hash, IsClaim: true);
            }
        }

        return null;
    }

    private static BlockRange Below(BlockId top, ulong count, ulong lowest) =>
        new(top.Number - lowest < count ? lowest : top.Number - count + 1, top.Number);
}
