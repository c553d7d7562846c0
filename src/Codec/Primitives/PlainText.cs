using System.Globalization;
using System.Text;

namespace OpSync.Codec.Primitives;

/// <summary>Sanitizes untrusted strings for logs and the dashboard by replacing line breaks and terminal escapes.</summary>
public static class PlainText
{
    /// <summary>Truncates a string and replaces each character outside printable ASCII with a question mark.</summary>
    public static string ToPrintableAscii(ReadOnlySpan<char> text, int lengthMax) =>
        string.Create(Math.Min(text.Length, lengthMax), text, static (kept, text) =>
        {
            for (int i = 0; i < kept.Length; i++) kept[i] = text[i] is >= ' ' and <= '~' ? text[i] : '?';
        });

    /// <summary>As <see cref="ToPrintableAscii(ReadOnlySpan{char}, int)"/>, for bytes as they came.</summary>
    public static string ToPrintableAscii(ReadOnlySpan<byte> text, int lengthMax) =>
        ToPrintableAscii(Encoding.Latin1.GetString(text), lengthMax);

    /// <summary>
    /// Replaces characters that could move the cursor, change colors, start a line or change the text direction. Letters of all
    /// languages are preserved.
    /// </summary>
    /// <param name="text">Untrusted text.</param>
    /// <param name="replacement">The replacement character.</param>
    public static string Clean(string text, char replacement = '\uFFFD') =>
        text.Any(IsUnsafe) ? string.Concat(text.Select(c => IsUnsafe(c) ? replacement : c)) : text;

    private static bool IsUnsafe(char c) => char.GetUnicodeCategory(c) is UnicodeCategory.Control or UnicodeCategory.Format
        or UnicodeCategory.LineSeparator or UnicodeCategory.ParagraphSeparator;
}
