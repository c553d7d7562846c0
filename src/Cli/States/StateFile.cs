using System.Buffers;
using System.IO.Compression;
using System.IO.Pipelines;
using System.Text;
using OpSync.Cli.Blocks;

namespace OpSync.Cli.States;

/// <summary>
/// A state dump in a file or on stdin, plain or gzip, in UTF-8 or UTF-16. PowerShell saves command output as UTF-16.
/// </summary>
internal sealed class StateFile : IDisposable
{
    /// <summary>Number of magic bytes that identify the format.</summary>
    private const int MagicSize = 2;

    private readonly string _name;
    private readonly Stream _source;
    private readonly Stream _text;
    private readonly LogLines _log = new();
    private byte[] _piece = [];

    private StateFile(string name, Stream source, Stream text)
    {
        _name = name;
        _source = source;
        _text = text;
    }

    /// <summary>Fraction of the file read so far, or null if its length is unknown.</summary>
    public double? Share => _source.CanSeek && _source.Length > 0 ? (double)_source.Position / _source.Length : null;

    /// <param name="path">A file or a pipe, or <see cref="BlockFile.Stdin"/>.</param>
    public static async Task<StateFile> OpenAsync(string path, CancellationToken cancellationToken)
    {
        (string name, Stream source) = BlockFile.Open(path, "The dump on stdin");
        try
        {
            (Stream text, byte[] head) = await PeekAsync(source, MagicSize, cancellationToken);
            if (head is [0x1f, 0x8b, ..])
            {
                (text, head) = await PeekAsync(
                    new GZipStream(text, CompressionMode.Decompress), MagicSize, cancellationToken);
            }

            text = head switch
            {
                [0xff, 0xfe, ..] => Encoding.CreateTranscodingStream(text, Encoding.Unicode, Encoding.UTF8),
                [0xfe, 0xff, ..] => Encoding.CreateTranscodingStream(text, Encoding.BigEndianUnicode, Encoding.UTF8),
                _ => text,
            };
            (text, _) = await PeekAsync(text, Encoding.UTF8.Preamble.Length, cancellationToken);
            return new StateFile(name, source, text);
        }
        catch (InvalidDataException e)
        {
            await source.DisposeAsync();
            throw Broken(name, e);
        }
    }

    /// <summary>Reads the next bytes, omitting log lines. Returns 0 at the end.</summary>
    /// <param name="target">A buffer longer than <see cref="LogLines.HeadMax"/> bytes.</param>
    public async ValueTask<int> ReadAsync(Memory<byte> target, CancellationToken cancellationToken)
    {
        int capacity = target.Length - LogLines.HeadMax;
        if (_piece.Length < capacity) _piece = new byte[capacity];
        try
        {
            while (true)
            {
                int read = await _text.ReadAsync(_piece.AsMemory(0, capacity), cancellationToken);
                int left = _log.Filter(_piece.AsSpan(0, read), target.Span);
                if (left > 0 || read == 0) return left;
            }
        }
        catch (InvalidDataException e)
        {
            throw Broken(_name, e);
        }
    }

    public void Dispose()
    {
        _text.Dispose();
        _source.Dispose();
    }

    /// <summary>Returns the first bytes without consuming them. A UTF-8 byte order mark is consumed.</summary>
    private static async Task<(Stream Stream, byte[] Head)> PeekAsync(
        Stream stream, int size, CancellationToken cancellationToken)
    {
        PipeReader reader = PipeReader.Create(stream, new StreamPipeReaderOptions(bufferSize: 1 << 16));
        ReadResult read = await reader.ReadAtLeastAsync(size, cancellationToken);
        byte[] head = read.Buffer.Slice(0, Math.Min(size, read.Buffer.Length)).ToArray();
        bool isMark = head.AsSpan().SequenceEqual(Encoding.UTF8.Preamble);
        reader.AdvanceTo(read.Buffer.GetPosition(isMark ? size : 0));
        return (reader.AsStream(), head);
    }

    private static CommandFailedException Broken(string name, InvalidDataException e) =>
        new($"{name} cannot be decompressed; it is cut off or damaged: {e.Message}", e);
}
