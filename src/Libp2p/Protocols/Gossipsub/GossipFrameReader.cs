using System.Buffers;
using System.Net;
using OpSync.Codec.Primitives;
using OpSync.Codec.Varint;
using OpSync.Libp2p.Streams;
using OpSync.Libp2p.Swarms;

namespace OpSync.Libp2p.Protocols.Gossipsub;

internal enum GossipRead
{
    /// <summary>A frame was read.</summary>
    Frame,

    /// <summary>The peer closed the stream.</summary>
    End,

    /// <summary>The length prefix is invalid or too large.</summary>
    Malformed,

    /// <summary>The read timed out.</summary>
    Late,

    /// <summary>The memory quota is exhausted.</summary>
    NoRoom,
}

/// <summary>Reads the frames of one inbound stream.</summary>
/// <remarks>
/// Small frames share one buffer. The buffer of a large frame grows to at most twice the bytes received, using a quota shared by
/// all peers, so a declared length alone costs no memory.
/// </remarks>
internal sealed class GossipFrameReader(
    Libp2pStream stream, IPAddress from, FairShareQuota quota, GossipsubOptions options, TimeProvider time) : IDisposable
{
    private const int SmallSize = 4 * 1024;

    /// <summary>
    /// Bytes by which a received frame may exceed our send limit, because other implementations measure size differently.
    /// </summary>
    private const int Tolerance = 64 * 1024;

    private readonly byte[] _small = new byte[SmallSize];
    private int _start;   // of what is in the small buffer and not read
    private int _end;
    private byte[]? _large;
    private int _taken;   // bytes reserved from the shared quota

    /// <summary>The last frame with its length in front. Valid until the next is read.</summary>
    public ReadOnlyMemory<byte> Frame { get; private set; }

    public int BodyStart { get; private set; }

    /// <summary>Reads the next frame that is not empty.</summary>
    public async ValueTask<GossipRead> NextAsync(CancellationToken cancellationToken)
    {
        Release();
        while (true)
        {
            OperationStatus status = Uvarint.Read(_small.AsSpan(_start, _end - _start), out ulong length, out int prefix);
            if (status == OperationStatus.InvalidData || length > (ulong)(options.GossipSizeMax + Tolerance))
                return GossipRead.Malformed;
            if (status == OperationStatus.Done && length == 0)
            {
                _start += prefix;
                continue;
            }
            int size = status == OperationStatus.Done ? prefix + (int)length : _end - _start + 1;
            if (size > SmallSize)
                return await ReadLargeAsync(size, prefix, cancellationToken);
            if (_end - _start >= size)
            {
                Frame = _small.AsMemory(_start, size);
                BodyStart = prefix;
                _start += size;
                return GossipRead.Frame;
            }
            if (!await FillAsync(size, cancellationToken))
                return GossipRead.End;
        }
    }

    /// <summary>Returns the last frame in memory that stays valid after the next read.</summary>
    public ReadOnlyMemory<byte> Detach()
    {
        if (_large is null)
            return Frame.ToArray();
        _large = null;   // not the pool's any more
        return Frame;
    }

    public void Dispose() => Release();

    /// <summary>Reads more into the small buffer, of which <paramref name="size"/> bytes will be needed in one piece.</summary>
    private async ValueTask<bool> FillAsync(int size, CancellationToken cancellationToken)
    {
        if (_start == _end || _start + size > SmallSize)
        {
            _small.AsSpan(_start, _end - _start).CopyTo(_small);
            _end -= _start;
            _start = 0;
        }
        int read = await stream.ReadAsync(_small.AsMemory(_end), cancellationToken);
        _end += read;
        return read > 0;
    }

    private async ValueTask<GossipRead> ReadLargeAsync(int size, int prefix, CancellationToken cancellationToken)
    {
        using Deadline deadline = new(options.GossipReadTimeout, time, cancellationToken);
        int filled = _end - _start;
        int capacity = Math.Min(size, 16 * SmallSize);
        _large = ArrayPool<byte>.Shared.Rent(capacity);
        _small.AsSpan(_start, filled).CopyTo(_large);
        _start = _end = 0;
        try
        {
            while (filled < size)
            {
                if (filled == capacity)
                {
                    int more = Math.Min(size - capacity, capacity);
                    if (!quota.TryTake(from, more))
                    {
                        LimitMetrics.Refused(nameof(options.GossipBytesMax));
                        return GossipRead.NoRoom;
                    }
                    _taken += more;
                    capacity += more;
                    Grow(filled, capacity);
                }
                int read = await stream.ReadAsync(_large.AsMemory(filled, capacity - filled), deadline.Token);
                if (read == 0)
                    return GossipRead.End;
                filled += read;
            }
        }
        catch (OperationCanceledException) when (deadline.HasPassed)
        {
            LimitMetrics.Refused(nameof(options.GossipReadTimeout));
            return GossipRead.Late;
        }
        Frame = _large.AsMemory(0, size);
        BodyStart = prefix;
        return GossipRead.Frame;
    }

    private void Grow(int filled, int capacity)
    {
        byte[] larger = ArrayPool<byte>.Shared.Rent(capacity);
        _large.AsSpan(0, filled).CopyTo(larger);
        ArrayPool<byte>.Shared.Return(_large!);
        _large = larger;
    }

    private void Release()
    {
        Frame = default;
        if (_large is not null)
            ArrayPool<byte>.Shared.Return(_large);
        _large = null;
        if (_taken > 0)
            quota.Return(from, _taken);
        _taken = 0;
    }
}
