using OpSync.Cli.Output;
using OpSync.Cli.Remote;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Modules.Fleet.RestartRules;

namespace OpSync.Cli.Nodes;

/// <summary>Predicts a rolling restart by running the service's controller on a copy of its state.</summary>
/// <param name="Report">The nodes with their initial stages, or the reason for rejecting the request.</param>
/// <param name="Fleet">All nodes of the service.</param>
internal sealed record RollingRestartPlan(RollingRestartReport Report, IReadOnlyList<NodeReport> Fleet)
{
    public static async Task<RollingRestartPlan> LoadAsync(
        GatewayClient client, RollingRestartPost post, string? chain, CancellationToken cancellationToken)
    {
        RollingRestartReport previous = await client.GetAsync<RollingRestartReport>(
            RemoteChain.AddTo(RollingRestartRunner.Path, chain), cancellationToken);
        IReadOnlyList<NodeReport> fleet = await NodesCommand.AllAsync(client, cancellationToken, chain);
        RollingRestartOptions options = new() { AtOnce = post.AtOnce ?? 1, LeastAtTip = post.LeastAtTip };
        RollingRestartNode[] stages =
            [.. previous.Nodes.Select(static n => new RollingRestartNode(n.Name, n.Stage) { Script = n.Script })];
        RollingRestartState state = new("", previous.IsAll ?? post.Nodes is null, options, stages) { IsHeld = previous.IsHeld };
        RollingRestartController controller = new(state, now: default);
        RollingRestartSpec spec = new(post.Command, post.Nodes, options) { IsFromStart = post.Anew };
        FleetNode[] nodes =
        [
            .. fleet.Where(static n => n.ChainId > 0).OrderBy(static n => Incidents.SortKeyOf(n.Name), StringComparer.Ordinal)
                .Select(ToFleetNode),
        ];
        string? refusal = previous.RestartedByPair is null
            ? controller.Begin(spec, nodes, now: default)
            : "The other instance of the HA pair is restarting nodes.";
        RollingRestartNodeReport[] planned = refusal is null ? [.. controller.State!.Nodes.Select(ToReport)] : [];
        return new RollingRestartPlan(new RollingRestartReport { Refusal = refusal, Nodes = planned }, fleet);
    }

    /// <summary>True if a script has already succeeded for the node, so that resuming does not run one.</summary>
    public static bool IsSkipped(RollingRestartNodeReport node) =>
        node.Stage is RollingRestartStage.Done or RollingRestartStage.Returning;

    /// <summary>Returns the skipped nodes on which a different script ran.</summary>
    public static string[] FindOtherScript(RollingRestartReport report, string fingerprint) =>
        FindSkipped(report, ran => ran is not null && !RestartScript.IsSameCommand(ran, fingerprint));

    /// <summary>Returns a warning for each group of skipped nodes on which the current script is not known to have run.</summary>
    public static IEnumerable<string> DescribeScriptChanges(RollingRestartReport report, string fingerprint)
    {
        string[] other = FindOtherScript(report, fingerprint);
        if (other.Length > 0) yield return $"A different script ran on {string.Join(", ", other)}.";
        string[] edited = [.. FindSkipped(report, ran => ran is not null && ran != fingerprint).Except(other)];
        if (edited.Length > 0) yield return $"The script was edited: a previous version ran on {string.Join(", ", edited)}.";
        string[] unknown = FindSkipped(report, static ran => ran is null);
        if (unknown.Length > 0) yield return $"The service has no record of which script ran on {string.Join(", ", unknown)}.";
    }

    public void Print() => TextTable.Print(
        Report.Nodes,
        new("node", static n => n.Name),
        new("state", n => NodeColumns.StateOf(Fleet.First(f => f.Name == n.Name))),
        new("action", ActionOf) { IsText = true });

    private static string[] FindSkipped(RollingRestartReport report, Func<string?, bool> matchesScript) =>
        [.. report.Nodes.Where(n => IsSkipped(n) && matchesScript(n.Script)).Select(static n => n.Name)];

    private static string ActionOf(RollingRestartNodeReport node) => node.Stage switch
    {
        RollingRestartStage.Done => "skip: done in an earlier run",
        RollingRestartStage.Returning => "skip the script, and wait for the tip",
        _ => "drain, run the script, and wait for the tip",
    };

    private static FleetNode ToFleetNode(NodeReport node) => new(node.Name, node.ChainId)
    {
        IsPaused = node.State == NodeState.Paused,
        IsKeptBehind = node.KeptAt is not null,
        IsObserved = node.IsObserved,
    };

    private static RollingRestartNodeReport ToReport(RollingRestartNode node) =>
        new() { Name = node.Name, Stage = node.Stage, Script = node.Script };
}
