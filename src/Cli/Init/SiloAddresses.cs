using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text.RegularExpressions;
using OpSync.Gateway.Json;
using OpSync.Libp2p.Multiaddrs;

namespace OpSync.Cli.Init;

/// <summary>Selects the addresses of a silo that stay valid, because a static peer that disappears opens an incident.</summary>
internal static partial class SiloAddresses
{
    /// <summary>Maximum number of addresses that are tried for one silo.</summary>
    private const int CountMax = 4;

    /// <summary>Returns the multiaddrs to try, in order.</summary>
    /// <param name="gateway">The URL by which this machine reaches the silo's gateway.</param>
    public static IReadOnlyList<string> ListStable(SiloPeerJson silo, Uri gateway)
    {
        Multiaddr[] reported = [.. silo.Addresses.Select(Parse).OfType<Multiaddr>()];
        Multiaddr[] remote = Array.FindAll(reported, static a => !IPAddress.IsLoopback(a.IpAddress!));
        if (ChartPodName().Match(silo.Name) is { Success: true } pod)
            return remote is [var first, ..] ? ListDnsNames(first, $"{silo.Name}.{pod.Groups[1].Value}", gateway) : [];

        // A loopback address leads to the silo only on its own machine.
        Multiaddr[] usable = remote is [] && gateway.IsLoopback ? reported : remote;
        return [.. usable.Take(CountMax).Select(static a => a.ToString())];
    }

    /// <summary>
    /// A pod's IP address changes with each restart. Its name in the chart's headless Service does not, and has the same
    /// namespace and domain as the gateways' Service.
    /// </summary>
    private static string[] ListDnsNames(Multiaddr address, string podAndService, Uri gateway)
    {
        if (gateway.HostNameType != UriHostNameType.Dns || gateway.IsLoopback) return [];
        int dot = gateway.IdnHost.IndexOf('.', StringComparison.Ordinal);
        string host = podAndService + (dot < 0 ? "" : gateway.IdnHost[dot..]);
        string protocol = address.IpAddress!.AddressFamily == AddressFamily.InterNetworkV6 ? "dns6" : "dns4";
        return [string.Create(CultureInfo.InvariantCulture, $"/{protocol}/{host}/tcp/{address.TcpPort}/p2p/{address.PeerId}")];
    }

    private static Multiaddr? Parse(string text) => Multiaddr.TryParse(text, out Multiaddr? address)
        && address is { IpAddress: not null, TcpPort: not null, PeerId: not null } ? address : null;

    /// <summary>Matches the name of a silo of the Helm chart, and captures the name of its Service.</summary>
    [GeneratedRegex(@"^([a-z0-9-]{1,52}-silo)-[0-9]{1,5}\z")]
    private static partial Regex ChartPodName();
}
