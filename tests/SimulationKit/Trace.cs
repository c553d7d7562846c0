using System.Globalization;
using System.Text;

namespace OpSync.SimulationKit;

/// <summary>A ring buffer of recent events for diagnosing a failed run.</summary>
/// <param name="kept">Number of events to keep.</param>
internal sealed class Trace(int kept)
{
    /// <summary>Default number of events to keep.</summary>
    public const int Usual = 48;

    private readonly (TimeSpan At, string What, string Who, ulong Number, object? Detail)[] _ring =
        new (TimeSpan, string, string, ulong, object?)[kept];
    private long _count;

    public void Add(TimeSpan at, string what, string who = "", ulong number = 0, object? detail = null) =>
        _ring[_count++ % kept] = (at, what, who, number, detail);

    public override string ToString()
    {
        StringBuilder text = new();
        for (long i = Math.Max(0, _count - kept); i < _count; i++)
        {
            (TimeSpan at, string what, string who, ulong number, object? detail) = _ring[i % kept];
            text.Append(CultureInfo.InvariantCulture, $"  {at.TotalSeconds,10:0.0000} s  {what} {who}");
            if (number > 0) text.Append(CultureInfo.InvariantCulture, $" {number}");
            if (detail is not null) text.Append(CultureInfo.InvariantCulture, $" {detail}");
            text.Append('\n');
        }

        return text.ToString();
    }
}
