using Microsoft.Win32.SafeHandles;

namespace OpSync.Storage;

/// <summary>A file of a <see cref="DirectorySnapshot"/>.</summary>
public sealed class SnapshotFile : IDisposable
{
    private readonly SafeFileHandle _handle;

    private SnapshotFile(string name, SafeFileHandle handle)
    {
        Name = name;
        _handle = handle;
        Length = RandomAccess.GetLength(handle);
    }

    /// <summary>Path below the data directory, with slashes.</summary>
    public string Name { get; }

    /// <summary>Bytes that belong to the snapshot; the file itself may have grown.</summary>
    public long Length { get; internal set; }

    /// <summary>Reads it from its start.</summary>
    public Stream Read() => new Part(_handle, Length);

    public void Dispose() => _handle.Dispose();

    internal static SnapshotFile Open(string name, string path) =>
        new(name, File.OpenHandle(path, share: FileShare.ReadWrite | FileShare.Delete));

    /// <summary>The first bytes of a file.</summary>
    private sealed class Part(SafeFileHandle handle, long length) : Stream
    {
        public override bool CanRead => true;

        public override bool CanSeek => true;

        public override bool CanWrite => false;

        public override long Length => length;

        public override long Position { get; set; }

        public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

        public override int Read(Span<byte> buffer)
        {
            int wanted = (int)Math.Min(buffer.Length, length - Position);
            int read = RandomAccess.Read(handle, buffer[..wanted], Position);
            if (read == 0 && wanted > 0)
                throw new EndOfStreamException("A file was truncated while being copied. Run the command again.");
            Position += read;
            return read;
        }

        public override void Flush()
        {
        }

        public override long Seek(long offset, SeekOrigin origin) => Position = origin switch
        {
            SeekOrigin.Begin => offset,
            SeekOrigin.Current => Position + offset,
            _ => length + offset,
        };

        public override void SetLength(long value) => throw new NotSupportedException();

        public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();
    }
}
