using OpSync.Codec.Primitives;
using OpSync.Modules.Heads.ForkChoice;

namespace OpSync.Modules.Heads.SourceReports;

/// <summary>Follows one source's safe heads until it has finalized them, and L1 has finalized their batches.</summary>
/// <remarks>
/// A safe head need not come from a batch. When execution-layer (EL) sync ends, op-node reports the block at which it ended, the
/// mark, first as safe and then as finalized. A light op-node copies both heads, and may take any time between them.
/// </remarks>
internal sealed class BatchTracker
{
    /// <summary>Enough for a new safe head every 2 s until L1 finalizes the first. Beyond that, the list is thinned.</summary>
    private const int SafeHeadsMax = 1_024;

    private static readonly ForkChoiceTimeouts Timeouts = ForkChoiceTimeouts.Default;

    private readonly List<SafeHead> _unfinalized = [];
    private readonly List<PendingConfirmation> _awaited = [];

    public (SavedSafeHead[] SafeHeads, PendingConfirmation[] Confirmations) Save()
    {
        IEnumerable<SavedSafeHead> safeHeads = _unfinalized.Select(
            static s => new SavedSafeHead(s.Block, s.FirstTime, s.L1FinalizedTime, s.DerivedAt, s.LastSeenAt - s.FirstSeenAt));
        return ([.. safeHeads], [.. _awaited]);
    }

    /// <summary>The time since the state was saved is unknown. It counts as a gap in the reports, and adds to no wait.</summary>
    public void Restore(InferenceState state, Instant now)
    {
        _awaited.AddRange(state.Confirmations);
        _unfinalized.AddRange(state.SafeHeads.Select(s => new SafeHead(s.Block, s.FirstTime, s.L1FinalizedTime, now - s.SeenFor)
        {
            DerivedAt = s.DerivedAt,
            LastSeenAt = now - Timeouts.ReportLifetime,
        }));
    }

    /// <summary>Records a safe head that is above the source's finalized block.</summary>
    public void OnSafe(SourceHeads heads, BlockId safe, Instant now)
    {
        SafeHead? known = _unfinalized.FindLast(s => s.Block == safe);
        if (known is null)
        {
            known = new SafeHead(safe, heads.Time, heads.L1FinalizedTime, now);
            Append(_unfinalized, known);
        }

        if (heads.HasDerivedSafe) known.DerivedAt ??= heads.L1DerivedTime;
        foreach (SafeHead reached in _unfinalized.Where(s => s.Block.Number <= safe.Number)) reached.LastSeenAt = now;
    }

    /// <summary>Evaluates the safe heads up to a block that the source reports as finalized for the first time.</summary>
    public void OnFinalized(SourceHeads heads, BlockId finalized, Instant now)
    {
        // This block may be a mark, and may have been mistaken for a batch while it was only safe.
        if (heads.Safe is not { } safeHead || safeHead.Id.Number <= finalized.Number)
            _awaited.RemoveAll(static c => c.IsProvisional);
        foreach (SafeHead safe in _unfinalized.Where(s => s.Block.Number <= finalized.Number))
        {
            if (Evaluate(safe, heads, finalized, now) is { } confirmation) Append(_awaited, confirmation);
        }

        _unfinalized.RemoveAll(s => s.Block.Number <= finalized.Number);
    }

    /// <summary>Returns the heights up to which a report newly confirms the source's finalized blocks.</summary>
    public List<ulong> TakeConfirmed(SourceHeads heads)
    {
        List<ulong> heights = [.. _awaited.Where(IsDue).Select(c => LacksBatchAbove(c) ? c.Height - 1 : c.Height)];
        _awaited.RemoveAll(c => IsDue(c) && !LacksBatchAbove(c));
        return heights;

        bool IsDue(PendingConfirmation confirmation) => confirmation.L1Time <= heads.L1FinalizedTime;

        bool LacksBatchAbove(PendingConfirmation confirmation) =>
            confirmation.NeedsBatchAbove && (heads.Safe is not { } safeHead || safeHead.Id.Number <= confirmation.Height);
    }

    /// <summary>Returns what a safe head confirms once the source has finalized it; null if it may be a mark.</summary>
    private static PendingConfirmation? Evaluate(SafeHead safe, SourceHeads heads, BlockId finalized, Instant now)
    {
        ulong height = safe.Block.Number;
        bool hasBatchAbove = heads.Safe?.Id.Number > finalized.Number;

        // A finalized block without a batch above it may be a mark that has skipped a lost batch.
        if (safe.Block != finalized)
            return hasBatchAbove ? new PendingConfirmation(height - 1, safe.FirstTime, IsProvisional: true) : null;

        // On a halted chain, EL sync can end at a tip that was already derived.
        bool hasMoved = heads.Tip?.Number > height || heads.L1FinalizedTime > safe.L1FinalizedTime;
        if (safe.DerivedAt is { } derivedAt && (hasMoved || heads.HasOnlyFinalizedBatches))
            return new PendingConfirmation(height, EarliestInclusion(derivedAt));

        // A mark is finalized before L1 can have finalized its batch. A gap in the reports would hide that.
        if (safe.FirstTime <= heads.L1FinalizedTime && now - safe.LastSeenAt < Timeouts.ReportLifetime)
            return new PendingConfirmation(height, 0, NeedsBatchAbove: true);

        // The reported L1 finality may be outdated or estimated.
        if (safe.LastSeenAt - safe.FirstSeenAt >= Timeouts.FinalizedAge)
            return new PendingConfirmation(height, EarliestInclusion(safe.FirstTime), NeedsBatchAbove: true);

        return hasBatchAbove ? new PendingConfirmation(height - 1, heads.Time, IsProvisional: true) : null;
    }

    /// <summary>A source and the poll see a batch late, so L1 may finalize it in an earlier epoch than the report's.</summary>
    private static ulong EarliestInclusion(ulong reportedAt) =>
        reportedAt - Math.Min(reportedAt, (ulong)Timeouts.SourceLag.TotalSeconds);

    /// <summary>Drops every second entry of a full list, so that it still covers a long wait, as with Alt-DA.</summary>
    private static void Append<T>(List<T> list, T entry)
    {
        if (list.Count == SafeHeadsMax)
        {
            T[] kept = [.. list.Where(static (_, index) => index % 2 == 0)];
            list.Clear();
            list.AddRange(kept);
        }

        list.Add(entry);
    }

    /// <param name="FirstTime">The <see cref="SourceHeads.Time"/> of its first report. Its batch is not later.</param>
    /// <param name="L1FinalizedTime">Unix time of finalized L1 in that report.</param>
    private sealed record SafeHead(BlockId Block, ulong FirstTime, ulong L1FinalizedTime, Instant FirstSeenAt)
    {
        /// <summary>Unix time of the L1 block at which the source first showed that it had derived the block; or null.</summary>
        public ulong? DerivedAt { get; set; }

        /// <summary>When the source last reported it as safe, but not as finalized.</summary>
        public Instant LastSeenAt { get; set; }
    }
}
