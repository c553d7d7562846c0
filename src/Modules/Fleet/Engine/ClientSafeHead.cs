using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Driving;
using OpSync.Modules.Heads.ForkChoice;
using OpSync.Modules.Heads.SourceReports;

namespace OpSync.Modules.Fleet.Engine;

/// <summary>Applies <see cref="SafeHeadHold"/> to a safe head that another driver has set on one client.</summary>
/// <remarks>That driver, an op-node or the other instance of an HA pair, may be far ahead of this instance's sources.</remarks>
internal sealed class ClientSafeHead
{
    private BlockId? _block;
    private SafeHeadHold? _hold;   // null if fork choice has selected the block, and so applies the rule itself
    private (BlockId Block, SafeHeadHold Hold)? _otherBranch;

    /// <summary>Records the client's safe head and the chain's.</summary>
    public void Observe(BlockId? safe, NodeSyncTarget target, Instant now)
    {
        // Such a target lowers no safe head, and may lack the times that a hold starts from.
        if (target.Safe is null) return;
        if (safe != _block)
        {
            _block = safe;
            _hold = new SafeHeadHold(FindLatestBatchTime(target, now));
        }

        if (safe == target.Safe) _hold = null;
        if (_hold is { Since: null } && target.Safe.Value.Number < safe?.Number) _hold = _hold with { Since = now };
    }

    /// <summary>Records that the client accepted a safe head from this driver.</summary>
    public void OnAccepted(BlockId safe)
    {
        _block = safe;
        _hold = null;
    }

    /// <summary>Records that another driver may have the client. Its sources may still derive what ours have given up.</summary>
    public void OnStandby() => _block = null;

    /// <summary>True if the client keeps its safe head, although the chain's is lower.</summary>
    public bool IsHeld(NodeSyncTarget target, Instant now)
    {
        if (target.IsSafeHeld) return true;
        return _block is { } block && _hold?.IsReleased(block.Number, target.Sources ?? [], now) == false;
    }

    /// <summary>True if the client stays on another branch, because the sources may still derive its safe head.</summary>
    /// <param name="forkPoint">Height of the highest block that the client shares with the chain.</param>
    public bool HoldsBranch(BlockId safe, ulong forkPoint, NodeSyncTarget target, Instant now)
    {
        bool wasSelected = safe == _block && _hold is null;
        if (!target.HasSources || wasSelected || target.Safe?.Number > forkPoint) return false;
        if (_otherBranch?.Block != safe) _otherBranch = (safe, new SafeHeadHold(FindLatestBatchTime(target, now), now));

        // This hold stalls the client, so it ends even if the sources never recover.
        SafeHeadHold hold = _otherBranch.Value.Hold;
        if (now - hold.Since >= ForkChoiceTimeouts.Default.MissingVote) return false;
        return !hold.IsReleased(safe.Number, target.Sources ?? [], now);
    }

    /// <summary>Returns a Unix time that is not before any batch so far. The local clock alone may be behind.</summary>
    private static ulong FindLatestBatchTime(NodeSyncTarget target, Instant now)
    {
        ulong clock = (ulong)Math.Max(0, now.TimeOfDay(target.ClockAdjustment).ToUnixTimeSeconds());
        ulong position = target.Sources?.Max(static s => s.ReadBefore) ?? 0;

        // The other driver may already have the next L1 block.
        return Math.Max(clock, Math.Max(target.HeadTime, position)) + (ulong)SequencingWindows.EthereumBlockSeconds;
    }
}
