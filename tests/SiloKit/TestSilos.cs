using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using OpSync.Silo.Hosting;
using Orleans.Configuration;
using Orleans.TestingHost;

namespace OpSync.SiloKit;

/// <summary>The in-process silos of a simulation, which can be killed and restarted.</summary>
internal sealed class TestSilos
{
    /// <summary>
    /// Service keys of Orleans's internal clocks. They keep the system clock; a test's clock is only for the grains.
    /// </summary>
    private static readonly string[] OwnClocks =
        ["Orleans.SystemTimers", "Orleans.Membership", "Orleans.GrainDirectory", "Orleans.Reminders"];

    private readonly WorldOptions _options;
    private readonly Action<IHostApplicationBuilder, Action<IHostApplicationBuilder, SiloSettings>> _add;
    private InProcessTestCluster? _cluster;

    private TestSilos(WorldOptions options, Action<IHostApplicationBuilder, Action<IHostApplicationBuilder, SiloSettings>> add) =>
        (_options, _add) = (options, add);

    /// <summary>The first silo's grain factory.</summary>
    public IGrainFactory Grains => Services[0].GetRequiredService<IGrainFactory>();

    /// <summary>A grain factory whose references survive silo restarts.</summary>
    public IGrainFactory LastingGrains => LastingReference.Factory(FindGrains);

    /// <summary>Services of each silo that runs.</summary>
    public IReadOnlyList<IServiceProvider> Services => [.. Cluster.Silos.Where(s => s.IsActive).Select(s => s.SiloHost.Services)];

    /// <summary>The currently running cluster.</summary>
    public InProcessTestCluster Cluster =>
        _cluster ?? throw new InvalidOperationException("The silos were killed; start them first.");

    /// <summary>Starts the silos of a simulation.</summary>
    /// <param name="options">Overrides of the default options.</param>
    /// <param name="add">
    /// Registers a silo's services on a host, using the given Orleans setup. Called for every silo start.
    /// </param>
    public static async Task<TestSilos> StartAsync(
        WorldOptions options, Action<IHostApplicationBuilder, Action<IHostApplicationBuilder, SiloSettings>> add)
    {
        TestSilos silos = new(options, add);
        await silos.StartAgainAsync();
        return silos;
    }

    /// <summary>Returns the number of active grains of a type.</summary>
    public async Task<int> CountActiveAsync<TGrain>()
        where TGrain : Grain
    {
        SimpleGrainStatistic[] all = await Grains.GetGrain<IManagementGrain>(0).GetSimpleGrainStatistics();
        string kind = typeof(TGrain).FullName!;
        return all.Where(s => s.GrainType.StartsWith(kind, StringComparison.Ordinal)).Sum(s => s.ActivationCount);
    }

    /// <summary>Deactivates a grain and waits for completion.</summary>
    public Task DeactivateAsync(IAddressable grain) => Cluster.DeactivateAsync(grain);

    /// <summary>Deactivates idle grains immediately.</summary>
    public Task CollectIdleAsync() => Grains.GetGrain<IManagementGrain>(0).ForceActivationCollection(TimeSpan.Zero);

    /// <summary>Kills every silo abruptly.</summary>
    public async Task KillAsync()
    {
        InProcessTestCluster cluster = Cluster;
        _cluster = null;
        await Task.WhenAll(cluster.Silos.ToArray().Select(cluster.KillSiloAsync));
        await cluster.DisposeAsync();
    }

    /// <summary>Starts as many silos as before.</summary>
    public async Task StartAgainAsync()
    {
        InProcessTestClusterBuilder builder = new((short)_options.Silos);
        builder.Options.InitializeClientOnDeploy = false;
        builder.Options.ConfigureFileLogging = false;
        builder.ConfigureSiloHost((_, host) =>
        {
            if (_options.Time is { } time)
            {
                host.Services.AddSingleton(time);
                foreach (string clock in OwnClocks) host.Services.AddKeyedSingleton(clock, TimeProvider.System);
            }

            FastSiloStart.AddTo(host.Services);
            if (_options.Hostile is { } seed) HostileCalls.AddTo(host.Services, seed);
            _add(host, (services, settings) => SiloOrleans.Add(services, settings, silo =>
            {
                if (settings.Database is null) silo.UseInMemoryReminderService();
                else SiloOrleans.AddReminders(silo, settings);
            }));
        });
        builder.ConfigureSilo(static (_, silo) => silo.Configure<ClusterMembershipOptions>(static o =>
        {
            // A busy machine must not cause a silo to be declared dead. A killed silo records its own death.
            o.ProbeTimeout = TimeSpan.FromSeconds(2);
            o.NumMissedProbesLimit = 30;
            o.NumVotesForDeathDeclaration = 1;
            o.TableRefreshTimeout = TimeSpan.FromSeconds(2);
        }));
        _cluster = new InProcessTestCluster(builder.Options, new PortNames());
        await _cluster.DeployAsync();
    }

    /// <summary>Returns null if no silo runs. Reads the cluster once, because a test may kill it concurrently.</summary>
    private IGrainFactory? FindGrains() =>
        _cluster?.Silos.FirstOrDefault(static s => s.IsActive)?.SiloHost.Services.GetRequiredService<IGrainFactory>();

    /// <summary>These silos open no ports; the numbers only identify them.</summary>
    private sealed class PortNames : ITestClusterPortAllocator
    {
        private int _next = 1;

        public (int, int) AllocateConsecutivePortPairs(int numPorts)
        {
            int first = Interlocked.Add(ref _next, 2 * numPorts) - (2 * numPorts);
            return (first, first + numPorts);
        }

        public void Dispose()
        {
        }
    }
}
