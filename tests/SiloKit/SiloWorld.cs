using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.Serving;
using OpSync.Grains.Peers;
using OpSync.Hosting;
using OpSync.Libp2p.Identity;
using OpSync.Modules.Fleet.Payloads;
using OpSync.Silo.Chains;
using OpSync.Silo.Fetching;
using OpSync.Silo.Hosting;
using OpSync.Silo.Storing;
using OpSync.Storage;
using OpSync.Storage.Postgres;
using OpSync.Sync.Chains;
using OpSync.Sync.Fetching;
using OpSync.Sync.Peers;
using OpSync.Sync.Ranges;
using OpSync.Sync.Storing;
using OpSync.TestKit;
using Xunit;

namespace OpSync.SiloKit;

/// <summary>
/// Simulates a service: all its silos on their own data directory, with scripted peers instead of a network. Can be killed and
/// restarted.
/// </summary>
internal sealed class SiloWorld : IAsyncDisposable
{
    /// <summary>Long enough that a late response on a busy machine causes no retry in tests that count requests.</summary>
    private static readonly TimeSpan GrainCallTimeout = TimeSpan.FromSeconds(25);

    private static readonly TimeSpan PollPeriod = TimeSpan.FromMilliseconds(10);

    private readonly string _path = Directory.CreateTempSubdirectory("opsync-grains-").FullName;
    private readonly WorldOptions _options;
    private readonly PeerIdentity _identity = PeerIdentity.Create(KeyType.Ed25519);
    private readonly List<UnexpectedErrorLog> _mistakes = [];
    private readonly SiloWorld? _other;
    private DataDirectory? _directory;
    private PostgresDatabase? _database;
    private PostgresBlockStore? _blocks;
    private TestSilos? _silos;

    private SiloWorld(WorldOptions options, SiloWorld? other)
    {
        _options = options;
        _other = other;
        Rules = options.Rules ?? TestChain.Right.Spec;
        Following = options.Following;
        ScriptedPeers = other?.ScriptedPeers ?? new ScriptedPeers();
    }

    public ScriptedPeers ScriptedPeers { get; }

    /// <summary>The store of the current silo run.</summary>
    public TestStore Store { get; private set; } = null!;

    /// <summary>Configures the store of the next silo run.</summary>
    public Action<TestStore>? Prepare { get; set; }

    /// <summary>The chain rules that the next silo run is configured with.</summary>
    public ChainSpec Rules { get; set; }

    /// <summary>The chain following settings of the next silo run.</summary>
    public FollowOptions Following { get; set; }

    public TestSilos Silos => _silos!;

    public IGrainFactory Grains => Silos.Grains;

    public IChainGrain Chain => Grains.GetChain(TestChain.Id);

    public IBlockReaderGrain Reader => Grains.GetReader(TestChain.Id);

    /// <summary>The budget of the first silo.</summary>
    public IByteBudget Budget => Service<IByteBudget>();

    /// <summary>Bytes reserved across all silos.</summary>
    public long BudgetUsed => Silos.Services.Sum(s => s.GetRequiredService<IByteBudget>().Used);

    /// <summary>The grain state store, if a data directory is used.</summary>
    public IStateStore? State => _other is null ? _directory?.State : _other.State;

    private PostgresDatabase? Database => _other is null ? _database : _other.Database;

    private static ChainIdentity Identity => new(TestChain.Id, TestChain.Right.HashAt(0));

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public static async Task<SiloWorld> StartAsync(WorldOptions? options = null)
    {
        SiloWorld world = new(options ?? new WorldOptions(), other: null);
        await world.OpenStoreAsync();
        world._silos = await TestSilos.StartAsync(world._options, world.Configure);
        return world;
    }

    /// <summary>
    /// Starts a second cluster on the same state, blocks and peers, unaware of the first, as if the first were frozen. It must be
    /// disposed first.
    /// </summary>
    public async Task<SiloWorld> StartBesideAsync(WorldOptions? options = null)
    {
        SiloWorld world = new(options ?? new WorldOptions(), other: this);
        await world.OpenStoreAsync();
        world._silos = await TestSilos.StartAsync(world._options, world.Configure);
        return world;
    }

    /// <summary>A service of the first silo.</summary>
    public T Service<T>()
        where T : notnull => Silos.Services[0].GetRequiredService<T>();

    /// <summary>Simulates a lost connection to a peer.</summary>
    public void Lose(string peer)
    {
        foreach (IServiceProvider silo in Silos.Services) silo.GetRequiredService<ScriptedPeerLinks>().Lose(new PeerKey(peer));
    }

    public IPeerGrain Peer(string id) => Grains.GetPeer(id);

    public ISyncRangeGrain Range(string id) => Grains.GetRange(TestChain.Id, id);

    /// <summary>Adds scripted peers, registers them with the silo, and waits until they are usable.</summary>
    public async Task AddAsync(params ScriptedPeer[] peers)
    {
        foreach (ScriptedPeer peer in peers) await IntroduceAsync(peer);
        string[] expected = [.. peers.Where(p => p.IsReachable).Select(p => p.Id)];
        await UntilAsync(
            async () => expected.All((await Chain.GetReport()).UsablePeerIds.Contains), "The peers did not become usable.");
    }

    /// <summary>Adds a scripted peer and registers it with the silo.</summary>
    public Task<PeerReport> IntroduceAsync(ScriptedPeer peer, bool configured = false)
    {
        ScriptedPeers.Add(peer);
        return Peer(peer.Id).Configure(new PeerSetup(TestChain.Id, ["/ip4/192.0.2.1/tcp/9003"], configured));
    }

    /// <summary>
    /// Posts a range and asserts that it is accepted. By default, it is anchored at its last block on the main chain.
    /// </summary>
    public async Task<string> PostAsync(
        ulong first, ulong last, TrustRank rank = TrustRank.Configured, BlockId? anchor = null, BlockId? lowerLink = null)
    {
        RangePostResult posted = await Chain.PostRange(
            new RangePost(first, last, anchor ?? TestChain.Right.IdAt(last), rank, lowerLink, 0));
        Assert.Null(posted.Refusal);
        return posted.RangeId!;
    }

    /// <summary>Waits until a range ended.</summary>
    public Task<RangeReport> EndAsync(string rangeId) => UntilAsync(rangeId, r => r.State >= RangeState.Complete);

    public async Task<RangeReport> UntilAsync(string rangeId, Func<RangeReport, bool> condition)
    {
        RangeReport report = await Range(rangeId).GetReport();
        await UntilAsync(
            async () => condition(report = await Range(rangeId).GetReport()),
            () => $"State {report.State}, stored {report.Stored}, in flight {report.InFlight}, {report.StallCode}: "
                + $"{report.StallText}");
        return report;
    }

    public static Task UntilAsync(Func<Task<bool>> condition, string problem) => UntilAsync(condition, () => problem);

    /// <summary>Polls until the condition holds, and fails on timeout.</summary>
    public static async Task UntilAsync(Func<Task<bool>> condition, Func<string> problem)
    {
        long start = TimeProvider.System.GetTimestamp();
        while (!await condition())
        {
            if (TimeProvider.System.GetElapsedTime(start) > TestTime.Max) Assert.Fail(problem());
            await Task.Delay(PollPeriod, Token);
        }
    }

    /// <summary>Waits until all reserved memory is released.</summary>
    public Task BudgetReturnsAsync() =>
        UntilAsync(() => Task.FromResult(BudgetUsed == 0), () => $"{BudgetUsed} bytes are still accounted.");

    /// <summary>Asserts that these blocks of the main chain are stored as canonical, linked and intact.</summary>
    public async Task AssertHoldsAsync(ulong first, ulong last, TrustRank rankMin = TrustRank.Configured)
    {
        IReadOnlyList<StoredBlock> blocks = await Store.ReadAsync(
            new BlockRange(first, last), rankMin, int.MaxValue, long.MaxValue, Token);
        Assert.Equal((int)(last - first + 1), blocks.Count);
        ulong number = first;
        foreach (StoredBlock block in blocks)
        {
            Assert.Equal(TestChain.Right.IdAt(number), block.Id);
            Assert.Equal(TestChain.Right[number].ParentHash, block.ParentHash);
            Assert.Equal(TestChain.Right.WireAt(number), block.Wire);
            number++;
        }

        Assert.Single(await Store.GetRunsAsync(new BlockRange(first, last), rankMin, Token));
    }

    /// <summary>Stops treating logged exceptions as failures, because a silo is about to be killed.</summary>
    public void ExpectFaults() => _mistakes[^1].Close();

    /// <summary>Kills the silo abruptly. Anything not on disk is lost.</summary>
    public async Task KillAsync()
    {
        _mistakes[^1].Close();
        Store.CutOff();
        await Silos.KillAsync();
        if (_directory is not null) await _directory.DisposeAsync();
        if (_database is not null) await _database.DisposeAsync();
        (_directory, _database) = (null, null);
    }

    /// <summary>Restarts the silo on the same data directory or database.</summary>
    /// <param name="before">Runs against the store before the silo starts.</param>
    public async Task StartSiloAsync(Func<TestStore, Task>? before = null)
    {
        await OpenStoreAsync();
        if (before is not null) await before(Store);
        await Silos.StartAgainAsync();
    }

    public async ValueTask DisposeAsync()
    {
        Store.Release();
        Store.Full = null;
        if (_directory is not null || _database is not null || _other is not null) await KillAsync();
        _identity.Dispose();
        Directory.Delete(_path, recursive: true);
        string[] mistakes = [.. _mistakes.SelectMany(m => m.All)];
        Assert.True(mistakes is [], string.Join('\n', mistakes));
    }

    /// <summary>Opens the storage that all silos of one run share.</summary>
    private async Task OpenStoreAsync()
    {
        if (_options.Postgres is { } postgres)
        {
            _database = await PostgresDatabase.OpenAsync(postgres, _options.PostgresRetryClock, Token);
            _blocks = await _database.OpenBlocksAsync(Identity, Token);
        }
        else if (_other is null)
        {
            _directory = DataDirectory.OpenWriter(_path, Identity);
        }

        Store = new TestStore(_other?.Store ?? _blocks ?? (IBlockStore)_directory!.Blocks);
        Prepare?.Invoke(Store);
        _mistakes.Add(new UnexpectedErrorLog());
    }

    private void Configure(IHostApplicationBuilder builder, Action<IHostApplicationBuilder, SiloSettings> addOrleans)
    {
        builder.AddOpSyncSilo(new SiloSettings
        {
            Chains =
            [
                new ServedChain(Rules, Store)
                {
                    Options = new() { Following = Following, Retention = _options.Keep, CallerQuota = _options.CallerQuota },
                    Tries = _directory is not null ? StateTries.In(_directory)
                        : _database is not null ? StateTries.In(_database, Identity) : null,
                },
            ],
            State = State,
            Database = Database,
            Identity = _identity,
            SecretKey = _options.SecretKey,
            Peers = _options.Peers,
            Ranges = _options.Ranges with { CallTimeout = GrainCallTimeout },
            Writer = _options.Writer,
            Access = _options.Access,
            Links = _options.RepliesTimeOut ? new PeerLinkOptions() : new PeerLinkOptions { ReadTimeout = TimeSpan.Zero },
        }, addOrleans);
        _options.Services?.Invoke(builder.Services);
        builder.Logging.AddProvider(_mistakes[^1]);
        builder.Services.AddSingleton(s => new ScriptedPeerLinks(
            ScriptedPeers, s.GetRequiredService<IGrainFactory>(), s.GetRequiredService<PeerRequestSender>(),
            s.GetRequiredService<FetchReporter>(), s.GetRequiredService<TimeProvider>()));

        // Tests count the reads of a lost block, and a timeout would repeat one.
        builder.Services.AddSingleton(static s => ActivatorUtilities.CreateInstance<LostBlockFetcher>(
            s, new PatientTime(s.GetRequiredService<TimeProvider>(), extendsAllWaits: false)));
        builder.Services.AddSingleton<IPeerLinks>(s => s.GetRequiredService<ScriptedPeerLinks>());
        builder.Services.AddSingleton<IPeerRequestSender>(s => s.GetRequiredService<ScriptedPeerLinks>());
    }
}

/// <summary>Options of a simulation.</summary>
internal sealed record WorldOptions
{
    /// <summary>Number of silos; more than one for cluster tests.</summary>
    public int Silos { get; init; } = 1;

    /// <summary>Seed of <see cref="HostileCalls"/>; null to inject no call faults.</summary>
    public int? Hostile { get; init; }

    public TimeProvider? Time { get; init; }

    /// <summary>The configured chain rules; null for the correct ones.</summary>
    public ChainSpec? Rules { get; init; }

    /// <summary>Chain following settings. Following is off by default.</summary>
    public FollowOptions Following { get; init; } = new() { IsOn = false };

    /// <summary>Parses the block retention policy. Null retains all blocks.</summary>
    public RetentionPolicy? Keep { get; init; }

    /// <summary>The caller quota in bytes; null for none.</summary>
    public long? CallerQuota { get; init; }

    /// <summary>The database to use; null for a data directory.</summary>
    public PostgresOptions? Postgres { get; init; }

    /// <summary>Measures the retry time of PostgreSQL calls; null for the system clock.</summary>
    public TimeProvider? PostgresRetryClock { get; init; }

    /// <summary>Key that encrypts stored secrets.</summary>
    public byte[] SecretKey { get; init; } = new byte[32];

    /// <summary>Registers additional services in each silo.</summary>
    public Action<IServiceCollection>? Services { get; init; }

    public PeerPolicyOptions Peers { get; init; } = new() { Rate = 5_000, Burst = 2_000, LearnsRate = false };

    /// <summary>Hedged requests are disabled, so that a busy machine does not affect tests that count requests.</summary>
    public RangeSyncOptions Ranges { get; init; } = new() { NobodyHasRetry = TimeSpan.FromMilliseconds(200), HedgeShareMax = 0 };

    /// <summary>
    /// Whether requests time out independently of the peer's script. Enabled only in timeout tests, so that a busy machine causes
    /// no retries.
    /// </summary>
    public bool RepliesTimeOut { get; init; }

    public BlocklistOptions Access { get; init; } = new();

    public StoreWriterOptions Writer { get; init; } = new() { RetryAfter = TimeSpan.FromMilliseconds(50) };
}
