using System.Reflection;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Gateway;
using OpSync.Gateway.Views;
using OpSync.Grains.Cluster;
using OpSync.GrainSimulationKit.Hosting;
using OpSync.GrainSimulationKit.WholeService.Sources;
using OpSync.Hosting.Configuration;
using OpSync.Hosting.Reload;
using OpSync.Modules.Fleet.Driving;
using OpSync.Modules.Fleet.Nodes;
using OpSync.Modules.Fleet.Pair;
using OpSync.Modules.Heads.Following;
using OpSync.Modules.Health.Monitoring;
using OpSync.Modules.Health.Notifications;
using OpSync.Silo.Chains;
using OpSync.Silo.Hosting;
using OpSync.Silo.Http;
using OpSync.Sync.Storing;

namespace OpSync.GrainSimulationKit.WholeService;

/// <summary>One life of an OpSync process: production's grains, services and wiring, on simulated links.</summary>
internal sealed class ServiceProcess
{
    private static readonly TimeSpan ReportInterval = TimeSpan.FromSeconds(5);

    /// <summary>Time that a stopping process gives its grains.</summary>
    private static readonly TimeSpan ShutdownTime = TimeSpan.FromMilliseconds(300);

    /// <summary>Calling it directly avoids <see cref="BackgroundService.StartAsync"/>, which uses the thread pool.</summary>
    private static readonly MethodInfo Execute =
        typeof(BackgroundService).GetMethod("ExecuteAsync", BindingFlags.Instance | BindingFlags.NonPublic)!;

    private readonly ServiceWorld _world;
    private readonly Instance _instance;
    private readonly SimSilo _silo;
    private readonly SimBackground _background;
    private readonly ConfigFiles _files;
    private readonly ServiceProvider _services;
    private readonly Dictionary<TrueChain, ChainFeed> _feeds;
    private readonly HashSet<BlockId> _gossiped = [];
    private readonly HashSet<BlockId> _gossipedToStore = [];
    private readonly PairService? _pair;
    private int _fileVersion;
    private bool _isStopping;

    public ServiceProcess(ServiceWorld world, Instance instance)
    {
        _world = world;
        _instance = instance;
        _silo = instance.Host.Silo;
        _background = new SimBackground(_silo);
        _files = new ConfigFiles(world, instance);
        _fileVersion = _files.Version;
        _services = BuildServices(_files.Read());
        _silo.Services = _services;
        _silo.NameActivation = _ => new ActivationId(new Guid(instance.Host.Chance.Next(), 0, 0, new byte[8]));
        _feeds = world.Chains.ToDictionary(
            static c => c, c => new ChainFeed(instance, c, Grains.GetHeads(c.Id), Get<INodeLinks>().GetTip(c.Id)));
        Get<PairHeartbeats>().RunId = $"{instance.Index}-{world.Now}";
        _pair = world.Plan.Deployment == Deployment.Pair ? Create<PairService>() : null;

        Run(ActivateNodesAsync);
        foreach ((TrueChain chain, ChainFeed feed) in _feeds)
        {
            foreach (SourcePoller source in instance.SourcesOf(chain).Select(s => new SourcePoller(world, instance, s)))
                Repeat(TimeSpan.FromSeconds(world.Plan.HasGossip ? 4 : 1), () => feed.PollSourceAsync(source));
            if (world.Plan.HasGossip) Repeat(ReportInterval, () => feed.ReportGossipAsync([]));
        }

        if (_pair is not null) RunInline(() => (Task)Execute.Invoke(_pair, [CancellationToken.None])!);
        RunInline(StartAsync);
    }

    public IGrainFactory Grains => _silo.Grains;

    /// <summary>True from the end of the startup until the shutdown.</summary>
    public bool IsListening { get; private set; }

    /// <summary>The latest health status, as an operator sees it.</summary>
    public HealthSummary? Health { get; private set; }

    public T Get<T>()
        where T : notnull => _services.GetRequiredService<T>();

    /// <summary>Handles a request in the process. It gets no response if the process is killed first.</summary>
    public void Run(Func<Task> request) => _background.Start(request);

    /// <inheritdoc cref="SimBackground.StartInline"/>
    public void RunInline(Func<Task> service) => _background.StartInline(service);

    /// <summary>Calls the handler of a route. Its other parameters are services, or are omitted.</summary>
    public Task<IResult> CallAsync(Delegate route, params (string Name, object? Value)[] arguments)
    {
        object?[] values =
        [
            .. route.Method.GetParameters().Select(
                p => Array.Find(arguments, a => a.Name == p.Name).Value ?? _services.GetService(p.ParameterType)),
        ];
        return (Task<IResult>)route.Method.Invoke(null, BindingFlags.DoNotWrapExceptions, null, values, null)!;
    }

    public void OnGossip(TrueChain chain, L2BlockRef block)
    {
        _gossiped.Add(block.Id);
        if (_instance.HasStoreOf(chain)) _gossipedToStore.Add(block.Id);
        Run(() => _feeds[chain].ImportAsync(block));
    }

    public bool HasReceivedByGossip(BlockId block) => _gossiped.Contains(block);

    public bool HasStoredFromGossip(BlockId block) => _gossipedToStore.Contains(block);

    /// <summary>Returns the heads that the status shows for a chain, or null.</summary>
    public HeadsReport? FindHeads(TrueChain chain) => Get<SyncTargetWatcher>().Latest(chain.Id);

    /// <summary>Begins a graceful shutdown.</summary>
    public void Stop()
    {
        if (_isStopping) return;

        _isStopping = true;
        RunInline(async () =>
        {
            if (_pair is not null) await _pair.StoppingAsync(CancellationToken.None);
            IsListening = false;
            _silo.Stop();
            _silo.Scheduler.After(ShutdownTime, _instance.Kill);
        });
    }

    private ServiceProvider BuildServices(ServiceConfig config)
    {
        TimeProvider time = _instance.Host.Time;
        ServiceCollection services = new();
        services.AddNodeServices();
        services.AddSingleton<NodeSnapshotCache>();
        services.AddSingleton<WriteFailureTracker>();
        services.AddNodeViews();
        ReloadableOptions<SiloSettings> settings = new(config.Silo);
        settings.AddTo(services);
        settings.Select(ObserveOptions.From).AddTo(services);
        new ReloadableOptions<GatewaySettings>(new GatewaySettings { Chains = [.. config.Chains.Select(static c => c.Gateway)] })
            .AddTo(services);
        services.AddSingleton(config);
        services.AddSingleton<GatewayChains>();
        services.AddSingleton<ConfigApplier>();
        services.AddSingleton<DiskForecast>();
        services.AddSingleton(new ChainRegistry([]));
        services.AddSingleton(new WebhookNotifier(
            new WebhookSettings(), ServerHeaders.None, time, NullLogger<WebhookNotifier>.Instance, new NoReceivers()));
        services.AddSingleton<IIncidentNotifier>(static s => s.GetRequiredService<WebhookNotifier>());

        services.AddSingleton(this);
        services.AddSingleton(typeof(ILogger<>), typeof(DriverBugLog<>));
        services.AddSingleton(_world.Violations);
        services.AddSingleton(time);
        services.AddSingleton(Grains);
        services.AddSingleton<BackgroundScheduler>(_background);
        services.AddSingleton<INodeLinks>(new SimNodeLinks(_world, _instance));
        services.AddSingleton<IPairLink>(new SimPairLink(_world, _instance));
        services.AddSingleton<INodeFinders>(s => new SimNodeFinders(_world, s, time));
        services.AddSingleton<INodePlacement>(new SimPlacement(_world, _instance));
        services.AddSingleton(_silo.Get<IHeadSourcePoller>());
        services.AddSingleton(StubProxy.Of<IClusterStatus>((_, _) => new ClusterSnapshot(
            IsDatabaseDown: _world.Plan.Deployment == Deployment.Cluster && _instance.IsStoreDown)));
        services.AddSingleton(StubProxy.Of<ITrieStores>(
            static (method, _) => method.ReturnType == typeof(bool) ? false : (object)default(ValueTask<ITrieStore?>)));
        return services.BuildServiceProvider();
    }

    private T Create<T>() => ActivatorUtilities.CreateInstance<T>(_services);

    /// <summary>Starts the hosted services in production's order. The process exits if one of them fails to start.</summary>
    private async Task StartAsync()
    {
        try
        {
            await Create<StartupConfigService>().StartAsync(CancellationToken.None);
        }
        catch (Exception e) when (TransientErrors.IsTransient(e))
        {
            _silo.Scheduler.After(TimeSpan.Zero, _instance.Kill);
            return;
        }

        foreach (NodeGroup group in Get<ServiceConfig>().NodeGroups) await Get<INodeFinders>().BeginAsync(group);
        if (_isStopping) return;

        if (_pair is not null) await _pair.StartedAsync(CancellationToken.None);
        IsListening = true;
        Repeat(ReportInterval, async () => Health = await Grains.GetHealthMonitor().Evaluate());
        await ReloadAsync(Create<ConfigReloader>());
    }

    private async Task ReloadAsync(ConfigReloader reloader)
    {
        reloader.SetFailedChains(Get<ServiceConfig>().FailedChains);
        while (!_isStopping)
        {
            await Task.Delay(ConfigReloader.Period, _instance.Host.Time);
            if (_files.Version != _fileVersion) reloader.QueueSteps(_files.Read());
            _fileVersion = _files.Version;
            await reloader.ApplyStepsAsync(CancellationToken.None);
            Run(() => reloader.ReportStatusAsync(CancellationToken.None));
        }
    }

    private void Repeat(TimeSpan period, Func<Task> work)
    {
        Run(work);
        _silo.Scheduler.After(period, () => Repeat(period, work));
    }

    private async Task ActivateNodesAsync()
    {
        foreach (string name in await Grains.GetNodeRegistry().List()) await Grains.GetNode(name).Poke();
    }

    private sealed class NoReceivers : HttpMessageHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken) =>
            throw new SimulationException("No alert receiver is configured.");
    }
}
