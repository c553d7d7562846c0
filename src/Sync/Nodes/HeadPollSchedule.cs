namespace OpSync.Sync.Nodes;

/// <summary>Decides when an execution client's heads are polled.</summary>
internal sealed class HeadPollSchedule(DriverFailover failover, PayloadDeliveryCursor blocks)
{
    private Instant _polledAt;
    private bool _isRequired;

    /// <summary>True if a poll must precede any other call.</summary>
    public bool IsRequired(Instant now) => _isRequired || (failover.IsContactStale(now) && !blocks.IsReorging);

    /// <summary>Makes a poll the next call.</summary>
    public void Require() => _isRequired = true;

    public void OnPolled(Instant now)
    {
        _polledAt = now;
        _isRequired = false;
    }

    /// <summary>Returns the time until the periodic poll of a driven client that receives no block.</summary>
    public TimeSpan Remaining(Instant now) => failover.PollInterval + failover.PollDeferral - (now - _polledAt);

    /// <summary>True if the periodic poll of a driven client is due. See <see cref="DriverFailover.PollDeferral"/>.</summary>
    public bool IsDue(Instant now)
    {
        if (blocks.SinceForkchoice == 0) return Remaining(now) <= TimeSpan.Zero;
        return now - _polledAt >= failover.PollInterval && failover.PollDeferral > TimeSpan.Zero && !blocks.IsReorging;
    }

    /// <summary>Returns a poll if the interval has elapsed since the last one; otherwise a wait for the rest of it.</summary>
    public NodeStep PollEvery(TimeSpan interval, bool wakesOnUpdate, Instant now)
    {
        TimeSpan remaining = interval - (now - _polledAt);
        return remaining > TimeSpan.Zero ? new NodeStep.Wait(remaining, wakesOnUpdate) : new NodeStep.GetHeads();
    }
}
