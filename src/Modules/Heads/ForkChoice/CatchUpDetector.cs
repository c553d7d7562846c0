namespace OpSync.Modules.Heads.ForkChoice;

/// <summary>Distinguishes a chain that has no newer blocks from one whose blocks arrive slowly.</summary>
/// <remarks>
/// Heights claimed by peers are ignored; only the timestamps of verified blocks and our clock are used. With
/// <c>gap</c>, the mean time between the latest blocks, <c>age</c>, the age of the newest, and <c>silence</c>, the time since it
/// came:
/// <code>
/// fewer than 3 gaps known   caught up if silence >= floor
/// age > far                 caught up if silence >= max(floor, age / 100)
/// otherwise                 caught up if silence >= 0.6 gap + age / far * (floor - 0.6 gap)
/// </code>
/// Far behind is 100 gaps, and 200 s at least: 100 blocks of a fast chain are soon made.
/// A peer that serves blocks no faster than they are produced therefore cannot delay the result indefinitely.
/// </remarks>
/// <param name="floor">The longest silence that can occur by chance.</param>
internal sealed class CatchUpDetector(TimeSpan floor)
{
    private const int GapsKept = 10;
    private const int GapsMin = 3;
    private const double FarBehind = 100;
    private const double FarBehindSeconds = 200;
    private const double IntervalShare = 0.6;

    private readonly Queue<double> _gaps = new();   // seconds
    private DateTimeOffset? _newest;
    private DateTimeOffset _receivedAt = DateTimeOffset.MinValue;

    /// <summary>Records a verified block that is newer than all previous ones.</summary>
    /// <param name="time">The block's own time.</param>
    /// <param name="blocks">How many blocks it is above the one before.</param>
    public void OnBlock(DateTimeOffset time, ulong blocks, DateTimeOffset now)
    {
        if (_newest is { } before && time <= before) return;
        if (_newest is { } last && blocks > 0)
        {
            if (_gaps.Count == GapsKept) _gaps.Dequeue();
            _gaps.Enqueue((time - last).TotalSeconds / blocks);
        }

        _newest = time;
        _receivedAt = now;
    }

    /// <summary>Restarts the silence, because more blocks are expected.</summary>
    public void Begin(DateTimeOffset now) => _receivedAt = now;

    /// <summary>True if the silence shows that there are no newer blocks.</summary>
    public bool IsCaughtUp(DateTimeOffset now)
    {
        if (_newest is not { } newest) return false;
        if (_receivedAt > now) _receivedAt = now;   // the local clock moved backward
        double silence = (now - _receivedAt).TotalSeconds;
        double age = (now - newest).TotalSeconds;
        double least = floor.TotalSeconds;
        if (_gaps.Count < GapsMin) return silence >= least;
        double gap = _gaps.Average();
        double far = Math.Max(FarBehind * gap, FarBehindSeconds);
        if (age > far) return silence >= Math.Max(least, age / FarBehind);
        double share = Math.Clamp(age / far, 0, 1);
        return silence >= (IntervalShare * gap) + (share * (least - (IntervalShare * gap)));
    }
}
