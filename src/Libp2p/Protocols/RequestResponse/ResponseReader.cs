using OpSync.Codec.Primitives;
using OpSync.Libp2p.Streams;

namespace OpSync.Libp2p.Protocols.RequestResponse;

/// <summary>Reads one response in segments, reserving memory from the budget as it grows.</summary>
/// <remarks>
/// Segments are small, so the pool retains little. A multi-segment response is copied once into a buffer of its size; doubling
/// would leave multi-megabyte buffers in the pool, outside the budget.
/// </remarks>
internal sealed class ResponseReader(ExchangeLimits limits, TimeProvider time) : IDisposable
{
    private const int PieceMin = 256;
    private const int PieceMax = 64 * 1024;

    /// <summary>Capacity grows by its current size divided by this value.</summary>
    private const int GrowthPart = 4;

    private readonly List<byte[]> _pieces = new(1);
    private readonly List<int> _sizes = new(1);   // what is used of each; the rented array may be longer
    private int _capacity;        // of all pieces together
    private int _accounted;   // at least that
    private int _length;
    private int _free;        // of the last piece
    private long _started;
    private TimeSpan _limit;
    private TimeSpan _waitedBefore;
    private byte[]? _probe;   // when full, a one-byte read distinguishes the end from more data

    /// <summary>Timestamp of the first byte, 0 before.</summary>
    public long FirstByteAt { get; private set; }

    public TimeSpan BudgetWait { get; private set; }

    /// <summary>Returns true when the response is complete, or false if it is too large.</summary>
    public async ValueTask<bool> ReadAsync(Libp2pStream stream, Deadline deadline)
    {
        Dispose();
        _accounted = Math.Clamp(limits.ExpectedSize, Math.Min(PieceMin, limits.ResponseSizeMax), limits.ResponseSizeMax);
        AddPiece(Math.Min(_accounted, PieceMax));
        Begin(limits.ReadTimeout);
        while (true)
        {
            if (_free == 0 && _capacity < _accounted)
                AddPiece(Math.Min(_accounted - _capacity, PieceMax));
            bool isFull = _free == 0;
            Memory<byte> target = isFull ? _probe ??= new byte[1] : _pieces[^1].AsMemory(_sizes[^1] - _free, _free);
            int read = await stream.ReadAsync(target, deadline.Token);
            if (read == 0)
                return true;
            if (FirstByteAt == 0)
                FirstByteAt = Math.Max(1, time.GetTimestamp());
            if (isFull)
            {
                if (_accounted == limits.ResponseSizeMax)
                    return false;
                int more = Math.Min(Math.Clamp(_accounted / GrowthPart, PieceMin, PieceMax), limits.ResponseSizeMax - _accounted);
                await GrowAsync(more, deadline);
                _pieces[^1][0] = _probe![0];
            }
            _length += read;
            _free -= read;
        }
    }

    /// <summary>Reads a part of known length. Unreserved bytes are reserved only as they arrive.</summary>
    /// <param name="length">Size of the part, at least 1.</param>
    /// <param name="accounted">Bytes that the caller has already reserved.</param>
    /// <param name="limit">Time remaining on the deadline.</param>
    /// <exception cref="EndOfStreamException">The stream ends within the part.</exception>
    public async ValueTask<PooledResponse> ReadPartAsync(
        Libp2pStream stream, int length, int accounted, TimeSpan limit, Deadline deadline)
    {
        Begin(limit);
        if (length <= accounted)
        {
            byte[] buffer = ResponseBufferPool.Rent(length);
            await stream.ReadExactlyAsync(buffer.AsMemory(0, length), deadline.Token);
            return new PooledResponse(buffer, length, isPooled: length <= ResponseBufferPool.SizeMax);
        }
        Dispose();
        _accounted = accounted;
        while (_length < length)
        {
            if (_free == 0 && _capacity < _accounted)
                AddPiece(Math.Min(_accounted - _capacity, PieceMax));
            else if (_free == 0)
                await GrowAsync(Math.Min(length - _capacity, PieceMax), deadline);
            int read = await stream.ReadAsync(_pieces[^1].AsMemory(_sizes[^1] - _free, _free), deadline.Token);
            if (read == 0)
                throw new EndOfStreamException();
            _length += read;
            _free -= read;
        }
        return Take();
    }

    /// <summary>Transfers ownership of the response to the caller.</summary>
    public PooledResponse Take()
    {
        if (_pieces.Count == 1)
        {
            byte[] only = _pieces[0];
            _pieces.Clear();
            return new PooledResponse(only, _length, isPooled: true);
        }
        byte[] buffer = ResponseBufferPool.Rent(_length);
        for (int i = 0, at = 0; at < _length; at += _sizes[i++])
            _pieces[i].AsSpan(0, Math.Min(_sizes[i], _length - at)).CopyTo(buffer.AsSpan(at));
        PooledResponse response = new(buffer, _length, isPooled: _length <= ResponseBufferPool.SizeMax);
        Dispose();
        return response;
    }

    public void Dispose()
    {
        foreach (byte[] piece in _pieces)
            ResponseBufferPool.Return(piece);
        _pieces.Clear();
        _sizes.Clear();
        _capacity = _free = _length = 0;
    }

    private void Begin(TimeSpan limit)
    {
        _started = time.GetTimestamp();
        _limit = limit;
        _waitedBefore = BudgetWait;
    }

    private void AddPiece(int size)
    {
        _pieces.Add(ResponseBufferPool.Rent(size));
        _sizes.Add(size);
        _capacity += size;
        _free = size;
    }

    private async ValueTask GrowAsync(int more, Deadline deadline)
    {
        if (limits.Budget is not null)
        {
            // Waiting for our own budget must not count against the peer, even if the wait is over when the call returns.
            deadline.Restart(Timeout.InfiniteTimeSpan);
            long waiting = time.GetTimestamp();
            await limits.Budget.ExtendAsync(more, deadline.Token);
            BudgetWait += time.GetElapsedTime(waiting);
            TimeSpan left = _limit - (time.GetElapsedTime(_started) - (BudgetWait - _waitedBefore));
            deadline.Restart(left > TimeSpan.Zero ? left : TimeSpan.Zero);
        }
        _accounted += more;
        AddPiece(more);
    }
}
