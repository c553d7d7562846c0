namespace OpSync.Sync.Nodes;

/// <summary>Decides which nodes of a fleet may be restarted now, one after the other. A command where the operator is runs the
/// scripts, and says all the time which of them run: so no answer that is lost matters.</summary>
/// <remarks>
/// <code>
/// Waiting ──► Leaving ──► Away ──► Returning ──► Done
///    ▲           │          │          └──────► Absent   it got no nearer to the tip
///    └───────────┘          └─────────────────► Failed   its script did
///  too few others at the tip
/// </code>
/// After one that is Absent or Failed nobody goes. The next call of the command goes on there.
/// </remarks>
/// <param name="order">What was written down last, or null.</param>
public sealed class RollingRestartController(RollingRestartState? order, Instant now)
{
    /// <summary>If the command is silent for so long, its nodes are no longer out: it may have been killed.</summary>
    public static readonly TimeSpan HolderTimeout = TimeSpan.FromMinutes(1);

    private readonly Dictionary<string, StageTimer> _timers = [];
    private Instant _heartbeatAt = now;

    /// <summary>The nodes and how far each is; null if nobody has asked yet. It must be stored before it is told.</summary>
    public RollingRestartState? State { get; private set; } = order;

    /// <summary>What the next node waits for; null if for nothing but those that are out.</summary>
    public RollingRestartWaitReason? Wait { get; private set; }

    /// <summary>The nodes that balancers are to leave.</summary>
    public IEnumerable<string> Out =>
        State is { IsHeld: true } held ? held.Nodes.Where(static n => n.IsOut).Select(static n => n.Name) : [];

    /// <summary>Begins, or goes on where the same nodes were left.</summary>
    /// <returns>Why not; null if it has begun.</returns>
    public string? Begin(RollingRestartSpec spec, IReadOnlyList<FleetNode> fleet, Instant now)
    {
        if (State is { IsHeld: true, IsOver: false } held && held.Holder != spec.Holder && now - _heartbeatAt < HolderTimeout)
            return "Another command restarts nodes in turn. If that one was killed, try again in a minute.";

        FleetNode[] wanted = spec.Names is { } names
            ? [.. names.Distinct().SelectMany(n => fleet.Where(f => f.Name == n))]   // in the order that was given
            : [.. fleet.Where(static f => !f.IsPaused)];
        if (spec.Names?.FirstOrDefault(n => wanted.All(f => f.Name != n)) is { } unknown) return $"There is no node '{unknown}'.";
        if (wanted.FirstOrDefault(static f => f.IsPaused) is { } paused) return $"{paused.Name} is paused: resume it first.";
        if (wanted.Length == 0) return "There is no node, or all are paused.";
        if (wanted.FirstOrDefault(f => spec.Rules.MinAvailable(SizeOf(f, fleet)) >= SizeOf(f, fleet)) is { } first)
            return $"{first.Name} could never go: its chain has {SizeOf(first, fleet)} nodes that are not paused, and "
                + $"{spec.Rules.LeastAtTip} others are to stay at the tip.";

        RollingRestartState? previous =
            spec.IsFromStart || State?.Nodes.All(static n => n.Stage == RollingRestartStage.Done) == true ? null : State;
        if (previous is not null && !IsSame(previous, spec))
            return "An earlier turn is not over. Go on with its nodes, or begin anew.";
        State = new RollingRestartState(spec.Holder, spec.Names is null, spec.Rules,
            [
                .. wanted.Select(
                    f => Resume(previous?.Nodes.FirstOrDefault(n => n.Name == f.Name) ?? new RollingRestartNode(f.Name)))
            ]);
        _timers.Clear();
        _heartbeatAt = now;
        return null;
    }

    /// <summary>The command says which scripts run, and which have ended.</summary>
    /// <param name="scripts">Exit codes by node; null for a script that runs.</param>
    /// <returns>False if the turn is another command's by now.</returns>
    public bool OnHeartbeat(string holder, IReadOnlyDictionary<string, int?> scripts, Instant now)
    {
        if (State is not { } order || order.Holder != holder) return false;
        _heartbeatAt = now;
        if (!order.IsHeld)
        {
            // It was silent for a while, and balancers had the nodes again. Only scripts that run count.
            State =
                order with { IsHeld = true, Nodes = [.. order.Nodes.Select(n => scripts.ContainsKey(n.Name) ? n : Requeue(n))] };
        }

        foreach ((string name, int? code) in scripts)
        {
            if (code is { } ended && State.Nodes.Any(n => n.Name == name && n.Stage == RollingRestartStage.Away))
                Set(name, ended == 0 ? RollingRestartStage.Returning : RollingRestartStage.Failed, now, ended);
        }

        return true;
    }

    /// <summary>The command ends. No node is out any more.</summary>
    public void Leave(string holder)
    {
        if (State is { IsHeld: true } order && order.Holder == holder) State = order with { IsHeld = false };
    }

    /// <summary>Takes how all nodes stand, and decides who goes and who is back.</summary>
    /// <param name="isBusy">True while a client is restarted for another reason: nobody goes then.</param>
    /// <param name="yieldsToPair">True if the second service of the fleet has begun at the same time, and goes first.</param>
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
            else if (node.Stage == RollingRestartStage.Returning) AdvanceReturning(node.Name, current, now);
        }

        if (!isBusy) StartDraining(fleet, now);
    }

    /// <summary>Has the next nodes leave, as many as may be away.</summary>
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

    /// <summary>Balancers had time to leave it. If others have gone meanwhile, it stays.</summary>
    private void AdvanceDraining(FleetNode node, IReadOnlyList<FleetNode> fleet, Instant now)
    {
        if (FindWaitReason(node, fleet) is not null) Set(node.Name, RollingRestartStage.Waiting, now);
        else if (now - TimerOf(node.Name, now).Since >= State!.Rules.Drain) Set(node.Name, RollingRestartStage.Away, now);
    }

    /// <summary>It is back once it has been at the tip for a while.</summary>
    private void AdvanceReturning(string name, FleetNode? current, Instant now)
    {
        StageTimer timer = TimerOf(name, now);
        timer.Update(current, now);
        if (now - timer.TipSince >= State!.Rules.Settle) Set(name, RollingRestartStage.Done, now);
        else if (now - timer.ProgressAt >= State.Rules.Patience + State.Rules.Settle) Set(name, RollingRestartStage.Absent, now);
    }

    /// <summary>What is missing for a node to go; null if nothing is. Who is paused stays where it is.</summary>
    private RollingRestartWaitReason? FindWaitReason(FleetNode node, IReadOnlyList<FleetNode> fleet)
    {
        if (node.IsPaused) return new RollingRestartWaitReason(node.Name, 0, 0, []);

        // A node that serves no traffic costs no availability. After a missed hardfork, that may be every node.
        if (node is { IsAtTarget: false, IsUnknown: false }) return null;
        HashSet<string> gone = [.. Out, node.Name];
        FleetNode[] others = [.. fleet.Where(f => f.ChainId == node.ChainId && !f.IsKeptBehind && !gone.Contains(f.Name))];
        int least = State!.Rules.MinAvailable(SizeOf(node, fleet)), there = others.Count(static f => f.IsAtTip);
        return there >= least ? null
            : new RollingRestartWaitReason(
                node.Name, least, there, [.. others.Where(static f => !f.IsAtTip).Select(static f => f.Name)]);
    }

    private void Set(string name, RollingRestartStage stage, Instant now, int? exitCode = null)
    {
        State = State! with
        {
            Nodes = [.. State.Nodes.Select(n => n.Name == name ? new RollingRestartNode(name, stage, exitCode) : n)]
        };
        _timers[name] = new StageTimer(now);
    }

    /// <summary>After a restart of this process, times run anew.</summary>
    private StageTimer TimerOf(string name, Instant now) =>
        _timers.TryGetValue(name, out StageTimer? timer) ? timer : _timers[name] = new StageTimer(now);

    private static bool IsSame(RollingRestartState previous, RollingRestartSpec spec) => spec.Names is null
        ? previous.IsAll : !previous.IsAll && previous.Nodes.Select(static n => n.Name).ToHashSet().SetEquals(spec.Names);

    /// <summary>Where a node goes on when the command is called again. Its script runs again unless it had ended well.</summary>
    private static RollingRestartNode Resume(RollingRestartNode node) => node.Stage switch
    {
        RollingRestartStage.Failed => new RollingRestartNode(node.Name),
        RollingRestartStage.Absent => new RollingRestartNode(node.Name, RollingRestartStage.Returning, node.ExitCode),
        _ => Requeue(node),
    };

    private static RollingRestartNode Requeue(RollingRestartNode node) =>
        node.Stage is RollingRestartStage.Leaving or RollingRestartStage.Away ? new RollingRestartNode(node.Name) : node;

    /// <summary>A node, and those of its chain that readers are sent to.</summary>
    private static int SizeOf(FleetNode node, IReadOnlyList<FleetNode> fleet) =>
        fleet.Count(f => f.ChainId == node.ChainId && !f.IsPaused && (!f.IsKeptBehind || f.Name == node.Name));

    /// <summary>How long a node has been in its stage.</summary>
    private sealed class StageTimer(Instant now)
    {
        private ulong _least = ulong.MaxValue;
        private bool _wasBehind;

        public Instant Since { get; } = now;

        /// <summary>Since when it is at the tip; null if it is not.</summary>
        public Instant? TipSince { get; private set; }

        /// <summary>When it was nearer to the tip than ever before.</summary>
        public Instant ProgressAt { get; private set; } = now;

        public void Update(FleetNode? node, Instant now)
        {
            // One that was removed is not waited for: who took its place has another name, and counts among the others.
            TipSince = node is null or { IsAtTarget: true } ? TipSince ?? now : null;

            // The first looks may still find it where it was before its restart.
            if (TipSince is null && !_wasBehind) (_wasBehind, _least) = (true, ulong.MaxValue);
            if (!(node?.Behind < _least)) return;
            (_least, ProgressAt) = (node.Behind.Value, now);
        }
    }
}
