using OpSync.Gateway.Endpoints;
using OpSync.Libp2p.Multiaddrs;
using Xunit;

namespace OpSync.Gateway.Tests.Endpoints;

/// <summary>The gateway accepts the addresses that a silo can dial and normalizes them to the silo's format.</summary>
public sealed class PeerAddressTests
{
    private const string Peer = "16Uiu2HAmTF9Wt4qBDXoN5sYobrtJSSuxzy3GBS8hpyTvQ2HKkv2h";

    [Theory]
    [InlineData("/ip4/10.0.0.7/tcp/9222/p2p/" + Peer)]
    [InlineData("/ip4/10.0.0.7/tcp/9222/p2p/" + Peer + "/")]
    [InlineData("/ip6/2001:db8::7/tcp/9222/ipfs/" + Peer)]
    [InlineData("/dns4/node.example./tcp/9222/p2p/" + Peer)]
    [InlineData("/dnsaddr/node.example./p2p/" + Peer + "/")]
    public void Address_in_any_notation_is_normalized_to_the_silos_format(string text)
    {
        Assert.True(Multiaddr.TryParse(text, out Multiaddr? address));
        Assert.Equal(Peer, PeerAddress.PeerIdOf(text));
        Assert.Equal(address.ToString(), PeerAddress.Clean(text));
    }

    [Theory]
    [InlineData("@10.0.0.7:30303", true)]
    [InlineData("@[2001:db8::7]:30303?discport=30301", true)]
    [InlineData("@node.example:30303", true)]
    [InlineData("@10.0.0.7", false)]
    [InlineData("@:30303", false)]
    [InlineData("", false)]
    public void Enode_URL_yields_a_peer_id_only_if_it_has_a_host_and_a_port(string place, bool isGood)
    {
        string url = "enode://" + new string('a', 128) + place;
        Assert.Equal(isGood, PeerAddress.PeerIdOf(url) is { } id && PeerAddress.IsName(id));
        Assert.Equal(url, PeerAddress.Clean(url));
    }

    [Theory]
    [InlineData("/dnsaddr/node.example/tcp/9222/p2p/" + Peer)]
    [InlineData("/ip4/10.0.0.7//tcp/9222/p2p/" + Peer)]
    [InlineData("/dns4/node..example/tcp/9222/p2p/" + Peer)]
    public void Address_that_a_silo_cannot_parse_is_rejected(string text)
    {
        Assert.False(Multiaddr.TryParse(text, out _));
        Assert.Null(PeerAddress.PeerIdOf(text));
    }
}
