using OpSync.Contracts.Monitoring;
using OpSync.Modules.Fleet.RestartRules;

namespace OpSync.Modules.Fleet.Restarts;

/// <summary>Describes what a rolling restart is waiting for, or why it stopped.</summary>
internal static class RollingRestartMessages
{
    public static string? Describe(RollingRestartState? state, RollingRestartWaitReason? wait) => state
        ?.Nodes.FirstOrDefault(static n => n.HasFailed) switch
    {
        { Stage: RollingRestartStage.Failed } failed =>
            $"The script for {failed.Name} exited with code {failed.ExitCode}. Fix the cause and run the command again to retry "
                + $"{failed.Name}.{SkipHint(state)}",
        { } absent =>
            $"{absent.Name} {DescribeFailure(absent.Obstacle)}; see 'opsync nodes show {absent.Name}'. Fix it and run the "
                + $"command again, which continues once {absent.Name} has recovered.{SkipHint(state)}{DriverHint(absent)}",
        null when wait is { Least: 0 } => $"{wait.Node} is paused. It will be restarted after it is resumed.",
        null when wait is not null =>
            $"{wait.Node} waits until {wait.Least} other nodes are at the tip (now {wait.AtTip}). "
            + $"Not at the tip: {Incidents.FormatNames(wait.Late)}.{OverrideHint(wait)}",
        null => state?.Nodes.Select(DescribeRecovery).FirstOrDefault(static text => text is not null),
    };

    private static string DescribeFailure(RecoveryObstacle obstacle) => obstacle switch
    {
        RecoveryObstacle.RpcPort => "does not respond on its RPC port",
        RecoveryObstacle.Driver => "is no longer driven by its own op-node",
        RecoveryObstacle.Restarts => "keeps restarting",
        _ => "did not return to the tip",
    };

    private static string? DescribeRecovery(RollingRestartNode node) =>
        node is { Stage: RollingRestartStage.Returning, Obstacle: not RecoveryObstacle.None }
            ? $"Waiting for {node.Name}, which {DescribeFailure(node.Obstacle)}.{DriverHint(node)}" : null;

    private static string DriverHint(RollingRestartNode node) => node.Obstacle == RecoveryObstacle.Driver
        ? $" If its op-node was removed on purpose, run 'opsync nodes add {node.Name} --driver opsync'." : "";

    /// <summary>After a missed hardfork, no node reaches the tip until one is restarted.</summary>
    private static string OverrideHint(RollingRestartWaitReason wait) =>
        wait.AtTip == 0 ? " To restart it anyway, run the command with --min-available 0." : "";

    private static string SkipHint(RollingRestartState? state) =>
        state is { IsAll: true } ? " To skip the node, pause it." : "";
}
