using System.Net;
using OpSync.Codec.Secp256k1;
using OpSync.Devp2p.Records;
using OpSync.PeerKit;
using Xunit;

namespace OpSync.Devp2p.Tests.Records;

public class EnodeUrlTests
{
    private const string Key = "ca634cae0d49acb401d8a4c6b6fe8c55b70d115bf400769cc1400f3258cd3138"
        + "7574077f301b421bc84df7266c44e9e6d569fc56be00812904767bf5ccd1fc7f";

    [Theory]
    [InlineData("127.0.0.1:30303", "127.0.0.1", 30303, 30303)]
    [InlineData("127.0.0.1:30303?discport=30304", "127.0.0.1", 30303, 30304)]
    [InlineData("127.0.0.1:30303?discport=0", "127.0.0.1", 30303, 0)]   // geth with --nodiscover
    [InlineData("node.example.org:0?discport=30301", "node.example.org", 0, 30301)]
    [InlineData("[2001:db8::1]:1", "2001:db8::1", 1, 1)]
    public void Url_is_read_and_written(string place, string host, int tcp, int udp)
    {
        string text = $"enode://{Key}@{place}";
        Assert.True(EnodeUrl.TryParse(text, out EnodeUrl? url));
        Assert.Equal((host, tcp, udp, text), (url.Host, url.TcpPort, url.UdpPort, url.ToString()));
    }

    [Theory]
    [InlineData("")]
    [InlineData("127.0.0.1")]
    [InlineData("127.0.0.1:")]
    [InlineData("127.0.0.1:0")]
    [InlineData("127.0.0.1:0?discport=0")]
    [InlineData("127.0.0.1:65536")]
    [InlineData("127.0.0.1:-1")]
    [InlineData(":30303")]
    [InlineData("a b:30303")]
    [InlineData("127.0.0.1:30303?discport=")]
    [InlineData("127.0.0.1:30303?port=1")]
    public void Url_with_an_invalid_endpoint_is_rejected(string place) =>
        Assert.False(EnodeUrl.TryParse($"enode://{Key}@{place}", out _));

    [Fact]
    public void Url_whose_key_is_not_a_curve_point_is_rejected() =>
        Assert.False(EnodeUrl.TryParse($"enode://{Key.Replace('7', '8')}@127.0.0.1:30303", out _));

    [Fact]
    public void Enode_url_created_from_a_node_record_has_its_tcp_and_discovery_ports()
    {
        using NodeKey key = Keys.Create(1);
        NodeRecordBuilder builder = new();
        Assert.Null(EnodeUrl.From(builder.Sign(key, 1)));
        Assert.Equal($"enode://{key.PublicKey}@198.51.100.7:2?discport=1",
            EnodeUrl.From(builder.SetEndpoint(IPAddress.Parse("198.51.100.7"), 1, 2).Sign(key, 1))!.ToString());
        Assert.Equal($"enode://{key.PublicKey}@198.51.100.7:0?discport=1",
            EnodeUrl.From(builder.SetEndpoint(IPAddress.Parse("198.51.100.7"), 1, null).Sign(key, 1))!.ToString());
    }
}
