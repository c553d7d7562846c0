using Microsoft.AspNetCore.Http;
using OpSync.Gateway.Telemetry;

namespace OpSync.Gateway.Security;

/// <summary>Limits long-lived responses such as streams, in total and per caller.</summary>
/// <param name="what">Name of the limited resource, for error messages.</param>
/// <param name="limit">Name of the total limit. The per-caller limit has the prefix <c>Caller</c>.</param>
/// <param name="limits">Returns the total and per-caller limits, which may change.</param>
internal sealed class StreamSlots(string what, string limit, Func<(long Total, long PerCaller)> limits, CallerMetrics metrics)
{
    private readonly CallerBudget _slots = new(limits);

    public StreamSlots(string what, string limit, int total, int perCaller, CallerMetrics metrics)
        : this(what, limit, () => (total, perCaller), metrics)
    {
    }

    public int Used => (int)_slots.Used;

    /// <summary>Acquires a slot, to be released with <see cref="Leave"/>.</summary>
    /// <returns>Null on success, otherwise the HTTP status and error message.</returns>
    public (int Status, string Text)? TryEnter(Caller caller)
    {
        if (_slots.TryTake(caller, 1)) return null;
        (long total, long perCaller) = limits();
        bool isCallers = _slots.HeldBy(caller) >= perCaller;
        metrics.Refused(isCallers ? "Caller" + limit : limit);
        return isCallers
            ? (StatusCodes.Status429TooManyRequests, $"Limit reached: this caller has {perCaller} {what} open.")
            : (StatusCodes.Status503ServiceUnavailable, $"Limit reached: {total} {what} are open.");
    }

    public void Leave(Caller caller) => _slots.Return(caller, 1);
}
