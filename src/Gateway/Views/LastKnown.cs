using OpSync.Contracts;
using OpSync.Gateway.Problems;

namespace OpSync.Gateway.Views;

/// <summary>A value read from a grain.</summary>
/// <param name="StaleFor">Age of the value if it replaces a failed or late response; null if it is current.</param>
internal readonly record struct Reading<T>(T Value, TimeSpan? StaleFor = null);

/// <summary>Bounds the wait for a grain call, and falls back to the last response if the call fails or is late.</summary>
/// <remarks>Thread-safe. A late response still replaces the last one.</remarks>
/// <param name="timeout">Maximum wait if there is a response to fall back to.</param>
/// <param name="firstTimeout">Maximum wait otherwise, after which the read fails.</param>
internal sealed class LastKnown<T>(TimeProvider time, TimeSpan timeout, TimeSpan firstTimeout, Outages? outages = null)
{
    /// <summary>Maximum wait until a call succeeds again, so that an outage does not slow down every request.</summary>
    private static readonly TimeSpan RetryTimeout = TimeSpan.FromMilliseconds(500);

    private readonly Lock _lock = new();
    private volatile Response? _last;
    private volatile bool _isFailing;

    public async Task<Reading<T>> ReadAsync(Func<Task<T>> call)
    {
        TimeSpan wait = _last is null ? firstTimeout : timeout;

        // During an outage, a grain responds between its hung store calls, so one success does not predict the next.
        bool isImpaired = _last is not null && outages?.Current is { IsConfirmed: true };
        if (_isFailing || isImpaired) wait = RetryTimeout;
        Task<T> pending = CallAsync(call);
        pending.Ignore();
        try
        {
            return new Reading<T>(await pending.WaitAsync(wait, time));
        }
        catch (Exception e) when (TransientErrors.IsTransient(e))
        {
            _isFailing = true;
            if (_last is not { } last) throw;
            return new Reading<T>(last.Value, time.GetElapsedTime(last.RequestedAt));
        }
    }

    private async Task<T> CallAsync(Func<Task<T>> call)
    {
        long requestedAt = time.GetTimestamp();
        T value = await call();
        lock (_lock)
        {
            if (_last is null || _last.RequestedAt <= requestedAt) _last = new Response(value, requestedAt);
        }

        _isFailing = false;
        return value;
    }

    private sealed record Response(T Value, long RequestedAt);
}

/// <summary>Creates <see cref="LastKnown{T}"/> with the timeouts for each purpose.</summary>
internal static class LastKnown
{
    /// <summary>For parts of the status. A first call may have to activate its grain.</summary>
    public static LastKnown<T> ForStatus<T>(TimeProvider time, Outages outages) =>
        new(time, TimeSpan.FromSeconds(3), TimeSpan.FromSeconds(5), outages);

    /// <summary>For load balancers, which count a check as failed after 1 or 2 s.</summary>
    public static LastKnown<T> ForHealthCheck<T>(TimeProvider time) =>
        new(time, TimeSpan.FromMilliseconds(500), TimeSpan.FromSeconds(5));
}
