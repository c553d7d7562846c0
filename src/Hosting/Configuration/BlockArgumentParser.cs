using System.Globalization;
using System.Text.RegularExpressions;
using OpSync.Codec.Primitives;

namespace OpSync.Hosting.Configuration;

/// <summary>Parses heights and block IDs as users type them or copy them from web pages, explorers and tables.</summary>
internal static partial class BlockArgumentParser
{
    /// <summary>Reads 1000, 1,000, 1_000, 1 000, 1'000 and 0x3e8.</summary>
    public static bool TryHeight(string text, out ulong height)
    {
        text = Ungroup(text.Trim());
        return text.StartsWith("0x", StringComparison.OrdinalIgnoreCase)
            ? ulong.TryParse(text.AsSpan(2), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out height)
            : ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out height);
    }

    /// <summary>Reads a height and a hash with a colon or spaces between them.</summary>
    public static bool TryBlock(string text, out BlockId block)
    {
        text = text.Trim();
        int end = text.LastIndexOfAny([':', ' ', '\t', '\n']);
        block = default;
        if (end <= 0 || !TryHeight(text[..end].TrimEnd(':', ' ', '\t', '\n', '\r'), out ulong number)
            || !Hash32.TryParse(text[(end + 1)..], out Hash32 hash))
        {
            return false;
        }

        block = new BlockId(number, hash);
        return true;
    }

    /// <summary>Removes digit group separators from a number. Any other text is returned unchanged.</summary>
    public static string Ungroup(string text) =>
        Grouped().Match(text) is { Success: true } number
            ? text.Replace(number.Groups[1].Value, "", StringComparison.Ordinal)
            : text;

    /// <summary>Rejoins anchors that the shell split into two arguments, as in <c>--anchor 5: 0x35...</c></summary>
    public static string[] JoinAnchors(IReadOnlyList<string> arguments)
    {
        List<string> joined = [];
        for (int i = 0; i < arguments.Count; i++)
        {
            joined.Add(arguments[i]);
            if (arguments[i] is not ("--anchor" or "--block") || i + 2 >= arguments.Count) continue;
            if (TryBlock(arguments[i + 1], out _)) continue;
            string both = $"{arguments[i + 1]} {arguments[i + 2]}";
            if (!TryBlock(both, out _)) continue;
            joined.Add(both);
            i += 2;
        }

        return [.. joined];
    }

    [GeneratedRegex(@"^[0-9]{1,3}(?:([,_' \u00a0\u202f\u2019])[0-9]{3})(?:\1[0-9]{3})*$")]
    private static partial Regex Grouped();
}
