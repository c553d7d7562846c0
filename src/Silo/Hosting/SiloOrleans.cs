using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Npgsql;
using OpSync.Contracts;
using OpSync.Grains;
using OpSync.Silo.Cluster;
using OpSync.Storage.GrainStorage;
using OpSync.Storage.Postgres;
using Orleans.Configuration;
using Orleans.Serialization;
using Orleans.Storage;

namespace OpSync.Silo.Hosting;

/// <summary>Configures Orleans for a silo: as a member of a PostgreSQL-backed cluster, or standalone.</summary>
internal static class SiloOrleans
{
    /// <summary>
    /// Size of the grain directory cache. Each block has a short-lived grain, so with the Orleans default of a million the cache
    /// would use more memory than everything else.
    /// </summary>
    private const int DirectoryCacheSize = 10_000;

    /// <summary>
    /// Interval for deactivating surplus stateless workers, which hold little memory. By default, each such grain wakes the
    /// process twice per second.
    /// </summary>
    private static readonly TimeSpan IdleWorkerPeriod = TimeSpan.FromSeconds(30);

    /// <summary>
    /// Interval at which each silo sends its load to every other one; by default a second. The load only selects among healthy
    /// silos, and the grains that work on every block are assigned by hashing or by count.
    /// </summary>
    private static readonly TimeSpan LoadPeriod = TimeSpan.FromSeconds(5);

    /// <summary>Why this silo is not a member of its cluster, or null if it is.</summary>
    public static string? MembershipProblem(IServiceProvider services)
    {
        SiloAddress self = services.GetRequiredService<ILocalSiloDetails>().SiloAddress;
        SiloStatus status = services.GetRequiredService<IClusterMembershipService>().CurrentSnapshot.GetSiloStatus(self);
        return status == SiloStatus.Active ? null : $"this silo's cluster membership status is {status}";
    }

    public static void Add(IHostApplicationBuilder builder, SiloSettings settings)
    {
        if (settings.Cluster is not null)
            builder.Services.AddSingleton(static s => new SiloPorts(s.GetRequiredService<IOptions<EndpointOptions>>()));
        Add(builder, settings, silo =>
        {
            if (settings.Cluster is { } cluster) Join(silo, cluster, DatabaseOf(settings).Source);
            else StandaloneOrleans.Configure(silo);
            AddReminders(silo, settings);
        });
    }

    /// <summary>Adds reminders, and keeps them where grain state is.</summary>
    public static void AddReminders(ISiloBuilder silo, SiloSettings settings)
    {
        if (settings.State is { } state)
        {
            silo.AddReminders().Services.AddSingleton<IReminderTable>(new StateReminderTable(state));
        }
        else
        {
            silo.UseAdoNetReminderService(o =>
            {
                o.Invariant = PostgresDatabase.Invariant;
                o.DataSource = DatabaseOf(settings).Source;
            });
        }
    }

    /// <summary>Adds Orleans with the grain state of the settings. The caller adds the cluster and the reminders.</summary>
    public static void Add(IHostApplicationBuilder builder, SiloSettings settings, Action<ISiloBuilder> join)
    {
        if (settings.State is { } state)
            builder.Services.AddKeyedSingleton<IGrainStorage>(GrainStorageNames.OpSync, new StateGrainStorage(state));
        else builder.Services.AddPostgresGrainStorage(GrainStorageNames.OpSync, DatabaseOf(settings));
        builder.UseOrleans(silo =>
        {
            silo.AddOutgoingGrainCallFilter<FailedCallFilter>();
            join(silo);
            silo.Configure<GrainDirectoryOptions>(static o => o.CacheSize = DirectoryCacheSize);
            silo.Configure<StatelessWorkerOptions>(static o => o.IdleWorkersInspectionPeriod = IdleWorkerPeriod);

            // Otherwise these exceptions lose their type between silos, and our catch clauses miss them.
            silo.Configure<ExceptionSerializationOptions>(
                static o => o.SupportedNamespacePrefixes.UnionWith(["OpSync.", "Npgsql"]));
        });
        builder.Services.AddHostedService<MembershipMonitor>();

        // Orleans schedules idle grain collection by wall-clock time, and would fail all activations after the clock is set back.
        foreach (string area in (string[])[TimeProviderNames.ActivationManagement, TimeProviderNames.Messaging])
        {
            builder.Services.AddKeyedSingleton<TimeProvider>(
                area, static (s, _) => new SteadyTimeProvider(s.GetRequiredService<TimeProvider>()));
        }
    }

    private static PostgresDatabase DatabaseOf(SiloSettings settings) =>
        settings.Database
        ?? throw new ArgumentException(
            "A silo needs a state store or a database, and a database in a cluster.", nameof(settings));

    private static void Join(ISiloBuilder silo, SiloCluster cluster, NpgsqlDataSource source)
    {
        silo.Configure<ClusterOptions>(o =>
        {
            o.ClusterId = cluster.ClusterId;
            o.ServiceId = cluster.ServiceId;
        });
        silo.Configure<SiloOptions>(o => o.SiloName = cluster.SiloName);
        silo.UseAdoNetClustering(o =>
        {
            o.Invariant = PostgresDatabase.Invariant;
            o.DataSource = source;
        });
        StaleVoteFilter.AddTo(silo.Services);
        if (cluster.Address is { } address) silo.ConfigureEndpoints(address, cluster.SiloPort, cluster.GatewayPort);
        else silo.ConfigureEndpoints(cluster.SiloPort, cluster.GatewayPort);
        silo.UseTls(cluster.Tls);
        silo.AddActivityPropagation();
        silo.Configure<DeploymentLoadPublisherOptions>(static o => o.DeploymentLoadPublisherRefreshTime = LoadPeriod);
        silo.Configure<ClusterMembershipOptions>(
            cluster.FastFailover ? FailureDetection.ConfigureFast : FailureDetection.Configure);
    }
}
