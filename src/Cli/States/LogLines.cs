using System.Text;

namespace OpSync.Cli.States;

/// <summary>Filters out client log lines, which end up in a dump when all of a command's output is redirected.</summary>
internal sealed class LogLines
{
    /// <summary>Number of leading bytes used to classify a line.</summary>
    public const int HeadMax = 32;

    private static readonly string[] Levels = ["INFO", "WARN", "ERROR", "DEBUG", "TRACE", "CRIT"];

    private readonly byte[] _head = new byte[HeadMax];
    private int _headSize;
    private bool? _isLog;   // null until the line is classified

    /// <summary>Filters the next chunk of input.</summary>
    /// <param name="text">The chunk; empty at the end.</param>
    /// <param name="target">A buffer at least <see cref="HeadMax"/> bytes longer than the chunk.</param>
    /// <returns>The number of bytes written.</returns>
    public int Filter(ReadOnlySpan<byte> text, Span<byte> target)
    {
        int written = 0;
        if (text.IsEmpty) Classify(target, ref written);
        while (!text.IsEmpty)
        {
            int end = text.IndexOf((byte)'\n') + 1;
            ReadOnlySpan<byte> line = end > 0 ? text[..end] : text;
            if (_isLog is null)
            {
                line = line[..Math.Min(line.Length, HeadMax - _headSize)];
                line.CopyTo(_head.AsSpan(_headSize));
                _headSize += line.Length;
                if (_headSize == HeadMax || line[^1] == '\n') Classify(target, ref written);
            }
            else if (_isLog == false)
            {
                line.CopyTo(target[written..]);
                written += line.Length;
            }

            text = text[line.Length..];
            if (line[^1] == '\n') _isLog = null;
        }

        return written;
    }

    private void Classify(Span<byte> target, ref int written)
    {
        ReadOnlySpan<byte> head = _head.AsSpan(0, _headSize);
        _headSize = 0;
        _isLog = IsLog(head);
        if (_isLog == true) return;
        head.CopyTo(target[written..]);
        written += head.Length;
    }

    /// <summary>
    /// True if a line starts with a log level (geth) or a timestamp (reth), possibly colored. No JSON line starts that way.
    /// </summary>
    private static bool IsLog(ReadOnlySpan<byte> line)
    {
        while (line is [0x1b, (byte)'[', ..] && line.IndexOf((byte)'m') is > 0 and var end) line = line[(end + 1)..];
        string text = Encoding.Latin1.GetString(line);
        return Levels.Any(l => text.StartsWith(l, StringComparison.Ordinal))
            || (text.Length > 10 && text[10] == 'T' && text[4] == '-' && text[7] == '-' && char.IsAsciiDigit(text[0]));
    }
}
