using System.Collections.Concurrent;
using OpSync.Cli.Output;

namespace OpSync.Cli.Diagnostics;

/// <summary>Measures clock skew against servers, using the Date header of their responses.</summary>
internal sealed class ClockSkewHandler(TimeProvider time, HttpMessageHandler inner) : DelegatingHandler(inner)
{
    /// <summary>
    /// Maximum tolerated skew. Blocks further in the future are rejected. Date headers have 1 s resolution, and responses add
    /// latency.
    /// </summary>
    private const double SkewSecondsMax = 5;

    private readonly ConcurrentDictionary<string, double> _ahead = new();

    /// <summary>Returns the result of the clock check, or null if no server sent a date.</summary>
    public CheckResult? Evaluate() => Evaluate(_ahead);

    /// <param name="ahead">Seconds by which each server is ahead of this machine.</param>
    public static CheckResult? Evaluate(IReadOnlyDictionary<string, double> ahead)
    {
        const string clock = "clock";
        if (ahead.Count == 0) return null;

        // Use the median: if most servers differ in the same direction, the local clock is wrong.
        double median = ahead.Values.Order().ElementAt(ahead.Count / 2);
        if (Math.Abs(median) > SkewSecondsMax)
        {
            string way = median > 0 ? "behind" : "ahead of";
            return new CheckResult(
                clock, Severity.Critical,
                $"This machine's clock is {DisplayFormat.Duration(Math.Abs(median))} {way} that of the nodes.",
                "Synchronize it, for example with systemd-timesyncd or chrony. Otherwise new blocks and tokens are rejected.");
        }

        (string? server, double skew) = ahead.FirstOrDefault(static a => Math.Abs(a.Value) > SkewSecondsMax);
        if (server is null) return new CheckResult(clock, null, "This machine's clock matches the nodes' clocks.");
        string direction = skew > 0 ? "ahead" : "behind";
        return new CheckResult(
            clock, Severity.Warning, $"The clock of {server} is {DisplayFormat.Duration(Math.Abs(skew))} {direction}.",
            "Synchronize that machine's clock.");
    }

    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        HttpResponseMessage response = await base.SendAsync(request, cancellationToken);
        if (response.Headers.Date is { } date) _ahead[request.RequestUri!.Authority] = (date - time.GetUtcNow()).TotalSeconds;
        return response;
    }
}
