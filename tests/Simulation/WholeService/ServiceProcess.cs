using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using OpSync.Codec.OpStack;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Gateway.Views;
using OpSync.Grains.Monitoring;
using OpSync.Grains.Nodes;
using OpSync.GrainSimulationKit.Hosting;
using OpSync.SimulationKit;
using OpSync.Sync.Heads;
using OpSync.Sync.Nodes;
using OpSync.Sync.StateSync;
using OpSync.Sync.Storing;

namespace OpSync.Simulation.WholeService;

/// <summary>
/// One life of the OpSync process: production's grains and wiring, and stand-ins for the services that receive gossip, poll
/// the source and trigger health evaluations.
/// </summary>
internal sealed class ServiceProcess
{
    private static readonly TimeSpan ReportInterval = TimeSpan.FromSeconds(5);

    private readonly ServiceWorld _world;
    private readonly GrainWorld _host;
    private readonly SimBackground _background;
    private readonly GossipLinkRule _linkRule = new();
    private readonly SimNodeLinks _links;

    public ServiceProcess(ServiceWorld world, GrainWorld host)
    {
        _world = world;
        _host = host;
        _background = new SimBackground(host.Silo);
        _links = new SimNodeLinks(world, Store);

        ServiceCollection services = new();
        services.AddNodeServices();
        services.AddNodeViews();
        services.AddSingleton<DiskForecast>();
        services.AddSingleton(typeof(ILogger<>), typeof(NullLogger<>));
        services.AddSingleton<TimeProvider>(host.Time);
        services.AddSingleton(host.Silo.Grains);
        services.AddSingleton<BackgroundScheduler>(_background);
        services.AddSingleton<INodeLinks>(_links);
        services.AddSingleton(host.Silo.Get<NodeServices>().Placement);
        services.AddSingleton(host.Silo.Get<IHeadSourcePoller>());
        services.AddSingleton(StubProxy.Of<IPairLink>(
            static (method, _) => method.Name == nameof(IPairLink.GetNodesAsync) ? Task.FromResult<NodeReport[]?>(null) : null));
        services.AddSingleton(StubProxy.Of<IClusterStatus>(static (_, _) => new ClusterSnapshot()));
        services.AddSingleton(StubProxy.Of<ITrieStores>(
            static (method, _) => method.ReturnType == typeof(bool) ? false : (object)default(ValueTask<ITrieStore?>)));
        services.AddSingleton(StubProxy.Of<IIncidentNotifier>(
            static (method, _) => method.Name == nameof(IIncidentNotifier.Publish) ? new HashSet<long>() : false));
        host.Silo.Services = services.BuildServiceProvider();

        Run(ActivateNodesAsync);
        Repeat(TimeSpan.FromSeconds(world.Plan.HasGossip ? 4 : 1), PollSourceAsync);
        Repeat(ReportInterval, () => ReportGossipAsync([]));
        Repeat(ReportInterval, async () => Health = await Grains.GetHealthMonitor().Evaluate());
    }

    public IGrainFactory Grains => _host.Silo.Grains;

    /// <summary>The latest health status, as an operator sees it.</summary>
    public HealthSummary? Health { get; private set; }

    private SimStore Store => _host.StoreOf(Scenario.ChainId);

    private IHeadGrain Heads => Grains.GetHeads(Scenario.ChainId);

    public T Get<T>()
        where T : notnull => _host.Silo.Get<T>();

    /// <summary>Handles a request in the process. It gets no response if the process is killed first.</summary>
    public void Run(Func<Task> request) => _background.Start(request);

    public void OnGossip(L2BlockRef block) => Run(() =>
    {
        StoredBlock stored = new(block.Id.Number, block.Id.Hash, block.ParentHash, block.Timestamp, default);
        _links.GetTip(Scenario.ChainId).Add(stored);

        bool canStore = !_world.IsActive(ServiceEventKind.StoreOutage);
        bool isLinked = _linkRule.TryAccept(block, out long version)
            || _linkRule.TryAcceptAbove(block, canStore ? Store.At(block.Id.Number - 1) : null, version);
        bool isCanonical = canStore
            && Store.Append(new AppendItem(stored, isLinked ? TrustRank.Signed : TrustRank.Doubted)).Conflict is null;
        return ReportGossipAsync([new GossipedBlock(block, canStore, isLinked && isCanonical, From: "sequencer")]);
    });

    private void Repeat(TimeSpan period, Func<Task> work)
    {
        Run(work);
        _host.Scheduler.After(period, () => Repeat(period, work));
    }

    private async Task ActivateNodesAsync()
    {
        foreach (string name in await Grains.GetNodeRegistry().List()) await Grains.GetNode(name).Poke();
    }

    private async Task ReportGossipAsync(GossipedBlock[] blocks)
    {
        if (!_world.Plan.HasGossip) return;

        GossipedBlocks report = new(blocks, MeshPeers: 1, "silo") { Peers = new GossipPeerCounts(true, 1, [1, 1, 1, 1]) };
        SignerSet signers = await Heads.ReportGossip(report);
        _linkRule.SetExclusions(signers.OnlyLinked, signers.Excluded ?? []);
    }

    private Task PollSourceAsync() => Heads.ReportSourceHeads(_world.IsActive(ServiceEventKind.SourceLost)
        ? new SourceUpdate(null, null, null, null, Problem: "connection refused")
        : _world.Chain.Report());
}
