using OpSync.Codec.Primitives;
using OpSync.Sync.Nodes.Engine;

namespace OpSync.SimulationKit.Nodes;

/// <summary>A node of a <see cref="FleetWorld"/>, and what happens to it.</summary>
internal abstract class FleetMember(FleetWorld world, string name)
{
    public string Name => name;

    public abstract SimFeed Feed { get; }

    protected FleetWorld World => world;

    /// <summary>The node's last executed block.</summary>
    protected abstract BlockId Head { get; }

    /// <summary>Applies a random event to the node.</summary>
    /// <returns>A description of the event.</returns>
    public abstract string Disturb();

    /// <summary>Delivers the latest block to the node by gossip.</summary>
    public virtual void Gossip((BlockId Id, Hash32 Parent) block)
    {
    }

    /// <summary>Marks blocks as no longer supported by L1, or as supported again.</summary>
    public virtual void Bury(BlockId[] blocks, bool isDead)
    {
    }

    /// <summary>Returns true if the node does not support an active hardfork.</summary>
    public virtual bool IsOutdated(DerivedChain chain) => false;

    /// <summary>Returns why the node is not in its expected state, or null if it is.</summary>
    /// <param name="late">Allowed lag in blocks.</param>
    public virtual string? FindLack(DerivedChain chain, ulong late)
    {
        if (Head.Number + late < chain.Tip.Number || !chain.IsBelow(Head, chain.Tip))
            return $"has the head {Head}, not {chain.Tip}";
        return Feed.Driver.Status.State is NodeState.AtTip or NodeState.Syncing ? null : "does not say that it is at the tip";
    }

    /// <summary>Stops the node, applies a change, and brings it back after a delay.</summary>
    protected void Leave(Action act)
    {
        Feed.Calls.Die();
        act();
        world.Act(TimeSpan.FromSeconds(world.Random.Next(1, 20)), () => Feed.Calls.IsUp = true);
    }
}

/// <summary>An execution client.</summary>
internal sealed class FleetClient : FleetMember
{
    /// <summary>The retention of the pruned op-reth in the recordings.</summary>
    private const ulong RetainedMin = 64;

    private readonly ClientModel _model;
    private readonly ClientFeed _feed;
    private readonly bool _isReth;

    /// <param name="upgradeAt">First block of a hardfork that some clients do not support.</param>
    public FleetClient(FleetWorld world, string name, ulong upgradeAt) : base(world, name)
    {
        ClientPlan plan = ClientPlan.Next(world.Random);
        _isReth = plan.Kind == ClientKind.Reth;
        _model = new ClientModel(world.Chain.Genesis, plan.Kind, world.Random)
        {
            Clock = () => world.Scheduler.Wall,
            OutdatedFrom = world.Random.Next(3) == 0 ? upgradeAt : null,
            KeepsStates = world.Random.Next(2) == 0 ? RetainedMin : null,
        };
        _feed = new ClientFeed(world.Chain, _model, plan with { Delay = plan.Delay / 4 }, world, name)
        {
            Options = new EngineDriverOptions { Spread = world.Random.NextDouble() },
        };
        _feed.Start();
    }

    public override SimFeed Feed => _feed;

    protected override BlockId Head => _model.Head;

    public override bool IsOutdated(DerivedChain chain) => _model.OutdatedFrom <= chain.Tip.Number;

    public override string Disturb()
    {
        int lost = World.Random.Next(3) == 0 ? World.Random.Next(70) : World.Random.Next(3);
        switch (World.Random.Next(5))
        {
            case 0 when _isReth:
                Leave(() => _model.Restart(lost));
                _model.IsAtWork = true;
                World.Act(TimeSpan.FromSeconds(World.Random.Next(30)), () => _model.IsAtWork = false);
                return "restarts, and rebuilds its indices";
            case 1:
                Leave(() => _model.Restart(lost));
                _model.OutdatedFrom = null;
                return "is upgraded";
            case 2 when _isReth:
                _model.Keeps = (ulong)World.Random.Next((int)RetainedMin, 200);
                return "prunes";
            default:
                Leave(() => _model.Restart(lost));
                return "is killed";
        }
    }

    public override string? FindLack(DerivedChain chain, ulong late)
    {
        if (_model.Mistakes is [{ } mistake, ..]) return mistake;
        if (!IsOutdated(chain)) return base.FindLack(chain, late);
        ulong upgrade = _model.OutdatedFrom!.Value;
        if (upgrade + late > chain.Tip.Number) return null;   // the hardfork has only just activated
        if (Head.Number + 1 != upgrade || !chain.IsBelow(Head, chain.Tip))
            return $"has the head {Head}, not that before {upgrade}";
        bool isNamed = Feed.Driver.Facts.Refused is not null && Feed.Driver.Status is { State: NodeState.Stopped } status
            && status.Text.Contains("upgrade it", StringComparison.Ordinal);
        return isNamed ? null : "has to be upgraded, but that is not reported";
    }
}

/// <summary>An op-node with its execution client.</summary>
internal sealed class FleetOpNode : FleetMember
{
    private readonly OpNodeModel _model;
    private readonly OpNodeFeed _feed;
    private readonly bool _isBase;
    private int _racesWon;

    public FleetOpNode(FleetWorld world, string name) : base(world, name)
    {
        _isBase = world.Random.Next(3) == 0;
        _model = new OpNodeModel(world.Chain.Genesis, _isBase ? OpNodeKind.Base : OpNodeKind.OpNode);
        _feed = new OpNodeFeed(world.Chain, _model, world, name, world.Short());
        _feed.Start();
    }

    public override SimFeed Feed => _feed;

    protected override BlockId Head => _model.Executed;

    public override void Gossip((BlockId Id, Hash32 Parent) block)
    {
        // A non-canonical block that only this node received appears new until the chain reaches that height again.
        if (Head.Number >= block.Id.Number && World.Chain.ParentOf(Head.Hash) is null) World.Note(TimeSpan.Zero);
        if (!Feed.Calls.IsUp || World.Random.Next(4) == 0) return;

        // If gossip arrives first after a reset, the service must wait and reset again. The simulation allows this 3 times.
        if (_model.IsLeavingSync && _model.Head == Head && ++_racesWon <= 3) World.Note(TimeSpan.Zero);
        _model.Take(block.Id, block.Parent);
    }

    public override void Bury(BlockId[] blocks, bool isDead)
    {
        if (isDead) _model.Dead.UnionWith(blocks.Select(static b => b.Hash));
        else _model.Dead.ExceptWith(blocks.Select(static b => b.Hash));
    }

    public override string Disturb()
    {
        bool isLeaving = !_isBase && World.Random.Next(2) == 0;
        int lost = World.Random.Next(30);
        Leave(() =>
        {
            _model.Work();   // a real op-node executes queued payloads without being polled
            _model.Lose(lost);
            _model.Restart();
            _model.IsLeavingSync = isLeaving;
        });
        return isLeaving ? "restarts in execution-layer mode" : "restarts";
    }
}
