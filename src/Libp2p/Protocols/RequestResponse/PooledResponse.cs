using System.Buffers;

namespace OpSync.Libp2p.Protocols.RequestResponse;

/// <summary>An answer, in a pooled buffer if it is small. Its owner disposes it once; the memory must not be used afterwards, but
/// for that of <see cref="Exact"/>. An answer that is never disposed is lost to the pool, and to nobody else.</summary>
public sealed class PooledResponse : IMemoryOwner<byte>
{
    private readonly int _length;
    private readonly bool _isPooled;
    private byte[]? _buffer;

    /// <summary>An answer that did not come over libp2p, in an array of its own.</summary>
    public PooledResponse(byte[] exact)
        : this(exact, exact.Length, isPooled: false)
    {
    }

    internal PooledResponse(byte[] buffer, int length, bool isPooled) => (_buffer, _length, _isPooled) = (buffer, length, isPooled);

    /// <summary>An answer that did not come over libp2p, to be filled through <see cref="IMemoryOwner{T}.Memory"/>.</summary>
    public static PooledResponse Rent(int length) =>
        new(ResponseBufferPool.Rent(length), length, isPooled: length <= ResponseBufferPool.SizeMax);

    public ReadOnlyMemory<byte> Memory => Writable;

    /// <summary>The answer as an array of its own, of exact size, that may be kept after all; null where it is in a pooled buffer.</summary>
    public byte[]? Exact => _isPooled ? null : _buffer;

    Memory<byte> IMemoryOwner<byte>.Memory => Writable;

    private Memory<byte> Writable =>
        new(_buffer ?? throw new ObjectDisposedException(nameof(PooledResponse)), 0, _length);

    /// <summary>Gives the buffer back. Idempotent.</summary>
    public void Dispose()
    {
        if (Interlocked.Exchange(ref _buffer, null) is { } buffer && _isPooled)
            ResponseBufferPool.Return(buffer);
    }
}
