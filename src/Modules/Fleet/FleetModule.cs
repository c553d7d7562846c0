using Microsoft.Extensions.DependencyInjection;
using OpSync.Modules.Fleet.Calls;
using OpSync.Modules.Fleet.Driving;
using OpSync.Modules.Fleet.Nodes;
using OpSync.Modules.Fleet.Pair;
using OpSync.Modules.Fleet.Payloads;
using OpSync.Modules.Fleet.Reading;
using OpSync.Silo.Fetching;
using OpSync.Silo.Hosting;
using OpSync.Silo.Http;

namespace OpSync.Modules.Fleet;

/// <summary>Keeps execution clients and op-nodes at the tip, alone or as one instance of an HA pair.</summary>
public static class FleetModule
{
    public static void AddFleet(this SiloComposition silo)
    {
        IServiceCollection services = silo.Services;
        silo.Reloadable.Select(static s => s.NodeSources).AddTo(services);
        silo.Reloadable.Select(ObserveOptions.From).AddTo(services);
        services.AddNodeServices();
        services.AddSingleton<PayloadCallCache>();
        services.AddSingleton(static s => ReservedBy(s.GetRequiredService<PayloadCallCache>()));
        services.AddSingleton<INodeLinks, NodeLinks>();
        services.AddSingleton<LostBlockFetcher>();
        services.AddSingleton(s => new NodeSourceTransport(s.GetRequiredService<TimeProvider>(), silo.Headers));
        services.AddSingleton<ITransport>(static s => s.GetRequiredService<NodeSourceTransport>());
        services.AddSingleton<IProcessRestartDetector>(
            s => new ProcessRestartDetector(s.GetRequiredService<TimeProvider>(), silo.Headers));
        services.AddSingleton<IPairLink>(s => new PairLink(
            () => silo.Reloadable.CurrentValue.Pair, s.GetRequiredService<OutboundHttpHandler>(),
            s.GetRequiredService<TimeProvider>()));

        silo.Last.AddHostedService<NodeSourceRegistrar>();
        if (silo.Settings.Cluster is not null) silo.Last.AddHostedService<TipPathWarmup>();
        if (silo.Settings.Pair is not null) silo.Last.AddHostedService<PairService>();
    }

    private static CachedBytes ReservedBy(PayloadCallCache cache) => () => cache.ReservedBytes;
}
