using System.Collections.Concurrent;
using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using OpSync.Codec.OpStack;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Nodes;
using OpSync.Contracts.Peers;
using OpSync.Demo;
using OpSync.Demo.Samples;
using OpSync.Hosting;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Multiaddrs;
using OpSync.Silo.Chains;
using OpSync.Silo.Cluster;
using OpSync.Silo.Hosting;
using OpSync.Silo.Serving;
using OpSync.SiloKit;
using OpSync.Storage;
using OpSync.Sync.Chains;
using OpSync.Sync.Storing;
using OpSync.TestKit;
using Orleans.TestingHost;

namespace OpSync.Grains.Tests.Cluster;

/// <summary>In-process silos with real gossip, a sequencer that produces one block a second, and execution clients.</summary>
internal sealed class FleetCluster : IAsyncDisposable
{
    private readonly string _path = Directory.CreateTempSubdirectory("opsync-fleet-").FullName;
    private readonly CancellationTokenSource _stop = new();
    private readonly ConcurrentQueue<SiloFaults> _faults = new();
    private readonly SampleChain _chain = new(new SampleChainOptions
    {
        Profile = SampleProfile.Small,
        GenesisTime = (ulong)TimeProvider.System.GetUtcNow().ToUnixTimeSeconds(),
        BlockMilliseconds = 1_000,
    });

    private DataDirectory _data = null!;
    private DataDirectory _sequencerData = null!;
    private Task _producing = Task.CompletedTask;

    public InProcessTestCluster Cluster { get; private set; } = null!;

    public ServeNode Sequencer { get; private set; } = null!;

    /// <summary>The key that signs the next block.</summary>
    public SampleSequencer Signer { get; set; } = new(TestChain.Id);

    /// <summary>Height of the sequencer's latest block.</summary>
    public ulong Tip { get; private set; }

    public Dictionary<string, ScriptedEngine> Clients { get; } = [];

    public IBlockStore Store => _data.Blocks;

    public IEnumerable<SiloFaults> Faults => _faults;

    public InProcessSiloHandle[] Silos => [.. Cluster.Silos.Where(static s => s.IsActive)];

    public IGrainFactory Grains => Silos[0].ServiceProvider.GetRequiredService<IGrainFactory>();

    public IHeadGrain Heads => Grains.GetHeads(TestChain.Id);

    public Func<ChainOptions, ChainOptions> ConfigureChain { get; init; } = static options => options;

    public Action<IServiceCollection>? ConfigureServices { get; init; }

    /// <summary>Further chains of the silos that start from now on.</summary>
    public IReadOnlyList<ServedChain> OtherChains { get; set; } = [];

    public static T Get<T>(InProcessSiloHandle silo)
        where T : notnull => silo.ServiceProvider.GetRequiredService<T>();

    public static Task UntilAsync(Func<bool> condition, string problem) =>
        SiloWorld.UntilAsync(() => Task.FromResult(condition()), problem);

    /// <summary>Starts everything, and waits until the clients follow the tip.</summary>
    public async Task StartAsync(short silos, int clients)
    {
        _data = DataDirectory.OpenWriter(Path.Combine(_path, "cluster"), ChainIdentity.Of(_chain.Spec));
        _sequencerData = DataDirectory.OpenWriter(Path.Combine(_path, "sequencer"), ChainIdentity.Of(_chain.Spec));
        Sequencer = await DemoPeer.ServeAsync(
            _chain.Spec, _sequencerData.Blocks, inBulk: true, new DemoSequencer.AcceptAllGossipHandler(_chain.Spec), _stop.Token);
        _producing = Task.Run(ProduceAsync);

        InProcessTestClusterBuilder builder = new(silos);
        builder.Options.InitializeClientOnDeploy = false;
        builder.Options.ConfigureFileLogging = false;

        // Use the production directory, which loses entries when a silo leaves.
        typeof(InProcessTestClusterOptions)
            .GetProperty("UseTestClusterGrainDirectory", BindingFlags.Instance | BindingFlags.NonPublic)!
            .SetValue(builder.Options, false);
        builder.ConfigureSiloHost((_, host) => AddSilo(host));
        Cluster = builder.Build();
        await Cluster.DeployAsync();
        await UntilAsync(
            () => Silos.All(s => Get<ClusterMonitor>(s).Current.Others.Count(static o => o.IsHealthy) == silos - 1),
            "The silos do not respond to each other's probes.");

        Multiaddr peer = Sequencer.Addresses[0];
        await Grains.GetPeer($"{peer.PeerId}").Configure(new PeerSetup(TestChain.Id, [$"{peer}"], Configured: true));
        for (int i = 0; i < clients; i++) await AddClientAsync($"replica-{i}");
        await StoreAdvancesAsync();
        await ClientsAdvanceAsync();
    }

    /// <summary>Starts another OpSync peer with the sequencer's blocks. The caller disposes it.</summary>
    public Task<ServeNode> StartPeerAsync() =>
        DemoPeer.ServeAsync(_chain.Spec, _sequencerData.Blocks, inBulk: true, gossip: null, _stop.Token);

    /// <summary>Returns the silo of a grain, without activating it.</summary>
    public InProcessSiloHandle? FindSilo(IAddressable grain) =>
        Silos.FirstOrDefault(s => Get<LocalActivations>(s).All.Any(a => a.GrainId == grain.GetGrainId()));

    public InProcessSiloHandle? FindSilo(string node) => FindSilo(Grains.GetNode(node));

    /// <summary>Waits until the clients have blocks that do not exist yet. Calls no grain, so it activates none.</summary>
    public Task ClientsAdvanceAsync(ulong blocks = 2, string? except = null)
    {
        ulong wanted = Tip + blocks;
        return SiloWorld.UntilAsync(
            () => Task.FromResult(Clients.All(c => c.Key == except || c.Value.Head >= wanted)),
            () => $"Expected block {wanted}, but the heads are {string.Join(", ", Clients.Select(static c => c.Value.Head))}.");
    }

    /// <summary>Waits until fork choice has a chain without gaps up to a block that does not exist yet.</summary>
    public Task StoreAdvancesAsync()
    {
        ulong wanted = Tip + 1;
        return SiloWorld.UntilAsync(
            async () => (await Heads.GetReport()).Stored?.Number >= wanted, $"Block {wanted} is not stored.");
    }

    public async ValueTask DisposeAsync()
    {
        foreach (SiloFaults faults in _faults) faults.EndAll();
        await _stop.CancelAsync();
        await _producing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Task.WhenAll(Silos.Select(Cluster.KillSiloAsync));
        await Cluster.DisposeAsync();
        foreach (ScriptedEngine client in Clients.Values) await client.DisposeAsync();
        await Sequencer.DisposeAsync();
        await _sequencerData.DisposeAsync();
        await _data.DisposeAsync();
        Signer.Dispose();
        _stop.Dispose();
        Directory.Delete(_path, recursive: true);
    }

    private void AddSilo(IHostApplicationBuilder host)
    {
        SiloFaults faults = new();
        _faults.Enqueue(faults);
        Multiaddr peer = Sequencer.Addresses[0];
        ChainOptions options = ConfigureChain(new ChainOptions
        {
            Following = new FollowOptions { Depth = FollowOptions.All, Signer = Signer.Address },
            Peers = [$"{peer.PeerId}"],
            PeerAddresses = [$"{peer}"],
        });
        SiloSettings settings = new()
        {
            Chains = [new ServedChain(_chain.Spec, faults.Store.Wrap(Store)) { Options = options }, .. OtherChains],
            State = faults.Store.Wrap<IStateStore>(_data.State),
            Identity = PeerIdentity.Create(KeyType.Ed25519),
            SecretKey = new byte[32],
            Listen = [Multiaddr.FromEndPoint(new System.Net.IPEndPoint(System.Net.IPAddress.Loopback, 0))],
            Writer = new() { QueueMax = 2 },   // a short outage overflows the queue and leaves a gap
            Sources = new() { SignerDoubtPeriod = TimeSpan.FromSeconds(1) },
        };
        FastSiloStart.AddTo(host.Services);
        host.AddOpSyncSilo(settings, static (h, s) => SiloOrleans.Add(h, s, silo => SiloOrleans.AddReminders(silo, s)));
        faults.AddTo(host.Services);
        ConfigureServices?.Invoke(host.Services);
    }

    private async Task AddClientAsync(string name)
    {
        ScriptedEngine client = new(_chain.Spec);
        Clients[name] = client;
        await Grains.GetNodeRegistry().Add(name);
        await Grains.GetNode(name).Configure(new NodeSetup
        {
            ChainId = TestChain.Id,
            Kind = NodeKind.Engine,
            Url = $"{client.Url}",
            JwtSecret = client.JwtSecret,
            IsSoleDriver = true,
        });
    }

    private async Task ProduceAsync()
    {
        foreach (PayloadVersion version in BlockTopic.Versions)
        {
            Sequencer.Gossip!.Subscribe(BlockTopic.Name(TestChain.Id, version));
        }

        foreach (SampleBlock block in _chain.Blocks(long.MaxValue))
        {
            TimeSpan wait = _chain.Spec.TimeOf(block.Facts.Number) - TimeProvider.System.GetUtcNow();
            if (wait > TimeSpan.Zero) await Task.Delay(wait, _stop.Token);
            Tip = block.Facts.Number;
            await _sequencerData.Blocks.AppendAsync([DemoSequencer.Sign(block, Signer)], _stop.Token);
            await Sequencer.Gossip!.PublishAsync(
                BlockTopic.Name(TestChain.Id, block.Facts.Version), Signer.ToMessage(block), _stop.Token);
        }
    }
}
