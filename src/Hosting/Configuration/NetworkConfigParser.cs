using System.Globalization;
using System.Net;
using OpSync.Devp2p.Discovery;
using OpSync.Libp2p.Multiaddrs;
using OpSync.Silo.Peers;

namespace OpSync.Hosting.Configuration;

/// <summary>Parses the settings for peer discovery and for serving blocks to execution clients.</summary>
internal sealed class NetworkConfigParser(SettingValues values)
{
    /// <param name="chains">The chains. Discovery is enabled by default if any of them is a known network.</param>
    public NetworkSettings Parse(IReadOnlyList<ChainConfig> chains, IReadOnlyList<Multiaddr> listen)
    {
        List<Bootnode> bootnodes = values.Get(Settings.P2pBootnodes, static t => Bootnode.TryParse(t, out Bootnode? node)
            ? node : throw new UsageException($"'{t}' is neither enr:... with an address nor enode://KEY@HOST:PORT."));

        // A node that listens only on loopback can neither be discovered nor discover remote peers.
        bool isOpen = listen.Any(static a => !IPAddress.IsLoopback(a.IpAddress!));
        bool isKnown = isOpen && chains.Any(static c => c.Rollup is null);
        bool isOn = values.Get(Settings.P2pDiscovery) ?? (isKnown || bootnodes.Count > 0);
        List<DiscoveryNetwork> networks = [];
        int? basePort = values.Get(Settings.EthBasePort);
        if (isOn) networks.Add(new(IsOfBase: false, bootnodes.Count > 0 ? bootnodes : KnownBootnodes.All));
        if (isOn && chains.Any(static c => c.Spec.IsBaseChain))
            networks.Add(new(IsOfBase: true, bootnodes.Count > 0 ? bootnodes : KnownBootnodes.OfBase, basePort));
        Multiaddr? own = ClientListen(listen, out bool servesClients);
        return new NetworkSettings
        {
            Networks = networks,
            Advertise = values.Get(Settings.P2pAdvertise, ValueParser.OwnAddress),
            ServesClients = servesClients,
            ClientListen = own,
        };
    }

    private Multiaddr? ClientListen(IReadOnlyList<Multiaddr> listen, out bool servesClients)
    {
        string? text = values.Get(Settings.EthListen);
        servesClients = text is not null ? text != "none" : listen.Count > 0;
        if (text is null or "none") return null;

        // A port without an address uses the libp2p listen address.
        IPAddress address = listen is [{ IpAddress: { } first }, ..] ? first : IPAddress.Any;
        IPEndPoint? own;
        if (ushort.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out ushort number))
        {
            own = new IPEndPoint(address, number);
        }
        else if (!SettingValues.TryEndPoint(text, out own))
        {
            values.AddError(
                Settings.EthListen, $"'{text}' is not a port, an address with a port such as 10.0.0.5:30303, or none.");
            return null;
        }

        bool isShared = own.Port > 0 && listen.Any(a => a.TcpPort == own.Port);   // the default, set explicitly
        return isShared ? null : Multiaddr.FromEndPoint(own);
    }
}
