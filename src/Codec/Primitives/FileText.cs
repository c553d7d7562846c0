using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Unicode;

namespace OpSync.Codec.Primitives;

/// <summary>Converts a text file to UTF-8 from UTF-8 or UTF-16, with or without a byte order mark.</summary>
/// <remarks>UTF-16 without a mark is detected by its first character, which is ASCII in every supported file.</remarks>
public static class FileText
{
    /// <summary>Gives the text as UTF-8 without a mark.</summary>
    /// <param name="bytes">The whole file. UTF-8 is not copied.</param>
    /// <param name="text">The text, or nothing.</param>
    /// <param name="error">What the file is not, with the line, as in <c>not UTF-8, line 3</c>; or null.</param>
    public static bool TryRead(ReadOnlyMemory<byte> bytes, out ReadOnlyMemory<byte> text, [NotNullWhen(false)] out string? error)
    {
        ReadOnlySpan<byte> span = bytes.Span;
        if (span.StartsWith((ReadOnlySpan<byte>)[0xff, 0xfe]))
            return TryReadUtf16(span[2..], isBigEndian: false, out text, out error);
        if (span.StartsWith((ReadOnlySpan<byte>)[0xfe, 0xff]))
            return TryReadUtf16(span[2..], isBigEndian: true, out text, out error);
        if (span.Length >= 2 && (span[0] == 0) != (span[1] == 0))
            return TryReadUtf16(span, isBigEndian: span[0] == 0, out text, out error);

        text = span.StartsWith("\uFEFF"u8) ? bytes[3..] : bytes;
        error = Utf8.IsValid(text.Span) ? null : $"not UTF-8, line {LineOfFault(text.Span)}";
        if (error is not null) text = default;
        return error is null;
    }

    private static bool TryReadUtf16(
        ReadOnlySpan<byte> bytes, bool isBigEndian, out ReadOnlyMemory<byte> text, [NotNullWhen(false)] out string? error)
    {
        char[] letters = new char[bytes.Length / sizeof(char)];
        for (int i = 0; i < letters.Length; i++)
        {
            letters[i] = isBigEndian
                ? (char)(bytes[2 * i] << 8 | bytes[2 * i + 1])
                : (char)(bytes[2 * i + 1] << 8 | bytes[2 * i]);
        }

        // A UTF-16 code unit needs at most 3 bytes. NUL is valid UTF-16 but never appears in text, so it indicates UTF-32 or
        // binary data.
        byte[] target = new byte[3 * letters.Length];
        OperationStatus status = Utf8.FromUtf16(letters, target, out int read, out int written, replaceInvalidSequences: false);
        int fault = letters.AsSpan(0, read).IndexOf('\0');
        bool isText = status == OperationStatus.Done && fault < 0 && bytes.Length % sizeof(char) == 0;
        text = isText ? target.AsMemory(0, written) : default;
        ReadOnlySpan<ushort> valid = MemoryMarshal.Cast<char, ushort>(letters.AsSpan(0, fault < 0 ? read : fault));
        error = isText ? null : $"neither UTF-8 nor UTF-16, line {LineAt(valid, '\r', '\n')}";
        return isText;
    }

    private static int LineOfFault(ReadOnlySpan<byte> text)
    {
        int position = 0;
        while (Rune.DecodeFromUtf8(text[position..], out _, out int size) == OperationStatus.Done) position += size;
        return LineAt(text[..position], (byte)'\r', (byte)'\n');
    }

    /// <summary>The line that follows this text. Lines end in LF, CR or both.</summary>
    private static int LineAt<T>(ReadOnlySpan<T> before, T carriageReturn, T lineFeed)
        where T : struct, IEquatable<T>
    {
        int line = 1;
        for (int i = 0; i < before.Length; i++)
        {
            if (before[i].Equals(lineFeed)
                || (before[i].Equals(carriageReturn) && !(i + 1 < before.Length && before[i + 1].Equals(lineFeed))))
            {
                line++;
            }
        }

        return line;
    }
}
