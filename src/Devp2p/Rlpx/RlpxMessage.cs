using System.Buffers;

namespace OpSync.Devp2p.Rlpx;

/// <summary>A subprotocol message in a pooled buffer. The owner disposes it exactly once.</summary>
internal readonly struct RlpxMessage(int id, byte[] buffer, int length) : IDisposable
{
    /// <summary>Its id, counted from where the ids of the connection begin.</summary>
    public int Id { get; } = id;

    public ReadOnlyMemory<byte> Payload => buffer.AsMemory(0, length);

    /// <summary>Whether there is none, because the connection has ended.</summary>
    public bool IsNone => buffer is null;

    public void Dispose()
    {
        if (buffer is not null) ArrayPool<byte>.Shared.Return(buffer);
    }
}
