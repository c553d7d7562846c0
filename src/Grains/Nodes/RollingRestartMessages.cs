using OpSync.Contracts.Monitoring;
using OpSync.Sync.Nodes;

namespace OpSync.Grains.Nodes;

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
            $"{absent.Name} did not return to the tip; see 'opsync nodes show {absent.Name}'. Fix it and run the "
                + $"command again, which continues once {absent.Name} has recovered.{SkipHint(state)}",
        null when wait is { Least: 0 } => $"{wait.Node} is paused. It will be restarted after it is resumed.",
        null when wait is not null =>
            $"{wait.Node} waits until {wait.Least} other nodes are at the tip (now {wait.AtTip}). "
            + $"Not at the tip: {Incidents.FormatNames(wait.Late)}.",
        null => null,
    };

    private static string SkipHint(RollingRestartState? state) =>
        state is { IsAll: true } ? " To skip the node, pause it." : "";
}
