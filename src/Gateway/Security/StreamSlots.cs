using Microsoft.AspNetCore.Http;
using OpSync.Gateway.Telemetry;

namespace OpSync.Gateway.Security;

/// <summary>Places for answers that last, such as streams: so many in all, so many for one caller.</summary>
/// <param name="what">What has the places, in words.</param>
/// <param name="limit">Name of the limit on all of them; that of one caller has <c>Caller</c> before it.</param>
/// <param name="limits">How many in all, and for one caller. They may change.</param>
internal sealed class StreamSlots(string what, string limit, Func<(long Total, long PerCaller)> limits, CallerMetrics metrics)
{
    private readonly CallerBudget _slots = new(limits);

    public StreamSlots(string what, string limit, int total, int perCaller, CallerMetrics metrics)
        : this(what, limit, () => (total, perCaller), metrics)
    {
    }

    public int Used => (int)_slots.Used;

    /// <summary>Takes a place, for <see cref="Leave"/> to give back.</summary>
    /// <returns>Null; or where there is none, the status to answer and why.</returns>
    public (int Status, string Text)? TryEnter(Caller caller)
    {
        if (_slots.TryTake(caller, 1)) return null;
        (long total, long perCaller) = limits();
        bool isCallers = _slots.HeldBy(caller) >= perCaller;
        metrics.Refused(isCallers ? "Caller" + limit : limit);
        return isCallers
            ? (StatusCodes.Status429TooManyRequests, $"This caller has {perCaller} {what} open.")
            : (StatusCodes.Status503ServiceUnavailable, $"{total} {what} are open.");
    }

    public void Leave(Caller caller) => _slots.Return(caller, 1);
}
