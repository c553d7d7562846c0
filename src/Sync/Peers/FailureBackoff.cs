namespace OpSync.Sync.Peers;

/// <summary>A circuit breaker by height: backs off the heights that one data source keeps failing to serve.</summary>
/// <remarks>
/// Failures with no served height between them form a run. Once a run is backed off, it admits one probe per delay, and a
/// response at any of its heights ends it. Heights outside the runs are not affected, so a provider that fails only for old
/// blocks still serves the tip.
/// <code>
/// height     ──────────────────────────────────────────►
/// responses  ++              xxxxxxx  +++++++   x  ++++       x: failed   +: served
/// backed off   |--- guess ---|- run -|                        the single failure is retried as usual
/// </code>
/// Ranges fetch downward, so the heights below a run are assumed to fail too, down to the highest one that was served.
/// Not thread-safe.
/// </remarks>
/// <typeparam name="TError">Describes a failure.</typeparam>
public sealed class FailureBackoff<TError>
{
    /// <summary>Maximum number of runs. Beyond it, the least important one is dropped.</summary>
    private const int RunsMax = 16;

    /// <summary>Minimum number of failures of a persistent run.</summary>
    private const int FailuresMin = 4;

    /// <summary>This many errors start the backoff immediately, because a range sends many requests a second.</summary>
    private const int BurstFailures = 32;

    /// <summary>The guess below a run is this many times as wide as the run.</summary>
    private const ulong GuessFactor = 8;

    /// <summary>A persistent run extends upward by at most this many heights, so that it does not reach a distant tip.</summary>
    private const ulong UpwardReach = 64;

    /// <summary>Errors are persistent after this time.</summary>
    private static readonly TimeSpan ErrorGracePeriod = TimeSpan.FromSeconds(2);

    /// <summary>Signs of overload are persistent after this time. Until then, the rate controllers handle them.</summary>
    private static readonly TimeSpan OverloadGracePeriod = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan DelayMin = TimeSpan.FromMilliseconds(500);

    /// <summary>Maximum delay between probes, which bounds the time to recover.</summary>
    private static readonly TimeSpan DelayMax = TimeSpan.FromSeconds(10);

    /// <summary>A run without a failure for this long is dropped, because nothing requests its heights.</summary>
    private static readonly TimeSpan Expiry = TimeSpan.FromMinutes(1);

    private readonly List<Run> _runs = [];

    /// <summary>Records a failed request.</summary>
    /// <param name="mayBeOverload">True if a lower request rate may end the failure, as with a rate limit or a timeout.</param>
    public void OnFailure(ulong height, TError error, bool mayBeOverload, TimeSpan now)
    {
        Expire(now);
        Run run = _runs.Find(r => r.Contains(height)) ?? _runs.Find(r => r.MayExtendTo(height)) ?? Add(height, error, now);
        if (!run.IsBackedOff) run.ProbeAt = now + DelayMin;
        run.Low = Math.Min(run.Low, height);
        run.High = Math.Max(run.High, height);
        run.Failures++;
        run.LastAt = now;
        run.Error = error;
        run.MayBeOverload = mayBeOverload;
    }

    /// <summary>Records a regular response: the data, or "not found".</summary>
    public void OnResponse(ulong height, TimeSpan now)
    {
        _runs.RemoveAll(r => r.Contains(height));
        foreach (Run run in _runs)
        {
            // A probe below the run has succeeded, so the cause may have ended.
            if (run.Covers(height)) run.ProbeAt = run.FleetProbeAt = now;
            if (height < run.Low) run.Floor = Math.Max(run.Floor, height + 1);
            else run.Ceiling = Math.Min(run.Ceiling, height - 1);
        }
    }

    /// <summary>Returns true if requests for a height are limited to probes.</summary>
    public bool IsBackedOff(ulong height, TimeSpan now) => FindBackedOff(height, now) is not null;

    /// <summary>Admits a request, as a probe if its height is backed off.</summary>
    /// <param name="isForFleet">True for a gap of the fleet, which has its own probes so that no caller takes them.</param>
    /// <returns>Null if the request may be sent; otherwise the latest error and the time until the next probe.</returns>
    public (TError Error, TimeSpan RetryAfter)? Admit(ulong height, TimeSpan now, bool isForFleet = false)
    {
        if (FindBackedOff(height, now) is not { } run) return null;
        TimeSpan probeAt = isForFleet ? run.FleetProbeAt : run.ProbeAt;
        if (now < probeAt) return (run.Error, probeAt - now);

        // Half of the run's age makes the delays grow exponentially.
        TimeSpan delay = TimeSpan.FromTicks(Math.Clamp((now - run.FirstAt).Ticks / 2, DelayMin.Ticks, DelayMax.Ticks));
        if (isForFleet) run.FleetProbeAt = now + delay;
        else run.ProbeAt = now + delay;
        return null;
    }

    /// <summary>Summarizes the persistent runs, with the error and the duration of the longest; null if there are none.</summary>
    public (BlockRange Heights, TError Error, TimeSpan Duration)? Summarize(TimeSpan now)
    {
        Expire(now);
        List<Run> persistent = _runs.FindAll(static r => r.IsPersistent);
        if (persistent.MaxBy(static r => r.Duration) is not { } longest) return null;
        BlockRange heights = new(persistent.Min(static r => r.Low), persistent.Max(static r => r.High));
        return (heights, longest.Error, longest.Duration);
    }

    private Run? FindBackedOff(ulong height, TimeSpan now)
    {
        Expire(now);
        return _runs.Find(r => r.IsBackedOff && r.Covers(height));
    }

    private void Expire(TimeSpan now) => _runs.RemoveAll(r => now - r.LastAt >= Expiry);

    private Run Add(ulong height, TError error, TimeSpan now)
    {
        if (_runs.Count == RunsMax) _runs.Remove(_runs.MinBy(static r => (r.IsBackedOff, r.LastAt))!);
        Run run = new() { Low = height, High = height, FirstAt = now, LastAt = now, Error = error };
        _runs.Add(run);
        return run;
    }

    private sealed class Run
    {
        public required ulong Low { get; set; }

        public required ulong High { get; set; }

        /// <summary>The height above the nearest served one below the run.</summary>
        public ulong Floor { get; set; }

        /// <summary>The height below the nearest served one above the run.</summary>
        public ulong Ceiling { get; set; } = ulong.MaxValue;

        public required TimeSpan FirstAt { get; init; }

        public required TimeSpan LastAt { get; set; }

        public required TError Error { get; set; }

        public bool MayBeOverload { get; set; }

        public long Failures { get; set; }

        public TimeSpan ProbeAt { get; set; }

        public TimeSpan FleetProbeAt { get; set; }

        public TimeSpan Duration => LastAt - FirstAt;

        public bool IsPersistent =>
            Failures >= FailuresMin && Duration >= (MayBeOverload ? OverloadGracePeriod : ErrorGracePeriod);

        public bool IsBackedOff => IsPersistent || (!MayBeOverload && Failures >= BurstFailures);

        public bool Contains(ulong height) => height >= Low && height <= High;

        /// <summary>True for the run's heights and the guess below them.</summary>
        public bool Covers(ulong height) =>
            height >= Floor && height <= High && (height >= Low || (Low - height) / GuessFactor <= High - Low);

        public bool MayExtendTo(ulong height)
        {
            if (height < Floor || height > Ceiling) return false;
            return !IsPersistent || Covers(height) || (height > High && height - High <= UpwardReach);
        }
    }
}
