using Microsoft.AspNetCore.Http;
using OpSync.Gateway.Telemetry;

namespace OpSync.Gateway.Security;

/// <summary>Limits long-lived responses such as streams, in total and per caller. Thread-safe.</summary>
/// <remarks>Unlike a <see cref="CallerBudget"/>, it keeps no reserve, so it admits exactly the configured numbers.</remarks>
/// <param name="what">Name of the limited resource, for error messages.</param>
/// <param name="limit">Name of the total limit. The per-caller limit has the prefix <c>Caller</c>.</param>
/// <param name="limits">Returns the total and per-caller limits, which may change.</param>
internal sealed class StreamSlots(string what, string limit, Func<(long Total, long PerCaller)> limits, CallerMetrics metrics)
{
    private readonly Lock _lock = new();
    private readonly Dictionary<Caller, int> _held = [];
    private int _used;

    public StreamSlots(string what, string limit, int total, int perCaller, CallerMetrics metrics)
        : this(what, limit, () => (total, perCaller), metrics)
    {
    }

    public int Used => Volatile.Read(ref _used);

    /// <summary>Acquires a slot, to be released with <see cref="Leave"/>.</summary>
    /// <returns>Null on success, otherwise the HTTP status and error message.</returns>
    public (int Status, string Text)? TryEnter(Caller caller)
    {
        (long total, long perCaller) = limits();
        bool isCallers;
        lock (_lock)
        {
            int held = _held.GetValueOrDefault(caller);
            isCallers = held >= perCaller;
            if (!isCallers && _used < total)
            {
                _held[caller] = held + 1;
                _used++;
                return null;
            }
        }

        metrics.Refused(isCallers ? "Caller" + limit : limit, caller);
        return isCallers
            ? (StatusCodes.Status429TooManyRequests, $"Limit reached: this caller has {perCaller} {what} open.")
            : (StatusCodes.Status503ServiceUnavailable, $"Limit reached: {total} {what} are open.");
    }

    public void Leave(Caller caller)
    {
        lock (_lock)
        {
            _used--;
            if (--_held[caller] == 0) _held.Remove(caller);
        }
    }
}
