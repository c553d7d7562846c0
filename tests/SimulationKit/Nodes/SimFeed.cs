using OpSync.Codec.Primitives;
using OpSync.Sync.Heads;
using OpSync.Sync.Nodes;

namespace OpSync.SimulationKit.Nodes;

/// <summary>
/// Runs the production <see cref="NodeRunner"/> and <see cref="NodeStepExecutor"/> for one node in virtual time, on any chain
/// model.
/// </summary>
/// <param name="chain">The service's view of the chain.</param>
/// <param name="world">The simulation's clock, randomness and invariants.</param>
/// <param name="name">The node's name.</param>
/// <param name="delay">Call latency.</param>
public abstract class SimFeed(IFedChain chain, IFeedWorld world, string name, TimeSpan delay) : INodeRunnerHost
{
    private readonly NodeStepExecutor _steps = new(chain);
    private Task _running = Task.CompletedTask;
    private TaskCompletionSource? _awaited;   // the runner waits for one thing at a time
    private bool _isListening;
    private DateTimeOffset _resumedAt;

    public NodeDriver Driver { get; private set; } = null!;

    public abstract SimCalls Calls { get; }

    /// <summary>The state that survives a service restart.</summary>
    public PersistedNodeState Memory { get; private set; }

    /// <summary>Called after each step.</summary>
    public Action Stepped { get; init; } = static () => { };

    /// <summary>Called when the node needs blocks that are not stored.</summary>
    public Action<NodeStep.Fetch> Ordered { get; init; } = static _ => { };

    /// <summary>Called with each node status reported to the chain.</summary>
    public Action<ClientHeadStatus> Said { get; init; } = static _ => { };

    public Instant Now => world.Scheduler.Steady;

    public virtual bool MayBeReplaced => false;

    /// <summary>The runner does not continue before this time.</summary>
    protected virtual TimeSpan FrozenUntil => default;

    /// <summary>The trusted source's safe head at the time the last step was chosen.</summary>
    protected BlockId? NamedSafe { get; private set; }

    /// <summary>Starts driving the node.</summary>
    public void Start()
    {
        Calls.Pass = work => PassAsync(delay + work);
        Driver = CreateDriver();
        _running = RunAsync(new NodeRunner(name, Driver, Memory, this) { PausedAt = _resumedAt });

        async Task RunAsync(NodeRunner runner)
        {
            await PassAsync(TimeSpan.Zero);
            await runner.RunAsync(CancellationToken.None);
        }
    }

    /// <summary>Resumes the node, as an operator would.</summary>
    public void Resume()
    {
        (Memory, _resumedAt) = (Memory with { Refused = null }, world.Scheduler.Wall);
        Start();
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
        Stepped();
        NamedSafe = chain.Safe;
        return await FindTargetAsync();
    }

    protected virtual async Task<NodeSyncTarget?> FindTargetAsync() =>
        chain.Stored is { } top ? await _steps.FindTipAsync(top, chain.Safe, chain.Finalized) : null;

    /// <summary>Returns the store as a step sees it.</summary>
    protected virtual INodeStore StoreFor(NodeStep step) => chain;

    Task INodeRunnerHost.WaitAsync(NodeStep.Wait wait, CancellationToken cancellationToken) => wait.Timeout >= TimeSpan.Zero
        ? PassAsync(wait.Timeout, wait.WakesOnUpdate) : throw new SimulationException($"No timer takes {wait}");

    async Task<NodeStepResult> INodeRunnerHost.DoAsync(NodeStep step, CancellationToken cancellationToken)
    {
        await PassAsync(world.Short());   // the chain may change before the call is sent
        if (step is NodeStep.Fetch fetch) Ordered(fetch);
        NodeStepResult reply = step is NodeStep.Fetch
            ? new NodeStepResult.BackfillRequested("They are being fetched.")
            : await new NodeStepExecutor(StoreFor(step)).DoAsync(step, Calls);
        world.Trace.Add(world.Scheduler.Now, name, detail: (step, reply));
        return reply;
    }

    Task INodeRunnerHost.PersistAsync(PersistedNodeState memory)
    {
        Memory = memory;
        return Task.CompletedTask;
    }

    Task INodeRunnerHost.ReportAsync(ClientHeadStatus word)
    {
        Said(word);
        return Task.CompletedTask;
    }

    protected abstract NodeDriver CreateDriver();

    protected Task PassAsync(TimeSpan time, bool isForNews = false)
    {
        TaskCompletionSource over = new();
        (_awaited, _isListening) = (over, isForNews);
        world.Scheduler.AfterAnyway(time, () => Continue(over));
        return over.Task;
    }

    /// <summary>Resumes the runner on the scheduler's thread until it waits again.</summary>
    private void Continue(TaskCompletionSource? over)
    {
        if (over is null || over != _awaited) return;
        if (world.Scheduler.Now < FrozenUntil)
        {
            world.Scheduler.AfterAnyway(FrozenUntil - world.Scheduler.Now, () => Continue(over));
            return;
        }

        over.SetResult();
        if (_running.IsCompleted) _running.GetAwaiter().GetResult();
        if (over == _awaited) throw new SimulationException($"{name} waits for the thread pool, which no seed decides.");
    }
}
