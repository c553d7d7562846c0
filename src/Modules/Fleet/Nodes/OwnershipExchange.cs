using OpSync.Grains.Documents;
using OpSync.Modules.Fleet.Driving;
using OpSync.Modules.Fleet.Engine;
using OpSync.Modules.Fleet.Pair;
using OpSync.Modules.Fleet.PairRules;

namespace OpSync.Modules.Fleet.Nodes;

/// <summary>Connects a driver's <see cref="PairMember"/> to the other instance. A single instance exchanges nothing.</summary>
internal sealed class OwnershipExchange(string name, NodeServices silo)
{
    private readonly bool _isPaired = silo.Pair.Address is not null;
    private NodeListAdapter? _nodeList;
    private Task _otherChanged = Task.CompletedTask;

    public bool HasOtherInstance => silo.Pair.Address is not null;

    /// <remarks>Versions up to 0.5.0 also stored a takeover from the other instance, which has no failback.</remarks>
    public EngineDriverOptions Configure(EngineDriverOptions options) => options with
    {
        IsPaired = _isPaired,
        OpenFailover = options.OpenFailover is { IsFromPair: not true } open ? open : null,
    };

    /// <summary>Passes the other instance's state to the driver. It must precede each step.</summary>
    public void Update(NodeDriver? driver, NodeSyncTarget? tip, SteadyTime clock)
    {
        if (driver is not EngineDriver { Ownership: PairMember member } engine) return;
        member.Receive(FindOther(member.State, clock));
        engine.UpdateOwnership(tip, clock.Now);
    }

    public void Publish(NodeDriver? driver, SteadyTime clock, bool isCalling)
    {
        if (StateOf(driver) is { } own) silo.Heartbeats.Publish(PairStateMapper.ToMessage(name, own, clock), isCalling);
    }

    /// <summary>Waits for the timeout, or until the other instance's state changes.</summary>
    public Task WaitAsync(NodeDriver? driver, TimeSpan timeout, CancellationToken stop) =>
        StateOf(driver) is null ? Task.Delay(timeout, silo.Time, stop) : _otherChanged.WaitAtMostAsync(timeout, silo.Time, stop);

    public Task WaitWhileSuspendedAsync(CancellationToken stop) =>
        silo.PairView.Suspension.OnGrainSchedulerAsync().WaitAsync(stop);

    /// <summary>True if the other instance has taken over since the pending call began.</summary>
    /// <remarks>Ownership changes between calls, and a retry or a deep reorg can wait minutes for its response.</remarks>
    public bool IsCallSuperseded(NodeDriver? driver, SteadyTime clock)
    {
        if (StateOf(driver) is not { } own) return false;
        OtherInstance other = FindOther(own, clock);
        bool hasLostSuccessor = other.State is not { IsOwner: true } && silo.Heartbeats.WasClaimedDuringCall(name);
        return hasLostSuccessor || other.HasSuperseded(own);
    }

    public void Release()
    {
        _nodeList = null;
        silo.Heartbeats.Release(name);
    }

    private static OwnershipState? StateOf(NodeDriver? driver) => ((driver as EngineDriver)?.Ownership as PairMember)?.State;

    private OtherInstance FindOther(OwnershipState own, SteadyTime clock)
    {
        _otherChanged = silo.Heartbeats.OtherChanged;
        PairSnapshot snapshot = silo.PairView.GetSnapshot();
        _nodeList ??= new NodeListAdapter(name, clock);
        return silo.Heartbeats.Find(name, snapshot.IsStopped, clock)
            ?? _nodeList.Translate(snapshot, own) with { RefusesConnections = silo.Heartbeats.IsRefused };
    }
}
