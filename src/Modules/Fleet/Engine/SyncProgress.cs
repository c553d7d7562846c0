using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Driving;

namespace OpSync.Modules.Fleet.Engine;

/// <summary>Tracks how long an execution client's head and sync stages have not moved.</summary>
/// <remarks>A client can run its stages in any state of the driver, for example after a restart.</remarks>
internal sealed class SyncProgress
{
    /// <summary>How long a stage may stall before the status warns.</summary>
    private static readonly TimeSpan StageMax = TimeSpan.FromMinutes(15);

    private (BlockId Head, string? Stages) _seen;
    private Instant? _movedAt;   // null after a failed call, until the next poll

    /// <summary>True if the last poll returned sync stages.</summary>
    public bool HasStages => _seen.Stages is not null;

    public TimeSpan StalledFor(Instant now) => now - (_movedAt ?? now);

    public void OnHeads(NodeHeads heads, Instant now)
    {
        if (_movedAt is null || _seen != (heads.Unsafe, heads.Progress)) _movedAt = now;
        _seen = (heads.Unsafe, heads.Progress);
    }

    /// <summary>Restarts the stall timer.</summary>
    public void Restart(Instant now) => _movedAt = now;

    /// <summary>Restarts the stall timer at the next poll.</summary>
    public void OnFailed() => _movedAt = null;

    /// <summary>Returns the status text of a client that is syncing.</summary>
    /// <param name="isElSync">True if OpSync has given it a target to sync to.</param>
    public string Describe(bool isElSync, Instant now)
    {
        TimeSpan stalledFor = StalledFor(now);
        string what = isElSync ? "The client is syncing from its own peers (execution-layer sync)."
            : "The client reports that it is syncing and accepts no blocks yet. OpSync retries every few seconds.";
        string warning = HasStages && stalledFor >= StageMax
            ? $" Its sync stages have not moved for {stalledFor.TotalMinutes:F0} minutes. Check its log and its peers."
            : "";
        return what + warning;
    }
}
