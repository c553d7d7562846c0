using System.Buffers;

namespace OpSync.Devp2p.Rlpx;

/// <summary>Reads frames from a stream and decrypts them in place. Not thread-safe.</summary>
/// <remarks>
/// The buffer grows with the bytes received, not with the declared frame size, so a peer must send as much as it makes us
/// allocate.
/// </remarks>
internal sealed class FrameReader(Stream transport, FrameCodec codec, int dataSizeMax)
{
    private const int BufferSizeMin = 4_096;
    private const int BufferSizeKept = 65_536;
    private const int NoFrame = -1;

    private byte[] _buffer = [];
    private int _start;
    private int _end;
    private int _dataSize = NoFrame;   // of the frame whose head was read
    private volatile int _dataSizeMax = dataSizeMax;

    /// <summary>Maximum data size of a frame. A change takes effect at the next frame. Thread-safe.</summary>
    public int DataSizeMax { get => _dataSizeMax; set => _dataSizeMax = value; }

    /// <summary>Why there is no further frame.</summary>
    public EndCause Fault { get; private set; }

    /// <summary>Reads the next frame.</summary>
    /// <param name="cancellationToken">Cancels the wait; the next call resumes the partial frame.</param>
    /// <returns>The frame data, valid until the next call; empty after a <see cref="Fault"/>.</returns>
    public async ValueTask<Memory<byte>> ReadAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            if (TryTake(out Memory<byte> data)) return data;
            if (!await TryFillAsync(cancellationToken)) return default;
        }
    }

    /// <summary>Reads what still comes and drops it, until the stream ends.</summary>
    public async ValueTask DrainAsync(CancellationToken cancellationToken)
    {
        do
        {
            _start = 0;
            _end = 0;
        }
        while (await TryFillAsync(cancellationToken));
    }

    /// <summary>Returns the buffer to the pool. No read may be in progress.</summary>
    public void Release()
    {
        if (_buffer.Length > 0) ArrayPool<byte>.Shared.Return(_buffer);
        _buffer = [];
        _start = 0;
        _end = 0;
    }

    /// <summary>Takes the next frame if all of it is there. After a fault the data are empty.</summary>
    private bool TryTake(out Memory<byte> data)
    {
        data = default;
        if (_dataSize == NoFrame)
        {
            if (_end - _start < FrameCodec.HeadSize) return false;
            bool isGood = codec.TryOpenHead(_buffer.AsSpan(_start, FrameCodec.HeadSize), out int dataSize);
            if (!isGood || dataSize == 0) return Fail(EndCause.BadFrame);
            if (dataSize > DataSizeMax) return Fail(EndCause.TooLarge);
            _dataSize = dataSize;
            _start += FrameCodec.HeadSize;
        }

        int size = FrameCodec.SealedSize(_dataSize);
        if (_end - _start < size) return false;
        if (!codec.TryOpenData(_buffer.AsSpan(_start, size))) return Fail(EndCause.BadFrame);
        data = _buffer.AsMemory(_start, _dataSize);
        _start += size;
        _dataSize = NoFrame;
        return true;
    }

    private async ValueTask<bool> TryFillAsync(CancellationToken cancellationToken)
    {
        EnsureCapacity();
        int read = 0;
        try
        {
            read = await transport.ReadAsync(_buffer.AsMemory(_end), cancellationToken);
        }
        catch (Exception e) when (e is IOException or ObjectDisposedException)
        {
            // As if the stream had ended.
        }

        _end += read;
        if (read == 0) Fail(EndCause.HungUp);
        return read > 0;
    }

    private void EnsureCapacity()
    {
        int buffered = _end - _start;
        int wanted = _dataSize == NoFrame ? FrameCodec.HeadSize : FrameCodec.SealedSize(_dataSize);
        int size = _buffer.Length;
        if (buffered == size) size = Math.Min(2 * buffered, wanted);
        else if (buffered == 0 && size > BufferSizeKept) size = 0;
        if (size != _buffer.Length || size == 0)
        {
            byte[] other = ArrayPool<byte>.Shared.Rent(Math.Max(size, BufferSizeMin));
            _buffer.AsSpan(_start, buffered).CopyTo(other);
            Release();
            _buffer = other;
        }
        else if (_start > 0)
        {
            _buffer.AsSpan(_start, buffered).CopyTo(_buffer);
        }

        _start = 0;
        _end = buffered;
    }

    private bool Fail(EndCause fault)
    {
        Fault = fault;
        return true;
    }
}
