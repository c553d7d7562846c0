using OpSync.Modules.Fleet.Driving;
using OpSync.Modules.Fleet.Engine;
using OpSync.Modules.Heads.ForkChoice;
using OpSync.SimulationKit.Fleet;

namespace OpSync.Sync.Tests.Modules.Fleet.Driving;

/// <summary>Tests which client state is persisted and reported to the chain, and how often.</summary>
public sealed class NodeRunnerTests : INodeRunnerHost
{
    private static readonly Instant Start = (Instant)DateTimeOffset.UnixEpoch;

    private readonly ListStore _store = new();
    private readonly List<(double At, PersistedNodeState Memory)> _kept = [];
    private readonly List<(double At, ClientHeadStatus Word)> _said = [];
    private readonly ClientModel _client;
    private int _delays;
    private bool _isDown;

    public NodeRunnerTests() => _client = new ClientModel(_store.Genesis, ClientKind.Reth);

    public Instant Now { get; private set; } = Start;

    private double Seconds => (Now - Start).TotalSeconds;

    [Fact]
    public async Task Advancing_head_is_persisted_every_minute_and_reported_every_two_seconds()
    {
        await RunAsync();

        Assert.Equal([0, 60, 124], _kept.Select(static k => (int)k.At));   // without new blocks, at the next poll
        Assert.InRange(_said.Count(static s => s.At < 100), 40, 51);
        Assert.InRange(_said.Count(static s => s.At > 110), 5, 7);   // heartbeats without a change
    }

    [Fact]
    public async Task Rejected_block_is_persisted_and_reported_immediately()
    {
        _client.Bad.Add(_store.At(25).Hash);

        await RunAsync();

        Assert.InRange(_kept.First(k => k.Memory.Refused == _store.At(25)).At, 5, 5.2);
        Assert.InRange(_said.First(s => s.Word.Refused == _store.At(25)).At, 5, 5.2);
    }

    [Fact]
    public async Task New_block_at_the_tip_is_not_delayed_by_persisting_or_reporting()
    {
        await RunAsync();

        Assert.Equal(0, _delays);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Client_that_rejected_a_block_is_reported_while_it_is_unreachable_after_a_restart(bool isPaused)
    {
        _isDown = true;
        EngineDriver driver = new(new EngineDriverOptions { IsAlone = true, Refused = _store.At(25) }, Now);
        NodeRunner runner = new("replica", driver, new PersistedNodeState(null, _store.At(25), true, 0), this)
        {
            IsPaused = isPaused,
        };

        await Assert.ThrowsAsync<TimeoutException>(() => runner.RunAsync(CancellationToken.None));

        Assert.InRange(_said.Count, 9, 11);
        Assert.All(_said, s => Assert.Equal(("", _store.At(25)), (s.Word.Client, s.Word.Refused)));
    }

    [Fact]
    public async Task Rejection_is_repeated_while_no_step_completes()
    {
        EngineDriver driver = new(new EngineDriverOptions { IsAlone = true, Refused = _store.At(25) }, Now);
        NodeRunner runner = new("replica", driver, new PersistedNodeState(null, _store.At(25), true, 0), this);

        for (; Seconds < 100; Now += TimeSpan.FromSeconds(2)) await runner.RepeatRejectionAsync();

        Assert.Equal([0, 30, 60, 90], _said.Select(static s => (int)s.At));
    }

    /// <summary>Five blocks a second for 92 s, and then none.</summary>
    Task<NodeSyncTarget?> INodeRunnerHost.FindTipAsync(CancellationToken cancellationToken) => Seconds > 300
        ? throw new TimeoutException()
        : Task.FromResult<NodeSyncTarget?>(new NodeSyncTarget(_store.At(Math.Min(_store.Top, (ulong)(5 * Seconds)))));

    Task INodeRunnerHost.WaitAsync(NodeStep.Wait wait, CancellationToken cancellationToken)
    {
        Now += TimeSpan.FromMilliseconds(100);
        return Task.CompletedTask;
    }

    Task<NodeStepResult> INodeRunnerHost.DoAsync(NodeStep step, CancellationToken cancellationToken) =>
        Task.FromResult(_isDown
            ? new NodeStepResult.Failed(new NodeRpcResponse(NodeStatusCode.Unreachable))
            : _store.Do(step, new SimEngineCalls(_client)));

    Task INodeRunnerHost.PersistAsync(PersistedNodeState memory)
    {
        _kept.Add((Seconds, memory));
        CountDelay();
        return Task.CompletedTask;
    }

    Task INodeRunnerHost.ReportAsync(ClientHeadStatus word)
    {
        _said.Add((Seconds, word));
        CountDelay();
        return Task.CompletedTask;
    }

    /// <summary>Counts calls that are made after the initial sync while the client's head is below the tip.</summary>
    private void CountDelay()
    {
        if (Seconds > 10 && _client.Head.Number < Math.Min(_store.Top, (ulong)(5 * Seconds))) _delays++;
    }

    private Task<TimeoutException> RunAsync()
    {
        EngineDriver feed = new(new EngineDriverOptions { IsAlone = true, BlockTime = TimeSpan.FromSeconds(0.2) }, Now);
        NodeRunner runner = new("replica", feed, new PersistedNodeState(null, null, IsSoleDriver: true, 0), this);
        return Assert.ThrowsAsync<TimeoutException>(() => runner.RunAsync(CancellationToken.None));
    }
}
