using System.Collections.Concurrent;
using System.Collections.Frozen;
using Microsoft.Extensions.Logging;
using OpSync.Codec.OpStack;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Peers;
using OpSync.Grains;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Protocols.Gossipsub;
using OpSync.Libp2p.Swarms;
using OpSync.Modules.Heads.Tip;
using OpSync.Silo.Chains;
using OpSync.Silo.Cluster;
using OpSync.Silo.Hosting;
using OpSync.Silo.Http;
using OpSync.Silo.Peers;
using OpSync.Sync.Fetching;
using OpSync.Sync.Storing;

namespace OpSync.Modules.Heads.Gossip;

/// <summary>Joins the block gossip of every chain that has a signer, and forwards received blocks to the head grains.</summary>
internal sealed class BlockGossip : IGossipHandler, ISwarmProtocol
{
    /// <summary>Heartbeat interval: the silo reports to its head grains at least this often, even without new blocks.</summary>
    private static readonly TimeSpan ReportInterval = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(1);

    /// <summary>Interval for polling peers for their latest block while none arrives by gossip.</summary>
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(30);

    private readonly SiloSettings _settings;
    private readonly SignerDirectory _signers;
    private readonly IGrainFactory _grains;
    private readonly SwarmEventDispatcher _events;
    private readonly SignedBlockFetcher _signed;
    private readonly ClusterPeerIds _silos;
    private readonly ClockSkewMonitor _clock;
    private readonly TimeProvider _time;
    private readonly ILogger<BlockGossip> _log;
    private readonly FrozenDictionary<ulong, ChainGossip> _chains;
    private readonly FrozenDictionary<string, ChainGossip> _byTopic;
    private readonly ConcurrentDictionary<PeerId, bool> _pendingPenalties = new();   // calls in flight
    private readonly CancellationTokenSource _stopping = new();
    private Gossipsub? _gossipsub;
    private bool _isDisposed;
    private Task _loops = Task.CompletedTask;

    public BlockGossip(
        SiloSettings settings, ChainRegistry chains, SignerDirectory signers, IGrainFactory grains, IByteBudget budget,
        IStoreQueue writer, TipBufferRegistry tips,
        SwarmEventDispatcher signal, SignedBlockFetcher signed, ClusterPeerIds silos,
        ClockSkewMonitor clock, LocalActivations activations, TimeProvider time, ILogger<BlockGossip> log)
    {
        _settings = settings;
        _signers = signers;
        _grains = grains;
        _events = signal;
        _signed = signed;
        _time = time;
        _log = log;
        _clock = clock;
        _silos = silos;
        _chains = chains.Chains.Where(static c => c.Options.Following.IsOn)
            .Select(c => new ChainGossip(c, signers, budget, writer, tips, Penalize, time, HostsHeadGrain(c)))
            .ToFrozenDictionary(static c => c.ChainId);
        _byTopic = _chains.Values.SelectMany(static c => c.Topics.Select(t => (t, c))).ToFrozenDictionary(
            static p => p.t, static p => p.c);

        // The check runs for each block before the clients have it, and creating a grain reference is slow.
        Func<bool> HostsHeadGrain(ServedChain chain)
        {
            IHeadGrain? heads = null;
            return () => activations.Find(heads ??= grains.GetHeads(chain.Spec.ChainId)) is not null;
        }
    }

    /// <summary>Starts gossip. Call this once the swarm exists and grains can be called.</summary>
    public void Begin(Swarm swarm)
    {
        if (_chains.Count == 0) return;
        _gossipsub = new Gossipsub(swarm, _settings.Gossip, this, _time, _log);
        _gossipsub.Start();
        _events.Add(_gossipsub);
        _loops = Task.WhenAll(_chains.Values.SelectMany<ChainGossip, Task>(
            c =>
            [
                Task.Run(() => RunWithRetryAsync(() => ReportLoopAsync(c, _gossipsub, swarm))),
                Task.Run(() => RunWithRetryAsync(() => PollLoopAsync(c)))
            ]));
    }

    /// <summary>True if a recent block of the chain was signed by an address other than its known signers.</summary>
    public bool HasUnknownSigner(ulong chainId) => _chains.GetValueOrDefault(chainId) is { HasUnknownSigner: true };

    public GossipId IdOf(string topic, ReadOnlySpan<byte> data) =>
        _byTopic.TryGetValue(topic, out ChainGossip? chain) ? chain.IdOf(topic, data) : default;

    public async ValueTask<GossipVerdict> ValidateAsync(GossipMessage message, CancellationToken cancellationToken)
    {
        if (!_byTopic.TryGetValue(message.Topic, out ChainGossip? chain)) return GossipVerdict.Ignore;
        GossipRule rule = await chain.ValidateAsync(message).ConfigureAwait(false);
        SiloGossipMetrics.Validated(rule);
        if (rule == GossipRule.None) return GossipVerdict.Accept;
        Log.GossipRejected(_log, message.From.ToString(), chain.ChainId, rule);
        return rule.IsRejected() ? GossipVerdict.Reject : GossipVerdict.Ignore;
    }

    public void Misbehaved(PeerId peer, GossipFault fault)
    {
        // kona-node relays the signature and key that anyone has added to a message. As in op-node, it is only rejected.
        if (fault != GossipFault.SignedMessage) Penalize(peer, 0);
    }

    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _isDisposed, true)) return;   // called at shutdown and again by the host
        await _stopping.CancelAsync().ConfigureAwait(false);
        if (_gossipsub is { } gossipsub)
        {
            _events.Remove(gossipsub);
            await gossipsub.DisposeAsync().ConfigureAwait(false);
        }

        await _loops.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _stopping.Dispose();
    }

    private Task RunWithRetryAsync(Func<Task> work) => Loop.RunPeriodicAsync(
        RetryAfter, _time, _ => work(), e => SharedLog.Failed(_log, nameof(BlockGossip), e), _stopping.Token);

    /// <summary>
    /// Reports received blocks to the head grain, which returns the valid signers. Unsubscribes from the topics while there is no
    /// signer, not even a suspended one, because no block could be validated.
    /// </summary>
    private async Task ReportLoopAsync(ChainGossip chain, Gossipsub gossipsub, Swarm swarm)
    {
        IHeadGrain heads = _grains.GetHeads(chain.ChainId);
        bool isSubscribed = false;
        while (true)
        {
            GossipedBlocks received = chain.DrainReceived(
                isSubscribed ? CountMesh(chain, gossipsub) : 0,
                _settings.Cluster?.SiloName ?? _settings.Identity.Id.ToString());
            received = received with { ClockAhead = received.ClockAhead ?? _clock.Ahead };
            received = received with { Peers = CountPeers(chain, gossipsub, swarm) };
            bool hasFailed = false;
            try
            {
                // The grain may be on a silo that has just died. Do not wait for it at shutdown.
                SignerSet signers = await heads.ReportGossip(received).WaitAsync(_stopping.Token).ConfigureAwait(false);
                _signers.Set(chain.ChainId, signers);
                chain.SetExclusions(signers);
                chain.ConfirmStored(signers.Stored);
                bool isSigned = _signers.Get(chain.ChainId).Current is not null || signers.BuiltIn is not null;
                foreach (string topic in isSigned == isSubscribed ? [] : chain.Topics)
                {
                    if (isSigned) gossipsub.Subscribe(topic);
                    else gossipsub.Unsubscribe(topic);
                }

                isSubscribed = isSigned;
            }
            catch (Exception e) when (!_stopping.IsCancellationRequested)
            {
                SharedLog.DeliveryFailed(_log, nameof(IHeadGrain), 1, e);
                chain.Requeue(received);
                chain.ConfirmStored(null);
                hasFailed = true;
            }

            Task wait = hasFailed
                ? Task.Delay(RetryAfter, _time, _stopping.Token)
                : chain.BlockReceived.WaitAsync(ReportInterval, _time, _stopping.Token);
            await wait.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Polls peers for their latest block while none arrives by gossip.</summary>
    private async Task PollLoopAsync(ChainGossip chain)
    {
        for (TimeSpan delay = ReportInterval; ; delay = PollInterval)
        {
            Task signal = chain.BlockReceived;
            await Task.Delay(delay, _time, _stopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (_stopping.IsCancellationRequested) return;
            if (signal.IsCompleted) continue;
            try
            {
                if (_signers.Get(chain.ChainId).Current is not null
                    && await _signed.FindLatestAsync(chain.Served, _stopping.Token).ConfigureAwait(false) is { } found)
                {
                    await chain.ImportAsync(found, _time.GetTimestamp()).ConfigureAwait(false);
                }
            }
            catch (Exception e) when (e is IOException or OperationCanceledException)
            {
                // The store is unavailable, which is logged elsewhere, or the process is stopping.
            }
        }
    }

    private GossipPeerCounts CountPeers(ChainGossip chain, Gossipsub gossipsub, Swarm swarm)
    {
        bool hasStaticPeer = chain.Served.Options.PeerAddresses.Any(static a => a.StartsWith('/'));
        return new GossipPeerCounts(
            IsConfigured: hasStaticPeer || _settings.Network.Networks.Count > 0,
            CountOthers(swarm.Connections.Select(static c => c.Peer).Distinct()),
            [.. BlockTopic.Versions.Select(v => CountOthers(gossipsub.StatusOf(BlockTopic.Name(chain.ChainId, v)).Subscribers))]);

        int CountOthers(IEnumerable<PeerId> peers) => peers.Count(p => !_silos.Contains(new PeerKey(p.ToString())));
    }

    private static int CountMesh(ChainGossip chain, Gossipsub gossipsub) =>
        chain.Topics.SelectMany(t => gossipsub.StatusOf(t).Mesh).Distinct().Count();

    /// <summary>
    /// Reports proven misbehavior. At most one call per peer is in flight, because repeated reports add no information.
    /// </summary>
    private void Penalize(PeerId peer, ulong chainId)
    {
        // Another silo may learn of a new signer or hardfork first, and must not be banned for relaying its blocks.
        if (_silos.Contains(new PeerKey(peer.ToString()))) return;
        if (_pendingPenalties.TryAdd(peer, true)) _ = PenalizeAsync(peer, chainId);
    }

    private async Task PenalizeAsync(PeerId peer, ulong chainId)
    {
        try
        {
            await _grains.GetPeer(peer.ToString()).ReportMisbehavior(chainId).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            SharedLog.DeliveryFailed(_log, nameof(IPeerGrain), 1, e);
        }
        finally
        {
            _pendingPenalties.TryRemove(peer, out _);
        }
    }
}
