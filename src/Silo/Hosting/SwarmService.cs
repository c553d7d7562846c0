using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;
using OpSync.Grains.Documents;
using OpSync.Libp2p.Multiaddrs;
using OpSync.Libp2p.Swarms;
using OpSync.Silo.Chains;
using OpSync.Silo.Fetching;
using OpSync.Silo.Heads;
using OpSync.Silo.Peers;
using OpSync.Silo.Serving;
using OpSync.Sync.Fetching;

namespace OpSync.Silo.Hosting;

/// <summary>Starts the silo's swarm once grains can be called, and resumes the ranges left by a previous process.</summary>
/// <remarks>
/// At shutdown, the silo drains in-flight blocks so that they need not be fetched again.
/// <code>
/// 1. stop requesting heights below those already requested
/// 2. wait for the responses
/// 3. cancel all requests and report their outcomes to the grains
/// 4. wait until the ranges have promoted the received blocks
/// 5. close the swarm; the grains stop afterward
/// </code>
/// Steps 2 to 4 each have a timeout.
/// </remarks>
internal sealed class SwarmService(
    SiloSettings settings, SwarmHolder holder, AccessList access,
    BlocklistSync blocklistSync, PeerLinks links, PeerRequestSender sender,
    Verifier verifier, FetchReporter reports, IByteBudget budget,
    ServeProtocol serve, ChainRegistry chains, SwarmEventDispatcher events, BlockGossip gossip, ExecutionNetwork executionNetwork,
    PeerFinder finder, ChainWakeUpService wakeUp, IGrainFactory grains,
    TimeProvider time, ILogger<SwarmService> log) : IHostedService
{
    /// <summary>Number of banned peers whose grains are activated concurrently.</summary>
    private const int RestoredAtOnce = 64;

    /// <summary>Timeout for one grain call at startup.</summary>
    private static readonly TimeSpan StartWait = TimeSpan.FromSeconds(10);

    /// <summary>Maximum wait for responses at shutdown, including retries with another peer.</summary>
    private static readonly TimeSpan DrainTimeout = TimeSpan.FromSeconds(3);

    /// <summary>
    /// Draining ends when no request has been in flight for this long. This exceeds the 0.5 s cooldown that a range gives an
    /// unavailable peer, which may be its only peer.
    /// </summary>
    private static readonly TimeSpan DrainQuietPeriod = TimeSpan.FromMilliseconds(700);

    /// <summary>Maximum wait at shutdown for reports to be delivered.</summary>
    private static readonly TimeSpan StopWait = TimeSpan.FromSeconds(2);

    /// <summary>Maximum wait at shutdown for linked blocks to reach the store writer.</summary>
    private static readonly TimeSpan SettleMax = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Linked blocks are assumed to have reached the store writer once budget usage is unchanged for this long. This is slightly
    /// more than twice a range's reconcile delay.
    /// </summary>
    private static readonly TimeSpan SettledAfter = TimeSpan.FromMilliseconds(150);

    /// <summary>Interval for polling the in-flight requests and the budget usage.</summary>
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(10);

    public async Task StartAsync(CancellationToken cancellationToken)
    {
        await JoinAsync(cancellationToken).ConfigureAwait(false);
        events.Add(links);
        Swarm swarm = new(new SwarmOptions(), settings.Identity, log, time, events, access);
        serve.Register(swarm);
        gossip.Begin(swarm);
        if (settings.Network.ServesClients) executionNetwork.Open(swarm);
        Multiaddr? own = settings.Network.ClientListen;
        foreach (Multiaddr address in settings.Listen)
            await swarm.ListenAsync(address, isPortShared: own is null, cancellationToken).ConfigureAwait(false);
        if (own is not null) await swarm.ListenAsync(own, cancellationToken).ConfigureAwait(false);
        else executionNetwork.AdvertisePort(swarm.SharedProtocolAddress?.Port ?? 0);
        holder.Set(swarm);
        blocklistSync.Begin();
        wakeUp.Begin();
        finder.Begin(swarm);
    }

    /// <summary>
    /// Loads the cluster blocklist and registers this silo with its chains. Then activates the grains of peers that were banned
    /// when the previous process ended; they enforce the bans and redial when the bans expire. Runs before connections are
    /// accepted.
    /// </summary>
    private async Task JoinAsync(CancellationToken cancellationToken)
    {
        await blocklistSync.TryRefreshAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            foreach (ulong chain in chains.ChainIds)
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
        }
        catch (Exception e) when (TransientErrors.IsTransient(e))
        {
            // Start even if a ban cannot be read. It takes effect when its peer is next used.
            Log.DeliveryFailed(log, nameof(IPeerGrain), 1, e);
        }
    }

    /// <summary>Drains in-flight blocks while the grains are still running, then closes the swarm.</summary>
    public async Task StopAsync(CancellationToken cancellationToken)
    {
        await finder.DisposeAsync().ConfigureAwait(false);
        await gossip.DisposeAsync().ConfigureAwait(false);
        links.Close();
        await DrainRequestsAsync(cancellationToken).ConfigureAwait(false);
        links.Stop();

        // Report the outcomes of the canceled requests to the grains.
        await WithinAsync(FlushReportsAsync(), StopWait, cancellationToken).ConfigureAwait(false);
        await SettleAsync(cancellationToken).ConfigureAwait(false);
        await executionNetwork.DisposeAsync().ConfigureAwait(false);
        await blocklistSync.StopAsync().ConfigureAwait(false);
        if (holder.IsReady)
        {
            await holder.Value.DisposeAsync().AsTask().WaitAsync(cancellationToken)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>
    /// Waits for in-flight requests, including retries with another peer. Blocks below a missing one cannot be linked.
    /// </summary>
    private async Task DrainRequestsAsync(CancellationToken cancellationToken)
    {
        long started = time.GetTimestamp();
        long changedAt = started;
        (int Open, long Used) last = (sender.Open, budget.Used);
        while (last != (0, 0) && (last.Open > 0 || time.GetElapsedTime(changedAt) < DrainQuietPeriod)
            && time.GetElapsedTime(started) < DrainTimeout
            && !cancellationToken.IsCancellationRequested)
        {
            await Task.Delay(PollInterval, time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if ((sender.Open, budget.Used) is var now && now == last) continue;
            last = now;
            changedAt = time.GetTimestamp();
        }
    }

    private async Task FlushReportsAsync()
    {
        await sender.StopAsync().ConfigureAwait(false);
        await verifier.DrainAsync().ConfigureAwait(false);
        await reports.DrainAsync().ConfigureAwait(false);
    }

    /// <summary>
    /// Waits while ranges promote received blocks. Progress shows in the budget usage, which covers blocks in quarantine and in
    /// the store writer. Any blocks that remain cannot be linked.
    /// </summary>
    private async Task SettleAsync(CancellationToken cancellationToken)
    {
        long started = time.GetTimestamp();
        long changedAt = started;
        long used = budget.Used;
        while (used > 0 && time.GetElapsedTime(changedAt) < SettledAfter
            && time.GetElapsedTime(started) < SettleMax && !cancellationToken.IsCancellationRequested)
        {
            await Task.Delay(PollInterval, time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (budget.Used == used) continue;
            used = budget.Used;
            changedAt = time.GetTimestamp();
        }
    }

    private Task WithinAsync(Task work, TimeSpan max, CancellationToken cancellationToken) =>
        Task.WhenAny(work, Task.Delay(max, time, cancellationToken));
}
