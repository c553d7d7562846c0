using OpSync.Codec.Primitives;
using OpSync.SimulationKit.Nodes;
using OpSync.Sync.Nodes;

namespace OpSync.SimulationKit.Outages;

/// <summary>An execution client of an <see cref="OutageWorld"/>, with the invariants of its forkchoice updates.</summary>
internal sealed class OutageClient(OutageWorld world, ClientKind kind) : IFeedWorld
{
    private const OutageEvents Reorgs = OutageEvents.Reorg | OutageEvents.InvalidBlock | OutageEvents.InteropReplacement;

    private bool _hadLateCall;
    private TimeSpan _advancedAt = OutageWorld.WarmUp;

    public ClientModel Model { get; } =
        new(world.Tree.Chain.Genesis, kind, world.Random) { Clock = () => world.Scheduler.Wall };

    public bool IsPaused { get; set; }

    /// <summary>The longest time between two advances of its head, after the warm-up.</summary>
    public TimeSpan LongestStall { get; private set; }

    public EventScheduler Scheduler => world.Scheduler;

    public Trace Trace => world.Trace;

    public TimeSpan Short() => world.Short() / 10;

    /// <summary>Checks the invariant that has no exception.</summary>
    public void OnChoose(NodeStep.UpdateForkchoice heads, BlockId? said) =>
        Require(heads.Tags.Finalized is not { } finalized || world.IsFinalized(finalized), "finalizes a dead block", heads);

    /// <summary>Checks an update before the client applies it.</summary>
    public void Check(NodeStep.UpdateForkchoice update, OutageSilo sender)
    {
        OnChoose(update, null);
        if (update.Head.Number > Model.Head.Number && Scheduler.Now > _advancedAt)
        {
            if (Scheduler.Now - _advancedAt > LongestStall) LongestStall = Scheduler.Now - _advancedAt;
            _advancedAt = Scheduler.Now;
        }

        // The two exceptions: a call that was under way when its silo froze, and a silo that cannot learn of its successor.
        bool isLateCall = !_hadLateCall && Scheduler.Now == sender.FrozenUntil;
        _hadLateCall |= isLateCall;
        if (isLateCall || (sender.IsIsolated && sender != world.Owner)) return;

        Require(!IsPaused, "was sent during a pause", update);
        bool isLowered = update.Finalized is { } sent && Model.Finalized is { } held && sent.Number < held.Number;
        Require(!isLowered, "lowers the finalized block", update);
        if (world.Outage == OutageKind.SiloIsolated) return;   // two silos may share the client for some seconds
        bool extends = world.Descends(update.Head, Model.Head);
        Require(extends || (world.Plan.Events & Reorgs) != 0, "lowers the head without a reorg", update);
        Require(extends || update.Store != StoreAccess.None || _hadLateCall, "reorgs on the tip path", update);
    }

    private void Require(bool condition, string violation, NodeStep update)
    {
        if (!condition) throw new SimulationException($"An update for {Model.Name} at {Model.Head} {violation}: {update}");
    }
}
