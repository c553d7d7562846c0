using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Hosting.Systemd;
using Microsoft.Extensions.Logging;
using OpSync.Gateway;
using OpSync.Gateway.Hosting;
using OpSync.Gateway.Payloads;
using OpSync.Gateway.Telemetry;
using OpSync.Hosting.AdminTokens;
using OpSync.Hosting.Cluster;
using OpSync.Hosting.Configuration;
using OpSync.Hosting.Reload;
using OpSync.Hosting.Stores;
using OpSync.Libp2p.Identity;
using OpSync.Silo.Hosting;
using OpSync.Silo.Http;
using OpSync.Storage;
using OpSync.Storage.Postgres;
using OpSync.Sync.Storing;

namespace OpSync.Hosting;

/// <summary>The process of <c>opsync up</c>, <c>silo</c> and <c>gateway</c>.</summary>
internal static class ServerHost
{
    /// <summary>
    /// Graceful shutdown timeout. The process has 10 s after a signal to finish in-flight work and store fetched blocks.
    /// </summary>
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(8);

    /// <summary>
    /// Timeout for a self-initiated shutdown, after which the process exits regardless. A hung disk must not keep it partially
    /// alive.
    /// </summary>
    private static readonly TimeSpan EndTimeout = StopTimeout + TimeSpan.FromSeconds(4);

    /// <summary>Runs until <paramref name="cancellationToken"/> is canceled.</summary>
    /// <param name="onStarted">Called with the application once it has started.</param>
    /// <param name="endClock">Measures <see cref="EndTimeout"/>. The default is the system's clock.</param>
    /// <exception cref="IOException">A component failed and forced a shutdown.</exception>
    public static async Task RunAsync(
        ServiceConfig config, IHostConsole console, CancellationToken cancellationToken, Action<WebApplication>? onStarted = null,
        TimeProvider? endClock = null)
    {
        TaskCompletionSource<string> failed = new(TaskCreationOptions.RunContinuationsAsynchronously);
        Task run = RunAsync(config, console, onStarted, failed, cancellationToken);
        if (await Task.WhenAny(run, failed.Task) == failed.Task)
        {
            await Task.WhenAny(run, Task.Delay(EndTimeout, endClock ?? TimeProvider.System, CancellationToken.None));
            throw new IOException(await failed.Task);
        }

        await run;
    }

    /// <param name="failed">Receives the reason for a self-initiated shutdown.</param>
    private static async Task RunAsync(
        ServiceConfig config, IHostConsole console, Action<WebApplication>? onStarted,
        TaskCompletionSource<string> failed, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();   // a stop was requested before startup
        await PortCheck.CheckAsync(config, cancellationToken);
        await using DatabaseWaiter waiter = new(config, console.WriteNotice);
        config = await waiter.RetryAsync(() => LastValidChains.RestoreAsync(config, cancellationToken), cancellationToken);
        await using ServerStores? stores = await waiter.RetryAsync(() => OpenAsync(config, cancellationToken), cancellationToken);
        using FileStream? identityLock = config.Role == Role.Silo && config.OwnsKeyFile ? LockIdentity(config) : null;
        using PeerIdentity? identity = stores is null ? null : LoadIdentity(config);
        await using WebApplication app = Build(config, console, stores, identity, waiter, cancellationToken);
        app.Services.GetService<SiloPorts>()?.Check();
        if (config.Role == Role.Silo)
        {
            int nodes = await waiter.RetryAsync(
                () => MemberAdmission.PrepareSiloAsync(config, stores!.Database!, cancellationToken), cancellationToken);
            if (nodes > 0) LogMessages.Reencrypted(app.Services.GetRequiredService<ILogger<ServiceConfig>>(), nodes);
        }

        stores?.LogWarningsTo(app.Services.GetRequiredService<ILogger<ServiceConfig>>());
        try
        {
            await app.StartAsync(cancellationToken);
        }
        catch when (cancellationToken.IsCancellationRequested)
        {
            // Stop the started services normally. Those that did not start may throw when stopped.
            await StopAsync(app).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return;
        }
        catch (Exception e)
        {
            // A silo that has already joined must leave the cluster, or other silos keep calling it until they detect its
            // failure.
            bool hasEnded = e is OperationCanceledException && app.Lifetime.ApplicationStopping.IsCancellationRequested;
            if (hasEnded) failed.SetResult(await BackgroundServiceSupervisor.WaitForExitAsync(app, CancellationToken.None));
            await StopAsync(app).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw;
        }

        using AdminTokenIssuer? adminToken = AdminTokenIssuer.Start(app, AdminTokenStore.OfCurrentUser());
        await AnnounceAsync(app, console, adminToken?.SignInLink);
        new SystemdNotifier().Notify(ServiceState.Ready);   // a no-op unless systemd expects a notification
        onStarted?.Invoke(app);
        Task<string> end = BackgroundServiceSupervisor.WaitForExitAsync(app, cancellationToken);
        Task<string> lost = LostAsync(stores, cancellationToken);
        Task<string> first = await Task.WhenAny(end, lost);
        if (first.IsCompletedSuccessfully && !cancellationToken.IsCancellationRequested) failed.SetResult(await first);
        else LogMessages.Stopping(app.Services.GetRequiredService<ILogger<ServiceConfig>>());
        await StopAsync(app);
    }

    /// <summary>Rejects a cluster whose silos have an incompatible version or settings, and opens the stores.</summary>
    /// <returns>Null for a gateway.</returns>
    private static async Task<ServerStores?> OpenAsync(ServiceConfig config, CancellationToken cancellationToken)
    {
        if (config.Role != Role.Up) await MemberAdmission.CheckAsync(config, cancellationToken);
        if (config.Role != Role.Gateway) return await ServerStores.OpenAsync(config, cancellationToken);
        await MemberAdmission.RequireSchemaAsync(config, cancellationToken);
        return null;
    }

    private static async Task<string> LostAsync(ServerStores? stores, CancellationToken cancellationToken)
    {
        await (stores?.Lost ?? Task.Delay(Timeout.Infinite, cancellationToken)).WaitAsync(cancellationToken);
        return "Another OpSync process took over the database while it was unreachable, so this process has stopped.";
    }

    private static async Task StopAsync(WebApplication app)
    {
        using CancellationTokenSource stop = new(StopTimeout);
        await app.StopAsync(stop.Token);
    }

    /// <summary>
    /// Locks the identity file. Two silos with one identity would displace each other's connections, and nothing else prevents
    /// this on one machine.
    /// </summary>
    private static FileStream LockIdentity(ServiceConfig config)
    {
        string path = config.KeyFile + ".lock";
        try
        {
            return new FileStream(path, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None, 1);
        }
        catch (IOException e) when (File.Exists(path))
        {
            throw new IOException(
                $"The identity {config.KeyFile} is in use by another silo. Give each silo a key of its own: "
                    + $"--p2p-key, --p2p-key-dir or --data-dir.",
                e);
        }
    }

    /// <summary>
    /// Loads the identity. Keys in a cluster's key directory are provisioned by the operator; any other key is derived or
    /// generated if missing.
    /// </summary>
    internal static PeerIdentity LoadIdentity(ServiceConfig config)
    {
        if (config.DerivesIdentity) return DerivedIdentity.Create(config.ClusterSecret!.Reveal(), config.ProcessName);
        return config.HasKeyDir ? IdentityFile.Load(config.KeyFile) : IdentityFile.LoadOrCreate(config.KeyFile);
    }

    /// <summary>Builds the host for a configuration. A gateway has no stores and no identity.</summary>
    /// <param name="stop">Signals shutdown, possibly before startup completes.</param>
    internal static WebApplication Build(
        ServiceConfig config,
        IHostConsole console, ServerStores? stores, PeerIdentity? identity, DatabaseWaiter? waiter = null,
        CancellationToken stop = default)
    {
        stop.ThrowIfCancellationRequested();
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(
            new WebApplicationOptions { ApplicationName = "opsync" });
        console.AddLogging(builder.Logging.SetLevels(config.LogLevel, stop), config.JsonLogs);
        RedactingLoggerFactory.AddTo(builder.Services);
        builder.Services.AddSingleton(config);
        if (config.CreateChecker is { } createChecker) builder.Services.AddSingleton(createChecker);
        builder.Services.AddSingleton<IHostLifetime, CommandLifetime>();
        builder.Services.Configure<HostOptions>(o => o.ShutdownTimeout = StopTimeout);
        if (config.Silo.Cluster is not null) MemberConnections.CloseWhenDead(builder.Services);
        if (config.Role == Role.Silo) RejectedMemberLog.AddTo(builder.Services);

        // Before Orleans, whose start blocks until the member has connected to the running silos.
        if (config.Role != Role.Up) builder.Services.AddHostedService<SiloCompatibilityMonitor>();
        if (stores is not null)
        {
            builder.AddOpSyncSilo(config.Silo with
            {
                Chains = stores.Chains,
                State = stores.State,
                Database = stores.Database,
                Identity = identity!,
                SecretKey = config.Role == Role.Silo ? EncryptionKeys.Of(config).Current : null,
            });
        }

        if (config.Gateway is { } gateway)
        {
            AddPayloadReader(builder.Services, config, hasSilo: stores is not null);
            builder.AddOpSyncGateway(stores is null ? gateway with { Cluster = GatewayPart(config.Silo.Cluster!, config) }
                : gateway with { Identity = identity?.Id.ToString() });
        }
        else
        {
            builder.AddSiloHealthServer(config);
        }

        if (stores is not null)
        {
            DrainLimitedServer.AddTo(builder.Services);
            builder.Services.AddSingleton<ConfigApplier>();
            builder.Services.AddHostedService<StartupConfigService>();
            builder.Services.AddSingleton<NodeFinders>();
            builder.Services.AddSingleton<INodeFinders>(static s => s.GetRequiredService<NodeFinders>());
            builder.Services.AddHostedService(static s => s.GetRequiredService<NodeFinders>());
        }

        if (config.Source is not null)
            builder.Services.AddHostedService(s => ActivatorUtilities.CreateInstance<ConfigReloader>(s, config));

        builder.Services.TryAddSingleton<CertificateExpiryTracker>();
        builder.Services.AddHostedService(s => new CertificateExpiryReporter(
            config.ClusterTls, s.GetRequiredService<CertificateExpiryTracker>(), s.GetRequiredService<IGrainFactory>(),
            s.GetRequiredService<TimeProvider>(), s.GetRequiredService<ILogger<CertificateExpiryReporter>>()));
        if (waiter is not null) builder.Services.AddSingleton<IHostedService>(waiter);
        WebApplication app = builder.Build();

        // Create eagerly, so that no measurement is missed.
        _ = app.Services.GetRequiredService<PrometheusScrape>();
        return config.Gateway is null ? app.UseSiloHealthServer() : app.UseOpSyncGateway();
    }

    private static void AddPayloadReader(IServiceCollection services, ServiceConfig config, bool hasSilo)
    {
        if (hasSilo)
        {
            services.AddSingleton<IPayloadReader>(static s => new StorePayloadReader(s.GetRequiredService<IBlockStores>()));
            return;
        }

        services.AddSingleton(_ => new PostgresGatewayStores(config.Postgres!, config.Chains.Select(static c => c.Spec.ChainId)));
        services.AddSingleton<IPayloadReader>(static s =>
        {
            PostgresGatewayStores stores = s.GetRequiredService<PostgresGatewayStores>();
            GatewayChains chains = s.GetRequiredService<GatewayChains>();
            StorePayloadReader database = new((id, stop) => stores.FindAsync(ChainIdentity.Of(chains.Find(id)!.Spec), stop));
            GrainPayloadReader silos = new(s.GetRequiredService<IGrainFactory>());
            return new StandbyAwarePayloadReader(database, silos, stores.WatchForStandby);
        });
    }

    private static GatewayCluster GatewayPart(SiloCluster cluster, ServiceConfig config) => new()
    {
        ClusterId = cluster.ClusterId,
        ServiceId = cluster.ServiceId,
        Database = config.Postgres!.CreateSource(),
        FastFailover = cluster.FastFailover,
        Tls = cluster.Tls,
    };

    /// <summary>Prints the addresses at which the service is reachable.</summary>
    private static async Task AnnounceAsync(WebApplication app, IHostConsole console, string? signInLink)
    {
        List<(string, string)> addresses = [];
        foreach (string address in app.Urls)
            addresses.Add(("browser", address));
        if (app.Services.GetService<SiloAddresses>() is { } silo)
        {
            foreach (OpSync.Libp2p.Multiaddrs.Multiaddr address in silo.Listen)
                addresses.Add(("op-node, OpSync", address.ToString()));
            if (silo.Record is { } record) addresses.Add(("discovery", record));
            if (silo.Enode is { } enode) addresses.Add(("execution clients", enode));
        }

        console.WriteAddresses(addresses, signInLink);
        await Console.Out.FlushAsync();
    }
}
