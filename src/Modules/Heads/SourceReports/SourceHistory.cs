using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Modules.Heads.ForkChoice;

namespace OpSync.Modules.Heads.SourceReports;

/// <summary>The recent reports and the health of one trusted source. Several nodes may respond behind its URL.</summary>
/// <param name="inference">The state from before a reload or a move, or null.</param>
internal sealed class SourceHistory(Instant start, InferenceState? inference = null)
{
    private const int ReportsMax = 64;

    private static readonly ForkChoiceTimeouts Timeouts = ForkChoiceTimeouts.Default;

    private readonly List<(SourceHeads Heads, Instant At)> _reports = [];
    private readonly List<(ulong Height, Instant Since)> _missed = [];   // safe heights of others that it has not reached
    private readonly SourceClaimTracker _claims = inference is null ? new() : SourceClaimTracker.Restore(inference, start);
    private readonly DerivationProgress _derivation = new();
    private Instant _movedAt = start;
    private Instant _followedL1At = start;
    private bool _isWrongChain;

    /// <summary>Sources of the same group share one vote.</summary>
    public string Group { get; set; } = "";

    /// <summary>True once a poll has succeeded or failed.</summary>
    public bool IsPolled { get; private set; }

    /// <summary>The latest report, however old; null if there is none.</summary>
    public SourceHeads? Latest => _reports is [.., var (heads, _)] ? heads : null;

    /// <summary>When it last reported a safe head; before the first one, the start time.</summary>
    public Instant LastSafeAt { get; private set; } = start;

    /// <inheritdoc cref="DerivationProgress.IsStalled"/>
    public bool IsDerivationStalled => _derivation.IsStalled;

    /// <inheritdoc cref="DerivationProgress.MayBeStalled"/>
    public bool MayBeStalled => _derivation.MayBeStalled;

    /// <summary>Records a response; null if the poll failed.</summary>
    /// <returns>True if it reports anything new.</returns>
    public bool Add(SourceHeads? heads, ChainSpec chain, Instant now)
    {
        IsPolled = true;
        if (heads is null) return false;
        _isWrongChain = !heads.FitsTimestampsOf(chain);
        if (_isWrongChain) return false;
        SourceHeads last = Latest ?? new SourceHeads(null, null, null);
        bool hasFollowedL1 = last.Safe != heads.Safe || last.L1 != heads.L1;
        bool hasMoved = hasFollowedL1 || last.Unsafe != heads.Unsafe;
        if (hasFollowedL1) _followedL1At = now;
        if (hasMoved) _movedAt = now;
        _derivation.OnReport(heads, now);
        heads = WithEarlierFinalized(_claims.Annotate(heads, chain, now), last);

        // Repeated execution-layer syncs look like steady advances, but each begins ahead of L1, perhaps during an outage.
        // A source that reports a safe head above its finalized one is no mock, and a light op-node does so with each mark.
        bool mayBeElSynced = heads.IsFinalizedAheadOfL1(chain) || now - LastSafeAt >= Timeouts.ReportLifetime
            || last.Safe?.Id.Number > last.Finalized?.Id.Number;
        if (mayBeElSynced) heads = heads with { EarlierFinalized = (heads.EarlierFinalized.Last, null) };
        if (heads.Safe is not null) LastSafeAt = now;

        // Fork choice, which tracks the lag, does not run while the store is unavailable.
        _missed.RemoveAll(m => m.Height <= heads.Safe?.Id.Number);
        _reports.RemoveAll(r => now - r.At >= Timeouts.ReportLifetime || Supersedes(heads, r.Heads));
        if (_reports.Count == ReportsMax) _reports.RemoveAt(0);
        _reports.Add((heads, now));
        return hasMoved;
    }

    public InferenceState SaveInference() => _claims.Save();

    /// <summary>Returns the reports that still count, oldest first.</summary>
    public SourceHeads[] RecentAt(Instant now) =>
        [.. _reports.Where(r => now - r.At < Timeouts.ReportLifetime).Select(static r => r.Heads)];

    /// <summary>Records the highest safe head of the other sources until this one reaches it.</summary>
    public void TrackLag(ulong own, ulong highest, Instant now)
    {
        _missed.RemoveAll(m => m.Height <= own);
        if (own >= highest) _missed.Clear();
        else if (_missed.Count < ReportsMax && !_missed.Exists(m => m.Height == highest)) _missed.Add((highest, now));
    }

    public SourceHealth HealthAt(Instant now, Instant chainAdvancedAt)
    {
        if (_isWrongChain) return SourceHealth.WrongChain;
        if (_reports is not [.., var (last, at)] || now - at >= Timeouts.ReportLifetime) return SourceHealth.Unresponsive;

        // A source that has lost L1 may still receive new blocks.
        Instant progress = last.L1 > 0 ? _followedL1At : _movedAt;
        if (now - progress >= Timeouts.ReportLifetime && chainAdvancedAt - progress >= Timeouts.ReportLifetime / 2)
            return SourceHealth.Stopped;
        return _missed is [var (_, since), ..] && now - since >= Timeouts.SourceLag ? SourceHealth.Lagging : SourceHealth.Healthy;
    }

    /// <summary>With frequent polls, most reports only add a child block, so the list stays short.</summary>
    private static bool Supersedes(SourceHeads newer, SourceHeads older) => newer.Safe == older.Safe
        && newer.Finalized == older.Finalized && (newer.Tip == older.Tip || newer.Unsafe?.ParentHash == older.Tip?.Hash);

    private static SourceHeads WithEarlierFinalized(SourceHeads heads, SourceHeads last)
    {
        if (heads.Finalized is not { Id: var current } || last.Finalized is not { Id: BlockId previous }) return heads;
        if (current == previous) return heads with { EarlierFinalized = last.EarlierFinalized };
        return current.Number > previous.Number
            ? heads with { EarlierFinalized = (previous, last.EarlierFinalized.Last) } : heads;
    }
}
