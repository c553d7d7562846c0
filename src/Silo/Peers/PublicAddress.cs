using System.Net;
using System.Net.Sockets;

namespace OpSync.Silo.Peers;

/// <summary>Distinguishes public IP addresses from loopback and private ones.</summary>
public static class PublicAddress
{
    /// <summary>
    /// False for a loopback or private address, which many peers may share through a proxy, a load balancer or a cluster.
    /// </summary>
    public static bool IsPublic(IPAddress address)
    {
        if (IPAddress.IsLoopback(address)) return false;
        if (address.AddressFamily != AddressFamily.InterNetwork)
        {
            return !address.IsIPv6LinkLocal && !address.IsIPv6UniqueLocal && !address.IsIPv6SiteLocal && !address.IsIPv6Multicast;
        }

        ReadOnlySpan<byte> b = address.GetAddressBytes();
        return b[0] is not (0 or 10 or 127)
            && !(b[0] == 172 && b[1] is >= 16 and < 32)
            && !(b[0] == 192 && b[1] == 168)
            && !(b[0] == 169 && b[1] == 254)
            && !(b[0] == 100 && b[1] is >= 64 and < 128);
    }
}
