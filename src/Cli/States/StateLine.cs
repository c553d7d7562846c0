using System.Diagnostics;
using System.Globalization;
using OpSync.Cli.Output;

namespace OpSync.Cli.States;

/// <summary>Shows the progress of reading a state in a status line.</summary>
/// <param name="verb">The action, such as <c>stored</c>.</param>
internal sealed class StateLine(string verb) : IDisposable
{
    private static readonly TimeSpan RedrawPeriod = TimeSpan.FromMilliseconds(200);

    private readonly LiveLine _line = new();
    private readonly long _started = Stopwatch.GetTimestamp();
    private TimeSpan _drawnAt;

    /// <summary>Updates the line, at a limited rate.</summary>
    /// <param name="share">Fraction completed, if known.</param>
    public void Show(long accounts, long slots, double? share = null)
    {
        if (!IsDue(out TimeSpan elapsed)) return;
        double rate = (accounts + slots) / elapsed.TotalSeconds;
        _line.Show(string.Create(
            CultureInfo.InvariantCulture,
            $"{share:P0} {accounts} accounts and {slots} slots {verb}, {rate:F0}/s{Left(share, elapsed)}").Trim());
    }

    /// <summary>Updates the line when only the fraction completed is known.</summary>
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
