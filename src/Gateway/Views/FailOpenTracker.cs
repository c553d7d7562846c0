using OpSync.Contracts.Monitoring;

namespace OpSync.Gateway.Views;

/// <summary>Records health requests to this gateway that omit <c>failOpen</c>. An explicit false is deliberate.</summary>
internal sealed class FailOpenTracker(TimeProvider time)
{
    /// <summary>Twice the 30 s between the checks of a slow load balancer.</summary>
    private static readonly TimeSpan AgeMax = TimeSpan.FromMinutes(1);

    private volatile Request? _last;

    public void OnOmitted(string node) => _last = new Request(node, time.GetTimestamp());

    /// <summary>Returns a notice if there was a recent one; otherwise null.</summary>
    public CheckReport? Evaluate()
    {
        if (_last is not { } last || time.GetElapsedTime(last.At) > AgeMax) return null;
        return new CheckReport
        {
            About = "health checks",
            Level = Severity.Notice,
            Text = $"A recent health check of {last.Node} had no failOpen. A sequencer halt fails all such checks.",
            Advice = "Add failOpen=true to the load balancer's health check URL.",
        };
    }

    private sealed record Request(string Node, long At);
}
