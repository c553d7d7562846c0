using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Driving;

namespace OpSync.Modules.Fleet.Engine;

/// <summary>Detects the stalls of an observed client with a dry run of <see cref="DriverFailover"/>.</summary>
internal sealed class StallDetector(TimeSpan blockTime)
{
    private readonly EngineDriverOptions _standby = new() { BlockTime = blockTime, WasStandby = true };
    private (BlockId Head, string? Progress, Instant Since, DriverFailover Failover)? _current;

    public NodeStall? Latest { get; private set; }

    /// <param name="heads">Null if the poll failed. A takeover would not help then.</param>
    /// <param name="top">The highest block that OpSync could send.</param>
    public void OnPolled(NodeHeads? heads, BlockId? top, Instant now)
    {
        if (heads is null)
        {
            End(now);
            return;
        }

        // op-reth lists sync stages after every start, so only a change of them shows that it is syncing.
        if (heads.Unsafe != _current?.Head || heads.Progress != _current?.Progress) End(now);
        _current ??= (heads.Unsafe, heads.Progress, now, new DriverFailover(_standby));
        (BlockId head, _, Instant since, DriverFailover failover) = _current.Value;
        failover.OnHeads(heads, isBusy: heads.Progress is not null, now);
        if (failover.MayDrive(top ?? head, isReorgedOut: false, now)) Latest = new NodeStall(head.Number, since);
    }

    private void End(Instant now)
    {
        _current = null;
        if (Latest is { EndedAt: null }) Latest = Latest with { EndedAt = now };
    }
}
