using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging.Abstractions;
using OpSync.Codec.Secp256k1;
using OpSync.Devp2p.Discovery;
using OpSync.Devp2p.Records;
using Xunit;

namespace OpSync.Devp2p.Tests.Discovery;

/// <summary>The service with real sockets on the loopback address.</summary>
public class DiscoveryServiceTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("127.0.0.1", false)]
    [InlineData("127.0.0.1", true)]
    [InlineData("::1", false)]
    public async Task Services_find_each_other_from_a_record_or_an_enode(string address, bool byEnode)
    {
        using NodeKey first = NodeKey.Create(), second = NodeKey.Create();
        DiscoveryOptions options = new() { Listen = new(IPAddress.Parse(address), 0), TcpPort = 9222 };
        await using DiscoveryService a = Start(first, options);
        string text = byEnode ? EnodeUrl.From(a.Record)!.ToString() : a.Record.ToString();
        Assert.True(Bootnode.TryParse(text, out Bootnode? bootnode));
        await using DiscoveryService b = Start(second, options with { Bootnodes = [bootnode] });
        b.ChangeRecord(static entries => entries.SetOpStack(10));

        Assert.Equal(a.Record.ToString(), (await b.Found.ReadAsync(Token)).ToString());
        Assert.Equal(b.Record.Id, (await a.Found.ReadAsync(Token)).Id);
        Assert.Equal(9222, (a.Record.GetTcp() ?? a.Record.GetTcp(AddressFamily.InterNetworkV6))!.Port);
        Assert.Equal(1, b.Status.Proven);
    }

    [Fact]
    public async Task Disposed_service_ends_its_feed_and_frees_its_port()
    {
        using NodeKey key = NodeKey.Create();
        DiscoveryService service = Start(key, new DiscoveryOptions { Listen = new(IPAddress.Loopback, 0) });
        DiscoveryOptions same = new() { Listen = service.LocalEndPoint };
        Assert.Throws<SocketException>(() => Start(key, same));
        await service.DisposeAsync();
        await service.DisposeAsync();   // disposed by its owner, then again by its host

        Assert.False(await service.Found.WaitToReadAsync(Token));
        await Start(key, same).DisposeAsync();
    }

    [Fact]
    public void Out_of_range_option_is_named_in_the_exception()
    {
        using NodeKey key = NodeKey.Create();
        Assert.Contains(nameof(DiscoveryOptions.ProtocolId), Assert.Throws<ArgumentException>(
            () => Start(key, new DiscoveryOptions { ProtocolId = "v5" })).Message, StringComparison.Ordinal);
        Assert.Contains(nameof(DiscoveryOptions.SessionsMax), Assert.Throws<ArgumentOutOfRangeException>(
            () => Start(key, new DiscoveryOptions { SessionsMax = 0 })).Message, StringComparison.Ordinal);
    }

    private static DiscoveryService Start(NodeKey key, DiscoveryOptions options) =>
        DiscoveryService.Start(key, new NodeRecordBuilder(), options, static _ => true, TimeProvider.System, NullLogger.Instance);
}
