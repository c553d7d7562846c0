using OpSync.Contracts;
using OpSync.Contracts.Nodes;
using OpSync.Modules.Fleet.PairRules;
using static OpSync.Modules.Fleet.Pair.PairDecisionFormat;

namespace OpSync.Modules.Fleet.Pair;

/// <summary>Takes the decisions of both instances of an HA pair through the same steps, and retries unapplied ones.</summary>
/// <remarks>
/// <code>
/// command ────────► next version ─┐
///                                 ├─► store as pending ──► apply ──► store the mark
/// other instance ─► merge ────────┘
/// </code>
/// Decisions for one node run in sequence, so an older one never overwrites a newer one. A hung node delays no other node.
/// </remarks>
/// <param name="store">Persists all changes of the replica up to now.</param>
internal sealed class PairDecisionCoordinator(
    PairDecisionReplica replica, PairDecisionApplier applier, Func<Task> store, Func<IGrainFactory> grains, SteadyTime clock,
    TimeProvider time)
{
    /// <summary>By then, a gateway or the other instance has stopped waiting for the response.</summary>
    private static readonly TimeSpan QueueTimeout = TimeSpan.FromSeconds(10);

    private readonly KeyedWorkQueue<DecisionKey> _queue = new(QueueTimeout, time);

    /// <summary>Queues whose last work failed, or that have not been scanned since activation.</summary>
    private readonly HashSet<DecisionKey> _unsettled = [];

    /// <summary>Nodes whose last definition failed. It may have been stored, and take effect when the node reloads.</summary>
    private readonly HashSet<string> _inDoubt = [];

    private bool _hasListedAll;

    /// <inheritdoc cref="IPairGrain.Decide"/>
    public async Task<NodeChangeOutcome> DecideAsync(PairCommand command)
    {
        DecisionKey key = KeyOf(command);
        NodeChangeOutcome outcome = default;

        // A wait in the queue must not make a resume look later than a pause that the other instance confirms meanwhile.
        Instant arrivedAt = clock.Now;
        await RunAsync(key, async () => outcome = await ExecuteAsync(key, command, arrivedAt));
        return outcome;
    }

    /// <summary>Merges and applies decisions of the other instance.</summary>
    public async Task MergeAsync(IEnumerable<PairEntry> entries)
    {
        Instant receivedAt = clock.Now;
        ILookup<DecisionKey, PairEntry> byQueue = entries.ToLookup(static e => QueueOf(DecisionKey.Parse(e.Key)!.Value));

        // The fleet-wide pause is first, because a resume in the same message may exempt a node from it.
        if (byQueue.Contains(DecisionKey.FleetPause)) await MergeQueueAsync(DecisionKey.FleetPause);
        await Task.WhenAll(byQueue.Select(static g => g.Key).Except([DecisionKey.FleetPause]).Select(MergeQueueAsync));

        Task MergeQueueAsync(DecisionKey queue) => RunAsync(queue, () =>
        {
            foreach (PairEntry entry in byQueue[queue]) Merge(entry, receivedAt);
            string? winner = replica.Find(queue.Text)?.Value;
            return ApplyPendingAsync(queue, byQueue[queue].LastOrDefault(e => e.Key == queue.Text && e.Value == winner)?.Setup);
        });
    }

    /// <summary>Schedules a scan of the pauses and drains that an edit of the file may have moved.</summary>
    public void OnFleetReport(RollingRestartReport fleet)
    {
        if (applier.DetectAssignments(fleet)) _unsettled.UnionWith((fleet.MovedDrains ?? []).Select(DecisionKey.DrainOf));
    }

    /// <summary>Retries unapplied decisions, and scans new nodes. The first call scans everything.</summary>
    public async Task ReconcileAsync()
    {
        HashSet<string> names = [.. await grains().GetNodeRegistry().List()];
        if (!_hasListedAll)
        {
            string[] drained = (await grains().GetFleet().GetReport()).Drained ?? [];
            _unsettled.Add(DecisionKey.FleetPause);
            _unsettled.UnionWith(names.Select(DecisionKey.DefinitionOf));
            _unsettled.UnionWith(drained.Select(DecisionKey.DrainOf));
            _unsettled.UnionWith(FindQueues(static (_, known) => known.Mark == Drained));
            _hasListedAll = true;
        }

        applier.EvictNodesExcept(names);
        _inDoubt.IntersectWith(names);
        HashSet<DecisionKey> due =
        [
            .. _unsettled,
            .. names.Where(n => applier.NeedsScan(n) || _inDoubt.Contains(n)).Select(DecisionKey.DefinitionOf),
            .. FindQueues((key, known) => NeedsWork(key, known, names.Contains(key.Node))),
        ];
        if (applier.FindRemoteExemptions().Length > 0) due.Add(DecisionKey.FleetPause);
        await Task.WhenAll(due.Where(queue => !_queue.IsBusy(queue)).Select(TrySettleAsync));
    }

    private static bool NeedsWork(DecisionKey key, PairDecision known, bool isRegistered) => key.Subject switch
    {
        DecisionSubject.Pause => known.Mark is null && isRegistered,

        // Only the other instance has the settings of a pending addition, and sends them again.
        DecisionSubject.Definition when known.Mark is null => known.Value.Length == 0,
        DecisionSubject.Definition => isRegistered ? known.Mark == Deferred : known.Mark is not ("" or Configured),
        DecisionSubject.Drain or DecisionSubject.FleetPause => known.Mark is null,
    };

    private static DecisionKey KeyOf(PairCommand command) => command.Kind switch
    {
        PairCommandKind.Define or PairCommandKind.Remove => DecisionKey.DefinitionOf(command.Node),
        PairCommandKind.Pause or PairCommandKind.Resume or PairCommandKind.ResumeIfHalted => DecisionKey.PauseOf(command.Node),
        PairCommandKind.Drain or PairCommandKind.Undrain => DecisionKey.DrainOf(command.Node),
        PairCommandKind.PauseFleet or PairCommandKind.ResumeFleet => DecisionKey.FleetPause,
    };

    /// <summary>A node's definition and pause share a queue, because a removal also ends the pause.</summary>
    private static DecisionKey QueueOf(DecisionKey key) => key.IsStoredInNode ? DecisionKey.DefinitionOf(key.Node) : key;

    private IEnumerable<DecisionKey> FindQueues(Func<DecisionKey, PairDecision, bool> matches)
    {
        foreach (PairDecision known in replica.All)
        {
            if (DecisionKey.Parse(known.Key) is { } key && matches(key, known)) yield return QueueOf(key);
        }
    }

    /// <summary>Runs work in the queue of its key, with the current local state, and stores the result.</summary>
    private Task RunAsync(DecisionKey key, Func<Task> work) => _queue.RunAsync(QueueOf(key), async () =>
    {
        _unsettled.Add(QueueOf(key));
        await applier.ScanAsync(key);
        await work();
        await store();
        _unsettled.Remove(QueueOf(key));
    });

    private async Task TrySettleAsync(DecisionKey queue)
    {
        try
        {
            await RunAsync(queue, () => ApplyPendingAsync(queue, setup: null));
        }
        catch (Exception e) when (TransientErrors.IsTransient(e))
        {
            // The queue stays unsettled, so the next pass retries.
        }
    }

    private async Task ApplyPendingAsync(DecisionKey queue, NodeSetup? setup)
    {
        // Persist before applying: otherwise, after a crash in between, the change would appear to be a local decision.
        await store();
        await applier.ApplyAsync(queue, setup);
        if (queue.IsStoredInNode) await applier.ApplyAsync(DecisionKey.PauseOf(queue.Node));
        if (queue == DecisionKey.FleetPause)
            await Task.WhenAll(applier.FindRemoteExemptions().Select(n => grains().GetNode(n).ResumeWithFleet()));
    }

    private void Merge(PairEntry entry, Instant receivedAt)
    {
        PairDecision theirs = new(entry.Key, entry.Value, entry.Others, entry.Own, receivedAt + TimeSpan.FromSeconds(-entry.Age))
        {
            End = entry.Left is { } remaining ? receivedAt + TimeSpan.FromSeconds(remaining) : null,
        };

        long? remoteChanges = replica.Find(entry.Key)?.Others;
        replica.Merge(theirs);

        // Each new version of the fleet-wide pause ends the exemptions, even if its value is the same.
        bool isNewFleetPause = entry.Key == DecisionKey.FleetPause.Text && replica.Find(entry.Key)?.Others > remoteChanges;
        if (isNewFleetPause) replica.MarkPending(entry.Key);
    }

    private async Task<NodeChangeOutcome> ExecuteAsync(DecisionKey key, PairCommand command, Instant arrivedAt)
    {
        if (command.Kind == PairCommandKind.Define) return await DefineAsync(key, command);
        if (await FindRejectionAsync(key, command.Kind) is { } rejection) return rejection;

        PairDecision? previous = replica.Find(key.Text);
        (string value, TimeSpan? duration) = ValueOf(command, previous);
        replica.DecideCommand(key.Text, value, clock.Now + duration, arrivedAt);
        try
        {
            await store();
        }
        catch
        {
            // The command fails, and must not take effect hours later, when the store has recovered.
            replica.Revert(key.Text, previous);
            throw;
        }

        await applier.ApplyAsync(key, isCommand: true);
        return NodeChangeOutcome.Done;
    }

    private async Task<NodeChangeOutcome?> FindRejectionAsync(DecisionKey key, PairCommandKind kind)
    {
        if (!key.IsStoredInNode) return null;
        NodeOverrides? node = await grains().GetNode(key.Node).GetOverrides();
        if (kind == PairCommandKind.Remove) return node is { Setup.IsConfigured: true } ? NodeChangeOutcome.Refused : null;
        if (node is null) return NodeChangeOutcome.NotFound;
        if (kind != PairCommandKind.ResumeIfHalted) return null;

        // A pending pause is not in the report yet.
        if (replica.Find(key.Text) is { } known && IsPause(known, clock.Now)) return null;
        NodeReport? report = await grains().GetNode(key.Node).GetReport();
        return report is { State: NodeState.Paused or NodeState.Stopped } ? null : NodeChangeOutcome.Skipped;
    }

    private (string Value, TimeSpan? Duration) ValueOf(PairCommand command, PairDecision? previous)
    {
        if (command.Kind == PairCommandKind.Pause && previous is not null && IsPause(previous, clock.Now))
        {
            // As on a single instance, a timed pause does not shorten an indefinite one, which keeps the previous reason.
            bool keepsPrevious = command.Duration is null ? command.Reason is null : previous.End is null;
            if (keepsPrevious) return (previous.Value, null);
        }

        string value = command.Kind switch
        {
            PairCommandKind.Pause or PairCommandKind.PauseFleet => Paused + command.Reason,
            PairCommandKind.Resume or PairCommandKind.ResumeIfHalted => Resumed,
            PairCommandKind.Drain => Drained,
            _ => "",
        };
        return (value, command.Duration);
    }

    /// <summary>A definition has secrets, so its record is the node's encrypted document, and its version follows.</summary>
    private async Task<NodeChangeOutcome> DefineAsync(DecisionKey key, PairCommand command)
    {
        string replaced = Fingerprint(command.Replaces);
        NodeChangeResult change;
        try
        {
            change = await new NodeCatalog(grains()).PutAsync(
                key.Node, NodeOrigin.Command, current => Fingerprint(current) == replaced ? command.Setup : null);
        }
        catch
        {
            _inDoubt.Add(key.Node);
            throw;
        }

        if (change.Outcome != NodeChangeOutcome.Done) return change.Outcome;
        _inDoubt.Remove(key.Node);
        await applier.ScanAsync(key, isDefined: true);
        await ApplyPendingAsync(key, setup: null);
        return NodeChangeOutcome.Done;
    }
}
