using OpSync.Codec.Primitives;
using OpSync.Sync.Nodes;

namespace OpSync.SimulationKit.Nodes;

/// <summary>
/// Simulates a service that keeps a fleet at the tip while nodes restart, rebuild indices, lose blocks in kills, prune, and miss
/// a hardfork until they are upgraded. Meanwhile the chain reorgs back and forth. The seed determines the whole run.
/// </summary>
public sealed class FleetWorld : IFeedWorld
{
    /// <summary>Time after the last event within which every node must be at the tip.</summary>
    private static readonly TimeSpan ConvergenceTimeout = TimeSpan.FromSeconds(60);

    /// <summary>Lag within which a node counts as at the tip, because the latest blocks are still in flight.</summary>
    private static readonly TimeSpan Late = TimeSpan.FromSeconds(4);

    private readonly List<FleetMember> _members = [];
    private readonly TimeSpan _blockTime;
    private readonly ulong _upgradeAt;
    private BlockId[] _left = [];
    private TimeSpan _calmAt;

    public FleetWorld(int seed, int eventsKept = Trace.Usual)
    {
        (Trace, Random) = (new Trace(eventsKept), new Random(seed));
        _blockTime = TimeSpan.FromMilliseconds(Random.Next(3) switch { 0 => 200, 1 => 1_000, _ => 2_000 });
        Chain = new DerivedChain(Random, Random.Next(50, 400), Random.Next(2, 60));
        _upgradeAt = Chain.Tip.Number + (ulong)Random.Next(1, 60);
        for (int i = Random.Next(2, 6); i > 0; i--)
        {
            // op-node is not used on the chain with 200 ms blocks.
            bool isOpNode = Random.Next(4) == 0 && _blockTime > TimeSpan.FromSeconds(0.5);
            _members.Add(isOpNode ? new FleetOpNode(this, $"op-node {i}") : new FleetClient(this, $"client {i}", _upgradeAt));
        }

        Scheduler.AfterAnyway(_blockTime, Produce);
        Scheduler.AfterAnyway(Short(), Follow);
        TimeSpan at = TimeSpan.FromSeconds(Random.Next(1, 30));
        for (int events = Random.Next(1, 12); events > 0; events--)
        {
            Scheduler.AfterAnyway(at, Disturb);
            at += TimeSpan.FromSeconds(Random.Next(4) == 0 ? Random.Next(60) : Random.Next(5));
        }

        Note(at);
    }

    public EventScheduler Scheduler { get; } = new();

    public Trace Trace { get; }

    public Random Random { get; }

    public DerivedChain Chain { get; }

    /// <summary>Number of nodes that still need an upgrade at the end, and are reported as such.</summary>
    public int Outdated => _members.Count(m => m.IsOutdated(Chain));

    /// <summary>Runs one simulation.</summary>
    /// <returns>The failure and how to reproduce it, or null on success.</returns>
    public static string? Fault(int seed, FleetWorld world)
    {
        try
        {
            world.Run();
            return null;
        }
        catch (Exception e)
        {
            return SeedRun.Describe(seed, "FleetTests", e, world.Trace);
        }
    }

    /// <summary>Runs to completion.</summary>
    /// <exception cref="SimulationException">A node is neither at the tip nor reported as needing an upgrade.</exception>
    public void Run()
    {
        while (Scheduler.TryStep(_calmAt + ConvergenceTimeout))
        {
        }

        foreach (FleetMember member in _members)
        {
            if (member.FindLack(Chain, (ulong)(Late / _blockTime) + 1) is { } lack)
                throw new SimulationException($"{member.Name} {lack}; {member.Feed.Driver.Status}");
        }
    }

    public TimeSpan Short() => TimeSpan.FromMilliseconds(Random.Next(1, 50));

    /// <summary>Marks an event as ongoing for the given time, which delays the final check.</summary>
    public void Note(TimeSpan time)
    {
        if (Scheduler.Now + time > _calmAt) _calmAt = Scheduler.Now + time;
    }

    void IFeedWorld.OnChoose(NodeStep.UpdateForkchoice heads, BlockId? said)
    {
        if (heads.Finalized is { } final && !Chain.IsBelow(final, Chain.TrueFinalized))
            throw new SimulationException($"A client was sent {final} as finalized, but it is non-canonical");
    }

    private void Produce()
    {
        Chain.Produce(1);
        if (Random.Next(10) == 0) Chain.Derive();
        foreach (FleetMember member in _members) member.Gossip(Chain.Block(Chain.Tip));
        Scheduler.AfterAnyway(_blockTime, Produce);
    }

    private void Follow()
    {
        Chain.AskSource();
        if (Chain.Follow())
        {
            foreach (FleetMember member in _members) member.Feed.Notify();
        }

        Scheduler.AfterAnyway(Random.Next(4) == 0 ? Short() * 10 : Short(), Follow);
    }

    private void Disturb()
    {
        switch (Random.Next(8))
        {
            case 0:
                Trace.Add(Scheduler.Now, "the service restarts");
                foreach (FleetMember member in _members) member.Feed.Stop();
                Act(TimeSpan.FromSeconds(Random.Next(1, 10)), () =>
                {
                    foreach (FleetMember member in _members) member.Feed.Start();
                });
                break;
            case 1:
            case 2:
                _left = Chain.Leave(Random.Next(1, 30), isSafeLeft: true);
                Trace.Add(Scheduler.Now, "blocks are replaced", "", (ulong)_left.Length);
                foreach (FleetMember member in _members) member.Bury(_left, isDead: true);
                break;
            case 3:
                if (Chain.TryReturn(_left) is not { } others) break;
                Trace.Add(Scheduler.Now, "the chain comes back to blocks that it had left", "", (ulong)_left.Length);
                foreach (FleetMember member in _members)
                {
                    member.Bury(_left, isDead: false);
                    member.Bury(others, isDead: true);
                }

                _left = others;
                break;
            default:
                FleetMember some = _members[Random.Next(_members.Count)];
                Trace.Add(Scheduler.Now, some.Disturb(), some.Name);
                break;
        }
    }

    /// <summary>Schedules an action that also counts as an event.</summary>
    public void Act(TimeSpan time, Action act)
    {
        Note(time);
        Scheduler.AfterAnyway(time, act);
    }
}
