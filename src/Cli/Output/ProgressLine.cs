using System.Globalization;
using OpSync.Contracts.Ranges;

namespace OpSync.Cli.Output;

/// <summary>Shows a range's progress, speed and remaining time in a status line.</summary>
internal sealed class ProgressLine : IDisposable
{
    private static readonly TimeSpan RedrawPeriod = TimeSpan.FromMilliseconds(200);
    private const int BarWidth = 30;

    private readonly LiveLine _line = new();
    private TimeSpan _drawnAt = TimeSpan.MinValue;
    private TimeSpan _sampledAt;
    private ulong? _sampled;
    private double _rate;

    public void Show(RangeReport report, TimeSpan elapsed)
    {
        _line.Explain(report.IsStalled ? report.StallText : null);
        if (!LiveLine.IsVisible || (_drawnAt != TimeSpan.MinValue && elapsed - _drawnAt < RedrawPeriod)) return;
        _drawnAt = elapsed;
        ulong all = report.Last - report.First + 1;
        if (_sampled is { } before && elapsed > _sampledAt)
        {
            // Use an exponential moving average, because an overall average would be skewed by a slow start.
            double now = (report.Stored - before) / (elapsed - _sampledAt).TotalSeconds;
            _rate = _rate == 0 ? now : (0.8 * _rate) + (0.2 * now);
        }

        _sampled = report.Stored;
        _sampledAt = elapsed;
        double share = all == 0 ? 1 : (double)report.Stored / all;
        int filled = (int)(share * BarWidth);
        string estimate = report.Stored < all && _rate > 0.01 ? Left((all - report.Stored) / _rate) : "";
        string left = report.IsStalled ? "stalled" : estimate;
        _line.Show(string.Create(
            CultureInfo.InvariantCulture,
            $"[{new string('#', filled)}{new string('.', BarWidth - filled)}] {report.Stored}/{all}  "
                + $"{_rate:F0} blocks/s  {left}"));
    }

    private static string Left(double seconds) => seconds < 360_000
        ? string.Create(
            CultureInfo.InvariantCulture, $"{(int)seconds / 3600:00}:{(int)seconds / 60 % 60:00}:{(int)seconds % 60:00} left")
        : string.Create(CultureInfo.InvariantCulture, $"{seconds / 86_400:F0} days left");

    public void Clear() => _line.Clear();

    public void Dispose() => Clear();
}
