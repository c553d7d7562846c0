using System.Net;
using Microsoft.Extensions.Logging;
using OpSync.Codec.Secp256k1;
using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;
using OpSync.Devp2p.Discovery;
using OpSync.Devp2p.Eth;
using OpSync.Devp2p.Records;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Multiaddrs;
using OpSync.Libp2p.Swarms;
using OpSync.Silo.Chains;
using OpSync.Silo.Hosting;

namespace OpSync.Silo.Peers;

/// <summary>Discovers peers and advertises this silo.</summary>
/// <remarks>
/// <code>
/// record ──► on one of our chains, and peers are needed? ──► dialed ──► connected: its PeerGrain persists it across restarts
///                opstack  consensus clients, by libp2p
///                eth      execution clients, by devp2p
/// </code>
/// A peer that has been disconnected for a day is removed.
/// </remarks>
internal sealed class PeerFinder(
    SiloSettings settings, ChainRegistry chains, ExecutionNetwork executionNetwork, IGrainFactory grains, TimeProvider time,
    ILogger<PeerFinder> log) : IAsyncDisposable
{
    /// <summary>Target number of discovered peers per chain and kind. op-node discovers until it has 20 in total.</summary>
    internal const int WantedMax = 16;

    private const int DialsMax = 4;

    private static readonly TimeSpan RefreshInterval = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan LostAfter = TimeSpan.FromDays(1);
    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(1);

    /// <summary>Maximum wait at shutdown for a grain call, which may target a silo that has just died.</summary>
    private static readonly TimeSpan ShutdownTimeout = TimeSpan.FromSeconds(1);

    private readonly CancellationTokenSource _stopping = new();
    private readonly Dictionary<string, long> _lostSince = [];
    private readonly Dictionary<(ulong ChainId, bool IsExecution), int> _kept = [];
    private readonly Lock _lock = new();
    private readonly List<(DiscoveryNetwork Network, DiscoveryService Service)> _discoveries = [];
    private Task _work = Task.CompletedTask;

    /// <summary>This silo's record in the main discovery network; null if discovery is off.</summary>
    public NodeRecord? Record => _discoveries.FirstOrDefault().Service?.Record;

    /// <summary>Starts discovery. Call this once the swarm is listening and grains can be called.</summary>
    /// <exception cref="IOException">A UDP port is in use.</exception>
    public void Begin(Swarm swarm)
    {
        if (executionNetwork.Key is not { } key)
        {
            if (settings.Network.Networks.Count > 0 || settings.Network.ServesClients) Log.NoNodeKey(log);
            return;
        }

        foreach (DiscoveryNetwork network in settings.Network.Networks)
            _discoveries.Add((network, Start(network, key, settings.Listen.Count > 0 ? swarm.ListenAddresses : [])));
        _work = Task.WhenAll(
            [
                Task.Run(() => RunPeriodicallyAsync(RefreshInterval, _ => RefreshAsync())),
                .. _discoveries.Select(d => Task.Run(() => RunPeriodicallyAsync(RetryAfter, _ => DialAsync(swarm, d.Service)))),
            ]);
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        foreach ((_, DiscoveryService service) in _discoveries) await service.DisposeAsync().ConfigureAwait(false);
        await _work.WaitAsync(ShutdownTimeout, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private Task RunPeriodicallyAsync(TimeSpan interval, Func<CancellationToken, Task> work) =>
        Loop.RunPeriodicAsync(interval, time, work, e => Log.Failed(log, nameof(PeerFinder), e), _stopping.Token);

    private DiscoveryService Start(DiscoveryNetwork network, NodeKey key, IReadOnlyList<Multiaddr> listening)
    {
        Multiaddr? first = listening.Count > 0 ? listening[0] : null;
        int? tcp = first?.TcpPort;
        DiscoveryOptions options = new()
        {
            ProtocolId = network.IsOfBase ? DiscoveryOptions.BaseProtocolId : DiscoveryOptions.DefaultProtocolId,
            Listen = new IPEndPoint(tcp is null ? IPAddress.Any : settings.Listen[0].IpAddress!, network.PortBeside(tcp)),
            TcpPort = tcp,
            Advertise = tcp is null ? null : settings.Network.Advertise,
            Guess = first?.IpAddress,
            Bootnodes = network.Bootnodes,
        };
        NodeRecordBuilder entries = new();
        if (!network.IsOfBase) entries.SetOpStack(settings.Chains[0].Spec.ChainId);
        Describe(entries, network);
        try
        {
            return DiscoveryService.Start(key, entries, options, IsWanted, time, log);
        }
        catch (System.Net.Sockets.SocketException) when (network is { IsOfBase: true, Port: null } && options.Listen.Port > 0)
        {
            // This port was not configured explicitly, so any free port will do.
            options = options with { Listen = new IPEndPoint(options.Listen.Address, 0) };
            return DiscoveryService.Start(key, entries, options, IsWanted, time, log);
        }
        catch (System.Net.Sockets.SocketException e)
        {
            string advice = network.IsOfBase
                ? "set eth.basePort (--eth-base-port) to another one"
                : "set p2p.listen (--p2p-listen) to another port";
            throw new IOException(
                $"Discovery cannot listen on UDP port {options.Listen.Port}: {e.Message}. "
                    + $"Free it, {advice}, or p2p.discovery (--p2p-discovery) to false.", e);
        }
    }

    /// <summary>Returns a node's chain and client kind, or null if it is not on one of our chains.</summary>
    private (ulong ChainId, bool IsExecution)? ChainOf(NodeRecord record)
    {
        if (record.Has("eth2") || TcpOf(record) is null) return null;
        if (record.OpStackChainId is { } chainId && chains.ChainIds.Contains(chainId)) return (chainId, false);
        if (record.ForkId is not { } forkId) return null;
        return executionNetwork.Members.FirstOrDefault(m => m.Fits(forkId)) is { } member
            ? (member.Chain.Spec.ChainId, true) : null;
    }

    private bool IsWanted(NodeRecord record) => ChainOf(record) is { } chain && HasFreeSlot(chain);

    private bool HasFreeSlot((ulong ChainId, bool IsExecution) chain)
    {
        lock (_lock) return _kept.GetValueOrDefault(chain) < WantedMax;
    }

    private static IPEndPoint? TcpOf(NodeRecord record) =>
        record.GetTcp() ?? record.GetTcp(System.Net.Sockets.AddressFamily.InterNetworkV6);

    /// <summary>Advertises the fork ID of the network's first chain, so that execution clients can discover this silo.</summary>
    private void Describe(NodeRecordBuilder record, DiscoveryNetwork network)
    {
        if (settings.Network is { ServesClients: true, ClientListen: null }
            && executionNetwork.Members.FirstOrDefault(m => m.Chain.Spec.IsBaseChain == network.IsOfBase) is { } member)
        {
            record.SetForkId(member.ForkId);
        }
    }

    private Task DialAsync(Swarm swarm, DiscoveryService discovery) => Parallel.ForEachAsync(
        discovery.Found.ReadAllAsync(_stopping.Token),
        new ParallelOptions { MaxDegreeOfParallelism = DialsMax, CancellationToken = _stopping.Token },
        async (record, cancellationToken) =>
        {
            if (ChainOf(record) is not { } chain || !HasFreeSlot(chain)) return;
            try
            {
                (string Id, string Address)? peer = chain.IsExecution
                    ? await DialClientAsync(chain.ChainId, record, cancellationToken).ConfigureAwait(false)
                    : await DialNodeAsync(swarm, record, cancellationToken).ConfigureAwait(false);
                if (peer is not { } found) return;
                await grains.GetPeer(found.Id).Configure(
                    new PeerSetup(chain.ChainId, [found.Address], Configured: false, Found: true))
                    .ConfigureAwait(false);
                lock (_lock) _kept[chain] = _kept.GetValueOrDefault(chain) + 1;
                Log.PeerFound(log, found.Id, chain.ChainId);
            }
            catch (Exception e) when (e is not OperationCanceledException)
            {
                Log.DeliveryFailed(log, nameof(IPeerGrain), 1, e);   // discovery will find it again
            }
        });

    private static async ValueTask<(string, string)?> DialNodeAsync(
        Swarm swarm, NodeRecord record, CancellationToken cancellationToken)
    {
        PeerId id = PeerIdOf(record.PublicKey);
        Multiaddr address = Multiaddr.FromEndPoint(TcpOf(record)!).WithPeerId(id);
        DialResult result = await swarm.DialAsync(id, [address], cancellationToken).ConfigureAwait(false);
        return result.IsConnected ? (id.ToString(), address.ToString()) : null;
    }

    private async ValueTask<(string, string)?> DialClientAsync(
        ulong chainId, NodeRecord record, CancellationToken cancellationToken)
    {
        // On public chains, clients drop peers that have no blocks. The first blocks arrive by gossip.
        if (executionNetwork.Find(chainId) is not { Blocks.HasBlocks: true } member) return null;
        if (member.Node.FindDialRecord(record.Id) is { } dialRecord && dialRecord.DialAfter > executionNetwork.Time.GetUtcNow())
            return null;
        ConnectResult? result = await executionNetwork.DialAsync(
            member, record.PublicKey, [TcpOf(record)!], cancellationToken).ConfigureAwait(false);
        return result?.Peer is null ? null : (ExecutionKey.Of(record.Id).Value, EnodeUrl.From(record)!.ToString());
    }

    private static PeerId PeerIdOf(NodePublicKey key)
    {
        byte[] compressed = new byte[NodePublicKey.CompressedSize];
        key.WriteCompressed(compressed);
        return PeerId.FromPublicKey(Libp2p.Identity.PublicKey.Create(KeyType.Secp256k1, compressed));
    }

    /// <summary>Updates the local records and removes discovered peers that are gone.</summary>
    private async Task RefreshAsync()
    {
        foreach ((DiscoveryNetwork network, DiscoveryService service) in _discoveries)
            service.ChangeRecord(r => Describe(r, network));
        await CountAsync().ConfigureAwait(false);
    }

    private async Task CountAsync()
    {
        Dictionary<(ulong, bool), int> kept = [];
        foreach (ulong chainId in chains.ChainIds)
        {
            ChainReport chain = await grains.GetChain(chainId).GetReport().ConfigureAwait(false);
            foreach (string id in chain.PeerIds)
            {
                PeerReport peer = await grains.GetPeer(id).GetReport().ConfigureAwait(false);
                if (!peer.Found) continue;
                if (peer.Connected)
                {
                    _lostSince.Remove(id);
                }
                else if (!_lostSince.TryAdd(id, time.GetTimestamp()) && time.GetElapsedTime(_lostSince[id]) >= LostAfter)
                {
                    _lostSince.Remove(id);
                    await grains.GetPeer(id).Forget().ConfigureAwait(false);
                    await grains.GetChain(chainId).ForgetPeer(id).ConfigureAwait(false);
                    continue;
                }

                // A disconnected peer frees its slot, but is still redialed.
                (ulong, bool) kind = (chainId, ExecutionKey.Is(id));
                if (peer.Connected) kept[kind] = kept.GetValueOrDefault(kind) + 1;
            }
        }

        lock (_lock)
        {
            _kept.Clear();
            foreach ((var chain, int count) in kept) _kept[chain] = count;
        }
    }
}
