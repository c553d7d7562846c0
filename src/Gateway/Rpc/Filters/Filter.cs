using System.Text;
using System.Text.Json;
using OpSync.Gateway.Heads;
using OpSync.Gateway.Rpc.Logs;
using OpSync.Gateway.Security;

namespace OpSync.Gateway.Rpc.Filters;

/// <summary>A filter that a caller asks again and again for what is new.</summary>
/// <param name="logs">The logs of new blocks; null for a filter of the blocks themselves.</param>
/// <param name="query">What the caller gave for it.</param>
internal sealed class Filter(
    ulong chainId, Caller caller, HeadFeed feed, LogTail? logs, JsonElement query, TimeProvider time) : IDisposable
{
    /// <summary>Bytes after which an answer ends; the rest comes with the next call.</summary>
    private const int AnswerBytes = 8 << 20;

    /// <summary>Time after which it looks for nothing more. Where clients are behind a fast chain, there is always a block whose
    /// logs come in a moment.</summary>
    private static readonly TimeSpan LookMax = TimeSpan.FromSeconds(3);

    private readonly SemaphoreSlim _turn = new(1, 1);
    private readonly Lock _gate = new();
    private readonly Queue<byte[]> _waiting = [];   // what no answer has had room for yet; under the lock
    private long _bytes, _given;   // of what waits, and how many things were taken; under the lock
    private readonly HeadReader _heads = new(
        feed, logs, static head => Encoding.ASCII.GetBytes($"\"{ToldHead.Read(head).Block.Hash}\""));
    private long? _lackingSince;

    public ulong ChainId => chainId;

    public Caller Caller => caller;

    public HeadFeed Feed => feed;

    public JsonElement Query => query;

    public bool IsOfLogs => logs is not null;

    /// <summary>Timestamp of the last call.</summary>
    public long UsedAt { get; set; }

    /// <summary>Writes what came since the last call, as one array.</summary>
    public async Task WriteChangesAsync(RpcCall call)
    {
        await _turn.WaitAsync(call.Caller.Aborted);
        try
        {
            long most = Math.Min(AnswerBytes, call.BytesMax / 2), bytes = Add([]);
            bool isLacking = false;
            long started = time.GetTimestamp();
            while (bytes < most && !isLacking && time.GetElapsedTime(started) < LookMax && await _heads.NextAsync() is { } part)
            {
                if (part.IsLost && bytes == 0) throw FilterBook.NotFound();
                if (part.IsLost) break;
                isLacking = part.Things is null;
                bytes = Add(part.Things ?? []);
            }

            // What nobody can tell yet comes with the next call. Who waits for long has to know why.
            _lackingSince = isLacking ? _lackingSince ?? time.GetTimestamp() : null;
            if (bytes == 0 && _lackingSince is { } since && time.GetElapsedTime(since) > LogTail.Patience)
                throw new RpcException(RpcError.NotNow(LogTail.Lacking));

            // What a caller that has gone was waiting for comes with its next call.
            call.Caller.Aborted.ThrowIfCancellationRequested();
            lock (_gate) Write(call, most);
        }
        finally
        {
            _turn.Release();
        }
    }

    public void Dispose() => _turn.Dispose();

    /// <returns>Bytes that wait.</returns>
    private long Add(IReadOnlyList<byte[]> things)
    {
        lock (_gate)
        {
            foreach (byte[] thing in things)
            {
                _waiting.Enqueue(thing);
                _bytes += thing.Length;
            }

            return _bytes;
        }
    }

    /// <summary>Writes what waits, and forgets it once the answer has had room for it.</summary>
    private void Write(RpcCall call, long most)
    {
        long end = _given;
        call.Result.WriteStartArray();
        foreach (byte[] thing in _waiting)
        {
            if (end > _given && (most -= thing.Length) < 0) break;
            call.Result.WriteRawValue(thing, skipInputValidation: true);
            end++;
        }

        call.Result.WriteEndArray();
        call.Taken = () =>
        {
            lock (_gate)
            {
                for (; _given < end; _given++) _bytes -= _waiting.Dequeue().Length;
            }
        };
    }
}
