using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using OpSync.Codec.Primitives;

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

    public AddressReach Reach => PublicAddress.ReachOf(Ip);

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
}
