using System.CommandLine;
using System.Globalization;

namespace OpSync.Cli.Arguments;

/// <summary>Parses human-readable durations: <c>90s</c>, <c>10m</c>, <c>2h</c>, <c>1d</c>.</summary>
internal static class Durations
{
    /// <summary>Upper bound of 100 years: beyond any practical use, yet safe to add to any timestamp.</summary>
    private const double SecondsMax = 36_500.0 * 86_400;

    public static Option<TimeSpan?> Option(string name, string description) => new(name)
    {
        Description = description,
        HelpName = "TIME",
        CustomParser = static result =>
        {
            string text = result.Tokens[0].Value;
            if (TryRead(text, out TimeSpan time)) return time;
            result.AddError($"'{text}' is not a duration: expected, for example, 90s, 10m, 2h or 1d.");
            return null;
        },
    };

    public static bool TryRead(string text, out TimeSpan time)
    {
        time = default;
        double? unit = text.Length < 2 ? null : text[^1] switch { 's' => 1, 'm' => 60, 'h' => 3_600, 'd' => 86_400, _ => null };
        if (unit is null || !int.TryParse(text[..^1], NumberStyles.None, CultureInfo.InvariantCulture, out int count))
            return false;
        if (count * unit.Value > SecondsMax) return false;
        time = TimeSpan.FromSeconds(count * unit.Value);
        return true;
    }
}
