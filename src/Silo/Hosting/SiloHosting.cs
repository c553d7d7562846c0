using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using OpSync.Codec.Receipts;
using OpSync.Contracts;
using OpSync.Grains.Documents;
using OpSync.Grains.Fetching;
using OpSync.Grains.Monitoring;
using OpSync.Grains.Nodes;
using OpSync.Grains.Peers;
using OpSync.Grains.Ranges;
using OpSync.Grains.Receipts;
using OpSync.Libp2p.Swarms;
using OpSync.Silo.Chains;
using OpSync.Silo.Cluster;
using OpSync.Silo.Fetching;
using OpSync.Silo.Heads;
using OpSync.Silo.Http;
using OpSync.Silo.Monitoring;
using OpSync.Silo.Nodes;
using OpSync.Silo.Peers;
using OpSync.Silo.Serving;
using OpSync.Silo.Storing;
using OpSync.Sync.Fetching;
using OpSync.Sync.Heads;
using OpSync.Sync.Nodes;
using OpSync.Sync.StateSync;
using OpSync.Sync.Storing;

namespace OpSync.Silo.Hosting;

/// <summary>The composition root of a silo: grains, one swarm, the verifier, the store writer, the serve protocol.</summary>
public static class SiloHosting
{
    /// <summary>Size of the receipt cache in bytes.</summary>
    private const long ReceiptBytes = 64L << 20;

    /// <summary>Adds a silo to a host. It starts and stops with the host.</summary>
    public static IHostApplicationBuilder AddOpSyncSilo(this IHostApplicationBuilder builder, SiloSettings settings) =>
        builder.AddOpSyncSilo(settings, SiloOrleans.Add);

    /// <summary>Adds a silo to a host, but leaves the setup of Orleans to the caller.</summary>
    internal static IHostApplicationBuilder AddOpSyncSilo(
        this IHostApplicationBuilder builder, SiloSettings settings, Action<IHostApplicationBuilder, SiloSettings> addOrleans)
    {
        settings.Peers.Validate();
        settings.Ranges.Validate();
        IServiceCollection services = builder.Services;
        services.TryAddSingleton(TimeProvider.System);
        ReloadableOptions<SiloSettings> current = new(settings);
        current.AddTo(services);
        current.Select(static s => s.Peers).AddTo(services);
        current.Select(static s => s.Endpoints).AddTo(services);
        current.Select(static s => s.NodeSources).AddTo(services);
        current.Select(static s => s.ToObserveOptions()).AddTo(services);
        ReloadableOptions<ServeOptions> serve = current.Select(static s => s.Serve);
        ReloadableOptions<ServerHeaders> headers = current.Select(static s => s.Keys);
        services.AddSingleton(Options.Create(settings.Ranges));
        services.AddSingleton(Options.Create(settings.Writer));
        services.AddSingleton(Options.Create(settings.Links));
        services.AddSingleton(Options.Create(settings.Access));

        ChainRegistry chains = new(settings.Chains);
        services.AddSingleton(chains);
        services.AddSingleton<IBlockStores>(chains);
        services.AddSingleton<DiskForecast>();
        services.AddSingleton<ITrieStores>(chains);
        services.AddSingleton(new ReceiptCache(ReceiptBytes));
        services.AddSingleton<ReceiptProvider>();
        services.AddSingleton(new SecretBox(settings.SecretKeys));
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
        services.AddSingleton<SignedBlockFetcher>();
        services.AddSingleton<BlockGossip>();
        services.AddSingleton(settings.Sources);
        services.AddSingleton<HeadSourcePoller>();
        services.AddSingleton<IHeadSourcePoller>(s => s.GetRequiredService<HeadSourcePoller>());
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
            s.GetRequiredService<TimeProvider>(), headers,
            new DateHeaderHandler(s.GetRequiredService<ClockSkewMonitor>(), s.GetRequiredService<OutboundHttpHandler>())));
        services.AddSingleton<ITransport, RpcEndpointTransport>();
        services.AddSingleton(s => new NodeSourceTransport(s.GetRequiredService<TimeProvider>(), headers));
        services.AddSingleton<ITransport>(s => s.GetRequiredService<NodeSourceTransport>());
        services.AddSingleton<ITransport>(s => s.GetRequiredService<ExecutionNetwork>());
        services.AddSingleton<PeerLinks>();
        services.AddSingleton<IPeerLinks>(s => s.GetRequiredService<PeerLinks>());
        services.AddSingleton<IPeerRequestSender>(s => s.GetRequiredService<PeerLinks>());
        services.AddSingleton(new TipBufferRegistry(TipBufferRegistry.LimitFor(settings.MemoryBudget)));
        services.AddSingleton<PayloadCallCache>();
        services.AddSingleton<INodeLinks, NodeLinks>();
        services.AddSingleton<LostBlockFetcher>();
        services.AddNodeServices();
        services.AddSingleton<IProcessRestartDetector>(
            s => new ProcessRestartDetector(s.GetRequiredService<TimeProvider>(), headers));
        services.AddSingleton(s => new ServeProtocol(
            chains, serve, s.GetRequiredService<TimeProvider>(),
            settings.SharesServeRates ? ActivatorUtilities.CreateInstance<ServeLeases>(s, serve) : null,
            ActivatorUtilities.CreateInstance<OnDemandBlockFetcher>(s)));
        services.AddSingleton(s => new WebhookNotifier(
            settings.Webhooks, headers, s.GetRequiredService<TimeProvider>(),
            s.GetRequiredService<ILogger<WebhookNotifier>>(),
            s.GetRequiredService<OutboundHttpHandler>()));
        services.AddSingleton<IIncidentNotifier>(s => s.GetRequiredService<WebhookNotifier>());
        services.AddSingleton<IPairLink>(s => new PairLink(
            () => current.CurrentValue.Pair, s.GetRequiredService<OutboundHttpHandler>(), s.GetRequiredService<TimeProvider>()));

        // Hosted services stop in reverse order: the swarm, then the grains. The store writer stops last and persists what they
        // submitted.
        services.AddHostedService(s => s.GetRequiredService<StoreWriter>());
        services.AddHostedService(s => s.GetRequiredService<Verifier>());
        if (settings.Cluster is not null) services.AddHostedService<WarmUp>();
        if (settings is { Cluster: not null, Database: { } database })
            services.AddHostedService(s => ActivatorUtilities.CreateInstance<DatabaseClockPoller>(s, database));
        services.AddHostedService(s => s.GetRequiredService<WebhookNotifier>());
        addOrleans(builder, settings);
        ClusterServices.AddTo(services, settings);
        services.AddHostedService(s => s.GetRequiredService<HeadSourcePoller>());
        services.AddHostedService<SwarmService>();
        services.AddHostedService<GossipConnections>();
        services.AddHostedService<SignerRefresher>();
        services.AddHostedService<SiloEvacuator>();
        services.AddSingleton<StoreMonitor>();
        services.AddHostedService(s => s.GetRequiredService<StoreMonitor>());
        services.AddHostedService<NodeSourceRegistrar>();
        if (settings.Cluster is not null) services.AddHostedService<TipPathWarmup>();
        if (settings.Pair is not null) services.AddHostedService<PairService>();
        services.AddHostedService<HealthMonitorService>();
        services.AddHostedService<SiloMetrics>();
        return builder;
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
