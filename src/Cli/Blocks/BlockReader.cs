using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Sync.Storing;

namespace OpSync.Cli.Blocks;

/// <summary>Reads blocks sequentially. Each is decoded, hashed and checked against its predecessor.</summary>
/// <param name="stream">The input, which the caller closes.</param>
internal abstract class BlockReader(Stream stream, PayloadResponseReader payloads)
{
    private const int BufferSizeMin = 1 << 16;

    private byte[] _buffer = new byte[BufferSizeMin];
    private long _taken;
    private Hash32? _parent;

    /// <summary>After the last block, true if the file is truncated.</summary>
    public bool IsTruncated { get; private set; }

    public ulong Next { get; protected set; }

    /// <summary>True if the file's header announces another block.</summary>
    protected virtual bool ExpectsMore => false;

    /// <summary>Returns the next block, or null after the last complete one.</summary>
    /// <exception cref="CommandFailedException">The next block is invalid or does not link.</exception>
    public StoredBlock? Read()
    {
        _taken = 0;
        if (!TryReadNext(out ReadOnlySpan<byte> response, out bool isPlain))
        {
            IsTruncated = _taken > 0 || ExpectsMore;
            return null;
        }

        PayloadFault fault = payloads.Read(response, Next, out BlockInfo facts, isPlain);
        if (fault != PayloadFault.None) throw Broken($"failed to decode the block: {fault}");
        if (_parent is { } parent && facts.ParentHash != parent)
            throw Broken($"its parent hash is {facts.ParentHash}, but the previous block is {parent}");
        _parent = facts.Hash;
        Next++;
        return new StoredBlock(
            facts.Number, facts.Hash, facts.ParentHash, facts.Timestamp, payloads.ToWire(response),
            Header: payloads.Header.ToArray());
    }

    /// <summary>Reads the next block, which must have height <see cref="Next"/>.</summary>
    /// <param name="response">The block, as a payload_by_number success response.</param>
    /// <param name="isPlain">True if the response is uncompressed.</param>
    /// <returns>False if the stream ends before or within the block.</returns>
    protected abstract bool TryReadNext(out ReadOnlySpan<byte> response, out bool isPlain);

    protected CommandFailedException Broken(
        string problem) => new($"Height {Next} of the file: {problem}. Nothing was imported.");

    /// <summary>Reads the next bytes, which are valid until the next call.</summary>
    /// <returns>False if the stream ends first.</returns>
    protected bool TryTake(int count, out ReadOnlySpan<byte> bytes)
    {
        int read = 0;
        while (read < count)
        {
            // Grow as bytes arrive, so that a corrupt length does not allocate 10 MiB.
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
            throw new CommandFailedException($"Failed to decompress the file at height {Next}: {e.Message}", e);
        }
    }
}
