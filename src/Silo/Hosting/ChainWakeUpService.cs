using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Nodes;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.Receipts;
using OpSync.Contracts.StateSync;
using OpSync.Silo.Chains;
using OpSync.Silo.Peers;

namespace OpSync.Silo.Hosting;

/// <summary>
/// Registers this silo with every chain and wakes the chain's unfinished ranges and targets, in the background.
/// </summary>
internal sealed class ChainWakeUpService(
    SiloSettings settings, ChainRegistry chains, IGrainFactory grains,
    ClusterPeerIds own, TimeProvider time, IHostApplicationLifetime lifetime, ILogger<ChainWakeUpService> log)
{
    /// <summary>
    /// Maximum attempts per chain. A few suffice: an active chain reviews its ranges every few seconds, and an inactive one is
    /// woken by its reminder.
    /// </summary>
    private const int AttemptsMax = 5;

    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(2);

    /// <summary>A short command may stop the silo before all grains are awake. The calls then fail, which is no fault.</summary>
    private bool IsStopping => lifetime.ApplicationStopping.IsCancellationRequested;

    /// <summary>Registers this silo with a chain and records the peer IDs of the other silos.</summary>
    public async Task JoinAsync(ulong chain) =>
        own.Add((await grains.GetChain(chain).JoinSilo(settings.Identity.Id.ToString()).ConfigureAwait(false)).PeerIds);

    /// <summary>Starts waking all chains and nodes in the background.</summary>
    public void Begin()
    {
        foreach (ulong chain in chains.ChainIds) _ = WakeAsync(chain);
        _ = WakeNodesAsync();
    }

    /// <summary>Wakes the node grains. One attempt suffices, because each also has a reminder.</summary>
    private async Task WakeNodesAsync()
    {
        try
        {
            foreach (string node in await grains.GetNodeRegistry().List().ConfigureAwait(false))
                await grains.GetNode(node).Poke().ConfigureAwait(false);
        }
        catch (Exception e)
        {
            if (!IsStopping) Log.DeliveryFailed(log, nameof(INodeGrain), 1, e);
        }
    }

    private async Task WakeAsync(ulong chain)
    {
        for (int attempt = 1; attempt <= AttemptsMax; attempt++)
        {
            try
            {
                await JoinAsync(chain).ConfigureAwait(false);
                await grains.GetChain(chain).Poke().ConfigureAwait(false);
                await grains.GetHeads(chain).Poke().ConfigureAwait(false);
                await grains.GetSyncManager(chain).Poke().ConfigureAwait(false);
                await grains.GetStateSync(chain).Poke().ConfigureAwait(false);
                await grains.GetReceiptPrefetch(chain).Poke().ConfigureAwait(false);
                return;
            }
            catch (Exception e)
            {
                if (IsStopping) return;
                Log.DeliveryFailed(log, nameof(IChainGrain), attempt, e);
            }

            await Task.Delay(RetryAfter, time).ConfigureAwait(false);
        }
    }
}
