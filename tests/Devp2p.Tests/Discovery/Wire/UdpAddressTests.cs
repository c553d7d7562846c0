using System.Net;
using System.Net.Sockets;
using OpSync.Codec.Primitives;
using OpSync.Devp2p.Discovery.Wire;
using Xunit;

namespace OpSync.Devp2p.Tests.Discovery.Wire;

public class UdpAddressTests
{
    [Theory]
    [InlineData("0.0.0.0", nameof(AddressReach.None))]
    [InlineData("224.0.0.1", nameof(AddressReach.None))]
    [InlineData("255.255.255.255", nameof(AddressReach.None))]
    [InlineData("::", nameof(AddressReach.None))]
    [InlineData("ff02::1", nameof(AddressReach.None))]
    [InlineData("127.0.0.2", nameof(AddressReach.Loopback))]
    [InlineData("::1", nameof(AddressReach.Loopback))]
    [InlineData("::ffff:127.0.0.1", nameof(AddressReach.Loopback))]
    [InlineData("10.1.2.3", nameof(AddressReach.Private))]
    [InlineData("100.64.0.1", nameof(AddressReach.Private))]
    [InlineData("100.128.0.1", nameof(AddressReach.Public))]
    [InlineData("169.254.169.254", nameof(AddressReach.Private))]
    [InlineData("172.31.0.1", nameof(AddressReach.Private))]
    [InlineData("172.32.0.1", nameof(AddressReach.Public))]
    [InlineData("192.168.1.1", nameof(AddressReach.Private))]
    [InlineData("fd00::1", nameof(AddressReach.Private))]
    [InlineData("fe80::1", nameof(AddressReach.Private))]
    [InlineData("1.1.1.1", nameof(AddressReach.Public))]
    [InlineData("2606:4700::1", nameof(AddressReach.Public))]
    public void Address_scope_follows_its_range(string address, string reach) =>
        Assert.Equal(reach, Read(address, 1).Reach.ToString());

    [Theory]
    [InlineData("198.51.100.7", AddressFamily.InterNetwork)]
    [InlineData("198.51.100.7", AddressFamily.InterNetworkV6)]
    [InlineData("2001:db8::7", AddressFamily.InterNetworkV6)]
    public void Address_round_trips_through_a_socket_address(string address, AddressFamily family)
    {
        UdpAddress sent = Read(address, 30303);
        SocketAddress raw = new(family);
        sent.Write(raw);

        Assert.Equal(sent, UdpAddress.Read(raw));
        Assert.Equal(new IPEndPoint(IPAddress.Parse(address), 30303), sent.ToEndPoint());
        IPEndPoint any = new(family == AddressFamily.InterNetwork ? IPAddress.Any : IPAddress.IPv6Any, 0);
        Assert.Equal(sent, UdpAddress.From((IPEndPoint)any.Create(raw)));
    }

    [Fact]
    public void Addresses_are_grouped_by_host_and_subnet()
    {
        Assert.Equal(Read("198.51.100.7", 1).Subnet, Read("198.51.100.200", 2).Subnet);
        Assert.NotEqual(Read("198.51.100.7", 1).Host, Read("198.51.100.200", 1).Host);
        Assert.NotEqual(Read("198.51.100.7", 1).Subnet, Read("198.51.101.7", 1).Subnet);
        Assert.Equal(Read("2001:db8:1:2::1", 1).Host, Read("2001:db8:1:2:ffff::1", 1).Host);
        Assert.NotEqual(Read("2001:db8:1:2::1", 1).Host, Read("2001:db8:1:3::1", 1).Host);
        Assert.Equal(Read("2001:db8:1:2::1", 1).Subnet, Read("2001:db8:1:3::1", 1).Subnet);
        Assert.NotEqual(Read("2001:db8:1:2::1", 1).Subnet, Read("2001:db8:2:2::1", 1).Subnet);
    }

    private static UdpAddress Read(string address, int port) => UdpAddress.From(new IPEndPoint(IPAddress.Parse(address), port));
}
