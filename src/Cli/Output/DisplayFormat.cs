using System.Globalization;
using System.Text.RegularExpressions;

namespace OpSync.Cli.Output;

/// <summary>Formats numbers, durations and status codes in the same way as the dashboard.</summary>
internal static partial class DisplayFormat
{
    private static readonly string[] ByteUnits = ["B", "kB", "MB", "GB", "TB", "PB"];

    /// <summary>Formats a duration using its most significant units.</summary>
    public static string Duration(double seconds)
    {
        long s = Math.Max(0, (long)Math.Round(seconds));
        return s switch
        {
            < 60 => $"{s} s",
            < 3_600 => $"{s / 60} min {s % 60} s",
            < 172_800 => $"{s / 3_600} h {s % 3_600 / 60} min",
            _ => $"{s / 86_400} days",
        };
    }

    /// <summary>Bytes in decimal units.</summary>
    public static string Bytes(double bytes)
    {
        int unit = 0;
        for (; bytes >= 999.5 && unit < ByteUnits.Length - 1; unit++) bytes /= 1_000;
        string number = bytes.ToString(unit == 0 || bytes >= 99.95 ? "F0" : "F1", CultureInfo.InvariantCulture);
        return $"{number} {ByteUnits[unit]}";
    }

    /// <summary>Converts a code such as <c>anchorMismatch</c> to human-readable text.</summary>
    public static string Humanize(string code) => code switch
    {
        "atTip" => "at the tip",
        _ => CamelCaseBoundary().Replace(code, "$1 $2").ToLowerInvariant(),
    };

    /// <summary>Removes the digits from a message, so that messages differing only in numbers compare equal.</summary>
    public static string WithoutDigits(string text) => string.Concat(text.Where(static c => !char.IsAsciiDigit(c)));

    /// <summary>Describes the reason code of a peer's ledger entry.</summary>
    public static string Reason(string code) => code switch
    {
        "Good" => "good block",
        "NotFound" => "does not have the block",
        "RateLimited" => "rate limited",
        "Timeout" => "request timed out",
        "Failed" => "request failed",
        "Malformed" => "sent a malformed response",
        "HashMismatch" => "sent a wrong block",
        "Unsupported" => "does not support the protocol",
        "OurFault" => "was not at fault",
        "NotAsked" => "no request was sent",
        _ => Humanize(code),
    };

    [GeneratedRegex("([a-z])([A-Z])")]
    private static partial Regex CamelCaseBoundary();
}
