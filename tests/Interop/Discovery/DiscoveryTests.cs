using System.Net;
using System.Text.Json.Nodes;
using Microsoft.Extensions.Logging.Abstractions;
using OpSync.Codec.Primitives;
using OpSync.Codec.Secp256k1;
using OpSync.Devp2p.Discovery;
using OpSync.Devp2p.Records;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Interop.Discovery;

/// <summary>Discovery against ChainSafe's discv5 implementation.</summary>
[Full(Part.Interop)]
public sealed class DiscoveryTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Js_node_gets_responses_to_ping_findnode_and_talk_requests()
    {
        await using JsPeer js = await JsPeer.StartAsync("secp256k1", "Discovery");
        using NodeKey key = NodeKey.Create();
        await using DiscoveryService ours = Start(key);
        string record = ours.Record.ToString();

        JsonNode pong = await js.CallAsync(new { op = "ping", record });
        Assert.Equal(ours.Record.Seq, (ulong)pong["seq"]!);
        Assert.True(NodeRecord.TryParse(js.Address, out NodeRecord? theirs));
        Assert.Equal(theirs.GetUdp()!.Port, (int)pong["port"]!);
        Assert.Equal([record], Records(await js.CallAsync(new { op = "nodes", record, distances = new[] { 0 } })));
        Assert.Equal(0, (int)(await js.CallAsync(new { op = "talk", record }))["length"]!);

        // The JS node sent its record in the handshake.
        Assert.Equal(js.Address, (await ours.Found.ReadAsync(Token)).ToString());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Our_nodes_discover_each_other_through_a_js_node(bool byEnode)
    {
        await using JsPeer js = await JsPeer.StartAsync("secp256k1", "Discovery");
        Assert.True(NodeRecord.TryParse(js.Address, out NodeRecord? theirs));
        Assert.True(Bootnode.TryParse(byEnode ? EnodeUrl.From(theirs)!.ToString() : js.Address, out Bootnode? bootnode));
        using NodeKey first = NodeKey.Create(), second = NodeKey.Create();
        await using DiscoveryService a = Start(first, bootnode), b = Start(second, bootnode);

        await Task.WhenAll(WaitForAsync(a, b.Record.Id), WaitForAsync(b, a.Record.Id));

        string[] known = Records(await js.CallAsync(new { op = "search" }));
        Assert.Contains(a.Record.ToString(), known);
        Assert.Contains(b.Record.ToString(), known);
    }

    private static DiscoveryService Start(NodeKey key, params Bootnode[] bootnodes)
    {
        DiscoveryOptions options = new()
        {
            Listen = new(IPAddress.Loopback, 0),
            TcpPort = 9222,
            Bootnodes = bootnodes,
            HandshakeTimeout = PatientTime.TimeoutMin,
            ReplyTimeout = PatientTime.TimeoutMin,
        };
        NodeRecordBuilder entries = new NodeRecordBuilder().SetOpStack(10);
        return DiscoveryService.Start(key, entries, options, static _ => true, TimeProvider.System, NullLogger.Instance);
    }

    private static async Task WaitForAsync(DiscoveryService service, Hash32 node)
    {
        while ((await service.Found.ReadAsync(Token)).Id != node)
        {
            // Another node, or the bootnode.
        }
    }

    private static string[] Records(JsonNode answer) => [.. answer["records"]!.AsArray().Select(static r => (string)r!)];
}
