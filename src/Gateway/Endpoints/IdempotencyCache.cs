using Microsoft.AspNetCore.Http;
using OpSync.Gateway.Security;

namespace OpSync.Gateway.Endpoints;

/// <summary>Answers by idempotency key. Bounded in number and age; failures are not remembered.</summary>
/// <remarks>Thread-safe. Of one process: with several gateways the grains' own idempotency remains, the same range being one job.</remarks>
internal sealed class IdempotencyCache(GatewayLimits limits, TimeProvider time)
{
    private readonly Lock _lock = new();
    private readonly OrderedDictionary<Name, Entry> _entries = [];   // the oldest first

    /// <summary>Who posted what under which key.</summary>
    internal readonly record struct Name(Caller Caller, string Path, string Key);

    /// <summary>Runs the work, or takes the answer of the first run, which may still be under way.</summary>
    /// <returns>Null if the key was used with another body.</returns>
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
            _ = mine.Task.Exception;   // observed: a repetition that waited sees it too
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
            _entries.RemoveAt(0);
    }

    private sealed record Entry(object? Body, Task<object?> Response, long At);
}
