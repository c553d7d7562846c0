using Microsoft.Extensions.Logging;
using OpSync.Contracts;
using OpSync.Contracts.Heads;
using OpSync.Grains;
using OpSync.Modules.Heads.ForkChoice;

namespace OpSync.Modules.Fleet.Nodes;

/// <summary>
/// Sends a node's head status to fork choice in the background. One call is in flight, so that statuses arrive in order, and only
/// the latest status waits for it.
/// </summary>
internal sealed class ClientHeadReporter(IGrainFactory grains, ILogger log)
{
    private (ulong ChainId, IHeadGrain Grain)? _target;   // cached, because GetGrain uses reflection
    private (IHeadGrain Heads, ClientHeadStatus Status)? _unsent;
    private Task _sending = Task.CompletedTask;

    public void Report(ulong chainId, ClientHeadStatus status)
    {
        if (_target is null || _target.Value.ChainId != chainId) _target = (chainId, grains.GetHeads(chainId));
        _unsent = (_target.Value.Grain, status);
        Flush();
    }

    /// <summary>Sends the latest status unless it was delivered.</summary>
    public void Flush()
    {
        if (_sending.IsCompleted) _sending = SendAsync();
    }

    private async Task SendAsync()
    {
        while (_unsent is var (heads, status))
        {
            _unsent = null;
            try
            {
                await heads.ReportClientHead(new ClientHeadUpdate(
                    status.Node, status.Client, status.Machine, status.Executed, status.Refused, status.Run, status.IsWitness));
            }
            catch (Exception e)
            {
                if (!TransientErrors.IsTransient(e)) SharedLog.CallFailed(log, "heads", e);
                _unsent ??= (heads, status);
                return;
            }
        }
    }
}
