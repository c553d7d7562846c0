using OpSync.Codec.Primitives;
using OpSync.Sync.Heads;

namespace OpSync.Sync.Nodes;

/// <summary>
/// Runs a <see cref="NodeDriver"/>: has each step done, keeps what must outlive the process, and tells the chain where the
/// node stands.
/// </summary>
/// <param name="name">Of the node.</param>
/// <param name="persisted">What was kept last.</param>
public sealed class NodeRunner(string name, NodeDriver driver, PersistedNodeState persisted, INodeRunnerHost host)
{
    private static readonly TimeSpan PersistInterval = TimeSpan.FromMinutes(1);

    /// <summary>The chain hears this often what the client has executed, and that nothing has changed.</summary>
    private static readonly TimeSpan ReportInterval = TimeSpan.FromSeconds(2), RepeatReportInterval = TimeSpan.FromSeconds(30);

    private readonly int _reconnectsBefore = persisted.Reconnects;
    private Instant _persistedAt, _reportedAt;
    private ClientHeadStatus? _lastReported;

    /// <summary>True if a person has paused the node.</summary>
    public bool IsPaused { get; init; }

    /// <summary>When it was paused or resumed last. A resumed client takes back what it called invalid.</summary>
    public DateTimeOffset PausedAt { get; init; }

    /// <summary>True if it is kept at the safe or the finalized block, and so gets no block that could be wrong.</summary>
    public bool IsKeptSafe { get; init; }

    /// <summary>Goes on until it is stopped, or the world throws.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            NodeSyncTarget? tip = await host.FindTipAsync(stop);   // before each step: the chain may have changed
            NodeStep step = driver.Next(tip, host.Now);
            if (step is NodeStep.Wait wait) await host.WaitAsync(wait, stop);
            else driver.On(await host.DoAsync(step, stop), host.Now);
            await PersistAsync();
            await ReportAsync();
        }
    }

    /// <summary>Writes down at once what must not be forgotten, and now and then where the node stands.</summary>
    private Task PersistAsync()
    {
        PersistedNodeState known = new(
            driver.Head ?? persisted.Head,   // while it is away, it is where it was
            driver.Refused, driver is PassiveNodeDriver ? persisted.IsSoleDriver : driver.IsSoleDriver,
            _reconnectsBefore + driver.Reconnects);
        bool isDue = host.Now - _persistedAt >= PersistInterval;
        if ((isDue ? known : known with { Head = persisted.Head }) == persisted) return Task.CompletedTask;
        (persisted, _persistedAt) = (known, host.Now);
        return host.PersistAsync(known);
    }

    /// <summary>If others agree with a refusal, the block is wrong for everybody. What any node has executed is right.</summary>
    private Task ReportAsync()
    {
        // Who is paused and away is forgotten: so a person silences a client that takes what it should not.
        if (driver.Client is not { } client || (IsPaused && driver.Report.Executed is null)) return Task.CompletedTask;
        bool canValidate = driver is EngineDriver;
        ClientHeadStatus status = new(
            name, client, driver.Server?.Address ?? "", driver.Report.Executed, canValidate ? driver.Report.Refused : null,
            Run: $"{driver.Software?.Version} {PausedAt:O} {persisted.Reconnects}", IsWitness: !canValidate || IsKeptSafe);
        TimeSpan interval = status == _lastReported ? RepeatReportInterval : ReportInterval;
        if (_lastReported is not null && _lastReported.Refused == status.Refused && host.Now - _reportedAt < interval)
            return Task.CompletedTask;
        (_lastReported, _reportedAt) = (status, host.Now);
        return host.ReportAsync(status);
    }
}

/// <summary>What outlives the process of a node. Where to go on, the node itself says.</summary>
/// <param name="Head">Its head, up to a minute old.</param>
/// <param name="Refused">The block that it called invalid.</param>
/// <param name="IsSoleDriver">True if nobody else drove it.</param>
/// <param name="Reconnects">How often it came back after it could not be reached.</param>
public readonly record struct PersistedNodeState(BlockId? Head, BlockId? Refused, bool IsSoleDriver, int Reconnects);

/// <summary>What a <see cref="NodeRunner"/> needs. The grain of a node gives it, and so do the simulated worlds.</summary>
public interface INodeRunnerHost
{
    Instant Now { get; }

    /// <summary>How far the node can be brought now; null if nothing is stored.</summary>
    Task<NodeSyncTarget?> FindTipAsync(CancellationToken cancellationToken);

    /// <summary>Waits. News of the chain count from the last <see cref="FindTipAsync"/> on.</summary>
    Task WaitAsync(NodeStep.Wait wait, CancellationToken cancellationToken);

    /// <summary>Does any other step.</summary>
    Task<NodeStepResult> DoAsync(NodeStep step, CancellationToken cancellationToken);

    /// <summary>Writes down.</summary>
    Task PersistAsync(PersistedNodeState persisted);

    /// <summary>Tells the chain. A word may be lost: it is said again soon.</summary>
    Task ReportAsync(ClientHeadStatus status);
}
