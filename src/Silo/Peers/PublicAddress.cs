using System.Net;
using System.Net.Sockets;

namespace OpSync.Silo.Peers;

/// <summary>Tells addresses of the internet from those of a machine or a private network.</summary>
public static class PublicAddress
{
    /// <summary>False for a loopback or private address: behind it may be anybody, by way of a proxy, a load balancer or a whole
    /// cluster.</summary>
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
