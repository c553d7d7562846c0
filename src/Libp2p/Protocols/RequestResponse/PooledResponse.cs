using System.Buffers;

namespace OpSync.Libp2p.Protocols.RequestResponse;

/// <summary>
/// A response, in a pooled buffer unless it is very large. The owner disposes it once; afterward only <see cref="Exact"/>
/// memory remains usable. If it is never disposed, its buffer is simply not reused.
/// </summary>
public sealed class PooledResponse : IMemoryOwner<byte>
{
    private readonly int _length;
    private readonly bool _isPooled;
    private byte[]? _buffer;

    /// <summary>Wraps an array as a response that did not come from libp2p.</summary>
    public PooledResponse(byte[] exact)
        : this(exact, exact.Length, isPooled: false)
    {
    }

    internal PooledResponse(byte[] buffer, int length, bool isPooled)
    {
        _buffer = buffer;
        _length = length;
        _isPooled = isPooled;
    }

    /// <summary>
    /// Rents a response for data that did not come from libp2p, to be filled through <see cref="IMemoryOwner{T}.Memory"/>.
    /// </summary>
    public static PooledResponse Rent(int length) =>
        new(ResponseBufferPool.Rent(length), length, isPooled: length <= ResponseBufferPool.SizeMax);

    public ReadOnlyMemory<byte> Memory => Writable;

    /// <summary>The response as an exactly sized array that may be retained; null if it is in a pooled buffer.</summary>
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
