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
            $"The script of {failed.Name} ended with {failed.ExitCode}. Mend that, and call the command again: it goes on with "
                + $"{failed.Name}.{SkipHint(state)}",
        { } absent =>
            $"{absent.Name} does not come back to the tip: 'opsync nodes show {absent.Name}' says why. Mend it, and call the "
                + $"command again: once {absent.Name} is back, it goes on with the next.{SkipHint(state)}",
        null when wait is { Least: 0 } => $"{wait.Node} is paused. It is restarted once somebody has resumed it.",
        null when wait is not null =>
            $"{wait.Node} waits until {wait.Least} others are at the tip. {wait.AtTip} are; "
            + $"not {Incidents.FormatNames(wait.Late)}.",
        null => null,
    };

    private static string SkipHint(RollingRestartState? state) =>
        state is { IsAll: true } ? " To go on without it, pause it." : "";
}
