using OpSync.Contracts.Nodes;
using OpSync.Modules.Fleet.Driving;
using OpSync.Modules.Fleet.Engine;

namespace OpSync.Modules.Fleet.Pair;

/// <summary>Applies the other instance's report of a node to the local report.</summary>
internal static class PairNodeMapper
{
    /// <summary>A pause is normally replicated and confirmed within this time.</summary>
    private static readonly TimeSpan ConfirmationDelay = TimeSpan.FromSeconds(5);

    /// <param name="sinceChange">Time since the node's settings and pauses took effect.</param>
    public static NodeReport AddToReport(NodeReport report, NodeDriver? driver, PairSnapshot other, TimeSpan sinceChange)
    {
        bool mayBeDriven = report is { Kind: NodeKind.Engine, Driver: null or NodeSetup.SoleDriver };
        if (mayBeDriven) report = report with { DrivenBy = DriverOf(report.State, driver as EngineDriver) };
        if (report is { IsObserved: true, Kind: NodeKind.Engine } && IsDrivenBy(other, report.Name))
        {
            report = report with { DrivenBy = PairDriver.OtherInstance };
        }

        if (report.State != NodeState.Paused) return report;

        // An instance on standby must have the pause too, because it would take over the stalled client. So must a stopped one,
        // because it may return while this one is down.
        bool isConfirmed = (other.IsStopped ? other.NodesAtStop : other.Nodes) is { } nodes && other.Age <= sinceChange
            && IsPausedIn(nodes, report);

        // Its report may show an earlier pause, which that resume will end.
        if (other.ResumePendingFor >= sinceChange) isConfirmed = false;
        report = report with { IsPauseConfirmed = isConfirmed };
        if (isConfirmed || sinceChange < ConfirmationDelay) return report;
        const string warning = "Unconfirmed: the other instance of the HA pair may still send blocks.";
        return report with { Text = $"{warning} {report.Text}".TrimEnd() };
    }

    /// <summary>The client has another name there while only one instance has loaded an edit of the file.</summary>
    private static bool IsPausedIn(IReadOnlyDictionary<string, NodeReport> nodes, NodeReport report)
    {
        NodeReport? named = nodes.GetValueOrDefault(report.Name);
        bool mayBeRenamed = named?.Address != report.Address && PairClientMatcher.AreComparable(report.Address, named?.Address);
        NodeReport[] sameClient = mayBeRenamed ? [.. nodes.Values.Where(n => n.Address == report.Address)] : [];
        return sameClient is []
            ? named is null or { State: NodeState.Paused }
            : Array.TrueForAll(sameClient, static n => n.State == NodeState.Paused);
    }

    private static bool IsDrivenBy(PairSnapshot other, string name) =>
        NodeListAdapter.IsDriving(other.Nodes?.GetValueOrDefault(name));

    private static PairDriver DriverOf(NodeState state, EngineDriver? driver) => driver switch
    {
        _ when state is NodeState.Unreachable or NodeState.Refusing or NodeState.Stopped => PairDriver.Unknown,
        { IsActive: true } => PairDriver.ThisInstance,
        { Ownership.Driver: ClientDriver.Owner } => PairDriver.OtherInstance,
        { Ownership.Driver: ClientDriver.OpNode } => PairDriver.OpNode,
        _ => PairDriver.Unknown,
    };
}
