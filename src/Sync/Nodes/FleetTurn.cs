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
public sealed class FleetTurn(TurnOrder? order, Instant now)
{
    /// <summary>If the command is silent for so long, its nodes are no longer out: it may have been killed.</summary>
    public static readonly TimeSpan SilenceMax = TimeSpan.FromMinutes(1);

    private readonly Dictionary<string, Stay> _stays = [];
    private Instant _heardAt = now;

    /// <summary>The nodes and how far each is; null if nobody has asked yet. It must be stored before it is told.</summary>
    public TurnOrder? Order { get; private set; } = order;

    /// <summary>What the next node waits for; null if for nothing but those that are out.</summary>
    public TurnWait? Wait { get; private set; }

    /// <summary>The nodes that balancers are to leave.</summary>
    public IEnumerable<string> Out =>
        Order is { IsHeld: true } held ? held.Nodes.Where(static n => n.IsOut).Select(static n => n.Name) : [];

    /// <summary>Begins, or goes on where the same nodes were left.</summary>
    /// <returns>Why not; null if it has begun.</returns>
    public string? Begin(TurnWish wish, IReadOnlyList<FleetNode> fleet, Instant now)
    {
        if (Order is { IsHeld: true, IsOver: false } held && held.Holder != wish.Holder && now - _heardAt < SilenceMax)
            return "Another command restarts nodes in turn. If that one was killed, try again in a minute.";

        FleetNode[] wanted = wish.Names is { } names
            ? [.. names.Distinct().SelectMany(n => fleet.Where(f => f.Name == n))]   // in the order that was given
            : [.. fleet.Where(static f => !f.IsPaused)];
        if (wish.Names?.FirstOrDefault(n => wanted.All(f => f.Name != n)) is { } unknown) return $"There is no node '{unknown}'.";
        if (wanted.FirstOrDefault(static f => f.IsPaused) is { } paused) return $"{paused.Name} is paused: resume it first.";
        if (wanted.Length == 0) return "There is no node, or all are paused.";
        if (wanted.FirstOrDefault(f => wish.Rules.LeastOf(SizeOf(f, fleet)) >= SizeOf(f, fleet)) is { } first)
            return $"{first.Name} could never go: its chain has {SizeOf(first, fleet)} nodes that are not paused, and "
                + $"{wish.Rules.LeastAtTip} others are to stay at the tip.";

        TurnOrder? former = wish.IsAnew || Order?.Nodes.All(static n => n.Stage == TurnStage.Done) == true ? null : Order;
        if (former is not null && !IsSame(former, wish))
            return "An earlier turn is not over. Go on with its nodes, or begin anew.";
        Order = new TurnOrder(wish.Holder, wish.Names is null, wish.Rules,
            [.. wanted.Select(f => Again(former?.Nodes.FirstOrDefault(n => n.Name == f.Name) ?? new TurnNode(f.Name)))]);
        _stays.Clear();
        _heardAt = now;
        return null;
    }

    /// <summary>The command says which scripts run, and which have ended.</summary>
    /// <param name="scripts">Exit codes by node; null for a script that runs.</param>
    /// <returns>False if the turn is another command's by now.</returns>
    public bool Hear(string holder, IReadOnlyDictionary<string, int?> scripts, Instant now)
    {
        if (Order is not { } order || order.Holder != holder) return false;
        _heardAt = now;
        if (!order.IsHeld)
        {
            // It was silent for a while, and balancers had the nodes again. Only scripts that run count.
            Order = order with { IsHeld = true, Nodes = [.. order.Nodes.Select(n => scripts.ContainsKey(n.Name) ? n : Back(n))] };
        }

        foreach ((string name, int? code) in scripts)
        {
            if (code is { } ended && Order.Nodes.Any(n => n.Name == name && n.Stage == TurnStage.Away))
                Set(name, ended == 0 ? TurnStage.Returning : TurnStage.Failed, now, ended);
        }

        return true;
    }

    /// <summary>The command ends. No node is out any more.</summary>
    public void Leave(string holder)
    {
        if (Order is { IsHeld: true } order && order.Holder == holder) Order = order with { IsHeld = false };
    }

    /// <summary>Takes how all nodes stand, and decides who goes and who is back.</summary>
    /// <param name="isBusy">True while a client is restarted for another reason: nobody goes then.</param>
    /// <param name="givesWay">True if the second service of the fleet has begun at the same time, and goes first.</param>
    public void Look(IReadOnlyList<FleetNode> fleet, bool isBusy, Instant now, bool givesWay = false)
    {
        Wait = null;
        if (Order is { IsHeld: true } held && now - _heardAt >= SilenceMax) Leave(held.Holder);
        if (Order is not { IsHeld: true, IsOver: false } order) return;
        foreach (TurnNode node in order.Nodes)
        {
            FleetNode? stands = fleet.FirstOrDefault(f => f.Name == node.Name);
            if (node.Stage is TurnStage.Waiting or TurnStage.Leaving && stands is null) Set(node.Name, TurnStage.Done, now);
            else if (node.Stage == TurnStage.Leaving && givesWay) Set(node.Name, TurnStage.Waiting, now);
            else if (node.Stage == TurnStage.Leaving) Release(stands!, fleet, now);
            else if (node.Stage == TurnStage.Returning) Receive(node.Name, stands, now);
        }

        if (!isBusy) Send(fleet, now);
    }

    /// <summary>Has the next nodes leave, as many as may be away.</summary>
    private void Send(IReadOnlyList<FleetNode> fleet, Instant now)
    {
        foreach (TurnNode next in Order!.Nodes.Where(static n => n.Stage == TurnStage.Waiting))
        {
            if (Order.Nodes.Any(static n => n.HasFailed) || Out.Count() >= Order.Rules.AtOnce) return;
            FleetNode node = fleet.First(f => f.Name == next.Name);
            if (LacksOf(node, fleet) is { } lacks) Wait ??= lacks;
            else Set(next.Name, TurnStage.Leaving, now);
        }
    }

    /// <summary>Balancers had time to leave it. If others have gone meanwhile, it stays.</summary>
    private void Release(FleetNode node, IReadOnlyList<FleetNode> fleet, Instant now)
    {
        if (LacksOf(node, fleet) is not null) Set(node.Name, TurnStage.Waiting, now);
        else if (now - StayOf(node.Name, now).Since >= Order!.Rules.Drain) Set(node.Name, TurnStage.Away, now);
    }

    /// <summary>It is back once it has been at the tip for a while.</summary>
    private void Receive(string name, FleetNode? stands, Instant now)
    {
        Stay stay = StayOf(name, now);
        stay.Take(stands, now);
        if (now - stay.TipSince >= Order!.Rules.Settle) Set(name, TurnStage.Done, now);
        else if (now - stay.NearerAt >= Order.Rules.Patience + Order.Rules.Settle) Set(name, TurnStage.Absent, now);
    }

    /// <summary>What is missing for a node to go; null if nothing is. Who is paused stays where it is.</summary>
    private TurnWait? LacksOf(FleetNode node, IReadOnlyList<FleetNode> fleet)
    {
        if (node.IsPaused) return new TurnWait(node.Name, 0, 0, []);
        HashSet<string> gone = [.. Out, node.Name];
        FleetNode[] others = [.. fleet.Where(f => f.ChainId == node.ChainId && !f.IsKeptBehind && !gone.Contains(f.Name))];
        int least = Order!.Rules.LeastOf(SizeOf(node, fleet)), there = others.Count(static f => f.IsAtTip);
        return there >= least ? null
            : new TurnWait(node.Name, least, there, [.. others.Where(static f => !f.IsAtTip).Select(static f => f.Name)]);
    }

    private void Set(string name, TurnStage stage, Instant now, int? exitCode = null)
    {
        Order = Order! with { Nodes = [.. Order.Nodes.Select(n => n.Name == name ? new TurnNode(name, stage, exitCode) : n)] };
        _stays[name] = new Stay(now);
    }

    /// <summary>After a restart of this process, times run anew.</summary>
    private Stay StayOf(string name, Instant now) =>
        _stays.TryGetValue(name, out Stay? stay) ? stay : _stays[name] = new Stay(now);

    private static bool IsSame(TurnOrder former, TurnWish wish) => wish.Names is null
        ? former.IsAll : !former.IsAll && former.Nodes.Select(static n => n.Name).ToHashSet().SetEquals(wish.Names);

    /// <summary>Where a node goes on when the command is called again. Its script runs again unless it had ended well.</summary>
    private static TurnNode Again(TurnNode node) => node.Stage switch
    {
        TurnStage.Failed => new TurnNode(node.Name),
        TurnStage.Absent => new TurnNode(node.Name, TurnStage.Returning, node.ExitCode),
        _ => Back(node),
    };

    private static TurnNode Back(TurnNode node) =>
        node.Stage is TurnStage.Leaving or TurnStage.Away ? new TurnNode(node.Name) : node;

    /// <summary>A node, and those of its chain that readers are sent to.</summary>
    private static int SizeOf(FleetNode node, IReadOnlyList<FleetNode> fleet) =>
        fleet.Count(f => f.ChainId == node.ChainId && !f.IsPaused && (!f.IsKeptBehind || f.Name == node.Name));

    /// <summary>How long a node has been in its stage.</summary>
    private sealed class Stay(Instant now)
    {
        private ulong _least = ulong.MaxValue;
        private bool _wasAway;

        public Instant Since { get; } = now;

        /// <summary>Since when it is at the tip; null if it is not.</summary>
        public Instant? TipSince { get; private set; }

        /// <summary>When it was nearer to the tip than ever before.</summary>
        public Instant NearerAt { get; private set; } = now;

        public void Take(FleetNode? node, Instant now)
        {
            // One that was removed is not waited for: who took its place has another name, and counts among the others.
            TipSince = node is null or { IsInPlace: true } ? TipSince ?? now : null;

            // The first looks may still find it where it was before its restart.
            if (TipSince is null && !_wasAway) (_wasAway, _least) = (true, ulong.MaxValue);
            if (!(node?.Behind < _least)) return;
            (_least, NearerAt) = (node.Behind.Value, now);
        }
    }
}
