using Microsoft.Extensions.Hosting;
using OpSync.Modules.Fleet.Nodes;
using OpSync.Silo.Chains;

namespace OpSync.Modules.Fleet.Payloads;

/// <summary>
/// Makes a cluster's silo watch fork choice before it has any node. Nodes move here when another silo fails, and the head grain
/// may have failed with it.
/// </summary>
internal sealed class TipPathWarmup(ChainRegistry chains, SyncTargetWatcher targets) : IHostedService
{
    public Task StartAsync(CancellationToken cancellationToken)
    {
        foreach (ServedChain chain in chains.Chains.Where(static c => c.Options.Following.IsOn))
        {
            targets.FindAsync(chain.Spec.ChainId).AsTask().Ignore();
        }

        return Task.CompletedTask;
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}
