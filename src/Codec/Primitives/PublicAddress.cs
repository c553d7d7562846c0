using System.Buffers.Binary;
using System.Net;

namespace OpSync.Codec.Primitives;

/// <summary>Distinguishes public IP addresses from loopback, private and non-unicast ones.</summary>
public static class PublicAddress
{
    /// <summary>64:ff9b::/96, through which IPv6-only hosts reach IPv4 addresses (RFC 6052).</summary>
    private static readonly IPNetwork Nat64 = IPNetwork.Parse("64:ff9b::/96");

    /// <summary>
    /// True for a globally routable unicast address. Many peers may share any other address through a proxy, a load balancer or a
    /// cluster.
    /// </summary>
    public static bool IsPublic(IPAddress address)
    {
        Span<byte> bytes = stackalloc byte[16];
        address.MapToIPv6().TryWriteBytes(bytes, out _);
        UInt128 ip = BinaryPrimitives.ReadUInt128BigEndian(bytes);
        AddressReach reach = Nat64.Contains(address) ? ReachOfIp4((uint)ip) : ReachOf(ip);
        return reach == AddressReach.Public;
    }

    /// <summary>Returns the scope of an IPv6 address, or of an IPv4 address that is mapped into <c>::ffff:0:0/96</c>.</summary>
    public static AddressReach ReachOf(UInt128 ip) => ip >> 32 == 0xffff ? ReachOfIp4((uint)ip) : ReachOfIp6(ip);

    private static AddressReach ReachOfIp4(uint ip) => (ip >> 24) switch
    {
        0 or >= 224 => AddressReach.None,
        127 => AddressReach.Loopback,
        10 => AddressReach.Private,
        100 when ip >> 22 == 0x6440_0000 >> 22 => AddressReach.Private,   // 100.64.0.0/10, carrier-grade NAT
        169 when ip >> 16 == 0xa9fe => AddressReach.Private,              // 169.254.0.0/16, link-local
        172 when ip >> 20 == 0xac1 => AddressReach.Private,               // 172.16.0.0/12
        192 when ip >> 16 == 0xc0a8 => AddressReach.Private,              // 192.168.0.0/16
        _ => AddressReach.Public,
    };

    private static AddressReach ReachOfIp6(UInt128 ip) => (uint)(ip >> 120) switch
    {
        0 when ip == UInt128.One => AddressReach.Loopback,
        0xfc or 0xfd => AddressReach.Private,                             // fc00::/7, unique local
        0xfe when (uint)(ip >> 118) == 0x3fa => AddressReach.Private,     // fe80::/10, link-local
        >= 0x20 and < 0x40 => AddressReach.Public,                        // 2000::/3, all that was given out so far
        _ => AddressReach.None,
    };
}
