using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using OpSync.Contracts;
using OpSync.Contracts.Nodes;
using OpSync.Gateway.Views;
using OpSync.Modules.Fleet.Pair;

namespace OpSync.GrainSimulationKit.WholeService;

/// <summary>Calls the other instance of a pair. Messages pass through JSON, which drops the members that are not sent.</summary>
internal sealed class SimPairLink(ServiceWorld world, Instance instance) : IPairLink
{
    private const string Refused = "connection refused";

    private static readonly TimeSpan Latency = TimeSpan.FromMilliseconds(1);
    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan HandoverTimeout = TimeSpan.FromSeconds(2);

    public string? Address { get; } = world.Plan.Deployment == Deployment.Pair ? $"http://instance-{1 - instance.Index}" : null;

    public Task<(PairSyncMessage? Answer, string? Problem)> SendAsync(PairSyncMessage message)
    {
        JsonTypeInfo<PairSyncMessage> json = PairJson.Default.PairSyncMessage;
        return CallAsync(
            ResponseTimeout, async other => Copy((await other.Grains.GetPair().Exchange(Copy(message, json)))!, json));
    }

    /// <remarks>All members of a heartbeat are sent, so it needs no copy.</remarks>
    public async Task<HeartbeatResult> SendHeartbeatAsync(PairHeartbeat heartbeat)
    {
        if (!world.Plan.HasHeartbeats) return new HeartbeatResult(null, IsUnsupported: true);

        (PairHeartbeat? response, string? problem) = await CallAsync(
            PairHeartbeats.Ttl, other => Task.FromResult(other.Get<PairHeartbeats>().Respond(heartbeat)!));
        return new HeartbeatResult(response, IsRefused: problem == Refused);
    }

    public async Task<NodeReport[]?> GetNodesAsync()
    {
        if (Address is null) return null;

        (PairNodePage? page, _) = await CallAsync(ResponseTimeout, static async other => Copy(
            new PairNodePage([.. await other.Get<GrainReportReader>().OfNodesAsync(chainId: null)], Next: null),
            PairJson.Default.PairNodePage));
        return page?.Items?.OfType<NodeReport>().ToArray();
    }

    public async Task<string?> HandOverAsync()
    {
        if (world.Plan.Sabotage == Sabotage.G10) return null;

        return (await CallAsync<object>(
            HandoverTimeout, static async other => await other.Grains.GetGrain<IPairHandoverGrain>(0).Accept())).Problem;
    }

    private static T Copy<T>(T value, JsonTypeInfo<T> json) =>
        JsonSerializer.Deserialize(JsonSerializer.SerializeToUtf8Bytes(value, json), json)!;

    private Task<(T? Answer, string? Problem)> CallAsync<T>(TimeSpan timeout, Func<ServiceProcess, Task<T>> route)
        where T : class
    {
        TaskCompletionSource<(T?, string?)> response = new();
        ServiceProcess caller = instance.Process!;
        EventScheduler scheduler = instance.Host.Scheduler;
        scheduler.After(timeout, () => response.TrySetResult((null, $"no answer within {timeout.TotalSeconds:F0} s")));
        if (!instance.Has(ServiceEventKind.Partition)) world.Scheduler.AfterAnyway(Latency, Deliver);
        return response.Task;

        void Deliver()
        {
            Instance? other = world.Instances.ElementAtOrDefault(1 - instance.Index);
            if (other?.Gateway is { } gateway) gateway.Run(() => HandleAsync(gateway));
            else Respond(null, Refused);
        }

        async Task HandleAsync(ServiceProcess gateway)
        {
            try
            {
                Respond(await route(gateway), problem: null);
            }
            catch (Exception e) when (TransientErrors.IsTransient(e))
            {
                Respond(null, "it responds with HTTP status 503");
            }
        }

        void Respond(T? answer, string? problem)
        {
            if (instance.Process == caller) scheduler.After(Latency, () => response.TrySetResult((answer, problem)));
        }
    }
}
