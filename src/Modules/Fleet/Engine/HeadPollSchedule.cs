using OpSync.Modules.Fleet.Driving;

namespace OpSync.Modules.Fleet.Engine;

/// <summary>Decides when an execution client's heads are polled.</summary>
internal sealed class HeadPollSchedule(EngineDriverOptions options, DriverFailover failover)
{
    /// <summary>A block is overdue if it is this much later than the block time.</summary>
    private static readonly TimeSpan OverdueAfter = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan OverdueInterval = TimeSpan.FromSeconds(1);

    private Instant _polledAt;
    private Instant _deliveredAt;
    private bool _isRequired;

    /// <summary>True if a poll must precede any other call.</summary>
    public bool IsRequired(DriverState state, Instant now) =>
        _isRequired || (failover.IsContactStale(now) && state is not DriverState.Reorging);

    /// <summary>Makes a poll the next call.</summary>
    public void Require() => _isRequired = true;

    public void OnPolled(Instant now)
    {
        _polledAt = now;
        _isRequired = false;
    }

    public void OnDelivered(Instant now) => _deliveredAt = now;

    /// <summary>Returns the time until the periodic poll of a driven client that receives no block.</summary>
    /// <remarks>
    /// While a block is overdue, only polls show health checks that the client has died, or that another driver advances it.
    /// </remarks>
    public TimeSpan Remaining(Instant now)
    {
        TimeSpan regular = failover.PollInterval + failover.PollDeferral - (now - _polledAt);
        if (options.Tip is null) return regular;
        TimeSpan untilOverdue = options.BlockTime + OverdueAfter - (now - _deliveredAt);
        TimeSpan untilNext = OverdueInterval - (now - _polledAt);
        TimeSpan early = untilOverdue > untilNext ? untilOverdue : untilNext;
        return early < regular ? early : regular;
    }

    /// <summary>True if the periodic poll of a driven client is due. See <see cref="DriverFailover.PollDeferral"/>.</summary>
    public bool IsDue(DriverState.Delivering state, Instant now)
    {
        if (state.Blocks.SinceForkchoice == 0) return Remaining(now) <= TimeSpan.Zero;
        return state is DriverState.Following && HasElapsed(failover.PollInterval, now) && failover.PollDeferral > TimeSpan.Zero;
    }

    /// <summary>True if the interval has elapsed since the last poll.</summary>
    public bool HasElapsed(TimeSpan interval, Instant now) => now - _polledAt >= interval;

    /// <summary>Returns a poll if the interval has elapsed since the last one; otherwise a wait for the rest of it.</summary>
    public NodeStep PollEvery(TimeSpan interval, bool wakesOnUpdate, Instant now)
    {
        TimeSpan remaining = interval - (now - _polledAt);
        return remaining > TimeSpan.Zero ? new NodeStep.Wait(remaining, wakesOnUpdate) : new NodeStep.GetHeads();
    }
}
