using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Driving;

namespace OpSync.Modules.Fleet.Engine;

/// <summary>
/// Runs one attempt at execution-layer (EL) sync, in which a client is sent only the tip and downloads blocks from its own peers.
/// </summary>
/// <remarks>
/// A client that reports stages may be working, in which case it returns SYNCING to everything. It may also be idle: after some
/// starts, op-reth reports syncing until it has a new head. To distinguish the two, the block after its head is sent as a test
/// while neither stages nor head advance.
/// </remarks>
internal sealed class ElSyncTracker(EngineDriverOptions options, ClientHeads heads, SyncProgress progress)
{
    /// <summary>Retry interval for a client that neither advances nor accepts the next block.</summary>
    public static readonly TimeSpan ResendInterval = TimeSpan.FromSeconds(5);

    public static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(2);

    /// <summary>Grace period near the tip, where sending the blocks is faster than the client finding peers.</summary>
    private static readonly TimeSpan NearGracePeriod = TimeSpan.FromSeconds(10);

    private Phase _phase = Phase.Announcing;
    private Instant _testAt;
    private bool _isTestBlockMissing;

    private enum Phase
    {
        /// <summary>The client needs the tip's payload, and then its forkchoice update.</summary>
        Announcing,

        /// <summary>The client has the target's payload, and needs its forkchoice update.</summary>
        Pushed,

        /// <summary>The client has its target, which stays until the next poll.</summary>
        Waiting,

        /// <summary>The client has its target, which a newer tip replaces.</summary>
        Polled,
    }

    /// <summary>The last tip that the client was sent; null before the first one, and after a failure.</summary>
    public BlockId? Target { get; private set; }

    /// <summary>True if the last payload or forkchoice update was a test.</summary>
    public bool IsTesting { get; private set; }

    /// <summary>True if the client reports no stages, and its head has stalled past the timeout or needs a backfill.</summary>
    public bool IsStuck(Instant now) => !progress.HasStages
        && progress.StalledFor(now) >= (_isTestBlockMissing ? NearGracePeriod : EngineDriverOptions.StuckAfter);

    /// <summary>Returns the next payload or forkchoice update; null to wait for the next poll.</summary>
    public NodeStep? Next(BlockId top, Instant now)
    {
        BlockId head = heads.Known!.Unsafe;
        IsTesting = IsTestDue(head, top, now);
        if (IsTesting) return Test(head, top, now);

        // If a payload takes longer than the block time, there is always a newer tip, and the client would never get a target.
        if (_phase == Phase.Pushed && Target is { } pushed && pushed.Number < top.Number)
        {
            return new NodeStep.ProposeForkchoice(pushed);
        }

        if (_phase != Phase.Waiting && Target != top)
        {
            Target = top;
            _phase = Phase.Pushed;
            return new NodeStep.Push(top.Number, top.Number, Parent: null);
        }

        return _phase is Phase.Announcing or Phase.Pushed ? new NodeStep.ProposeForkchoice(top) : null;
    }

    /// <summary>Records a poll, before <see cref="SyncProgress"/> does.</summary>
    public void OnHeads(NodeHeads polled, Instant now)
    {
        // The stall timer starts when a target is sent.
        if (Target is null) progress.Restart(now);

        // The client ignores forkchoice updates while it runs its stages.
        bool haveStagesEnded = progress.HasStages && polled.Progress is null;
        if (haveStagesEnded || polled.Unsafe == Target) _phase = Phase.Announcing;
        else if (_phase == Phase.Waiting) _phase = Phase.Polled;
    }

    /// <summary>Records that the block after the client's head is not stored.</summary>
    public void OnTestBlockMissing() => _isTestBlockMissing = true;

    /// <summary>Records that the client received its target and is syncing to it.</summary>
    public void OnForkchoiceUpdated() => _phase = Phase.Waiting;

    /// <summary>Clears the target after a failed call or a reorg, so that a new one is sent.</summary>
    public void OnFailed() => Target = null;

    private bool IsTestDue(BlockId head, BlockId top, Instant now)
    {
        bool hasTestBlock = head.Number < top.Number || heads.IsReorgedOut;
        bool isNear = top.Number <= head.Number + options.SelfSyncMin;
        TimeSpan gracePeriod = isNear ? NearGracePeriod : EngineDriverOptions.StuckAfter;
        return hasTestBlock && now >= _testAt && progress.StalledFor(now) >= gracePeriod;
    }

    private NodeStep Test(BlockId head, BlockId top, Instant now)
    {
        _testAt = now + ResendInterval;
        bool usesOwnHead = _isTestBlockMissing && heads.Traits.ConfirmsOwnHeadIfIdle && !heads.IsReorgedOut;
        if (usesOwnHead) return new NodeStep.ProposeForkchoice(head);

        // After a reorg to a shorter branch, the test block does not link to the client's head, which ends EL sync.
        ulong next = Math.Min(head.Number + 1, top.Number);
        return new NodeStep.Push(next, next, head.Hash);
    }
}
