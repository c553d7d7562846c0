using System.Globalization;
using System.Text.RegularExpressions;
using OpSync.Codec.Primitives;
using OpSync.Gateway.Streaming.Rules;

namespace OpSync.Gateway.Heights;

/// <summary>Parses heights, tags and times for all routes and commands, as users type or paste them.</summary>
internal static partial class HeightParser
{
    /// <summary>The formats of <see cref="ParseNumber"/>, for error messages.</summary>
    public const string NumberFormats = "a height such as 1200, 1,200 or 0x4b0";

    /// <summary>The formats of <see cref="ParseTag"/>, for error messages.</summary>
    public const string TagFormats = "latest, unsafe, safe or finalized";

    /// <summary>The formats of <see cref="ParseBound"/>, for error messages.</summary>
    public const string BoundFormats =
        $"{NumberFormats}; {TagFormats}; or an RFC 3339 date or time such as 2026-01-31 or 2026-01-31T12:00:00Z";

    /// <summary>Parses a height, a tag or a time. Returns null for any other text.</summary>
    public static BlockBound? ParseBound(string? text)
    {
        if (ParseNumber(text) is { } number) return new NumberBound(number);
        if (ParseTag(text) is { } tag) return new TagBound(tag);
        return ParseTime(text) is { } time ? new TimeBound(time) : null;
    }

    /// <summary>Parses 1000, 1,000, 1_000, 1 000, 1'000 and 0x3e8. Returns null for any other text.</summary>
    public static ulong? ParseNumber(string? text)
    {
        if (text is null) return null;
        text = Ungroup(text.Trim());
        bool isHex = text.StartsWith("0x", StringComparison.OrdinalIgnoreCase);
        NumberStyles style = isHex ? NumberStyles.AllowHexSpecifier : NumberStyles.None;
        ReadOnlySpan<char> digits = text.AsSpan(isHex ? 2 : 0);
        return ulong.TryParse(digits, style, CultureInfo.InvariantCulture, out ulong number) ? number : null;
    }

    /// <summary>Parses the name of a head. As in JSON-RPC, <c>latest</c> is the unsafe head.</summary>
    public static HeadTag? ParseTag(string? text) => text switch
    {
        "latest" or "unsafe" => HeadTag.Unsafe,
        "safe" => HeadTag.Safe,
        "finalized" => HeadTag.Finalized,
        _ => null,
    };

    /// <summary>Parses a height and a hash with a colon or spaces between them. Returns null for any other text.</summary>
    public static BlockId? ParseBlock(string text)
    {
        text = text.Trim();
        int end = text.LastIndexOfAny([':', ' ', '\t', '\n']);
        if (end <= 0 || ParseNumber(text[..end].TrimEnd(':', ' ', '\t', '\n', '\r')) is not { } number) return null;
        return Hash32.TryParse(text[(end + 1)..], out Hash32 hash) ? new BlockId(number, hash) : null;
    }

    /// <summary>Removes digit group separators from a number. Any other text is returned unchanged.</summary>
    public static string Ungroup(string text) =>
        Grouped().Match(text) is { Success: true } number
            ? text.Replace(number.Groups[1].Value, "", StringComparison.Ordinal)
            : text;

    /// <summary>Parses an RFC 3339 date, which means midnight in UTC, or a time with its offset.</summary>
    private static DateTimeOffset? ParseTime(string? text)
    {
        if (Rfc3339().Match(text?.Trim() ?? "") is not { Success: true } match) return null;

        // A query string turns an unescaped '+' into a space.
        string offset = match.Groups["offset"].Value.Replace(' ', '+').ToUpperInvariant();
        string clock = match.Groups["clock"].Success ? match.Groups["clock"].Value + offset : "00:00:00Z";
        return DateTimeOffset.TryParse(
            $"{match.Groups["date"].Value}T{clock}", CultureInfo.InvariantCulture, DateTimeStyles.None, out DateTimeOffset time)
            ? time.ToUniversalTime()
            : null;
    }

    [GeneratedRegex(@"^[0-9]{1,3}(?:([,_' \u00a0\u202f\u2019])[0-9]{3})(?:\1[0-9]{3})*$")]
    private static partial Regex Grouped();

    [GeneratedRegex(@"^(?<date>[0-9]{4}-[0-9]{2}-[0-9]{2})"
        + @"(?:[Tt ](?<clock>[0-9]{2}:[0-9]{2}:[0-9]{2}(?:\.[0-9]+)?)(?<offset>[Zz]|[-+ ][0-9]{2}:[0-9]{2}))?$")]
    private static partial Regex Rfc3339();
}
