using System.Buffers;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using OpSync.Libp2p.Protocols.RequestResponse;

namespace OpSync.Silo.Http;

/// <summary>
/// An untrusted JSON document. All of its memory is reserved from the budget, and every string in it is readable: invalid
/// characters, on which <see cref="JsonElement.GetString"/> would throw, are replaced.
/// </summary>
/// <remarks>Values may be of any kind. <see cref="OpSync.Codec.Json.JsonValues"/> reads them without throwing.</remarks>
internal sealed class UntrustedJsonDocument : IDisposable
{
    /// <summary>
    /// Bytes of metadata that a parsed document stores per name, value, and end of an array or object. <c>[0,0,0]</c> needs 7
    /// times its text size.
    /// </summary>
    private const int RowBytes = 12;

    private const int FirstRead = 16 << 10;

    /// <summary>Length of an escape like <c>\u00e4</c>.</summary>
    private const int EscapeLength = 6;

    private readonly JsonDocument _document;
    private byte[]? _text;

    private UntrustedJsonDocument(byte[] text, JsonDocument document)
    {
        _text = text;
        _document = document;
    }

    /// <summary>The root element, valid until disposal.</summary>
    public JsonElement Root => _document.RootElement;

    /// <summary>Reads a stream to its end and parses it.</summary>
    /// <param name="bytesMax">Maximum size of the text, and of the parsed document's metadata.</param>
    /// <param name="budget">The budget to reserve both from, or null.</param>
    /// <exception cref="TooLargeException">The limit is exceeded.</exception>
    /// <exception cref="JsonException">The content is not valid JSON.</exception>
    public static async Task<UntrustedJsonDocument> ReadAsync(
        Stream source, int bytesMax, IReadBudget? budget, CancellationToken cancellationToken)
    {
        byte[] text = ArrayPool<byte>.Shared.Rent(FirstRead);
        int length = 0;
        long rows = 1;
        try
        {
            while (true)
            {
                int read = await source.ReadAsync(text.AsMemory(length), cancellationToken).ConfigureAwait(false);
                if (read == 0) break;
                int more = CountRows(text.AsSpan(length, read));
                length = length + read;
                rows = rows + more;
                if (length > bytesMax || rows * RowBytes > bytesMax) throw new TooLargeException();
                if (budget is not null)
                    await budget.ExtendAsync(read + (more * RowBytes), cancellationToken).ConfigureAwait(false);
                if (length < text.Length) continue;
                byte[] larger = ArrayPool<byte>.Shared.Rent(2 * length);
                text.CopyTo(larger, 0);
                ArrayPool<byte>.Shared.Return(text);
                text = larger;
            }

            RepairEncoding(text.AsSpan(0, length));
            int begin = text.AsSpan(0, length).StartsWith(Encoding.UTF8.Preamble) ? Encoding.UTF8.Preamble.Length : 0;
            return new UntrustedJsonDocument(text, JsonDocument.Parse(text.AsMemory(begin, length - begin)));
        }
        catch
        {
            ArrayPool<byte>.Shared.Return(text);
            throw;
        }
    }

    public void Dispose()
    {
        _document.Dispose();
        if (Interlocked.Exchange(ref _text, null) is { } text) ArrayPool<byte>.Shared.Return(text);
    }

    /// <summary>
    /// Returns an upper bound on the metadata rows: one of these characters precedes every name and value and marks every end.
    /// </summary>
    private static int CountRows(ReadOnlySpan<byte> text)
    {
        int rows = 0;
        foreach (byte mark in ",:[]{}"u8) rows += text.Count(mark);
        return rows;
    }

    /// <summary>Replaces invalid UTF-8 and unpaired surrogate escapes in place, keeping the length.</summary>
    private static void RepairEncoding(Span<byte> text)
    {
        for (Span<byte> rest = Utf8.IsValid(text) ? [] : text; rest.Length > 0;)
        {
            bool isCharacter = Rune.DecodeFromUtf8(rest, out _, out int used) == OperationStatus.Done;
            if (!isCharacter) rest[..used].Fill((byte)'?');
            rest = rest[used..];
        }

        for (int next = text.IndexOf((byte)'\\'); next >= 0; next = text.IndexOf((byte)'\\'))
        {
            text = text[next..];
            bool isFirst = IsEscape(text, "89ABab"u8);
            bool isPair = isFirst && IsEscape(text[EscapeLength..], "CDEFcdef"u8);
            if (!isPair && (isFirst || IsEscape(text, "CDEFcdef"u8))) "fffd"u8.CopyTo(text[2..]);
            text = text[Math.Min(isPair ? 2 * EscapeLength : 2, text.Length)..];
        }
    }

    /// <summary>True for a surrogate escape <c>\udXnn</c> where X is one of the given digits.</summary>
    private static bool IsEscape(ReadOnlySpan<byte> text, ReadOnlySpan<byte> digits) =>
        text is [(byte)'\\', (byte)'u', (byte)'d' or (byte)'D', var digit, _, _, ..] && digits.Contains(digit);

    /// <summary>The text or its parsed metadata exceeds the size limit.</summary>
    public sealed class TooLargeException : IOException;
}
