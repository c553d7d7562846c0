namespace OpSync.Sync.Fetching;

/// <summary>How long an answer of a peer takes: <c>latency + bytes * time per byte</c>. Both are learned from answers of all
/// sizes, so that a peer that was asked for small blocks can be compared with one that was asked for large ones.</summary>
/// <remarks>Normalised least mean squares (Widrow and Hoff, 1960): the error of a prediction corrects both parts, the latency
/// more if the answer was small, the time per byte more if it was large.</remarks>
internal struct ResponseTimeModel
{
    /// <summary>How far one answer moves what is expected of the next.</summary>
    private const double Step = 1.0 / 8;

    /// <summary>An answer counts as at most this many times slower than usual: a single one may be slow although its peer is
    /// not.</summary>
    private const double OutlierFactorMax = 4;

    /// <summary>An answer of this size corrects both parts alike, bytes.</summary>
    private const double Scale = 64 << 10;

    /// <summary>Assumed until a large answer comes, seconds per byte: a line of 8 MB/s.</summary>
    private const double PerByteFirst = 1 / 8e6;

    /// <summary>Shorter times count as this, seconds.</summary>
    private const double Least = 0.001;

    private double _latency;
    private double _perScale;
    private bool _knowsLarge;

    /// <summary>True once there was an answer.</summary>
    public readonly bool IsKnown => _perScale > 0;

    /// <summary>What an answer will take.</summary>
    public readonly TimeSpan For(long bytes) => TimeSpan.FromSeconds(Seconds(bytes / Scale));

    /// <summary>How much longer an answer of this size takes than an empty one; 1 or more.</summary>
    public readonly double Weight(int bytes) => 1 + (bytes / Scale * (IsKnown ? Math.Min(1, _perScale / Math.Max(_latency, Least)) : 1));

    /// <summary>An answer took so long.</summary>
    /// <param name="taken">From asking to its end.</param>
    public void AddSample(long bytes, TimeSpan taken)
    {
        double size = bytes / Scale, seconds = taken.TotalSeconds;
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
