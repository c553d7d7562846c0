using System.Globalization;
using System.Text;

namespace OpSync.Codec.Primitives;

/// <summary>Names and words of strangers, as logs and pages can have them: without line breaks and terminal escapes.</summary>
public static class PlainText
{
    /// <summary>The beginning of a text, with a question mark for each character that is not in ASCII's printable part.</summary>
    public static string ToPrintableAscii(ReadOnlySpan<char> text, int lengthMax) =>
        string.Create(Math.Min(text.Length, lengthMax), text, static (kept, text) =>
        {
            for (int i = 0; i < kept.Length; i++) kept[i] = text[i] is >= ' ' and <= '~' ? text[i] : '?';
        });

    /// <summary>As <see cref="ToPrintableAscii(ReadOnlySpan{char}, int)"/>, for bytes as they came.</summary>
    public static string ToPrintableAscii(ReadOnlySpan<byte> text, int lengthMax) => ToPrintableAscii(Encoding.Latin1.GetString(text), lengthMax);

    /// <summary>A text of others without what would move a cursor, change colours, begin a line or turn the direction of
    /// writing. Letters of all languages stay.</summary>
    /// <param name="text">Anything.</param>
    /// <param name="replacement">Stands in the place of each such character.</param>
    public static string Clean(string text, char replacement = '\uFFFD') =>
        text.Any(IsUnsafe) ? string.Concat(text.Select(c => IsUnsafe(c) ? replacement : c)) : text;

    private static bool IsUnsafe(char c) => char.GetUnicodeCategory(c) is UnicodeCategory.Control or UnicodeCategory.Format
        or UnicodeCategory.LineSeparator or UnicodeCategory.ParagraphSeparator;
}
