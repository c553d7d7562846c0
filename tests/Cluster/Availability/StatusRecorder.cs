using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json.Nodes;

namespace OpSync.Cluster.Availability;

/// <summary>Polls <c>/v1/status</c> from the start of a fault. A slow response does not delay the next request.</summary>
internal sealed class StatusRecorder
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);
    private static readonly string[] Causes = ["databaseUnavailable", "siloLost", "storeFull", "pairSilent"];

    private readonly FleetDeployment _fleet;
    private readonly Stopwatch _elapsed = Stopwatch.StartNew();
    private readonly ConcurrentQueue<double> _healthyAt = new();
    private readonly ConcurrentQueue<double> _causeNamedAt = new();
    private readonly Task _running;
    private volatile bool _isStopped;

    public StatusRecorder(FleetDeployment fleet)
    {
        _fleet = fleet;
        _running = PollAsync();
    }

    /// <summary>Returns the times of the last healthy response and of the first that named the cause.</summary>
    public async Task<string> StopAsync()
    {
        _isStopped = true;
        await _running;
        return _causeNamedAt.IsEmpty
            ? "no cause named"
            : $"healthy until {_healthyAt.DefaultIfEmpty().Max():F1} s, cause after {_causeNamedAt.Min():F1} s";
    }

    private async Task PollAsync()
    {
        List<Task> requests = [];
        while (!_isStopped)
        {
            requests.Add(RecordAsync());
            await Task.Delay(PollInterval);
        }

        await Task.WhenAll(requests);
    }

    private async Task RecordAsync()
    {
        (bool isSuccess, string body) = await _fleet.GetAsync("/v1/status");
        if (!isSuccess || JsonNode.Parse(body)!["verdict"] is not { } health) return;
        if ((string?)health["state"] == "well") _healthyAt.Enqueue(_elapsed.Elapsed.TotalSeconds);
        bool namesSilo = health["silos"]?.AsArray()
            .Any(static s => (string?)s!["state"] is "unreachable" or "noDatabase") == true;
        bool hasIncident = health["troubles"]!.AsArray().Any(static t => Causes.Contains((string?)t!["code"]));
        if (namesSilo || hasIncident) _causeNamedAt.Enqueue(_elapsed.Elapsed.TotalSeconds);
    }
}
