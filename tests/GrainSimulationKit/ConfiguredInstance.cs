using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using OpSync.Contracts.Nodes;
using OpSync.Gateway;
using OpSync.GrainSimulationKit.Hosting;
using OpSync.Hosting.Configuration;
using OpSync.Hosting.Reload;
using OpSync.Silo.Chains;
using OpSync.Silo.Hosting;
using OpSync.Sync.Chains;

namespace OpSync.GrainSimulationKit;

/// <summary>An entry of <c>nodes</c> in the configuration file.</summary>
/// <param name="Name">Null for the default name.</param>
internal sealed record NodeEntry(string? Name, string Host)
{
    /// <summary>Returns the entries by their nodes' names.</summary>
    public static Dictionary<string, NodeEntry> ByName(IEnumerable<NodeEntry> file) =>
        file.Index().ToDictionary(static e => e.Item.Name ?? $"node-{e.Index}", static e => e.Item);
}

/// <summary>Applies a file's nodes to a simulation with production's services for the start and for reloads.</summary>
internal sealed class ConfiguredInstance(GrainWorld world)
{
    private ConfigReloader? _reloader;

    public GrainWorld World => world;

    private SimChain Chain => world.Plan.Chains[0];

    /// <summary>Begins to apply a file as a starting process does.</summary>
    public Task Start(NodeEntry[] file)
    {
        ServiceConfig config = ConfigOf(file);
        ConfigApplier applier = new(world.Silo.SureGrains, NullLogger<ConfigApplier>.Instance);
        IServiceProvider services = new ServiceCollection().AddSingleton(applier).BuildServiceProvider();
        _reloader = new ConfigReloader(config, services, world.Silo.SureGrains, world.Time, NullLogger<ConfigReloader>.Instance);
        StartupConfigService startup = new(
            config with { Chains = [] }, applier, new ChainRegistry([]), world.Time, NullLogger<StartupConfigService>.Instance);
        return Begin(() => startup.StartAsync(CancellationToken.None));
    }

    /// <summary>Begins to apply a changed file, or retries the steps that have failed.</summary>
    public Task Reload(NodeEntry[] file)
    {
        _reloader!.QueueSteps(ConfigOf(file));
        return Begin(() => _reloader.ApplyStepsAsync(CancellationToken.None));
    }

    private ServiceConfig ConfigOf(NodeEntry[] file) => new()
    {
        Role = Role.Up,
        DataDir = "",
        Postgres = null,
        Chains =
        [
            new ChainConfig("chain", Chain.Spec, "", [], [], new GatewayChain("chain", Chain.Spec))
            {
                Following = new FollowOptions(),
                Endpoints = [],
            },
        ],
        Nodes = NodeEntry.ByName(file).ToDictionary(static e => e.Key, e => SetupOf(e.Value)),
        NodeGroups = [],
        Silo = new SiloSettings { Chains = [], Identity = null! },
        KeyFile = "",
        HasKeyDir = false,
        LogLevel = LogLevel.None,
        JsonLogs = false,
        Gateway = null,
        ClusterTls = null,
        HealthListen = null,
        OtlpEndpoint = null,
    };

    private NodeSetup SetupOf(NodeEntry entry) => new()
    {
        ChainId = Chain.Id,
        Kind = NodeKind.Engine,
        Url = $"http://user:password@{entry.Host}:8551/",
        IsConfigured = true,
    };

    private Task Begin(Func<Task> work)
    {
        Task? running = null;
        new SimBackground(world.Silo).Start(() => running = work());
        while (running is null) world.RunOn(TimeSpan.FromMicroseconds(1));
        return running;
    }
}
