using Microsoft.Extensions.Logging;
using OpSync.Contracts;
using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;
using OpSync.Grains;
using OpSync.Silo.Chains;
using OpSync.Silo.Peers;

namespace OpSync.Silo.Hosting;

/// <summary>Registers a starting silo with its chains, and restores the bans and the work of the previous process.</summary>
internal sealed class SiloRegistration(
    BlocklistSync blocklistSync, ChainRegistry chains, ChainWakeUpService wakeUp, IGrainFactory grains, TimeProvider time,
    ILogger<SiloRegistration> log)
{
    /// <summary>Number of banned peers whose grains are activated concurrently.</summary>
    private const int RestoredAtOnce = 64;

    /// <summary>Timeout for one grain call at startup.</summary>
    private static readonly TimeSpan StartWait = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Loads the cluster blocklist and registers this silo with its chains. Then activates the grains of peers that were banned
    /// when the previous process ended; they enforce the bans and redial when the bans expire. Runs before connections are
    /// accepted.
    /// </summary>
    public async Task JoinAsync(CancellationToken cancellationToken)
    {
        await blocklistSync.TryRefreshAsync(cancellationToken).ConfigureAwait(false);
        await Task.WhenAll(chains.ChainIds.Select(chain => JoinChainAsync(chain, cancellationToken))).ConfigureAwait(false);
    }

    /// <summary>Wakes the nodes and the unfinished ranges in the background. Runs once the swarm is listening.</summary>
    public void ResumeWork() => wakeUp.Begin();

    private async Task JoinChainAsync(ulong chain, CancellationToken cancellationToken)
    {
        try
        {
            await wakeUp.JoinAsync(chain).WaitAsync(StartWait, time, cancellationToken).ConfigureAwait(false);
            ChainReport report = await grains.GetChain(chain).GetReport()
                .WaitAsync(StartWait, time, cancellationToken).ConfigureAwait(false);
            foreach (string[] some in report.BannedPeerIds.Chunk(RestoredAtOnce))
            {
                await Task.WhenAll(some.Select(id => grains.GetPeer(id).GetReport()))
                    .WaitAsync(StartWait, time, cancellationToken).ConfigureAwait(false);
            }
        }
        catch (Exception e) when (TransientErrors.IsTransient(e))
        {
            // Start even if a ban cannot be read. It takes effect when its peer is next used.
            SharedLog.DeliveryFailed(log, nameof(IPeerGrain), 1, e);
        }
    }
}
