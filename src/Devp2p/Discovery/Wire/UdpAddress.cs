using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;

namespace OpSync.Devp2p.Discovery.Wire;

/// <summary>An IP address and port as an allocation-free, comparable value.</summary>
/// <param name="Ip">The IPv6 address; IPv4 is mapped into <c>::ffff:0:0/96</c>.</param>
internal readonly record struct UdpAddress(UInt128 Ip, ushort Port)
{
    // The layout of sockaddr_in and sockaddr_in6, which all systems share but for the first two bytes.
    private const int PortOffset = 2;
    private const int Ip4Offset = 4;
    private const int Ip6Offset = 8;

    private static readonly UInt128 Mapped = (UInt128)0xffff << 32;

    public bool IsIp4 => Ip >> 32 == 0xffff;

    /// <summary>The host: an IPv4 address, or an IPv6 /64, which a single host may own entirely.</summary>
    public UInt128 Host => IsIp4 ? Ip : Ip >> 64 << 64;

    /// <summary>The subnet: an IPv4 /24 or an IPv6 /48.</summary>
    public UInt128 Subnet => IsIp4 ? Ip >> 8 << 8 : Ip >> 80 << 80;

    public AddressReach Reach => IsIp4 ? ReachOf((uint)Ip) : ReachOf(Ip);

    /// <summary>Converts a socket's sender address.</summary>
    public static UdpAddress Read(SocketAddress source)
    {
        ReadOnlySpan<byte> bytes = source.Buffer.Span;
        UInt128 ip = source.Family == AddressFamily.InterNetworkV6
            ? BinaryPrimitives.ReadUInt128BigEndian(bytes[Ip6Offset..])
            : Mapped | BinaryPrimitives.ReadUInt32BigEndian(bytes[Ip4Offset..]);
        return new UdpAddress(ip, BinaryPrimitives.ReadUInt16BigEndian(bytes[PortOffset..]));
    }

    public static UdpAddress From(IPEndPoint endpoint)
    {
        Span<byte> bytes = stackalloc byte[16];
        endpoint.Address.MapToIPv6().TryWriteBytes(bytes, out _);
        return new UdpAddress(BinaryPrimitives.ReadUInt128BigEndian(bytes), (ushort)endpoint.Port);
    }

    /// <summary>Writes the address for a socket of the target's family.</summary>
    public void Write(SocketAddress target)
    {
        Span<byte> bytes = target.Buffer.Span;
        BinaryPrimitives.WriteUInt16BigEndian(bytes[PortOffset..], Port);
        if (target.Family == AddressFamily.InterNetworkV6) BinaryPrimitives.WriteUInt128BigEndian(bytes[Ip6Offset..], Ip);
        else BinaryPrimitives.WriteUInt32BigEndian(bytes[Ip4Offset..], (uint)Ip);
    }

    public IPEndPoint ToEndPoint()
    {
        Span<byte> bytes = stackalloc byte[16];
        BinaryPrimitives.WriteUInt128BigEndian(bytes, Ip);
        return new IPEndPoint(new IPAddress(IsIp4 ? bytes[12..] : bytes), Port);
    }

    public override string ToString() => ToEndPoint().ToString();

    private static AddressReach ReachOf(uint ip) => (ip >> 24) switch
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

    private static AddressReach ReachOf(UInt128 ip) => (uint)(ip >> 120) switch
    {
        0 when ip == UInt128.One => AddressReach.Loopback,
        0xfc or 0xfd => AddressReach.Private,                             // fc00::/7, unique local
        0xfe when (uint)(ip >> 118) == 0x3fa => AddressReach.Private,     // fe80::/10, link-local
        >= 0x20 and < 0x40 => AddressReach.Public,                        // 2000::/3, all that was given out so far
        _ => AddressReach.None,
    };
}
