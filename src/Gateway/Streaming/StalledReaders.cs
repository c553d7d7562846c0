using OpSync.Gateway.Streaming.Listing;

namespace OpSync.Gateway.Streaming;

/// <summary>
/// Bounds the memory of streams that have given up their page: each still has one encoded block in its connection's buffer.
/// Thread-safe.
/// </summary>
/// <param name="bytesMax">Returns the limit, which may change.</param>
internal sealed class StalledReaders(Func<long> bytesMax, TimeProvider time)
{
    /// <summary>A reader that has needed less time for its block so far may only be slow, and keeps its connection.</summary>
    public static readonly TimeSpan EvictionAge = TimeSpan.FromSeconds(5);

    private readonly Lock _lock = new();
    private readonly List<Reader> _readers = [];   // oldest first

    /// <summary>Adds a reader. If the limit requires it, evicts the readers that have stalled for the longest time.</summary>
    /// <param name="flush">Completes when the caller has read the block.</param>
    /// <returns>An entry to dispose when the wait is over; null if there is no room yet.</returns>
    public Reader? TryAdd(OpenStream stream, Task flush, long bytes)
    {
        lock (_lock)
        {
            long excess = _readers.Sum(static r => r.Bytes) + bytes - bytesMax();
            while (excess > 0 && _readers.Count > 0)
            {
                if (_readers.Find(MayEvict) is not { } oldest) return null;
                _readers.Remove(oldest);
                excess -= oldest.Bytes;
                oldest.Evict();
            }

            Reader reader = new(this, stream, flush, bytes, time.GetTimestamp());
            _readers.Add(reader);
            return reader;
        }
    }

    /// <summary>A caller that keeps reading the parts of a large record is never evicted, because it would start over.</summary>
    private bool MayEvict(Reader reader) =>
        time.GetElapsedTime(reader.Since) >= EvictionAge && reader.Stream.HasStalledFor(EvictionAge);

    private void Remove(Reader reader)
    {
        lock (_lock) _readers.Remove(reader);
    }

    /// <summary>A stream that waits for its caller to read one block.</summary>
    internal sealed class Reader(StalledReaders readers, OpenStream stream, Task flush, long bytes, long since) : IDisposable
    {
        private readonly TaskCompletionSource _evicted = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public OpenStream Stream => stream;

        public Task Flush => flush;

        public long Bytes => bytes;

        public long Since => since;

        /// <summary>Completes when the stream must abort its connection, which frees the buffer.</summary>
        public Task Evicted => _evicted.Task;

        public void Evict() => _evicted.SetResult();

        public void Dispose() => readers.Remove(this);
    }
}
