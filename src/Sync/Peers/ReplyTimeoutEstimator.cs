namespace OpSync.Sync.Peers;

/// <summary>Estimates a peer's response timeout from its previous response times. Not thread-safe.</summary>
/// <remarks>
/// The time to the first byte is smoothed as in RFC 6298, and the transfer time at the measured throughput is added. Each request
/// has its own stream, so even a response that arrives after its timeout is a valid sample. Responses share the peer's bandwidth
/// and vary widely in size, so each gets at least the slowest recent transfer time. Otherwise a run of large blocks on a slow
/// link would all time out.
/// </remarks>
internal sealed class ReplyTimeoutEstimator
{
    /// <summary>Shortest wait for a first byte (RFC 6298, section 2.4).</summary>
    public static readonly TimeSpan LatencyMin = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Assumed throughput in bytes per second until it is measured. At this speed, 1 MiB fits within op-node's 10 s.
    /// </summary>
    public const double BytesPerSecondUnknown = 128 << 10;

    /// <summary>Lower bound of the deviation's share (RFC 6298, clock granularity).</summary>
    private static readonly TimeSpan DeviationMin = TimeSpan.FromMilliseconds(100);

    /// <summary>Minimum response size for a throughput sample.</summary>
    private const int SpeedSampleMin = 16 << 10;

    /// <summary>Safety factor for the transfer time computed from the size and the measured throughput.</summary>
    private const double SpeedMargin = 2;

    /// <summary>Fraction by which the slowest transfer time decays with each response.</summary>
    private const double BodyDecay = 1.0 / 64;

    /// <summary>
    /// Safety factor for the slowest transfer time: the next response may be larger, or share the link with one more.
    /// </summary>
    private const double BodyMargin = 1.5;

    /// <summary>Doublings after timeouts in a row; more would reach op-node's deadline anyway.</summary>
    private const int BackoffMax = 4;

    private TimeSpan? _smoothed;
    private TimeSpan _deviation;
    private double _bytesPerSecond;
    private TimeSpan _slowestBody;
    private int _backoff;

    /// <summary>Smoothed time to the first byte; null before the first response.</summary>
    public TimeSpan? Smoothed => _smoothed;

    /// <summary>Timeout for the next request.</summary>
    public ReplyTimeout Current
    {
        get
        {
            double speed = (_bytesPerSecond > 0 ? _bytesPerSecond : BytesPerSecondUnknown) / SpeedMargin;
            if (_smoothed is not { } smoothed) return new ReplyTimeout(ReplyTimeout.Max, speed);
            TimeSpan spread = 4 * _deviation;
            TimeSpan latency = smoothed + (spread > DeviationMin ? spread : DeviationMin) + (BodyMargin * _slowestBody);
            if (latency < LatencyMin) latency = LatencyMin;
            return new ReplyTimeout(latency * (1 << _backoff), speed);
        }
    }

    /// <summary>Adds the sample from a response.</summary>
    /// <param name="firstByte">Time to the first byte.</param>
    /// <param name="elapsed">Time to the last byte.</param>
    public void OnResponse(TimeSpan firstByte, TimeSpan elapsed, int bytes)
    {
        _backoff = 0;
        if (_smoothed is { } known)
        {
            _deviation += ((firstByte - known).Duration() - _deviation) / 4;
            _smoothed = known + ((firstByte - known) / 8);
        }
        else
        {
            _smoothed = firstByte;
            _deviation = firstByte / 2;
        }

        TimeSpan body = elapsed - firstByte;
        _slowestBody -= _slowestBody * BodyDecay;
        if (body > _slowestBody) _slowestBody = body;
        double seconds = body.TotalSeconds;
        if (bytes < SpeedSampleMin || seconds <= 0) return;
        double speed = bytes / seconds;
        _bytesPerSecond = _bytesPerSecond > 0 ? _bytesPerSecond + ((speed - _bytesPerSecond) / 8) : speed;
    }

    /// <summary>Increases the backoff after a timeout.</summary>
    public void OnTimeout() => _backoff = Math.Min(_backoff + 1, BackoffMax);
}
