using OpSync.Modules.Fleet.Driving;
using OpSync.Modules.Fleet.Engine;
using OpSync.Modules.Heads.ForkChoice;
using OpSync.SimulationKit.Fleet;
using OpSync.Sync.Peers;

namespace OpSync.SimulationKit.Following;

/// <summary>Runs the production driver and <see cref="NodeStepExecutor"/> for one client in virtual time.</summary>
internal sealed class ClientFeed(GossipWorld world, FollowNode node, FollowClient client) : INodeRunnerHost
{
    private readonly NodeStepExecutor _steps = new(client);
    private readonly TimeSpan _latency = world.Short();
    private Task _running = Task.CompletedTask;
    private TaskCompletionSource? _awaited;   // the runner waits for one thing at a time
    private bool _isListening;
    private PersistedNodeState _persisted;

    public EngineDriver Driver { get; private set; } = null!;

    public SimEngineCalls Calls { get; } = new(client.Model)
    {
        Server = new ResolvedNodeEndpoint($"{client}", 8551),
        OnForkchoiceUpdate = client.OnForkchoiceUpdate,
    };

    public Instant Now => world.Scheduler.Steady;

    /// <summary>Starts driving the client.</summary>
    public void Start()
    {
        Calls.Pass = work => PassAsync(_latency + work);
        EngineDriverOptions options = new()
        {
            BlockTime = world.Plan.BlockTime,
            Refused = _persisted.Refused,
            IsAlone = _persisted.IsSoleDriver,
        };
        Driver = new EngineDriver(options, Now);
        _running = RunAsync(new NodeRunner($"{client}", Driver, _persisted, this));

        async Task RunAsync(NodeRunner runner)
        {
            await PassAsync(TimeSpan.Zero);
            await runner.RunAsync(CancellationToken.None);
        }
    }

    /// <summary>Kills the service. Its pending wait never completes.</summary>
    public void Stop() => _awaited = null;

    /// <summary>Notifies the driver of a chain update.</summary>
    public void Notify()
    {
        if (_isListening) Continue(_awaited);
    }

    async Task<NodeSyncTarget?> INodeRunnerHost.FindTipAsync(CancellationToken cancellationToken)
    {
        if (client.Stored is not { } top) return null;
        NodeSyncTarget target = await _steps.FindTipAsync(top, node.Heads.Safe?.Id, node.Heads.Finalized?.Id);
        return target with { Sources = node.Heads.ForkChoice?.SourceProgress.ToArray() };
    }

    Task INodeRunnerHost.WaitAsync(NodeStep.Wait wait, CancellationToken cancellationToken) => wait.Timeout >= TimeSpan.Zero
        ? PassAsync(wait.Timeout, wait.WakesOnUpdate) : throw new SimulationException($"No timer takes {wait}");

    async Task<NodeStepResult> INodeRunnerHost.DoAsync(NodeStep step, CancellationToken cancellationToken)
    {
        await PassAsync(world.Short());   // the chain may change before the call is sent
        if (step is NodeStep.Fetch fetch) client.Backfill(fetch);
        NodeStepResult reply = step is NodeStep.Fetch
            ? new NodeStepResult.BackfillRequested("They are being fetched.")
            : await _steps.DoAsync(step, Calls);
        world.Trace.Add(world.Scheduler.Now, $"{client}", detail: (step, reply));
        return reply;
    }

    Task INodeRunnerHost.PersistAsync(PersistedNodeState persisted)
    {
        _persisted = persisted;
        return Task.CompletedTask;
    }

    Task INodeRunnerHost.ReportAsync(ClientHeadStatus status)
    {
        node.Take(status);
        return Task.CompletedTask;
    }

    private Task PassAsync(TimeSpan time, bool wakesOnUpdate = false)
    {
        TaskCompletionSource over = new();
        _awaited = over;
        _isListening = wakesOnUpdate;
        world.Scheduler.AfterAnyway(time, () => Continue(over));
        return over.Task;
    }

    /// <summary>Resumes the runner on the scheduler's thread until it waits again.</summary>
    private void Continue(TaskCompletionSource? over)
    {
        if (over is null || over != _awaited) return;

        over.SetResult();
        if (_running.IsCompleted) _running.GetAwaiter().GetResult();
        if (over == _awaited) throw new SimulationException($"{client} waits for the thread pool, which no seed decides.");
    }
}
