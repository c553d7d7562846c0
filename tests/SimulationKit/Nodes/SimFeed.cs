using OpSync.Codec.Primitives;
using OpSync.Sync.Heads;
using OpSync.Sync.Nodes;

namespace OpSync.SimulationKit.Nodes;

/// <summary>
/// The product's <see cref="NodeRunner"/> and <see cref="NodeStepExecutor"/> for one node, in virtual time. Any chain can stand
/// behind them.
/// </summary>
/// <param name="chain">The chain as the service knows it.</param>
/// <param name="world">Time, chance and the rules of the world.</param>
/// <param name="name">The node's name.</param>
/// <param name="delay">Time of a call.</param>
public abstract class SimFeed(IFedChain chain, IFeedWorld world, string name, TimeSpan delay) : INodeRunnerHost
{
    private readonly NodeStepExecutor _steps = new(chain);
    private Task _running = Task.CompletedTask;
    private TaskCompletionSource? _awaited;   // the runner waits for one thing at a time
    private bool _isListening;
    private DateTimeOffset _resumedAt;

    public NodeDriver Queue { get; private set; } = null!;

    public abstract SimCalls Calls { get; }

    /// <summary>All that outlives the service.</summary>
    public PersistedNodeState Memory { get; private set; }

    /// <summary>Called after each step.</summary>
    public Action Stepped { get; init; } = static () => { };

    /// <summary>Called when the node needs blocks that are not stored.</summary>
    public Action<NodeStep.Fetch> Ordered { get; init; } = static _ => { };

    /// <summary>Called with what the chain hears of the node.</summary>
    public Action<ClientHeadStatus> Said { get; init; } = static _ => { };

    public Instant Now => world.Agenda.Steady;

    /// <summary>The safe head that the trusted source had named when the last step was decided.</summary>
    protected BlockId? NamedSafe { get; private set; }

    /// <summary>The service begins to feed the node.</summary>
    public void Start()
    {
        Calls.Pass = work => PassAsync(delay + work);
        Queue = MakeQueue();
        _running = RunAsync(new NodeRunner(name, Queue, Memory, this) { PausedAt = _resumedAt });

        async Task RunAsync(NodeRunner runner)
        {
            await PassAsync(TimeSpan.Zero);
            await runner.RunAsync(CancellationToken.None);
        }
    }

    /// <summary>A person resumes the node.</summary>
    public void Resume()
    {
        (Memory, _resumedAt) = (Memory with { Refused = null }, world.Agenda.Wall);
        Start();
    }

    /// <summary>The service dies: what it waits for never comes.</summary>
    public void Stop() => _awaited = null;

    /// <summary>The chain has news.</summary>
    public void Hear()
    {
        if (_isListening) Continue(_awaited);
    }

    async Task<NodeSyncTarget?> INodeRunnerHost.FindTipAsync(CancellationToken cancellationToken)
    {
        Stepped();
        NamedSafe = chain.Safe;
        return chain.Stored is { } top ? await _steps.FindTipAsync(top, chain.Safe, chain.Finalized) : null;
    }

    Task INodeRunnerHost.WaitAsync(NodeStep.Wait wait, CancellationToken cancellationToken) => wait.Timeout >= TimeSpan.Zero
        ? PassAsync(wait.Timeout, wait.WakesOnUpdate) : throw new SimulationException($"No timer takes {wait}");

    async Task<NodeStepResult> INodeRunnerHost.DoAsync(NodeStep step, CancellationToken cancellationToken)
    {
        await PassAsync(world.Short());   // the chain may change before the node hears of anything
        if (step is NodeStep.Fetch fetch) Ordered(fetch);
        NodeStepResult reply = step is NodeStep.Fetch
            ? new NodeStepResult.Ordered("They are being fetched.") : await _steps.DoAsync(step, Calls);
        world.Trace.Add(world.Agenda.Now, name, detail: (step, reply));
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

    protected abstract NodeDriver MakeQueue();

    private Task PassAsync(TimeSpan time, bool isForNews = false)
    {
        TaskCompletionSource over = new();
        (_awaited, _isListening) = (over, isForNews);
        world.Agenda.AfterAnyway(time, () => Continue(over));
        return over.Task;
    }

    /// <summary>The runner goes on here, on the agenda's thread, until it waits again.</summary>
    private void Continue(TaskCompletionSource? over)
    {
        if (over is null || over != _awaited) return;
        over.SetResult();
        if (_running.IsCompleted) _running.GetAwaiter().GetResult();
        if (over == _awaited) throw new SimulationException($"{name} waits for the thread pool, which no seed decides.");
    }
}
