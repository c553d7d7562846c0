using OpSync.Contracts.Nodes;
using OpSync.Modules.Fleet.Driving;
using OpSync.Modules.Fleet.PairRules;

namespace OpSync.Modules.Fleet.Pair;

/// <summary>Converts an <see cref="OwnershipState"/> to and from its form in a heartbeat, which has wall-clock times.</summary>
internal static class PairStateMapper
{
    public static PairClientState ToMessage(string name, OwnershipState state, SteadyTime clock) => new()
    {
        Name = name,
        Term = state.Term,
        Owns = state.IsOwner,
        Driver = state.Driver,
        Reaches = state.ReachesClient,
        Supply = state.Supply,
        Safe = state.Safe,
        Failover = state.OpenFailover is { } open ? ToMessage(open, clock) : null,
    };

    public static OwnershipState FromMessage(PairClientState message, SteadyTime clock) => new()
    {
        Term = message.Term,
        IsOwner = message.Owns,
        Driver = message.Driver,
        ReachesClient = message.Reaches,
        Supply = message.Supply,
        Safe = message.Safe,
        CallTime = TimeSpan.FromMilliseconds(message.CallMs),
        OpenFailover = FindOpenFailover(message.Failover, clock),
    };

    /// <summary>Returns the failover if it is open and known to be from the op-node; otherwise null.</summary>
    public static Failover? FindOpenFailover(FailoverReport? report, SteadyTime clock) =>
        report is { FailbackAt: null, IsFromPair: false }
            ? new Failover(report.Count, clock.RestoreStart(report.At), report.Block) { IsFromPair = false }
            : null;

    private static FailoverReport ToMessage(Failover open, SteadyTime clock) =>
        new() { Count = open.Count, At = clock.TimeOfDay(open.At), Block = open.Block, IsFromPair = open.IsFromPair };
}
