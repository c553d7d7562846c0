using OpSync.Contracts;
using OpSync.Contracts.Ranges;

namespace OpSync.Gateway.Endpoints;

/// <summary>Sends a caller's command for a range to its chain grain, which may be on a silo of 0.6.0.</summary>
internal static class RangeCommandSender
{
    public static async Task<RangeCommandResult> SendAsync(IGrainFactory grains, ulong chainId, RangeCommand command)
    {
        if ((await grains.GetChain(chainId).GetReport()).HasRangeCommands)
        {
            try
            {
                return await grains.GetRangeCommands(chainId).ExecuteRangeCommand(command);
            }
            catch (Exception e) when (e.GetBaseException() is TypeLoadException || TransientErrors.IsVersionMismatch(e))
            {
                // A silo of 0.6.0 had to forward the call and did not know it, so it was not executed.
            }
        }

        return await SendToPreviousSiloAsync(grains, chainId, command);
    }

    /// <summary>Such a silo does not reveal a range's owners, so its rules apply until it is upgraded.</summary>
    private static async Task<RangeCommandResult> SendToPreviousSiloAsync(
        IGrainFactory grains, ulong chainId, RangeCommand command)
    {
        IChainGrain chain = grains.GetChain(chainId);
        IRangeOwnerGrain owners = grains.GetRangeOwners(chainId);
        return command switch
        {
            { IsForced: true, IsAdministrator: false } => RangeCommandResult.Forbidden,
            { Action: RangeAction.Cancel, IsForced: false } => await owners.CancelRangeAs(command.RangeId, command.Caller),
            { Action: RangeAction.Pause, IsForced: false } => await owners.PauseRangeAs(command.RangeId, command.Caller),
            { Action: RangeAction.Cancel } => ToResult(await chain.CancelRange(command.RangeId)),
            _ => ToResult(await chain.PauseRange(command.RangeId, on: command.Action == RangeAction.Pause)),
        };
    }

    private static RangeCommandResult ToResult(bool wasOpen) => wasOpen ? RangeCommandResult.Done : RangeCommandResult.Ended;
}
