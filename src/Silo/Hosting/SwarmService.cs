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

/// <summary>Starts the silo's one swarm once grains can be called, and wakes the ranges that a former process left.</summary>
/// <remarks>
/// At the stop, the silo still takes in the blocks that are on their way. Otherwise they would be fetched again.
/// <code>
/// 1. ask for no heights below those already asked for
/// 2. wait for the answers                                         ArrivalMax at most
/// 3. end all requests, and report to the grains how each ended    StopWait at most
/// 4. wait until the ranges have promoted what has come            SettleMax at most
/// 5. close the swarm; the grains stop after it
/// </code>
/// </remarks>
internal sealed class SwarmService(
    SiloSettings settings, SwarmHolder holder, AccessList access, BlocklistSync blocklistSync, PeerLinks links, PeerRequestSender sender,
    Verifier verifier, FetchReporter reports, IByteBudget budget,
    ServeProtocol serve, ChainRegistry chains, SwarmEventDispatcher events, BlockGossip gossip, ExecutionNetwork executionNetwork,
    PeerFinder finder, ChainWakeUpService wakeUp, IGrainFactory grains,
    TimeProvider time, ILogger<SwarmService> log) : IHostedService
{
    /// <summary>Banned peers whose grains are woken at the same time.</summary>
    private const int RestoredAtOnce = 64;

    /// <summary>Longest wait for one call at the start.</summary>
    private static readonly TimeSpan StartWait = TimeSpan.FromSeconds(10);

    /// <summary>Longest wait for answers at the stop, also for those of another peer if the first gave nothing.</summary>
    private static readonly TimeSpan DrainTimeout = TimeSpan.FromSeconds(3);

    /// <summary>The wait for answers is over when no request has been open for this long. It is longer than the half second for
    /// which a range rests a peer that could not be asked: that peer may be the only one to ask.</summary>
    private static readonly TimeSpan DrainQuietPeriod = TimeSpan.FromMilliseconds(700);

    /// <summary>Longest wait at the stop for the delivery of reports.</summary>
    private static readonly TimeSpan StopWait = TimeSpan.FromSeconds(2);

    /// <summary>Longest wait at the stop for linked blocks to reach the store writer.</summary>
    private static readonly TimeSpan SettleMax = TimeSpan.FromSeconds(1);

    /// <summary>Linked blocks have reached the store writer when the accounted bytes stay the same for this long. It is a little
    /// more than twice the pause after which a range looks again.</summary>
    private static readonly TimeSpan SettledAfter = TimeSpan.FromMilliseconds(150);

    /// <summary>Pause between two looks at the open requests and the accounted bytes.</summary>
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

    /// <summary>Learns whom the cluster keeps out, and makes this silo known to its chains. Then wakes the grains of peers that
    /// were banned when a former process ended: they keep the peers out, and dial them again when the ban is over. All this comes
    /// before anybody can connect.</summary>
    private async Task JoinAsync(CancellationToken cancellationToken)
    {
        await blocklistSync.TryRefreshAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            foreach (ulong chain in chains.ChainIds)
            {
                await wakeUp.JoinAsync(chain).WaitAsync(StartWait, time, cancellationToken).ConfigureAwait(false);
                ChainReport report = await grains.GetChain(chain).GetReport().WaitAsync(StartWait, time, cancellationToken).ConfigureAwait(false);
                foreach (string[] some in report.BannedPeerIds.Chunk(RestoredAtOnce))
                {
                    await Task.WhenAll(some.Select(id => grains.GetPeer(id).GetReport()))
                        .WaitAsync(StartWait, time, cancellationToken).ConfigureAwait(false);
                }
            }
        }
        catch (Exception e) when (TransientErrors.IsTransient(e))
        {
            // If a ban cannot be read now, the silo starts all the same. The ban is in force as soon as its peer is asked.
            Log.DeliveryFailed(log, nameof(IPeerGrain), 1, e);
        }
    }

    /// <summary>Takes in the blocks that are on their way, while the grains still listen. Then closes the swarm.</summary>
    public async Task StopAsync(CancellationToken cancellationToken)
    {
        await finder.DisposeAsync().ConfigureAwait(false);
        await gossip.DisposeAsync().ConfigureAwait(false);
        links.Close();
        await DrainRequestsAsync(cancellationToken).ConfigureAwait(false);
        links.Stop();

        // The requests end now. Tell the grains how each of them ended.
        await WithinAsync(FlushReportsAsync(), StopWait, cancellationToken).ConfigureAwait(false);
        await SettleAsync(cancellationToken).ConfigureAwait(false);
        await executionNetwork.DisposeAsync().ConfigureAwait(false);
        await blocklistSync.StopAsync().ConfigureAwait(false);
        if (holder.IsReady) await holder.Value.DisposeAsync().AsTask().WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Waits for the open requests, and for those that go to another peer because the first failed. Without their
    /// blocks, nothing below them can be linked.</summary>
    private async Task DrainRequestsAsync(CancellationToken cancellationToken)
    {
        long started = time.GetTimestamp(), changedAt = started;
        (int Open, long Used) last = (sender.Open, budget.Used);
        while (last != (0, 0) && (last.Open > 0 || time.GetElapsedTime(changedAt) < DrainQuietPeriod) && time.GetElapsedTime(started) < DrainTimeout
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

    /// <summary>Waits while ranges promote the blocks that have come. The accounted bytes show it: they are those in quarantine
    /// and with the store writer. Blocks that remain cannot be linked.</summary>
    private async Task SettleAsync(CancellationToken cancellationToken)
    {
        long started = time.GetTimestamp(), changedAt = started, used = budget.Used;
        while (used > 0 && time.GetElapsedTime(changedAt) < SettledAfter && time.GetElapsedTime(started) < SettleMax && !cancellationToken.IsCancellationRequested)
        {
            await Task.Delay(PollInterval, time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (budget.Used == used) continue;
            used = budget.Used;
            changedAt = time.GetTimestamp();
        }
    }

    private Task WithinAsync(Task work, TimeSpan max, CancellationToken cancellationToken) => Task.WhenAny(work, Task.Delay(max, time, cancellationToken));
}
