using Microsoft.Extensions.Logging;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Nodes;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.Receipts;
using OpSync.Contracts.StateSync;
using OpSync.Silo.Chains;
using OpSync.Silo.Peers;

namespace OpSync.Silo.Hosting;

/// <summary>Tells every chain that this silo is there, and has it wake its unfinished ranges and targets. Nobody waits for
/// it.</summary>
internal sealed class ChainWakeUpService(SiloSettings settings, ChainRegistry chains, IGrainFactory grains, ClusterPeerIds own, TimeProvider time, ILogger<ChainWakeUpService> log)
{
    /// <summary>Attempts for one chain. No more are needed: a chain that is awake reviews its ranges every few seconds, and any
    /// other is woken by its reminder.</summary>
    private const int AttemptsMax = 5;

    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(2);

    /// <summary>Makes this silo known to a chain, and learns which other silos there are.</summary>
    public async Task JoinAsync(ulong chain) => own.Add((await grains.GetChain(chain).JoinSilo(settings.Identity.Id.ToString()).ConfigureAwait(false)).PeerIds);

    /// <summary>Starts this for every chain, in the background.</summary>
    public void Begin()
    {
        foreach (ulong chain in chains.ChainIds) _ = WakeAsync(chain);
        _ = WakeNodesAsync();
    }

    /// <summary>Once is enough: a node has a reminder too.</summary>
    private async Task WakeNodesAsync()
    {
        try
        {
            foreach (string node in await grains.GetNodeRegistry().List().ConfigureAwait(false))
                await grains.GetNode(node).Poke().ConfigureAwait(false);
        }
        catch (Exception e)
        {
            Log.DeliveryFailed(log, nameof(INodeGrain), 1, e);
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
                Log.DeliveryFailed(log, nameof(IChainGrain), attempt, e);
            }

            await Task.Delay(RetryAfter, time).ConfigureAwait(false);
        }
    }
}
