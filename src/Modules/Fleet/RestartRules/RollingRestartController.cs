namespace OpSync.Modules.Fleet.RestartRules;

/// <summary>
/// Decides which nodes may be restarted now in a rolling restart. The CLI runs the scripts and reports them in every heartbeat,
/// so a lost response has no effect.
/// </summary>
/// <remarks>
/// <code>
/// Waiting ──► Leaving ──► Away ──► Returning ──► Done
///    ▲           │          │          └──────► Absent   not back at the tip with its RPC port and driver
///    └───────────┘          └─────────────────► Failed   its script did
///  too few others at the tip
/// </code>
/// After a node is Absent or Failed, no further node is restarted. Running the command again resumes there.
/// </remarks>
/// <param name="order">The last persisted state, or null.</param>
internal sealed class RollingRestartController(RollingRestartState? order, Instant now)
{
    /// <summary>Without a heartbeat for this long, the command may have been killed, and its nodes return to service.</summary>
    public static readonly TimeSpan HolderTimeout = TimeSpan.FromMinutes(1);

    private readonly Dictionary<string, NodeRecoveryTracker> _timers = [];
    private Instant _heartbeatAt = now;
    private string[] _unstarted = [];   // nodes whose script the last heartbeat lacked, until the next reconcile pass

    /// <summary>
    /// The nodes and their stages; null before the first rolling restart. Must be persisted before it is reported.
    /// </summary>
    public RollingRestartState? State { get; private set; } = order;

    /// <summary>What the next node is waiting for; null if only for nodes that are out of service.</summary>
    public RollingRestartWaitReason? Wait { get; private set; }

    /// <summary>The nodes that load balancers must not use.</summary>
    public IEnumerable<string> Out =>
        State is { IsHeld: true } held ? held.Nodes.Where(static n => n.IsOut).Select(static n => n.Name) : [];

    /// <summary>True if a node is not done, whether or not a command is running.</summary>
    public bool IsUnfinished => State?.Nodes.Any(static n => n.Stage != RollingRestartStage.Done) == true;

    /// <summary>True while a command runs the scripts.</summary>
    public bool IsRunning(Instant now) => State is { IsHeld: true, IsOver: false } && now - _heartbeatAt < HolderTimeout;

    /// <summary>Starts a rolling restart, or resumes an unfinished one for the same nodes.</summary>
    /// <returns>The reason for rejecting it; null if it started.</returns>
    public string? Begin(RollingRestartSpec spec, IReadOnlyList<FleetNode> fleet, Instant now)
    {
        if (IsRunning(now) && State!.Holder != spec.Holder)
            return "Another command is running a rolling restart. If it was killed, retry in a minute.";

        FleetNode[] wanted = spec.Names is { } names
            ? [.. names.Distinct().SelectMany(n => fleet.Where(f => f.Name == n))]   // in the order that was given
            : [.. fleet.Where(static f => !f.IsPaused && !f.IsObserved)];
        if (spec.Names?.FirstOrDefault(n => wanted.All(f => f.Name != n)) is { } unknown) return $"There is no node '{unknown}'.";
        if (CheckEligibility(wanted, fleet) is { } refusal) return refusal;
        if (wanted.FirstOrDefault(f => spec.Rules.MinAvailable(SizeOf(f, fleet)) >= SizeOf(f, fleet)) is { } first)
        {
            return $"{first.Name} can never be restarted: its chain has {SizeOf(first, fleet)} replicas that are not paused, and "
                + $"{spec.Rules.LeastAtTip} others must stay at the tip.";
        }

        RollingRestartState? previous = IsUnfinished && !spec.IsFromStart ? State : null;
        if (previous is not null && !IsSame(previous, spec))
            return "An earlier rolling restart is unfinished. Resume it with the same nodes, or start over with --from-start.";
        RollingRestartNode[] nodes =
        [
            .. wanted.Select(
                f => Resume(previous?.Nodes.FirstOrDefault(n => n.Name == f.Name) ?? new RollingRestartNode(f.Name))),
        ];
        State = new RollingRestartState(spec.Holder, spec.Names is null, spec.Rules, nodes) { Script = spec.Script };
        _timers.Clear();
        _heartbeatAt = now;
        return null;
    }

    /// <summary>Handles a heartbeat with the running and finished scripts.</summary>
    /// <param name="scripts">Exit codes by node; null for a script that runs.</param>
    /// <returns>False if another command now holds the rolling restart.</returns>
    public bool OnHeartbeat(string holder, IReadOnlyDictionary<string, int?> scripts, Instant now)
    {
        if (State is not { } order || order.Holder != holder) return false;
        _heartbeatAt = now;
        if (!order.IsHeld)
        {
            // The command timed out and its nodes returned to service. Only scripts that are running still count.
            State =
                order with { IsHeld = true, Nodes = [.. order.Nodes.Select(n => scripts.ContainsKey(n.Name) ? n : Requeue(n))] };
        }

        _unstarted = [.. State.Nodes.Select(static n => n.Name).Where(name => !scripts.ContainsKey(name))];
        foreach ((string name, int? code) in scripts)
        {
            if (code is { } ended && State.Nodes.Any(n => n.Name == name && n.Stage == RollingRestartStage.Away))
                Set(name, ended == 0 ? RollingRestartStage.Returning : RollingRestartStage.Failed, now, ended);
        }

        return true;
    }

    /// <summary>Releases the rolling restart and returns all nodes to service.</summary>
    public void Leave(string holder)
    {
        if (State is { IsHeld: true } order && order.Holder == holder) State = order with { IsHeld = false };
    }

    /// <summary>Returns all nodes to service, and rejects further heartbeats of the command. The progress is kept.</summary>
    public void Revoke()
    {
        if (State is { Holder.Length: > 0 } order) State = order with { Holder = "", IsHeld = false };
    }

    /// <summary>Advances the stages from the current status of all nodes.</summary>
    /// <param name="isBusy">True while a client is being restarted for another reason, which blocks further restarts.</param>
    /// <param name="yieldsToPair">True if the other instance of the HA pair started at the same time and has priority.</param>
    public void Reconcile(IReadOnlyList<FleetNode> fleet, bool isBusy, Instant now, bool yieldsToPair = false)
    {
        Wait = null;
        if (State is { IsHeld: true } held && now - _heartbeatAt >= HolderTimeout) Leave(held.Holder);
        if (State is not { IsHeld: true, IsOver: false } order) return;
        foreach (RollingRestartNode node in order.Nodes)
        {
            FleetNode? current = fleet.FirstOrDefault(f => f.Name == node.Name);
            if (node.Stage is RollingRestartStage.Waiting or RollingRestartStage.Leaving && current is null)
                Set(node.Name, RollingRestartStage.Done, now);
            else if (node.Stage == RollingRestartStage.Leaving && yieldsToPair) Set(node.Name, RollingRestartStage.Waiting, now);
            else if (node.Stage == RollingRestartStage.Leaving) AdvanceDraining(current!, fleet, now);
            else if (node.Stage == RollingRestartStage.Returning) AdvanceReturning(node, current, now);
            else if (node.Stage == RollingRestartStage.Away && current is not null) RecheckUnstarted(current, fleet, now);
        }

        _unstarted = [];
        if (!isBusy) StartDraining(fleet, now);
    }

    /// <summary>Returns the reason why the selected nodes must not be restarted; or null.</summary>
    private static string? CheckEligibility(FleetNode[] wanted, IReadOnlyList<FleetNode> fleet)
    {
        if (wanted.FirstOrDefault(static f => f.IsObserved) is { } observed)
            return $"{observed.Name} is in observe mode, so OpSync does not restart it. Change its driver first.";
        if (wanted.FirstOrDefault(static f => f.IsPaused) is { } paused) return $"{paused.Name} is paused: resume it first.";
        if (wanted.Length > 0) return null;
        return fleet.Any(static f => f.IsObserved)
            ? "No node can be restarted: all are in observe mode or paused."
            : "There is no node, or all are paused.";
    }

    /// <summary>Starts draining the next nodes, up to the maximum that may be unavailable.</summary>
    private void StartDraining(IReadOnlyList<FleetNode> fleet, Instant now)
    {
        foreach (RollingRestartNode next in State!.Nodes.Where(static n => n.Stage == RollingRestartStage.Waiting))
        {
            if (State.Nodes.Any(static n => n.HasFailed) || Out.Count() >= State.Rules.AtOnce) return;
            FleetNode node = fleet.First(f => f.Name == next.Name);
            if (FindWaitReason(node, fleet) is { } reason) Wait ??= reason;
            else Set(next.Name, RollingRestartStage.Leaving, now);
        }
    }

    /// <summary>Ends the drain after its duration, or cancels it if too few other nodes remain.</summary>
    private void AdvanceDraining(FleetNode node, IReadOnlyList<FleetNode> fleet, Instant now)
    {
        if (FindWaitReason(node, fleet) is not null)
        {
            Set(node.Name, RollingRestartStage.Waiting, now);
        }
        else if (now - TimerOf(node.Name, now).Since >= State!.Rules.Drain)
        {
            RecordBaseline(node);
            Set(node.Name, RollingRestartStage.Away, now);
        }
    }

    /// <summary>The command may learn of a decision long after it was made, for example after a store outage.</summary>
    private void RecheckUnstarted(FleetNode node, IReadOnlyList<FleetNode> fleet, Instant now)
    {
        if (_unstarted.Contains(node.Name) && FindWaitReason(node, fleet) is not null)
            Set(node.Name, RollingRestartStage.Waiting, now);
    }

    /// <summary>Records what the node must have again after its script. An earlier attempt may have broken it already.</summary>
    private void RecordBaseline(FleetNode current)
    {
        RollingRestartNode node = State!.Nodes.First(n => n.Name == current.Name);
        Replace(node with
        {
            HadRpc = node.HadRpc || current.IsRpcResponding == true,
            HadOwnDriver = node.HadOwnDriver || current.HasOwnDriver == true,
        });
    }

    /// <summary>Marks a node as done once it has been ready for the minimum ready time.</summary>
    private void AdvanceReturning(RollingRestartNode node, FleetNode? current, Instant now)
    {
        RollingRestartOptions rules = State!.Rules;
        NodeRecoveryTracker recovery = TimerOf(node.Name, now);
        recovery.Update(node, current, now);
        Replace(node with { Obstacle = recovery.Obstacle });
        if (recovery.HasRecovered(rules.Settle, now)) Set(node.Name, RollingRestartStage.Done, now);
        else if (now - recovery.ProgressAt >= rules.Patience + rules.Settle) Set(node.Name, RollingRestartStage.Absent, now);
    }

    /// <summary>Returns why a node cannot be restarted yet, or null. A paused node always waits.</summary>
    private RollingRestartWaitReason? FindWaitReason(FleetNode node, IReadOnlyList<FleetNode> fleet)
    {
        if (node.IsPaused) return new RollingRestartWaitReason(node.Name, 0, 0, []);

        // A node that serves no traffic costs no availability.
        if (node is { IsAtTarget: false, MayServe: false } or { IsDrained: true }) return null;
        HashSet<string> gone = [.. Out, node.Name];
        FleetNode[] others = [.. fleet.Where(f => CanReplace(f, node) && !gone.Contains(f.Name))];
        int least = State!.Rules.MinAvailable(SizeOf(node, fleet));
        int there = others.Count(static f => f.IsAtTip);
        return there >= least ? null
            : new RollingRestartWaitReason(
                node.Name, least, there, [.. others.Where(static f => !f.IsAtTip).Select(static f => f.Name)]);
    }

    private void Set(string name, RollingRestartStage stage, Instant now, int? exitCode = null)
    {
        RollingRestartNode node = State!.Nodes.First(n => n.Name == name) with { Stage = stage, ExitCode = exitCode };
        if (exitCode is not null) node = node with { Script = State.Script };
        Replace(node);
        _timers[name] = new NodeRecoveryTracker(now);
    }

    /// <summary>Keeps the same state object if nothing changed, because each new one is persisted.</summary>
    private void Replace(RollingRestartNode node)
    {
        if (State!.Nodes.Contains(node)) return;
        State = State with { Nodes = [.. State.Nodes.Select(n => n.Name == node.Name ? node : n)] };
    }

    /// <summary>Timers are not persisted, so they start again when this process restarts.</summary>
    private NodeRecoveryTracker TimerOf(string name, Instant now) =>
        _timers.TryGetValue(name, out NodeRecoveryTracker? timer) ? timer : _timers[name] = new NodeRecoveryTracker(now);

    private static bool IsSame(RollingRestartState previous, RollingRestartSpec spec) => spec.Names is null
        ? previous.IsAll : !previous.IsAll && previous.Nodes.Select(static n => n.Name).ToHashSet().SetEquals(spec.Names);

    /// <summary>Returns a node's stage when the command is run again. Its script is repeated unless it succeeded.</summary>
    private static RollingRestartNode Resume(RollingRestartNode node) => node.Stage switch
    {
        RollingRestartStage.Failed => Reset(node),
        RollingRestartStage.Absent => node with { Stage = RollingRestartStage.Returning },
        _ => Requeue(node),
    };

    private static RollingRestartNode Requeue(RollingRestartNode node) =>
        node.Stage is RollingRestartStage.Leaving or RollingRestartStage.Away ? Reset(node) : node;

    private static RollingRestartNode Reset(RollingRestartNode node) =>
        new(node.Name) { HadRpc = node.HadRpc, HadOwnDriver = node.HadOwnDriver };

    /// <summary>Counts the node and the other nodes of its chain that serve traffic.</summary>
    private static int SizeOf(FleetNode node, IReadOnlyList<FleetNode> fleet) =>
        fleet.Count(f => !f.IsPaused && (CanReplace(f, node) || f.Name == node.Name));

    private static bool CanReplace(FleetNode other, FleetNode node) =>
        other.ChainId == node.ChainId && other is { IsReplica: true, IsKeptBehind: false };
}
