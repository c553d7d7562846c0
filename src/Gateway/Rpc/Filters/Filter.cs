using System.Text;
using System.Text.Json;
using OpSync.Gateway.Heads;
using OpSync.Gateway.Rpc.Logs;
using OpSync.Gateway.Security;

namespace OpSync.Gateway.Rpc.Filters;

/// <summary>A filter that a caller polls for changes.</summary>
/// <param name="logs">The logs of new blocks; null for a block filter.</param>
/// <param name="query">The caller's filter criteria.</param>
internal sealed class Filter(
    ulong chainId, Caller caller, HeadFeed feed, LogTail? logs, JsonElement query, TimeProvider time)
{
    /// <summary>Maximum response size. The rest is returned by the next call.</summary>
    private const int ResponseBytesMax = 8 << 20;

    /// <summary>
    /// Time limit for collecting changes. If clients lag behind a fast chain, there is always another block to wait for.
    /// </summary>
    private static readonly TimeSpan PollTimeout = TimeSpan.FromSeconds(3);

    private readonly SemaphoreSlim _mutex = new(1, 1);
    private readonly Lock _gate = new();
    private readonly Queue<byte[]> _waiting = [];   // undelivered items; guarded by the lock
    private long _bytes;
    private long _delivered;   // bytes queued and items delivered; guarded by the lock
    private readonly HeadReader _heads = new(
        feed, logs, static head => Encoding.ASCII.GetBytes($"\"{HeadEvent.Read(head).Block.Hash}\""));
    private long? _unavailableSince;

    public ulong ChainId => chainId;

    public Caller Caller => caller;

    public HeadFeed Feed => feed;

    public JsonElement Query => query;

    public bool IsOfLogs => logs is not null;

    /// <summary>Timestamp of the last call.</summary>
    public long UsedAt { get; set; }

    /// <summary>Writes the changes since the last call as an array.</summary>
    public async Task WriteChangesAsync(RpcCall call)
    {
        await _mutex.WaitAsync(call.Caller.Aborted);
        try
        {
            long bytesMax = Math.Min(ResponseBytesMax, call.BytesMax / 2);
            long bytes = Add([]);
            bool isUnavailable = false;
            long started = time.GetTimestamp();
            while (bytes < bytesMax && !isUnavailable && time.GetElapsedTime(started) < PollTimeout
                && await _heads.NextAsync() is { } chunk)
            {
                if (chunk.IsLost && bytes == 0) throw FilterRegistry.NotFound();
                if (chunk.IsLost) break;
                isUnavailable = chunk.Items is null;
                bytes = Add(chunk.Items ?? []);
            }

            // Logs that are not available yet are returned by a later call. After a long wait, report the cause.
            _unavailableSince = isUnavailable ? _unavailableSince ?? time.GetTimestamp() : null;
            if (bytes == 0 && _unavailableSince is { } since && time.GetElapsedTime(since) > LogTail.ReceiptGracePeriod)
                throw new RpcException(RpcError.TryAgain(LogTail.UnavailableMessage));

            // If the caller has disconnected, keep the items for its next call.
            call.Caller.Aborted.ThrowIfCancellationRequested();
            lock (_gate) Write(call, bytesMax);
        }
        finally
        {
            _mutex.Release();
        }
    }

    /// <returns>The number of bytes queued.</returns>
    private long Add(IReadOnlyList<byte[]> items)
    {
        lock (_gate)
        {
            foreach (byte[] item in items)
            {
                _waiting.Enqueue(item);
                _bytes += item.Length;
            }

            return _bytes;
        }
    }

    /// <summary>Writes the queued items, and dequeues them once the response has been buffered.</summary>
    private void Write(RpcCall call, long bytesMax)
    {
        long end = _delivered;
        call.Result.WriteStartArray();
        foreach (byte[] item in _waiting)
        {
            if (end > _delivered && (bytesMax -= item.Length) < 0) break;
            call.Result.WriteRawValue(item, skipInputValidation: true);
            end++;
        }

        call.Result.WriteEndArray();
        call.OnBuffered = () =>
        {
            lock (_gate)
            {
                for (; _delivered < end; _delivered++) _bytes -= _waiting.Dequeue().Length;
            }
        };
    }
}
