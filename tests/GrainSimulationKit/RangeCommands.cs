using OpSync.Contracts.Ranges;

namespace OpSync.GrainSimulationKit;

/// <summary>An administrator's commands for ranges.</summary>
internal static class RangeCommands
{
    /// <summary>Pauses or resumes a range for all its owners.</summary>
    public static Task<RangeCommandResult> PauseRange(this IChainGrain chain, string rangeId, bool on) =>
        chain.ExecuteRangeCommand(new RangeCommand(
            rangeId, on ? RangeAction.Pause : RangeAction.Resume, "admin", IsAdministrator: true, IsForced: true));
}
