namespace OpSync.Sync.Fetching;

/// <summary>
/// Models a peer's response time as <c>latency + bytes * time per byte</c>. Both terms are learned from responses of all sizes,
/// so that peers that served small blocks can be compared with peers that served large ones.
/// </summary>
/// <remarks>
/// Uses normalized least mean squares (Widrow and Hoff, 1960). The prediction error corrects both terms: mostly the latency for a
/// small response, and mostly the time per byte for a large one.
/// </remarks>
internal struct ResponseTimeModel
{
    /// <summary>The learning rate.</summary>
    private const double Step = 1.0 / 8;

    /// <summary>
    /// Caps the error of one sample at this multiple of the expected time, because a fast peer may have a single slow response.
    /// </summary>
    private const double OutlierFactorMax = 4;

    /// <summary>Response size in bytes at which both terms are corrected equally.</summary>
    private const double Scale = 64 << 10;

    /// <summary>Initial seconds per byte, used until a large response arrives: a bandwidth of 8 MB/s.</summary>
    private const double PerByteFirst = 1 / 8e6;

    /// <summary>Lower bound for times, in seconds.</summary>
    private const double Least = 0.001;

    private double _latency;
    private double _perScale;
    private bool _knowsLarge;

    /// <summary>True once there is a sample.</summary>
    public readonly bool IsKnown => _perScale > 0;

    /// <summary>Returns the expected response time for a size.</summary>
    public readonly TimeSpan For(long bytes) => TimeSpan.FromSeconds(Seconds(bytes / Scale));

    /// <summary>Returns the ratio of the response time for this size to that of an empty response; at least 1.</summary>
    public readonly double Weight(int bytes) =>
        1 + (bytes / Scale * (IsKnown ? Math.Min(1, _perScale / Math.Max(_latency, Least)) : 1));

    /// <summary>Adds a response time sample.</summary>
    /// <param name="taken">Time from the request to the end of the response.</param>
    public void AddSample(long bytes, TimeSpan taken)
    {
        double size = bytes / Scale;
        double seconds = taken.TotalSeconds;
        if (!IsKnown)
        {
            _perScale = PerByteFirst * Scale;
            _latency = Math.Max(seconds / 2, seconds - (size * _perScale));
        }

        if (!_knowsLarge && size >= 1)
        {
            _knowsLarge = true;
            if (seconds > Seconds(size)) _perScale = (seconds - _latency) / size;
            return;
        }

        double usual = Seconds(size);
        double step = Step * Math.Min(seconds - usual, Math.Max(usual, Least) * OutlierFactorMax) / (1 + (size * size));
        _latency = Math.Max(0, _latency + step);
        _perScale = Math.Max(double.Epsilon, _perScale + (step * size));
    }

    private readonly double Seconds(double size) => _latency + (size * _perScale);
}
