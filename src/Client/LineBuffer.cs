namespace OpSync.Client;

/// <summary>Splits received bytes into lines of a bounded length.</summary>
internal sealed class LineBuffer(int lineBytesMax)
{
    /// <summary>
    /// The largest block takes 40 MiB as JSON, and 60 million gas buy 50 MB of logs. A record can have each of them twice: the
    /// block also as transactions, and the logs also in receipts.
    /// </summary>
    public const int LineBytesMax = 256 << 20;

    private byte[] _bytes = new byte[64 << 10];
    private int _start;
    private int _searched;
    private int _end;

    /// <summary>Removes the next complete line, which is valid until the next call of <see cref="GetFreeSpace"/>.</summary>
    public bool TryTakeLine(out ReadOnlySpan<byte> line)
    {
        int found = _bytes.AsSpan(_searched.._end).IndexOf((byte)'\n');
        if (found < 0)
        {
            _searched = _end;
            line = default;
            return false;
        }

        line = _bytes.AsSpan(_start..(_searched + found));
        _searched += found + 1;
        _start = _searched;
        return true;
    }

    /// <summary>Returns room for more bytes. Call <see cref="Advance"/> with the number that were written.</summary>
    /// <exception cref="OpSyncException">The incomplete line is too long.</exception>
    public Memory<byte> GetFreeSpace()
    {
        if (_start > 0)
        {
            _bytes.AsSpan(_start.._end).CopyTo(_bytes);
            _searched -= _start;
            _end -= _start;
            _start = 0;
        }

        if (_end == lineBytesMax) throw OpSyncException.InvalidResponse($"a line is longer than {lineBytesMax >> 20} MiB");
        if (_end == _bytes.Length) Array.Resize(ref _bytes, Math.Min(2 * _end, lineBytesMax));
        return _bytes.AsMemory(_end);
    }

    public void Advance(int count) => _end += count;
}
