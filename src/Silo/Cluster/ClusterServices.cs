using Microsoft.Extensions.DependencyInjection;
using OpSync.Grains.Cluster;
using OpSync.Silo.Hosting;
using OpSync.Silo.Http;
using OpSync.Silo.Storing;
using Orleans.Metadata;
using Orleans.Runtime.GrainDirectory;

namespace OpSync.Silo.Cluster;

/// <summary>Registers the services that probe silos and place grains.</summary>
internal static class ClusterServices
{
    public static void AddTo(IServiceCollection services, SiloSettings settings)
    {
        services.AddSingleton<StoreProbe>(stop => settings.Database?.ProbeAsync(stop) ?? Task.CompletedTask);
        services.AddSingleton(static s =>
            new NodeRouteProbe(s.GetRequiredService<OutboundHttpHandler>(), s.GetRequiredService<TimeProvider>()));
        services.AddGrainService<SiloProbeService>();
        services.AddSingleton<SiloProbeClient>();
        services.AddSingleton<ClusterMonitor>();
        services.AddHostedService(static s => s.GetRequiredService<ClusterMonitor>());
        services.AddSingleton<EvacuationSignal>(static s =>
        {
            ClusterMonitor cluster = s.GetRequiredService<ClusterMonitor>();
            return () => cluster.Current.MustEvacuate;
        });
        if (settings.Cluster is not null) services.AddHostedService<MembershipRefresher>();
        services.AddSingleton<SiloActivityMeter>();
        if (settings.Cluster is not null) services.AddHostedService(static s => s.GetRequiredService<SiloActivityMeter>());
        services.AddSingleton<PlacementStrategy, HealthySiloPlacement>();
        services.AddSingleton<IGrainPropertiesProvider, ChainAdvertiser>();
        services.AddSingleton<ChainPlacementFilter>();
        services.AddPlacementDirector<HealthySiloPlacement, HealthySiloDirector>();
        services.AddSingleton<IGrainDirectoryResolver, StatelessWorkerDirectory>();
        services.AddSingleton<NodePlacement>();
        services.AddSingleton<INodePlacement>(static s => s.GetRequiredService<NodePlacement>());
        services.AddHostedService<HeadRelocator>();
        services.AddHostedService<ChainRebalancer>();
        services.AddSingleton<PeerRouteProbe>();
        services.AddSingleton<PeerRebalancer>();
        services.AddSingleton<IPeerPlacement>(static s => s.GetRequiredService<PeerRebalancer>());
        services.AddHostedService(static s => s.GetRequiredService<PeerRebalancer>());
        services.AddSingleton<LocalActivations>();
        services.AddSingleton<IConfigureGrainContextProvider>(static s => s.GetRequiredService<LocalActivations>());
    }
}
