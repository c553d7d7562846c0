using OpSync.Codec.Primitives;

namespace OpSync.Sync.Nodes.Pair;

/// <summary>Detects that the other instance of the HA pair sends a client new blocks, but no safe head.</summary>
/// <remarks>
/// That happens if it has lost its source or its store. The finalized head is no such evidence, because a finality safeguard
/// may hold it.
/// </remarks>
internal sealed class SafeHeadStallDetector
{
    /// <summary>A working instance sends its safe head within this time.</summary>
    private static readonly TimeSpan Threshold = TimeSpan.FromSeconds(30);

    private (ulong Safe, Instant Since)? _stall;
    private BlockId? _attempted;

    public bool IsStalled(Instant now) => now - _stall?.Since >= Threshold;

    /// <summary>Records the safe head of a client that only the other instance drives.</summary>
    public void OnStandby(NodeHeads client, NodeSyncTarget target, Instant now)
    {
        ulong safe = client.Safe?.Number ?? 0;
        bool canRaise = client.AreTagsKnown && target.Safe?.Number > safe && !target.IsSafeHeld && target.Safe != _attempted;
        if (!canRaise) _stall = null;
        else if (_stall?.Safe != safe) _stall = (safe, now);
    }

    /// <summary>Records the safe head of this instance while only it drives.</summary>
    /// <remarks>Otherwise, the instances would take a client that ignores this head from each other indefinitely.</remarks>
    public void OnDriving(NodeSyncTarget target)
    {
        _attempted = target.Safe;
        Reset();
    }

    public void Reset() => _stall = null;
}
