using Microsoft.AspNetCore.Http;
using OpSync.Gateway.Security;

namespace OpSync.Gateway.Endpoints;

/// <summary>Caches responses by idempotency key, bounded by count and age. Failures are not cached.</summary>
/// <remarks>
/// Thread-safe. The cache is per process. With several gateways, the grains' own idempotency still applies: identical ranges are
/// one job.
/// </remarks>
internal sealed class IdempotencyCache(GatewayLimits limits, TimeProvider time)
{
    private readonly Lock _lock = new();
    private readonly OrderedDictionary<Name, Entry> _entries = [];   // the oldest first

    /// <summary>The cache key: caller, path and idempotency key.</summary>
    internal readonly record struct Name(Caller Caller, string Path, string Key);

    /// <summary>Runs the work, or returns the response of the first run, which may still be in flight.</summary>
    /// <returns>Null if the key was used with a different body.</returns>
    public async Task<object?> RunAsync(Name name, object? body, Func<Task<object?>> work)
    {
        TaskCompletionSource<object?> mine = new(TaskCreationOptions.RunContinuationsAsynchronously);
        Entry? known;
        lock (_lock)
        {
            Evict();
            known = _entries.GetValueOrDefault(name);
            if (known is null) _entries[name] = new Entry(body, mine.Task, time.GetTimestamp());
        }

        if (known is not null) return Equals(known.Body, body) ? await known.Response : null;
        try
        {
            object? response = await work();
            mine.SetResult(response);
            if (response is IStatusCodeHttpResult { StatusCode: < 400 }) return response;
            Drop(name);
            return response;
        }
        catch (Exception e)
        {
            Drop(name);
            mine.SetException(e);
            _ = mine.Task.Exception;   // mark as observed; a waiting duplicate request also gets it
            throw;
        }
    }

    private void Drop(Name name)
    {
        lock (_lock) _entries.Remove(name);
    }

    private void Evict()
    {
        while (_entries.Count > 0 && (_entries.Count >= limits.IdempotencyKeysMax
            || time.GetElapsedTime(_entries.GetAt(0).Value.At) > limits.IdempotencyAge))
        {
            _entries.RemoveAt(0);
        }
    }

    private sealed record Entry(object? Body, Task<object?> Response, long At);
}
