using System.Globalization;
using System.Text;

namespace OpSync.Cli.Backup;

/// <summary>
/// Validates tar header checksums while the stream is read. <see cref="System.Formats.Tar.TarReader"/> ignores them, so a corrupt
/// header would produce a file with the wrong name or length.
/// </summary>
internal sealed class CheckedTar(Stream source) : ReadStream(source)
{
    private const int BlockSize = 512;
    private const int ExtendedMax = 1 << 20;

    private readonly byte[] _header = new byte[BlockSize];
    private int _filled;
    private long _left;                  // bytes up to the next header
    private MemoryStream? _extended;     // pax extended header, which may hold the size of the next entry

    /// <summary>True once the end-of-archive marker has been read.</summary>
    public bool HasEnded { get; private set; }

    protected override void OnRead(ReadOnlySpan<byte> bytes)
    {
        while (bytes.Length > 0)
        {
            int some = (int)Math.Min(bytes.Length, _left > 0 ? _left : BlockSize - _filled);
            if (_left > 0)
            {
                _extended?.Write(bytes[..some]);
                _left -= some;
            }
            else
            {
                bytes[..some].CopyTo(_header.AsSpan(_filled));
                _filled = (_filled + some) % BlockSize;
                if (_filled == 0) _left = (ReadHeader() + BlockSize - 1) / BlockSize * BlockSize;
            }

            bytes = bytes[some..];
        }
    }

    /// <summary>Validates a header (POSIX.1, "ustar Interchange Format").</summary>
    /// <returns>The size of the content that follows.</returns>
    private long ReadHeader()
    {
        ReadOnlySpan<byte> header = _header;
        if (header.IndexOfAnyExcept((byte)0) < 0)
        {
            HasEnded = true;
            return 0;
        }

        ReadOnlySpan<byte> sum = header[148..156];
        int expected = 8 * ' ';   // the checksum field is summed as spaces
        foreach (byte b in header) expected += b;
        foreach (byte b in sum) expected -= b;
        if (Number(sum) != expected) throw new InvalidDataException("one of its headers is damaged");

        long size = SizeOf(_extended) ?? Number(header[124..136]);
        _extended = header[156] == 'x' && size <= ExtendedMax ? new MemoryStream() : null;
        return size;
    }

    /// <summary>Reads the size of a file above 8 GiB from its pax record: <c>22 size=10000000000</c> and a line feed.</summary>
    private static long? SizeOf(MemoryStream? extended)
    {
        const string key = " size=";
        string text = extended is null ? "" : Encoding.UTF8.GetString(extended.ToArray());
        int at = text.IndexOf(key, StringComparison.Ordinal);
        string number = at < 0 ? "" : text[(at + key.Length)..].Split('\n')[0];
        return long.TryParse(number, CultureInfo.InvariantCulture, out long size) ? size : null;
    }

    /// <summary>Parses a numeric field: octal, or base-256 if the high bit of the first byte is set.</summary>
    private static long Number(ReadOnlySpan<byte> field)
    {
        bool isBinary = (field[0] & 0x80) != 0;
        long number = 0;
        foreach (byte b in isBinary ? field[1..] : field.Trim(" \0"u8))
        {
            if (!isBinary && b is < (byte)'0' or > (byte)'7') throw new InvalidDataException("one of its headers is damaged");
            number = isBinary ? (number << 8) | b : (number << 3) | (uint)(b - '0');
        }

        return number;
    }
}
