using static OpSync.Sync.Fetching.Monotonic;

namespace OpSync.Sync.Peers;

/// <summary>Adapts the response bytes that one execution client or RPC endpoint may have in flight. Not thread-safe.</summary>
/// <remarks>
/// The window is counted in slots of <see cref="SlotBytes"/>. A call takes as many as its expected response, and at least one.
/// <code>
/// response before the target latency    grows by up to the call's slots, so it nearly doubles per round trip
/// response after the target latency     shrinks by up to half of the call's slots
/// timeout, errors or invalid data       halves
/// timeout without any other response    1 slot, because the source may still be working on the abandoned calls
/// mostly unused                         shrinks to twice its use, but not below the initial size
/// </code>
/// The target is the lowest known latency plus <see cref="QueueTime"/>, as in LEDBAT (RFC 6817).
/// </remarks>
/// <param name="start">Initial number of slots, at least 1.</param>
internal sealed class CallWindow(int start, int max)
{
    public const int SlotBytes = 32 << 10;

    /// <summary>
    /// How long a call may queue at the source, which is also the tip's delay there. With less, OpSync's own CPU stalls and the
    /// cold reads of an archive would shrink the window.
    /// </summary>
    private static readonly TimeSpan QueueTime = TimeSpan.FromSeconds(1);

    /// <summary>Failures within this interval count as one, because concurrent calls fail together.</summary>
    private static readonly TimeSpan FailureMerge = TimeSpan.FromSeconds(1);

    /// <summary>Interval over which the use of the window is measured.</summary>
    private static readonly TimeSpan UsePeriod = TimeSpan.FromSeconds(5);

    private TimeSpan _baseLatency = TimeSpan.MaxValue;
    private TimeSpan _minimalSince = TimeSpan.MaxValue;
    private TimeSpan _respondedAt = TimeSpan.MinValue;
    private TimeSpan _mergeUntil = TimeSpan.MinValue;
    private TimeSpan _periodStart;
    private double _peak;   // slots in use, in this period

    /// <summary>The size of the window, at least 1.</summary>
    public double Slots { get; private set; } = Math.Min(start, max);

    public static double SlotsOf(double responseBytes) => Math.Max(1, responseBytes / SlotBytes);

    /// <summary>Returns how many more calls fit. The last may exceed the window, so that a large one never starves.</summary>
    public int CountFree(double used, double slotsPerCall, TimeSpan now)
    {
        TimeSpan period = now - _periodStart;
        if (period >= UsePeriod)
        {
            double recent = period < 2 * UsePeriod ? _peak : used;
            Slots = Math.Min(Slots, Math.Max(start, 2 * recent));
            _periodStart = now;
            _peak = used;
        }

        return (int)Math.Max(0, Math.Ceiling((Slots - used) / slotsPerCall));
    }

    /// <param name="used">Slots in use, including the admitted calls.</param>
    public void OnAdmitted(double used) => _peak = Math.Max(_peak, used);

    /// <summary>Handles the response to calls that took a number of slots.</summary>
    public void OnResponse(double slots, TimeSpan elapsed, TimeSpan now)
    {
        _respondedAt = now;

        // A call that was alone in flight shows the true latency, also if the source has become slower.
        if (elapsed < _baseLatency || now - elapsed >= _minimalSince) _baseLatency = elapsed;
        TimeSpan target = _baseLatency + Max(QueueTime, _baseLatency / 2);
        double gain = Math.Max(-0.5, 1 - (elapsed / target));
        if (gain < 0 || Slots < 2 * _peak) Resize(Slots + (slots * gain), now);
    }

    /// <summary>Handles a response whose latency says nothing about that of other calls.</summary>
    public void OnAlive(TimeSpan now) => _respondedAt = now;

    public void OnTimeout(TimeSpan elapsed, TimeSpan now)
    {
        if (_respondedAt > now - elapsed) Halve(now);
        else Resize(1, now);
    }

    public void Halve(TimeSpan now)
    {
        if (now < _mergeUntil) return;
        _mergeUntil = now + FailureMerge;
        Resize(Slots / 2, now);
    }

    private void Resize(double slots, TimeSpan now)
    {
        Slots = Math.Clamp(slots, 1, max);
        _minimalSince = Slots > 1 ? TimeSpan.MaxValue : Min(_minimalSince, now);
    }
}
