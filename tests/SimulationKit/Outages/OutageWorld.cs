using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.SimulationKit.Following;
using OpSync.SimulationKit.Nodes;
using OpSync.Sync.Heads;

namespace OpSync.SimulationKit.Outages;

/// <summary>
/// Simulates two silos and three clients through an outage of the control path, at one block a second. Fork choice, the tip
/// buffers and the drivers are production code. Cluster membership and fencing are modeled by their timing.
/// </summary>
public sealed class OutageWorld
{
    /// <summary>No outage or event starts earlier.</summary>
    public static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(40);

    private const int SafeLag = 10;
    private const int FinalizedLag = 30;
    private const int EvictionSeconds = 8;
    private const int SettleSeconds = 120;

    private readonly OutageSilo[] _silos;
    private readonly TimeSpan _end;
    private L2BlockRef _tip;   // of the canonical chain
    private ulong _safe = 1;
    private ulong _finalized = 1;
    private L2BlockRef _deadTip;   // of a branch that the sequencer extends by mistake
    private int _deadBlocksLeft;

    public OutageWorld(OutagePlan plan)
    {
        Plan = plan;
        Random = new Random(plan.Seed);
        BlockId genesis = new(0, new SimChain(1, static _ => 0).Hash(0));
        Tree = new BlockTree(new ChainSpec(
            1, genesis, (ulong)Scheduler.Wall.ToUnixTimeSeconds() - 1, default, ForkSchedule.FromGenesis(Fork.Lagoon),
            new BlockTime(0, 1_000)));
        _tip = Tree.Extend(genesis);
        Control = new ControlPath(this);
        Clients = [.. Enum.GetValues<ClientKind>().Select(kind => new OutageClient(this, kind))];
        _silos = [new OutageSilo(this, "silo 0"), new OutageSilo(this, "silo 1")];
        Owner = _silos[0];
        foreach (SimFeed feed in Owner.Feeds) feed.Start();
        After(1, Produce);
        After(0, Tick);

        double start = WarmUp.TotalSeconds + 20 + Random.NextDouble();
        double length = Random.Next(15, 90);
        After(start, BeginOutage);
        After(start + length, EndOutage);
        foreach (OutageEvents planned in Enum.GetValues<OutageEvents>().Where(e => (plan.Events & e) != 0))
        {
            After(start - 20 + (Random.NextDouble() * (length + 25)), () => Begin(planned));
        }

        _end = TimeSpan.FromSeconds(start + length + SettleSeconds);
    }

    public OutagePlan Plan { get; }

    public Trace Trace { get; } = new(Trace.Usual);

    /// <summary>The longest time between two advances of a client's head.</summary>
    public TimeSpan LongestStall => Clients.Max(static c => c.LongestStall);

    internal EventScheduler Scheduler { get; } = new();

    internal Random Random { get; }

    internal BlockTree Tree { get; }

    internal ControlPath Control { get; }

    internal IReadOnlyList<OutageClient> Clients { get; }

    /// <summary>The silo to which the cluster has assigned the clients.</summary>
    internal OutageSilo Owner { get; private set; }

    /// <summary>The current outage, or null.</summary>
    internal OutageKind? Outage { get; private set; }

    /// <summary>Runs to completion.</summary>
    /// <returns>The failure and how to reproduce it, or null on success.</returns>
    public string? Run()
    {
        try
        {
            while (Scheduler.TryStep(_end))
            {
            }

            CheckEnd();
            return null;
        }
        catch (Exception e)
        {
            return $"{Plan}\n{SeedRun.Describe(Plan.Seed, "OutageTests", e, Trace)}";
        }
    }

    internal TimeSpan Short() => TimeSpan.FromMilliseconds(Random.Next(1, 60));

    internal bool IsFinalized(BlockId block) => block.Number <= _finalized && Descends(_tip.Id, block);

    internal bool Descends(BlockId block, BlockId ancestor) =>
        ancestor.Number == 0 || (Tree.Find(block.Hash) is { } known && Tree.Ancestor(known, ancestor.Number).Id == ancestor);

    private void CheckEnd()
    {
        if (!IsAtTip(Control.Stored)) throw new SimulationException($"The store ends at {Control.Stored}, not {_tip.Id}");
        foreach ((ClientModel client, SimFeed feed) in Clients.Select(static c => c.Model).Zip(Owner.Feeds))
        {
            if (client.Mistakes is [var mistake, ..]) throw new SimulationException(mistake);
            if (IsAtTip(client.Head) && client.Finalized?.Number + SafeLag >= _finalized) continue;
            throw new SimulationException(
                $"{client.Name} ends at {client.Head}, finalized {client.Finalized}, not at {_tip.Id}: {feed.Driver.Status}");
        }

        bool IsAtTip(BlockId? head) => head is { } block && block.Number + 3 >= _tip.Id.Number && Descends(_tip.Id, block);
    }

    private void After(double seconds, Action act) => Scheduler.After(TimeSpan.FromSeconds(seconds), act);

    private void Tick()
    {
        Control.Tick();
        foreach (OutageSilo silo in _silos) silo.RefreshAsync().GetAwaiter().GetResult();
        After(0.1 + (0.4 * Random.NextDouble()), Tick);
    }

    private void Produce()
    {
        After(1, Produce);
        if (_tip.Id.Number > SafeLag) _safe = Math.Max(_safe, _tip.Id.Number - SafeLag);
        if (_tip.Id.Number > FinalizedLag) _finalized = Math.Max(_finalized, _tip.Id.Number - FinalizedLag);
        SourceHeads heads = new(_tip, Tree.Ancestor(_tip, _safe), Tree.Ancestor(_tip, _finalized)) { IsSupernode = true };
        if ((int)Scheduler.Now.TotalSeconds % 3 == 0) Control.Reconciler.Report(heads, Scheduler.Steady);
        if (_deadBlocksLeft-- > 0)
        {
            _deadTip = Gossip(Tree.Extend(_deadTip.Id));
            return;
        }

        ulong? due = Tree.Chain.ExpectedNumberAt((ulong)Scheduler.Wall.ToUnixTimeSeconds());
        while (_tip.Id.Number < due) _tip = Gossip(Tree.Extend(_tip.Id));
    }

    private L2BlockRef Gossip(L2BlockRef block)
    {
        Scheduler.After(Short(), () => Control.OnGossip(block));
        bool isLost = Plan.Events.HasFlag(OutageEvents.LostGossip) && block.Id.Number % 7 == 0;
        foreach (OutageSilo silo in isLost ? [] : _silos) silo.Receive(block);
        return block;
    }

    private void BeginOutage()
    {
        Trace.Add(Scheduler.Now, "the outage begins");
        Outage = Plan.Outage;
        if (Outage != OutageKind.SiloIsolated) return;
        _silos[0].IsIsolated = true;
        After(4, () => _silos[0].MayBeReplaced = true);
        After(EvictionSeconds, Evict);
    }

    private void EndOutage()
    {
        Trace.Add(Scheduler.Now, "the outage ends");
        if (Outage == OutageKind.HeadGrainDown) Control.Restart();
        if (Outage == OutageKind.SiloIsolated) _silos[0].Stop();
        Outage = null;
    }

    /// <summary>Moves the clients to the second silo. The cluster needs the store for that.</summary>
    private void Evict()
    {
        if (!Control.CanWrite || Owner == _silos[1]) return;
        Owner = _silos[1];
        foreach (SimFeed feed in Owner.Feeds) feed.Start();
    }

    private void Begin(OutageEvents planned)
    {
        Trace.Add(Scheduler.Now, planned.ToString());
        int client = Random.Next(Clients.Count);
        L2BlockRef forkPoint = Tree.Ancestor(_tip, Math.Max(_safe, _tip.Id.Number - (ulong)Random.Next(1, SafeLag)));
        switch (planned)
        {
            case OutageEvents.Reorg: _tip = forkPoint; break;
            case OutageEvents.InvalidBlock: After(1 - (Scheduler.Now.TotalSeconds % 1) - 0.001, SignInvalidBlock); break;
            case OutageEvents.InteropReplacement: Replace(forkPoint); break;
            case OutageEvents.Pause: SetPaused(client, isPaused: true); break;
            case OutageEvents.FrozenSilo: Freeze(_silos[0]); break;
            case OutageEvents.ClientRestart:
                Clients[client].Model.Restart(lost: Random.Next(8));
                foreach (SimCalls calls in _silos.Select(s => s.Feeds[client].Calls))
                {
                    calls.Die();
                    After(3, () => calls.IsUp = true);
                }

                break;
        }
    }

    private void SignInvalidBlock()
    {
        _deadTip = Gossip(Tree.Extend(_tip.Id));
        _deadBlocksLeft = Random.Next(1, 20);
        foreach (OutageClient client in Clients) client.Model.Bad.Add(_deadTip.Id.Hash);
    }

    /// <summary>Replaces a signed block with an unsigned, safe one. The sequencer learns of it some blocks later.</summary>
    private void Replace(L2BlockRef parent)
    {
        if (parent == _tip) return;
        _deadTip = _tip;
        _deadBlocksLeft = Random.Next(1, 20);
        _tip = Tree.Extend(parent.Id);
        _safe = _tip.Id.Number;
        Control.Replacements.Add(_tip.Id.Hash);
        Control.Store.ExecutingMessages.Add(Tree.Ancestor(_deadTip, _safe).Id.Hash);
    }

    /// <summary>Repeats the command until the owner can store it.</summary>
    private void SetPaused(int client, bool isPaused)
    {
        if (!Control.CanWrite || Owner.IsIsolated || Scheduler.Now < Owner.FrozenUntil)
        {
            After(1, () => SetPaused(client, isPaused));
            return;
        }

        Clients[client].IsPaused = isPaused;
        Owner.Feeds[client].Start();
        if (isPaused) After(30, () => SetPaused(client, isPaused: false));
    }

    private void Freeze(OutageSilo silo)
    {
        int seconds = Random.Next(EvictionSeconds + 2, 30);
        silo.FrozenUntil = Scheduler.Now + TimeSpan.FromSeconds(seconds);
        silo.MayBeReplaced = true;
        After(EvictionSeconds, Evict);
        After(seconds + (2 * Random.NextDouble()), LearnOwnership);

        void LearnOwnership()
        {
            if (silo.IsIsolated) return;
            if (silo == Owner) silo.MayBeReplaced = false;
            else silo.Stop();
        }
    }
}
