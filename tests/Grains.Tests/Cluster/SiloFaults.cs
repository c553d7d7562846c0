using Microsoft.Extensions.DependencyInjection;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Peers;
using OpSync.Modules.Fleet.Calls;
using OpSync.Modules.Fleet.Driving;
using OpSync.Silo.Cluster;
using OpSync.SimulationKit;
using OpSync.TestKit;

namespace OpSync.Grains.Tests.Cluster;

/// <summary>The connections of one silo that a test can cut.</summary>
internal sealed class SiloFaults : IOutgoingGrainCallFilter
{
    public Outage Store { get; } = new();

    public Outage Clients { get; } = new();

    public Outage HeadGrain { get; } = new();

    public Outage SiloProbes { get; } = new();

    /// <summary>Calls to the partitions of the grain directory on other silos.</summary>
    public Outage Directory { get; } = new();

    public void AddTo(IServiceCollection services)
    {
        services.AddSingleton(this);
        services.AddSingleton<IOutgoingGrainCallFilter>(this);
        services.AddSingleton<StoreProbe>(_ => Store.PassAsync());

        // A probe that timed out on a working route would move the node to another silo.
        RoutedTime probeTime = new(_ => Clients.IsActive ? TimeProvider.System : PatientTime.Instance);
        services.AddSingleton(new NodeRouteProbe(new RouteHandler(Clients), probeTime));
        services.AddSingleton(s => StubProxy.Over<INodeLinks>(
            ActivatorUtilities.CreateInstance<NodeLinks>(s),
            (method, arguments) => method.Name == nameof(INodeLinks.DoAsync) && Clients.IsActive
                ? new TaskCompletionSource<NodeStepResult>().Task.WaitAsync((CancellationToken)arguments[^1]!)
                : null));
    }

    public void EndAll()
    {
        foreach (Outage outage in (Outage[])[Store, Clients, HeadGrain, SiloProbes, Directory]) outage.End();
    }

    public async Task Invoke(IOutgoingGrainCallContext context)
    {
        if (context.InterfaceMethod.DeclaringType == typeof(IHeadGrain)) await HeadGrain.PassAsync();
        if (context.InterfaceMethod.DeclaringType == typeof(ISiloProbeService)) await SiloProbes.PassAsync();
        if (context.InterfaceName.Contains("GrainDirectory", StringComparison.Ordinal)) await Directory.PassAsync();
        await context.Invoke();
    }

    private sealed class RouteHandler(Outage outage) : DelegatingHandler(new SocketsHttpHandler { UseProxy = false })
    {
        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            await outage.PassAsync().WaitAsync(cancellationToken);
            return await base.SendAsync(request, cancellationToken);
        }
    }
}
