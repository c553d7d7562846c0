using System.Net;
using Microsoft.Extensions.Logging;
using OpSync.Codec.Secp256k1;
using OpSync.Devp2p.Discovery;
using OpSync.Devp2p.Eth;
using OpSync.Devp2p.Records;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Multiaddrs;
using OpSync.Libp2p.Swarms;
using OpSync.Silo.Peers;

namespace OpSync.Silo.Serving;

/// <summary>A discoverable node that serves a chain from a file to execution clients.</summary>
public sealed class ChainFileNode : IAsyncDisposable
{
    private readonly Swarm _swarm;
    private readonly EthNode _node;
    private readonly NodeKey _key;
    private readonly DiscoveryService _discovery;

    private ChainFileNode(Swarm swarm, EthNode node, NodeKey key, DiscoveryService discovery)
    {
        _swarm = swarm;
        _node = node;
        _key = key;
        _discovery = discovery;
    }

    /// <summary>The enode URL for execution clients.</summary>
    public string Enode => EnodeUrl.From(_discovery.Record)!.ToString();

    /// <summary>The node's record.</summary>
    public string Record => _discovery.Record.ToString();

    /// <summary>Starts listening on the same TCP and UDP port.</summary>
    /// <exception cref="IOException">The address cannot be bound, or the identity is not a secp256k1 key.</exception>
    public static async Task<ChainFileNode> StartAsync(
        EthChain chain, ChainFile blocks, PeerIdentity identity, IReadOnlyList<Multiaddr> listen, TimeProvider time, ILogger log,
        CancellationToken cancellationToken)
    {
        NodeKey key = ExecutionNetwork.KeyOf(identity) ?? throw new IOException("Execution clients need a secp256k1 identity.");
        Swarm swarm = new(new SwarmOptions(), identity, log, time);
        EthNode node = new(new EthNodeOptions { ClientName = swarm.AgentVersion }, key, chain, blocks, null, log, time);
        swarm.SharedProtocol = new SharedPortProtocol(
            EthNode.IsRlpx,
            (connection, from) => DetachedWork.Run(() => node.AcceptAsync(connection, from).AsTask()));
        foreach (Multiaddr address in listen) await swarm.ListenAsync(address, cancellationToken).ConfigureAwait(false);
        IPAddress ip = swarm.ListenAddresses[0].IpAddress!;
        int port = swarm.ListenAddresses[0].TcpPort!.Value;
        node.Port = port;
        NodeRecordBuilder entries = new NodeRecordBuilder()
            .SetForkId(chain.Forks.At(blocks.Served.Last, blocks.Served.LastTimestamp));
        DiscoveryOptions options = new() { Listen = new IPEndPoint(listen[0].IpAddress!, port), Guess = ip, TcpPort = port };
        return new ChainFileNode(swarm, node, key, DiscoveryService.Start(key, entries, options, static _ => false, time, log));
    }

    /// <summary>Disconnects all peers and shuts down.</summary>
    public async ValueTask DisposeAsync()
    {
        await _discovery.DisposeAsync().ConfigureAwait(false);
        await _node.DisposeAsync().ConfigureAwait(false);
        await _swarm.DisposeAsync().ConfigureAwait(false);
        _key.Dispose();
    }
}
