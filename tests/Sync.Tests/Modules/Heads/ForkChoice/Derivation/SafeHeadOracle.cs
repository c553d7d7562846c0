using OpSync.Modules.Heads.ForkChoice;

namespace OpSync.Sync.Tests.Modules.Heads.ForkChoice.Derivation;

/// <summary>Checks G3 against the true chain: a replica's safe head falls only after a reorg, or if a source was wrong.</summary>
internal sealed class SafeHeadOracle(Rollup rollup, List<DerivingSource> sources)
{
    private static readonly ForkChoiceTimeouts Timeouts = ForkChoiceTimeouts.Default;

    private RollupBlock _tip = rollup.Tip;
    private L1Block _l1Head = rollup.L1[0];
    private RollupBlock _safe = rollup.Tip;
    private int _safeSince;
    private bool _wasBatched;
    private int _excusedUntil = -1;   // the highest block that was built before the last reorg or wrong report

    /// <summary>Records the reorgs and the wrong sources of a slot.</summary>
    public void OnSlot()
    {
        bool hasReorged = !rollup.Tip.Contains(_tip) || rollup.L1[_l1Head.Number] != _l1Head;
        if (hasReorged || sources.Exists(s => Array.Exists(s.Nodes, IsWrong)))
            _excusedUntil = rollup.Slot + rollup.SlotsIn(Timeouts.ReportLifetime) + 1;
        _tip = rollup.Tip;
        _l1Head = rollup.L1[^1];
    }

    /// <summary>Records the replica's safe head.</summary>
    /// <returns>False if it has fallen without a reason.</returns>
    public bool Accept(RollupBlock safe)
    {
        if (safe == _safe) return true;
        bool isAllowed = safe.Number >= _safe.Number || MayFall();
        _safe = safe;
        _safeSince = rollup.Slot;
        _wasBatched = rollup.Reference.Safe.Contains(safe);
        return isAllowed;
    }

    private bool MayFall()
    {
        if (!_wasBatched || _safe.Number <= _excusedUntil) return true;

        // The documented limit for sources that do not show how far they have derived.
        return rollup.Slot - _safeSince >= rollup.SlotsIn(Timeouts.SafeHeadHold) && sources.Exists(HidesDerivation);
    }

    private static bool HidesDerivation(DerivingSource source) =>
        source.IsExecutionClient || Array.Exists(source.Nodes, n => n.SkipsParentCheck || (n.IsLight && !source.ServesConfig));

    /// <summary>A node that is late, down or restarting is not wrong.</summary>
    private bool IsWrong(DerivingNode node) => node.Executed.Diverges(rollup.Tip) || node.Unsafe.Diverges(rollup.Tip)
        || node.Safe.Diverges(rollup.Reference.Safe) || node.MissedL1Block <= rollup.Slot;
}
