using System.Diagnostics;
using System.Globalization;
using OpSync.Cli.Output;

namespace OpSync.Cli.States;

/// <summary>How far the reading of a state is, in one live line.</summary>
/// <param name="verb">What is done, as in <c>stored</c>.</param>
internal sealed class StateLine(string verb) : IDisposable
{
    private static readonly TimeSpan RedrawPeriod = TimeSpan.FromMilliseconds(200);

    private readonly LiveLine _line = new();
    private readonly long _started = Stopwatch.GetTimestamp();
    private TimeSpan _drawnAt;

    /// <summary>Shows it, unless it was just shown.</summary>
    /// <param name="share">How much of all that is, where it is known.</param>
    public void Show(long accounts, long slots, double? share = null)
    {
        if (!IsDue(out TimeSpan elapsed)) return;
        double rate = (accounts + slots) / elapsed.TotalSeconds;
        _line.Show(string.Create(
            CultureInfo.InvariantCulture,
            $"{share:P0} {accounts} accounts and {slots} slots {verb}, {rate:F0}/s{Left(share, elapsed)}").Trim());
    }

    /// <summary>The same where only the share is known.</summary>
    public void Show(double share)
    {
        if (IsDue(out TimeSpan elapsed))
            _line.Show(string.Create(CultureInfo.InvariantCulture, $"{share:P0} {verb}{Left(share, elapsed)}"));
    }

    public void Dispose() => _line.Dispose();

    private static string Left(double? share, TimeSpan elapsed) =>
        share is > 0.01 and < 1 ? $"  {elapsed * ((1 / share.Value) - 1):hh\\:mm\\:ss} left" : "";

    private bool IsDue(out TimeSpan elapsed)
    {
        elapsed = Stopwatch.GetElapsedTime(_started);
        if (!LiveLine.IsVisible || elapsed - _drawnAt < RedrawPeriod) return false;
        _drawnAt = elapsed;
        return true;
    }
}
