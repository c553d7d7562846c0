using OpSync.Codec.Secp256k1;
using OpSync.Contracts.Peers;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Swarms;
using OpSync.Silo.Hosting;

namespace OpSync.Silo.Peers;

/// <summary>This silo as other peers see it.</summary>
internal sealed class LocalPeerInfo(SiloSettings settings, SwarmHolder swarm)
{
    private readonly string _nodeId = NodeIdOf(settings.Identity.PublicKey);
    private SiloPresence? _listening;

    /// <inheritdoc cref="SiloPresence.DiscoveryTable"/>
    public string[]? DiscoveryTable { get; set; }

    /// <summary>
    /// Returns this silo's peer information for the cluster to publish. The addresses are those of its network interfaces when
    /// the swarm started listening.
    /// </summary>
    public SiloPresence Present()
    {
        if (!swarm.IsReady) return Describe(null);
        _listening ??= Describe(swarm.Value);
        return _listening with { DiscoveryTable = DiscoveryTable };
    }

    private SiloPresence Describe(Swarm? listening) => new(
        settings.Cluster?.SiloName ?? "",
        settings.Identity.Id.ToString(),
        _nodeId,
        listening?.AgentVersion ?? "",
        Swarm.ProtocolVersion,
        listening is null ? [] : [.. listening.ListenAddresses.Select(a => a.ToString())],
        listening is null ? [] : [.. listening.Protocols.Order(StringComparer.Ordinal)]);

    /// <summary>Keccak-256 of the key's point (go-ethereum, <c>enode.PubkeyToIDV4</c>).</summary>
    private static string NodeIdOf(PublicKey key) =>
        key.Type == KeyType.Secp256k1 && NodePublicKey.TryRead(key.Data.Span, out NodePublicKey? node)
            ? Convert.ToHexStringLower(node.Id.Bytes)
            : "";
}
