using System.Runtime.CompilerServices;

namespace OpSync.Sync.Fetching;

/// <summary>
/// Smoothed rate of blocks and bytes, with its spread. This is a value type: advancing a copy does not affect the original.
/// </summary>
/// <remarks>
/// An exponential moving average with one sample per second and a weight of 1/8. The first few samples weigh more, as in a simple
/// average.
/// </remarks>
internal struct RateMeter
{
    /// <summary>Minimum number of samples for a meaningful rate.</summary>
    public const int ReadingsMin = 3;

    /// <summary>Number of samples in <see cref="Recent"/>.</summary>
    public const int RecentReadings = 3;

    private const double Weight = 1.0 / 8;

    /// <summary>After this many idle seconds, the rate is reset to zero.</summary>
    private const int EmptyMax = 64;

    private static readonly TimeSpan Reading = TimeSpan.FromSeconds(1);

    private TimeSpan? _end;
    private long _blocks;
    private long _bytes;
    private int _readings;
    private double _variance;
    private InlineArray3<(long Blocks, long Bytes)> _recent;

    /// <summary>Blocks per second.</summary>
    public double Blocks { get; private set; }

    /// <summary>Bytes per second.</summary>
    public double Bytes { get; private set; }

    /// <summary>Mean rates of the last samples. Unlike the smoothed ones, they reach zero soon after the last block.</summary>
    public readonly (double Blocks, double Bytes) Recent
    {
        get
        {
            double blocks = 0;
            double bytes = 0;
            foreach ((long Blocks, long Bytes) reading in _recent)
            {
                blocks += reading.Blocks;
                bytes += reading.Bytes;
            }

            int seconds = Math.Clamp(_readings, 1, RecentReadings);
            return (blocks / seconds, bytes / seconds);
        }
    }

    /// <summary>True once there are enough readings.</summary>
    public readonly bool IsKnown => _readings >= ReadingsMin;

    /// <summary>
    /// Two standard errors of <see cref="Blocks"/>: the true rate is within this distance as long as conditions do not change.
    /// </summary>
    public readonly double BlocksSpread
    {
        get
        {
            double weight = Math.Max(Weight, 1.0 / Math.Max(1, _readings));
            return 2 * Math.Sqrt(_variance * weight / (2 - weight));
        }
    }

    public void Add(TimeSpan now, long blocks, long bytes)
    {
        Advance(now);
        _blocks += blocks;
        _bytes += bytes;
    }

    /// <summary>Folds the elapsed seconds into the averages.</summary>
    public void Advance(TimeSpan now)
    {
        TimeSpan end = _end ??= now + Reading;
        if (now >= end + (EmptyMax * Reading))
        {
            Blocks = 0;
            Bytes = 0;
            _variance = 0;
            _recent = default;
            _blocks = 0;
            _bytes = 0;
            _end = now + Reading;
            return;
        }

        for (; now >= end; end += Reading)
        {
            double weight = Math.Max(Weight, 1.0 / ++_readings);
            double difference = _blocks - Blocks;
            _variance = (1 - weight) * (_variance + (weight * difference * difference));
            Blocks += weight * difference;
            Bytes += weight * (_bytes - Bytes);
            _recent[_readings % RecentReadings] = (_blocks, _bytes);
            _blocks = 0;
            _bytes = 0;
        }

        _end = end;
    }
}
