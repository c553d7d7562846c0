using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using Microsoft.Extensions.Logging.Abstractions;
using OpSync.Codec.Bulk;
using OpSync.Codec.Primitives;
using OpSync.Codec.Secp256k1;
using OpSync.Devp2p.Eth;
using OpSync.Devp2p.Rlpx;
using OpSync.PeerKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Interop.Rlpx;

/// <summary>Block exchange over RLPx against ethereumjs, in both roles.</summary>
[Full(Part.Interop)]
public sealed class EthereumJsTests : IAsyncDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private readonly string _chain = Path.GetTempFileName();
    private readonly NodeKey _key = NodeKey.Create();
    private readonly EthNode _node;

    public EthereumJsTests()
    {
        File.WriteAllBytes(_chain, DevnetFile.Content);
        EthNodeOptions options = new()
        {
            DialTimeout = Patience,
            StatusTimeout = Patience,
            Rlpx = new RlpxOptions { HandshakeTimeout = Patience, QuietMax = Patience },
        };
        _node = new EthNode(
            options, _key, DevnetFile.Genesis.Chain, DevnetFile.Blocks, null, NullLogger.Instance, TimeProvider.System);
    }

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask DisposeAsync()
    {
        await _node.DisposeAsync();
        _key.Dispose();
        File.Delete(_chain);
    }

    [Fact]
    public async Task Js_client_reads_the_chain_from_our_server()
    {
        await using JsPeer js = await StartAsync(serves: false);
        EthPeer peer = await AcceptAsync(js);
        Assert.Equal("ethereumjs", peer.ClientName);
        JsonNode status = await js.CallAsync(new { op = "status" });
        Assert.Equal(DevnetBlocks.Last, (int)status["latest"]!);
        Assert.Equal(Hash(DevnetBlocks.Last), (string)status["latestHash"]!);

        await AssertHeadersAsync(
            new { op = "headers", id = 1, start = 1, count = 460, skip = 0, reverse = false },
            Enumerable.Range(1, 460));
        await AssertHeadersAsync(
            new { op = "headers", id = 2, start = Hash(400), count = 10, skip = 1, reverse = true },
            Enumerable.Range(0, 10).Select(static i => 400 - (2 * i)));
        JsonNode bodies = await js.CallAsync(new { op = "bodies", id = 3, hashes = Enumerable.Range(1, 460).Select(Hash) });
        Assert.Equal(Enumerable.Repeat(true, 460), bodies["same"]!.AsArray().Select(static same => (bool)same!));

        async Task AssertHeadersAsync(object command, IEnumerable<int> numbers) => Assert.Equal(
            numbers.Select(Hash), (await js.CallAsync(command))["hashes"]!.AsArray().Select(static hash => (string)hash!));
    }

    [Fact]
    public async Task Our_client_reads_the_chain_from_a_js_server()
    {
        await using JsPeer js = await StartAsync(serves: true);
        EthPeer peer = await DialAsync(js);
        HeadersQuery query = new(DevnetBlocks.Last, null, DevnetBlocks.Last, 0, IsDownwards: true);
        using EthReply headers = await peer.GetHeadersAsync(query, Patience, Token);
        Assert.True(query.TryMatch(headers.Items!, out HeaderInfo[]? facts));
        Assert.Equal(DevnetBlocks.Last, facts.Length);

        Hash32[] hashes = [.. facts.Select(static header => header.Hash)];
        using EthReply bodies = await peer.GetBodiesAsync(hashes, Patience, Token);
        BodyMatcher matcher = new([.. Enumerable.Range(0, facts.Length).Select(i => headers.Items![i])]);
        for (int i = 0; i < facts.Length; i++)
        {
            Assert.True(matcher.TryTake(bodies.Items![i].Span, out int index, out JoinedBlock block));
            Assert.Equal((i, facts[i].Hash), (index, block.Hash));
        }
    }

    [Fact]
    public async Task Each_side_receives_the_others_disconnect_reason()
    {
        await using JsPeer first = await StartAsync(serves: false), second = await StartAsync(serves: false);
        EthPeer peer = await DialAsync(first);
        peer.Close(EndCause.NoPlace, DisconnectReason.TooManyPeers);
        Assert.Equal((int)DisconnectReason.TooManyPeers, (int)(await first.CallAsync(new { op = "ended" }))["reason"]!);

        peer = await AcceptAsync(second);
        await second.CallAsync(new { op = "disconnect", reason = (int)DisconnectReason.ClientQuitting });
        await second.CallAsync(new { op = "ended" });
        Assert.Equal(new ConnectionEnd(EndCause.Disconnected, DisconnectReason.ClientQuitting), peer.End);
    }

    private static string Hash(int number) => DevnetBlocks.Ids[number].Hash.ToString();

    private Task<JsPeer> StartAsync(bool serves) => EthereumJs.StartAsync(_chain, serves);

    private async Task<EthPeer> DialAsync(JsPeer js)
    {
        Assert.True(Hex.TryDecode(js.PeerId, out byte[]? id));
        Assert.True(NodePublicKey.TryRead(id, out NodePublicKey? key));
        IPEndPoint address = new(IPAddress.Loopback, int.Parse(js.Address, CultureInfo.InvariantCulture));
        ConnectResult result = await _node.DialAsync(key, address, Token);
        Assert.Null(result.End);
        return result.Peer!;
    }

    private async Task<EthPeer> AcceptAsync(JsPeer js)
    {
        using TcpListener listener = new(IPAddress.Loopback, 0);
        listener.Start();
        int port = ((IPEndPoint)listener.LocalEndpoint).Port;
        Task<JsonNode> dialling = js.CallAsync(new { op = "dial", id = Hex.Encode(_key.PublicKey.Point), port });
        Socket socket = await listener.AcceptSocketAsync(Token);
        ConnectResult result = await _node.AcceptAsync(new NetworkStream(socket, ownsSocket: true));
        await dialling;
        Assert.Null(result.End);
        return result.Peer!;
    }
}
