using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Serving;
using OpSync.Gateway.Payloads;
using OpSync.Gateway.Problems;
using OpSync.Gateway.Views;
using OpSync.SiloKit;
using OpSync.SimulationKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Gateway.Tests.Problems;

public sealed class OutageMonitorTests : IDisposable
{
    private static readonly ChainSpec[] Specs = [Networks.OpMainnet, Networks.OpSepolia, TestChain.Right.Spec];
    private static readonly ulong[] Ids = [.. Specs.Select(static spec => spec.ChainId)];

    private readonly FakeTime _time = new();
    private readonly Dictionary<ulong, Task<BlockPage>> _faults = [];
    private readonly List<ulong> _reads = [];
    private readonly Outages _outages;
    private readonly OutageMonitor _monitor;
    private SiloReport[] _silos = [];
    private Task _ping = Task.CompletedTask;
    private Task<ServedPage> _ownRead = Task.FromResult(ServedPage.Empty);

    public OutageMonitorTests()
    {
        GatewaySettings settings = new() { Chains = [.. Specs.Select(static s => new GatewayChain($"chain-{s.ChainId}", s))] };
        IGrainFactory grains = StubProxy.Of<IGrainFactory>((method, args) => method.ReturnType == typeof(IBlockReaderGrain)
            ? Reader((ulong)(long)args[0]!)
            : StubProxy.Of<IHealthMonitorGrain>(
                (_, _) => Task.FromResult(new HealthSummary { Troubles = [], Silos = _silos })));
        GatewayChains chains = new(StubProxy.Of<IOptionsMonitor<GatewaySettings>>((_, _) => settings));
        _outages = new Outages(_time);
        _monitor = new OutageMonitor(_outages, chains, grains, _time, NullLogger<OutageMonitor>.Instance, new OwnReader(this));
    }

    private static Task<BlockPage> Failure => Task.FromException<BlockPage>(new IOException("could not open file"));

    public void Dispose() => _monitor.Dispose();

    [Fact]
    public async Task Gateway_that_alone_has_lost_the_database_fails_reads_fast_until_it_returns()
    {
        PayloadSource payloads = new(new OwnReader(this), _outages, _time);
        BlockPageQuery query = new(1, 1, 1, 1);
        _ownRead = Task.FromException<ServedPage>(new IOException("connection refused"));
        await _monitor.ProbeAsync();
        await _monitor.ProbeAsync();

        OutageException outage = await Assert.ThrowsAsync<OutageException>(() => payloads.ReadAsync(1, query));
        Assert.StartsWith("The database has not responded", outage.Message, StringComparison.Ordinal);

        _ownRead = Task.FromResult(ServedPage.Empty);
        await _monitor.ProbeAsync();
        Assert.Empty(await payloads.ReadAsync(1, query));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Probe_that_times_out_is_no_outage_while_the_reads_of_callers_complete(bool isQueueMoving)
    {
        PayloadSource payloads = new(new OwnReader(this), _outages, _time);
        _faults[Ids[1]] = _faults[Ids[2]] = Failure;
        _ownRead = new TaskCompletionSource<ServedPage>().Task;
        Task probe = _monitor.ProbeAsync();

        _ownRead = Task.FromResult(ServedPage.Empty);
        if (isQueueMoving) await payloads.ReadAsync(1, new(1, 1, 1, 1));
        _time.Advance(TimeSpan.FromSeconds(3));
        await probe;

        Assert.Equal(isQueueMoving, _outages.Current is null);
    }

    [Fact]
    public async Task Read_that_the_database_never_answers_times_out()
    {
        _ownRead = new TaskCompletionSource<ServedPage>().Task;
        Task reading = new PayloadSource(new OwnReader(this), _outages, _time).ReadAsync(1, new(1, 1, 1, 1));

        _time.Advance(TimeSpan.FromSeconds(30));

        await Assert.ThrowsAsync<TimeoutException>(() => reading);
    }

    [Fact]
    public async Task Damaged_chains_are_no_outage_while_another_chain_can_be_read()
    {
        _faults[Ids[0]] = Failure;
        _faults[Ids[1]] = new TaskCompletionSource<BlockPage>().Task;

        await ProbeAsync();
        Assert.Null(_outages.Current);

        Assert.Equal([Ids[2]], await ProbeAsync());
        Assert.Null(_outages.Current);
    }

    [Fact]
    public async Task Silo_without_the_database_is_avoided_although_another_silo_reads_its_chains()
    {
        _faults[Ids[0]] = Failure;
        _silos =
        [
            new SiloReport { Name = "a", Address = "a:11111", GatewayAddress = "a:30000", State = SiloState.NoDatabase },
            new SiloReport { Name = "b", Address = "b:11111", GatewayAddress = "b:30000", State = SiloState.Active },
        ];

        await ProbeAsync();

        Assert.Null(_outages.Current);
        Assert.Equal("a:30000", Assert.Single(_outages.SilosWithoutDatabase));
    }

    [Fact]
    public async Task Database_outage_costs_one_read_per_probe_and_ends_although_chains_stay_damaged()
    {
        foreach (ulong id in Ids) _faults[id] = Failure;
        await ProbeAsync();
        Assert.StartsWith("A silo or the database has not responded", _outages.Current?.Text, StringComparison.Ordinal);
        await ProbeAsync();
        Assert.True(_outages.Current is { What: UnavailableComponent.Database, IsConfirmed: true });
        Assert.StartsWith("The database has not responded", _outages.Current?.Text, StringComparison.Ordinal);
        Assert.Single(await ProbeAsync());

        _faults.Remove(Ids[1]);
        for (int i = 0; i < Ids.Length; i++) await ProbeAsync();

        Assert.Null(_outages.Current);
    }

    [Fact]
    public async Task Silos_that_do_not_respond_are_the_outage_whatever_the_number_of_chains()
    {
        foreach (ulong id in Ids) _faults[id] = Failure;
        _ping = Task.FromException(new TimeoutException());

        Assert.Single(await ProbeAsync());

        Assert.Equal(UnavailableComponent.Silos, _outages.Current?.What);
    }

    [Fact]
    public async Task One_failed_ping_does_not_blame_all_silos()
    {
        foreach (ulong id in Ids) _faults[id] = Failure;
        _ping = Task.FromException(new TimeoutException());

        await ProbeAsync();
        Assert.StartsWith("A silo or the database has not responded", _outages.Current?.Text, StringComparison.Ordinal);

        await ProbeAsync();
        Assert.StartsWith("No silo has responded", _outages.Current?.Text, StringComparison.Ordinal);
    }

    /// <summary>Returns the chains that one probe reads.</summary>
    private async Task<ulong[]> ProbeAsync()
    {
        _reads.Clear();
        await _monitor.ProbeAsync();
        return [.. _reads];
    }

    private IBlockReaderGrain Reader(ulong chainId) => StubProxy.Of<IBlockReaderGrain>((method, _) =>
    {
        if (method.Name == nameof(IBlockReaderGrain.Ping)) return _ping;
        _reads.Add(chainId);
        return _faults.GetValueOrDefault(chainId) ?? Task.FromResult(new BlockPage([]));
    });

    private sealed class OwnReader(OutageMonitorTests test) : IPayloadReader
    {
        public Task<ServedPage> ReadAsync(
            ulong chainId, BlockPageQuery query, bool isPooled, CancellationToken cancellationToken) => test._ownRead;

        public Task<ServedBlock?> GetByHashAsync(ulong chainId, Hash32 hash, CancellationToken cancellationToken) =>
            throw new NotSupportedException();
    }
}
