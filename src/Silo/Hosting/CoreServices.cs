using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using OpSync.Contracts;
using OpSync.Grains.Cluster;
using OpSync.Grains.Documents;
using OpSync.Grains.Fetching;
using OpSync.Grains.Peers;
using OpSync.Grains.Ranges;
using OpSync.Libp2p.Swarms;
using OpSync.Silo.Chains;
using OpSync.Silo.Cluster;
using OpSync.Silo.Fetching;
using OpSync.Silo.Http;
using OpSync.Silo.Peers;
using OpSync.Silo.Serving;
using OpSync.Silo.Storing;
using OpSync.Sync.Fetching;
using OpSync.Sync.Storing;

namespace OpSync.Silo.Hosting;

/// <summary>Registers the core of a silo: grains, one swarm, the verifier, the store writer and the serve protocol.</summary>
internal static class CoreServices
{
    /// <summary>Adds the core, and the hosted services of the modules that were added before.</summary>
    public static void AddCore(this SiloComposition silo, Action addOrleans)
    {
        silo.Settings.Peers.Validate();
        silo.Settings.Ranges.Validate();
        AddComponents(silo, silo.Services, silo.Settings);
        AddHostedServices(silo, silo.Services, addOrleans);
    }

    /// <summary>
    /// Hosted services stop in reverse order: the swarm, then the grains. The store writer stops last and persists what they
    /// submitted.
    /// </summary>
    private static void AddHostedServices(SiloComposition silo, IServiceCollection services, Action addOrleans)
    {
        SiloSettings settings = silo.Settings;
        services.AddHostedService(s => s.GetRequiredService<StoreWriter>());
        services.AddHostedService(s => s.GetRequiredService<Verifier>());
        if (settings.Cluster is not null) services.AddHostedService<WarmUp>();
        services.Add(silo.BeforeGrains);
        addOrleans();
        ClusterServices.AddTo(services, settings);
        services.Add(silo.BeforeSwarm);
        services.AddHostedService<SwarmService>();
        services.Add(silo.AfterSwarm);
        services.AddHostedService<SiloEvacuator>();
        services.AddSingleton<StoreMonitor>();
        services.AddHostedService(s => s.GetRequiredService<StoreMonitor>());
        services.Add(silo.Last);
        services.AddHostedService<SiloMetrics>();
    }

    private static void AddComponents(SiloComposition silo, IServiceCollection services, SiloSettings settings)
    {
        services.TryAddSingleton(TimeProvider.System);
        silo.Reloadable.AddTo(services);
        silo.Reloadable.Select(static s => s.Peers).AddTo(services);
        silo.Reloadable.Select(static s => s.Endpoints).AddTo(services);
        ReloadableOptions<ServeOptions> serve = silo.Reloadable.Select(static s => s.Serve);
        services.AddSingleton(Options.Create(settings.Ranges));
        services.AddSingleton(Options.Create(settings.Writer));
        services.AddSingleton(Options.Create(settings.Links));
        services.AddSingleton(Options.Create(settings.Access));

        ChainRegistry chains = new(settings.Chains);
        services.AddSingleton(chains);
        services.AddSingleton<IBlockStores>(chains);
        services.AddSingleton<DiskForecast>();
        services.AddSingleton<ITrieStores>(chains);
        services.AddSingleton(_ => new SecretBox([StoredSecrets.KeyOf(settings)]));
        services.AddSingleton<IByteBudget>(new ByteBudget(settings.MemoryBudget));
        services.AddSingleton(CreateAccessList);
        services.AddSingleton<SwarmBlocklist>();
        services.AddSingleton<LocalPeerInfo>();
        services.AddSingleton<BlocklistSync>();
        services.AddSingleton(new WindowShares(
            settings.MemoryBudget - ByteBudget.Reserve, settings.WindowBlocksMax, settings.Chains.Count));
        services.AddSingleton<SwarmHolder>();
        services.AddSingleton<SwarmEventDispatcher>();
        services.AddSingleton(s => new ExecutionNetwork(
            chains, settings.Identity, s.GetRequiredService<TimeProvider>(), s.GetRequiredService<ILogger<ExecutionNetwork>>()));
        services.AddSingleton<PeerFinder>();
        services.AddSingleton<SignerDirectory>();
        services.AddSingleton<NodeSnapshotCache>();
        services.AddSingleton<WriteFailureTracker>();
        services.AddSingleton<ClusterPeerIds>();
        services.AddSingleton<ChainWakeUpService>();
        services.AddSingleton<SiloRegistration>();
        services.AddSingleton<FetchDrainer>();
        services.AddSingleton<PeerRequestSender>();
        services.AddSingleton<SourceFailoverClient>();
        services.AddSingleton<NextRangeId>(
            static s => () => $"{Guid.CreateVersion7(s.GetRequiredService<TimeProvider>().GetUtcNow()):N}");
        services.AddSingleton(s => new SiloAddresses(
            s.GetRequiredService<SwarmHolder>(), s.GetRequiredService<PeerFinder>(), s.GetRequiredService<ExecutionNetwork>(),
            settings.Network.Advertise));
        services.AddSingleton(static s => new SiloHealth(s));
        services.AddSingleton<FetchReporter>();
        services.AddSingleton<VerifierStats>();
        services.AddSingleton<Verifier>();
        services.AddSingleton<StoreWriterStats>();
        services.AddSingleton<StoreWriter>();
        services.AddSingleton<IStoreQueue>(s => s.GetRequiredService<StoreWriter>());
        services.AddSingleton<PeerEpochs>();
        services.AddSingleton<ClockSkewMonitor>();
        services.AddSingleton<CertificateExpiryTracker>();
        services.AddSingleton(static s => new OutboundHttpHandler(
            s.GetRequiredService<TimeProvider>(), s.GetRequiredService<CertificateExpiryTracker>()));
        services.AddSingleton(s => new JsonRpcClient(
            s.GetRequiredService<TimeProvider>(), silo.Headers,
            new DateHeaderHandler(s.GetRequiredService<ClockSkewMonitor>(), s.GetRequiredService<OutboundHttpHandler>())));
        services.AddSingleton<ITransport, RpcEndpointTransport>();
        services.AddSingleton<ITransport>(s => s.GetRequiredService<ExecutionNetwork>());
        services.AddSingleton<PeerLinks>();
        services.AddSingleton<IPeerLinks>(s => s.GetRequiredService<PeerLinks>());
        services.AddSingleton<IPeerRequestSender>(s => s.GetRequiredService<PeerLinks>());
        services.AddSingleton(s => new ServeProtocol(
            chains, serve, s.GetRequiredService<TimeProvider>(),
            settings.SharesServeRates ? ActivatorUtilities.CreateInstance<ServeLeases>(s, serve) : null,
            ActivatorUtilities.CreateInstance<OnDemandBlockFetcher>(s)));
    }

    private static AccessList CreateAccessList(IServiceProvider services)
    {
        SiloSettings settings = services.GetRequiredService<SiloSettings>();
        AccessList access = new(
            services.GetRequiredService<TimeProvider>(), log: services.GetRequiredService<ILogger<AccessList>>());
        foreach (AccessEntry entry in settings.Allow) entry.AllowIn(access);
        foreach (AccessEntry entry in settings.Block) entry.BlockIn(access);
        access.AllowOnly = settings.AllowOnly;
        return access;
    }
}
