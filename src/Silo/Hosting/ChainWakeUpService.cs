using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Nodes;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.Receipts;
using OpSync.Contracts.StateSync;
using OpSync.Grains;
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
    /// <summary>Maximum attempts per grain. A few suffice, because a reminder also wakes each chain and node.</summary>
    private const int AttemptsMax = 7;

    /// <summary>Starts low, because calls fail only briefly while silos learn of a membership change.</summary>
    private static readonly Backoff RetryBackoff = new(TimeSpan.FromMilliseconds(200), TimeSpan.FromSeconds(3));

    /// <summary>A short command may stop the silo before all grains are awake. The calls then fail, which is no fault.</summary>
    private bool IsStopping => lifetime.ApplicationStopping.IsCancellationRequested;

    /// <summary>Registers this silo with a chain and records the peer IDs of the other silos.</summary>
    public async Task JoinAsync(ulong chain) =>
        own.Add((await grains.GetChain(chain).JoinSilo(settings.Identity.Id.ToString()).ConfigureAwait(false)).PeerIds);

    /// <summary>Starts waking all chains and nodes in the background.</summary>
    public void Begin()
    {
        _ = RetryAsync(nameof(INodeRegistryGrain), WakeNodesAsync);
        foreach (ulong chain in chains.ChainIds) _ = RetryAsync(nameof(IChainGrain), () => WakeChainAsync(chain));
    }

    /// <summary>Wakes one node. Failures are retried and logged.</summary>
    public Task WakeNodeAsync(string node) => RetryAsync(nameof(INodeGrain), () => grains.GetNode(node).Poke());

    /// <summary>Wakes the nodes concurrently, so that one on an unresponsive silo does not delay the others.</summary>
    private async Task WakeNodesAsync()
    {
        string[] nodes = await grains.GetNodeRegistry().List().ConfigureAwait(false);
        await Task.WhenAll(nodes.Select(WakeNodeAsync)).ConfigureAwait(false);
    }

    private async Task WakeChainAsync(ulong chain)
    {
        await JoinAsync(chain).ConfigureAwait(false);
        await grains.GetChain(chain).Poke().ConfigureAwait(false);
        await grains.GetHeads(chain).Poke().ConfigureAwait(false);
        await grains.GetSyncManager(chain).Poke().ConfigureAwait(false);
        await grains.GetStateSync(chain).Poke().ConfigureAwait(false);
        await grains.GetReceiptPrefetch(chain).Poke().ConfigureAwait(false);
    }

    private async Task RetryAsync(string grain, Func<Task> wake)
    {
        for (int attempt = 1; attempt <= AttemptsMax; attempt++)
        {
            try
            {
                await wake().ConfigureAwait(false);
                return;
            }
            catch (Exception e)
            {
                if (IsStopping) return;
                if (attempt is 1 or AttemptsMax) SharedLog.DeliveryFailed(log, grain, attempt, e);
            }

            await Task.Delay(RetryBackoff.After(attempt - 1), time).ConfigureAwait(false);
        }
    }
}
