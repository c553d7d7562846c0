using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Sync.Storing;

namespace OpSync.Cli.Blocks;

/// <summary>Reads blocks one after the other; each is decoded, hashed and linked to the one before it.</summary>
/// <param name="stream">Where they come from; the caller closes it.</param>
internal abstract class BlockReader(Stream stream, PayloadResponseReader payloads)
{
    private const int BufferSizeMin = 1 << 16;

    private byte[] _buffer = new byte[BufferSizeMin];
    private long _taken;
    private Hash32? _parent;

    /// <summary>After the last block: whether more should have come.</summary>
    public bool IsTruncated { get; private set; }

    public ulong Next { get; protected set; }

    /// <summary>Whether the file says that a further block comes.</summary>
    protected virtual bool ExpectsMore => false;

    /// <summary>The next block, or null after the last whole one.</summary>
    /// <exception cref="IOException">What follows is no such block.</exception>
    public StoredBlock? Read()
    {
        _taken = 0;
        if (!TryReadNext(out ReadOnlySpan<byte> response, out bool isPlain))
        {
            IsTruncated = _taken > 0 || ExpectsMore;
            return null;
        }

        PayloadFault fault = payloads.Read(response, Next, out BlockInfo facts, isPlain);
        if (fault != PayloadFault.None) throw Broken($"it does not decode: {fault}");
        if (_parent is { } parent && facts.ParentHash != parent)
            throw Broken($"it names parent {facts.ParentHash}, below it lies {parent}");
        _parent = facts.Hash;
        Next++;
        return new StoredBlock(
            facts.Number, facts.Hash, facts.ParentHash, facts.Timestamp, payloads.ToWire(response),
            Header: payloads.Header.ToArray());
    }

    /// <summary>Reads the next block, which has to be of height <see cref="Next"/>.</summary>
    /// <param name="response">Gets it as a success response of payload_by_number.</param>
    /// <param name="isPlain">Gets whether nobody has packed it yet.</param>
    /// <returns>False if the stream ends before or within it.</returns>
    protected abstract bool TryReadNext(out ReadOnlySpan<byte> response, out bool isPlain);

    protected IOException Broken(string problem) => new($"Height {Next} of the file: {problem}. Nothing of the file was taken.");

    /// <summary>The next bytes, valid until the next call.</summary>
    /// <returns>False if the stream ends before.</returns>
    protected bool TryTake(int count, out ReadOnlySpan<byte> bytes)
    {
        int read = 0;
        while (read < count)
        {
            // Grown as bytes come: a broken length is not worth 10 MiB.
            if (read == _buffer.Length) Array.Resize(ref _buffer, 2 * read);
            int more = ReadSome(_buffer.AsSpan(read, Math.Min(count, _buffer.Length) - read));
            if (more == 0) break;
            read += more;
        }

        _taken += read;
        bytes = _buffer.AsSpan(0, read);
        return read == count;
    }

    private int ReadSome(Span<byte> target)
    {
        try
        {
            return stream.Read(target);
        }
        catch (InvalidDataException e)
        {
            throw new IOException($"The file cannot be unpacked behind height {Next}: {e.Message}", e);
        }
    }
}
