using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Engine;
using OpSync.Modules.Heads.ForkChoice;

namespace OpSync.Modules.Fleet.Driving;

/// <summary>
/// Runs a <see cref="NodeDriver"/>: executes its steps, persists its state, and reports the node's status to fork choice.
/// </summary>
/// <param name="name">Of the node.</param>
/// <param name="persisted">The last persisted state.</param>
internal sealed class NodeRunner(string name, NodeDriver driver, PersistedNodeState persisted, INodeRunnerHost host)
{
    private static readonly TimeSpan PersistInterval = TimeSpan.FromMinutes(1);

    /// <summary>Interval for reporting a changed status to fork choice.</summary>
    private static readonly TimeSpan ReportInterval = TimeSpan.FromSeconds(2);

    /// <summary>Interval for repeating an unchanged status.</summary>
    private static readonly TimeSpan RepeatReportInterval = TimeSpan.FromSeconds(30);

    private readonly int _reconnectsBefore = persisted.Reconnects;
    private Instant _persistedAt;
    private Instant _reportedAt;
    private ClientHeadStatus? _lastReported;

    /// <summary>True if an operator has paused the node.</summary>
    public bool IsPaused { get; init; }

    /// <summary>When the node was last paused or resumed.</summary>
    public DateTimeOffset PausedAt { get; init; }

    /// <summary>True if the node is held at the safe or finalized head, and therefore never validates a new block.</summary>
    public bool IsKeptSafe { get; init; }

    /// <summary>Jitter from 0 to 1, so that the nodes of a fleet do not persist and report during the same block.</summary>
    public double Spread { get; init; }

    /// <summary>Runs until canceled or until the host throws.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            NodeSyncTarget? tip = await host.FindTipAsync(stop);   // before each step: the chain may have changed
            driver.MayBeReplaced = host.MayBeReplaced;
            NodeStep step = driver.Next(tip, host.Now);
            if (step is NodeStep.Wait wait) await host.WaitAsync(wait, stop);
            else driver.On(await host.DoAsync(step, stop), host.Now);

            // A new block must not be delayed on its way to the forkchoice update.
            bool mayHaveNewBlock = step is NodeStep.Wait && driver.Status.State == NodeState.AtTip;
            if (driver is EngineDriver engine && (mayHaveNewBlock || (step is not NodeStep.Wait && engine.IsForkchoicePending)))
            {
                continue;
            }

            await PersistAsync();
            await ReportAsync();
        }
    }

    /// <summary>Keeps a rejection from expiring while a step hangs. The host calls it every few seconds.</summary>
    public Task RepeatRejectionAsync() => driver.Refused is null ? Task.CompletedTask : ReportAsync();

    /// <summary>Persists the head once a minute, and any other change immediately.</summary>
    private Task PersistAsync()
    {
        EngineDriver? engine = driver as EngineDriver;
        PersistedNodeState known = new(
            driver.Head ?? persisted.Head,   // keep the last known head while the node is unreachable
            driver.Refused, driver is PassiveNodeDriver ? persisted.IsSoleDriver : driver.IsSoleDriver,
            _reconnectsBefore + driver.Reconnects,
            engine is null ? persisted.OpenFailover : engine.Ownership.OpenFailover, engine?.HasOwnDriver ?? persisted.IsStandby,
            engine is null ? persisted.IsOpNodeIdentified : engine.Ownership.Driver == ClientDriver.OpNode);
        bool isDue = host.Now - _persistedAt >= PersistInterval * (1 - (Spread / 4));
        if ((isDue ? known : known with { Head = persisted.Head }) == persisted) return Task.CompletedTask;
        persisted = known;
        _persistedAt = host.Now;
        return host.PersistAsync(known);
    }

    /// <summary>Reports the node's executed and rejected blocks, from which fork choice determines invalid blocks.</summary>
    private Task ReportAsync()
    {
        // A paused, unreachable node is not reported. That lets an operator silence a client that accepts invalid blocks.
        // One that rejects a block is always reported, because it would otherwise expire and stop holding finality.
        if (driver.Refused is null && (driver.Client is null || (IsPaused && driver.Report.Executed is null)))
            return Task.CompletedTask;
        bool canValidate = driver is EngineDriver;
        BlockId? vote = canValidate ? driver.Report.Refused : null;

        // Fork choice may have lost a persisted rejection in a crash. Without a client name, it only holds finality.
        BlockId? rejected = driver.Client is null ? driver.Refused : vote;
        ClientHeadStatus status = new(
            name, driver.Client ?? "", driver.Server?.Address ?? "", driver.Report.Executed, rejected,
            Run: $"{driver.Software?.Version} {PausedAt:O} {persisted.Reconnects}", IsWitness: !canValidate || IsKeptSafe);
        TimeSpan interval = status == _lastReported ? RepeatReportInterval : ReportInterval * (1 - (Spread / 4));
        if (_lastReported is not null && _lastReported.Refused == status.Refused && host.Now - _reportedAt < interval)
            return Task.CompletedTask;
        _lastReported = status;
        _reportedAt = host.Now;
        return host.ReportAsync(status);
    }
}

/// <summary>The node state that survives a restart. The sync position is not part of it: the node reports that itself.</summary>
/// <param name="Head">Its head, up to a minute old.</param>
/// <param name="Refused">The block that it rejected.</param>
/// <param name="IsSoleDriver">True if no other driver was found.</param>
/// <param name="Reconnects">Number of times it came back after being unreachable.</param>
/// <param name="OpenFailover">The latest failover, until its failback.</param>
/// <param name="IsStandby">True if another driver advanced it.</param>
/// <param name="IsOpNodeIdentified">True if an HA pair has established that this driver was its op-node.</param>
internal readonly record struct PersistedNodeState(
    BlockId? Head, BlockId? Refused, bool IsSoleDriver, int Reconnects, Failover? OpenFailover = null, bool IsStandby = false,
    bool IsOpNodeIdentified = false);

/// <summary>The environment of a <see cref="NodeRunner"/>, implemented by the node grain and by simulations.</summary>
/// <remarks>No member may wait long for the store or a grain, or fail with them: the tip path runs in the same loop.</remarks>
internal interface INodeRunnerHost
{
    Instant Now { get; }

    /// <summary>True while another silo may have taken over the node, because this one was frozen or is isolated.</summary>
    bool MayBeReplaced => false;

    /// <summary>Returns the last known sync target; null if nothing is stored.</summary>
    Task<NodeSyncTarget?> FindTipAsync(CancellationToken cancellationToken);

    /// <summary>Waits. New blocks and targets since the last <see cref="FindTipAsync"/> can end the wait.</summary>
    Task WaitAsync(NodeStep.Wait wait, CancellationToken cancellationToken);

    /// <summary>Executes any other step.</summary>
    Task<NodeStepResult> DoAsync(NodeStep step, CancellationToken cancellationToken);

    /// <summary>Persists the node's state.</summary>
    Task PersistAsync(PersistedNodeState persisted);

    /// <summary>Reports to fork choice. A report may be lost, because it is repeated soon.</summary>
    Task ReportAsync(ClientHeadStatus status);
}
