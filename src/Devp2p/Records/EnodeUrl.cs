using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using OpSync.Codec.Secp256k1;

namespace OpSync.Devp2p.Records;

/// <summary>
/// The legacy node address format: <c>enode://KEY@HOST:TCP?discport=UDP</c>, where KEY is x and y in 128 hex digits. It is
/// unsigned and does not identify the chain.
/// </summary>
/// <param name="Host">An IP address without brackets, or a host name.</param>
/// <param name="TcpPort">The devp2p port; 0 for a discovery-only node.</param>
/// <param name="UdpPort">The discovery port. Defaults to the TCP port; 0 for none.</param>
public sealed record EnodeUrl(NodePublicKey PublicKey, string Host, int TcpPort, int UdpPort)
{
    private const string Scheme = "enode://";
    private const string PortKey = "?discport=";

    /// <summary>Longest text that is read, in characters: the key, a name and two ports.</summary>
    private const int LengthMax = 512;

    /// <summary>The URL of a node with a record, for clients that take nothing else; null where it has no address.</summary>
    public static EnodeUrl? From(NodeRecord record)
    {
        IPEndPoint? tcp = record.GetTcp() ?? record.GetTcp(AddressFamily.InterNetworkV6);
        IPEndPoint? udp = record.GetUdp() ?? record.GetUdp(AddressFamily.InterNetworkV6);
        IPAddress? address = (tcp ?? udp)?.Address;
        if (address is null) return null;
        return new EnodeUrl(record.PublicKey, address.ToString(), tcp?.Port ?? 0, udp?.Port ?? tcp!.Port);
    }

    public static bool TryParse(string? text, [NotNullWhen(true)] out EnodeUrl? url)
    {
        url = null;
        if (text is null || text.Length > LengthMax || !text.StartsWith(Scheme, StringComparison.Ordinal)) return false;
        ReadOnlySpan<char> rest = text.AsSpan(Scheme.Length);
        int at = rest.IndexOf('@');
        Span<byte> point = stackalloc byte[NodePublicKey.PointSize];
        if (at != 2 * point.Length) return false;
        if (Convert.FromHexString(rest[..at], point, out _, out _) != OperationStatus.Done) return false;

        ReadOnlySpan<char> authority = rest[(at + 1)..];
        ReadOnlySpan<char> udpText = default;
        int queryStart = authority.IndexOf('?');
        if (queryStart >= 0)
        {
            if (!authority[queryStart..].StartsWith(PortKey, StringComparison.Ordinal)) return false;
            udpText = authority[(queryStart + PortKey.Length)..];
            authority = authority[..queryStart];
        }

        int colon = authority.LastIndexOf(':');
        if (colon < 1 || !TryReadPort(authority[(colon + 1)..], out int tcp)) return false;
        int udp = tcp;
        if ((queryStart >= 0 && !TryReadPort(udpText, out udp)) || tcp + udp == 0) return false;
        ReadOnlySpan<char> host = authority[..colon];
        if (host is ['[', .. var inner, ']']) host = inner;
        string name = host.ToString();
        if (Uri.CheckHostName(name) == UriHostNameType.Unknown) return false;
        if (NodePublicKey.TryRead(point, out NodePublicKey? key)) url = new EnodeUrl(key, name, tcp, udp);
        return url is not null;
    }

    public override string ToString()
    {
        string host = Host.Contains(':', StringComparison.Ordinal) ? $"[{Host}]" : Host;
        string url = string.Create(CultureInfo.InvariantCulture, $"{Scheme}{PublicKey}@{host}:{TcpPort}");
        return UdpPort == TcpPort ? url : url + PortKey + UdpPort.ToString(CultureInfo.InvariantCulture);
    }

    private static bool TryReadPort(ReadOnlySpan<char> text, out int port) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out port) && port <= IPEndPoint.MaxPort;
}
