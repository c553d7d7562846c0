using System.Net;
using System.Net.WebSockets;
using System.Text.Json.Nodes;
using Microsoft.Extensions.DependencyInjection;
using OpSync.Codec.OpStack;
using OpSync.Gateway.Heads;
using OpSync.Gateway.Rpc;
using OpSync.Gateway.Tests.Kit;
using OpSync.SiloKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Gateway.Tests.Rpc.Sockets;

/// <summary>JSON-RPC over WebSockets.</summary>
public sealed class SocketTests
{
    private const string Subscribe = """{"jsonrpc":"2.0","id":1,"method":"eth_subscribe","params":["newHeads"]}""";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("/")]
    [InlineData("/rpc")]
    [InlineData("/rpc/samples")]
    public async Task Calls_and_batches_work_on_every_JSON_RPC_path(string path)
    {
        TestGateway gateway = await SharedTestGateway.GetAsync();
        using SocketClient client = await SocketClient.OpenAsync(gateway, path);
        JsonNode one = await client.CallAsync("""{"jsonrpc":"2.0","id":"a","method":"eth_chainId"}""");
        Assert.Equal(("a", $"0x{TestChain.Id:x}"), ((string)one["id"]!, (string)one["result"]!));
        JsonNode both = await client.CallAsync(
            """[{"jsonrpc":"2.0","id":1,"method":"net_version"},{"jsonrpc":"2.0","id":2,"method":"eth_nothing"}]""");
        Assert.Equal(2, both.AsArray().Count);
        Assert.Equal(-32601, (int)both[1]!["error"]!["code"]!);
        Assert.Equal(-32700, (int)(await client.CallAsync("{"))["error"]!["code"]!);
    }

    [Fact]
    public async Task Response_to_a_batch_of_500_calls_arrives_in_order_as_one_WebSocket_message()
    {
        TestGateway gateway = await SharedTestGateway.GetAsync();
        using SocketClient client = await SocketClient.OpenAsync(gateway);
        string calls = string.Join(
            ',', Enumerable.Range(0, 500).Select(i => $$"""{"jsonrpc":"2.0","id":{{i}},"method":"web3_clientVersion"}"""));
        JsonArray answers = (await client.CallAsync($"[{calls}]")).AsArray();
        Assert.Equal(Enumerable.Range(0, 500), answers.Select(a => (int)a!["id"]!));
    }

    [Fact]
    public async Task New_heads_are_sent_in_order_and_resent_from_the_first_height_of_a_reorg()
    {
        FakeChainTip tip = new();
        tip.Grow(290, 300);
        await using TestGateway gateway = await TestGateway.OpenAsync(grains: tip.Over, sharesSilo: true);
        using SocketClient client = await SocketClient.OpenAsync(gateway);
        string id = (string)(await client.CallAsync(Subscribe))["result"]!;
        Assert.Matches("^0x[0-9a-f]{32}$", id);

        tip.Grow(301, 303);
        for (ulong number = 301; number <= 303; number++)
            Assert.Equal(TestChain.Right.IdAt(number), await client.NextHeadAsync(id));
        tip.Reorganise(300, 304);
        for (ulong number = 300; number <= 304; number++)
            Assert.Equal(TestChain.Fork.IdAt(number), await client.NextHeadAsync(id));

        string unsubscribe = $$"""{"jsonrpc":"2.0","id":1,"method":"eth_unsubscribe","params":["{{id}}"]}""";
        Assert.True((bool)(await client.CallAsync(unsubscribe))["result"]!);
        Assert.Equal("subscription not found", (string)(await client.CallAsync(unsubscribe))["error"]!["message"]!);
    }

    [Fact]
    public async Task Subscribers_share_one_grain_call_and_get_only_the_latest_heads_of_a_long_gap()
    {
        FakeChainTip tip = new();
        tip.Grow(1, 1);
        await using TestGateway gateway = await TestGateway.OpenAsync(grains: tip.Over);
        SocketClient[] clients = [await SocketClient.OpenAsync(gateway), await SocketClient.OpenAsync(gateway)];
        List<(SocketClient Client, string Id)> open = [];
        foreach (SocketClient client in clients)
        {
            for (int i = 0; i < 2; i++) open.Add((client, (string)(await client.CallAsync(Subscribe))["result"]!));
        }

        await SiloWorld.UntilAsync(() => Task.FromResult(tip.Heads.Waiting == 1), () => $"{tip.Heads.Waiting} calls wait.");
        tip.Grow(2, 600);
        foreach (SocketClient client in clients)
        {
            string[] ids = [.. open.Where(o => o.Client == client).Select(o => o.Id)];
            Dictionary<string, List<ulong>> received = ids.ToDictionary(i => i, _ => new List<ulong>());
            for (int i = 0; i < 2 * HeadFeed.ReplayHeadsMin; i++)
            {
                JsonNode notified = (await client.ReadAsync())["params"]!;
                received[(string)notified["subscription"]!].Add(Convert.ToUInt64((string)notified["result"]!["number"]!, 16));
            }

            Assert.All(
                received.Values,
                numbers => Assert.Equal(Enumerable.Range(345, HeadFeed.ReplayHeadsMin).Select(n => (ulong)n), numbers));
            client.Dispose();
        }

        tip.Grow(601, 601);
        HeadFeeds feeds = gateway.Services.GetRequiredService<HeadFeeds>();
        await SiloWorld.UntilAsync(() => Task.FromResult(feeds.Count == 0), () => "The chain is still followed.");
    }

    [Fact]
    public async Task Subscribe_returns_an_error_for_an_unsupported_type_above_the_limit_or_over_HTTP()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync(
            rpc: new RpcLimits { SubscriptionsMax = 1 }, sharesSilo: true);
        using SocketClient client = await SocketClient.OpenAsync(gateway);
        JsonNode pending =
            (await client.CallAsync(
                """{"jsonrpc":"2.0","id":1,"method":"eth_subscribe","params":["newPendingTransactions"]}"""))["error"]!;
        Assert.Equal(-32601, (int)pending["code"]!);
        Assert.Contains("supports only newHeads and logs", (string)pending["message"]!, StringComparison.Ordinal);
        Assert.NotNull((await client.CallAsync(Subscribe))["result"]);
        Assert.Equal(-32005, (int)(await client.CallAsync(Subscribe))["error"]!["code"]!);
        JsonNode overHttp = await gateway.PostAsync("/rpc/samples", Subscribe, HttpStatusCode.OK);
        Assert.Contains("with a WebSocket", (string)overHttp["error"]!["message"]!, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Oversized_message_closes_the_connection_with_the_reason()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync(
            rpc: new RpcLimits { BodyBytesMax = 1_000 }, sharesSilo: true);
        using SocketClient client = await SocketClient.OpenAsync(gateway, token: TestGateway.Reader.Token);
        await client.SendAsync(new string(' ', 200_000));
        (WebSocketCloseStatus? status, string? why) = await client.CloseStatusAsync();
        Assert.Equal((WebSocketCloseStatus.MessageTooBig, "the message is larger than 1000 bytes"), (status, why));
    }

    [Theory]
    [InlineData("https://app.example", true)]
    [InlineData("https://evil.example", false)]
    [InlineData(null, true)]
    public async Task Cross_origin_WebSocket_is_accepted_only_for_configured_origins(string? origin, bool isTaken)
    {
        TestGateway gateway = await SharedTestGateway.GetAsync(
            static () => TestGateway.OpenAsync(openRead: true, cors: ["https://app.example"]));
        Task<SocketClient> opening = SocketClient.OpenAsync(gateway, token: null, origin: origin);
        if (isTaken)
        {
            using SocketClient client = await opening;
            Assert.NotNull((await client.CallAsync("""{"jsonrpc":"2.0","id":1,"method":"eth_chainId"}"""))["result"]);
        }
        else
        {
            Assert.Equal(HttpStatusCode.Forbidden, await RefusalAsync(opening));
        }
    }

    [Fact]
    public async Task WebSocket_requires_a_token_and_a_known_chain_and_enforces_scopes_and_a_per_caller_limit()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync(
            rpc: new RpcLimits { CallerSocketsMax = 1 }, sharesSilo: true);
        Assert.Equal(HttpStatusCode.Unauthorized, await RefusalAsync(SocketClient.OpenAsync(gateway, token: null)));
        Assert.Equal(HttpStatusCode.NotFound, await RefusalAsync(SocketClient.OpenAsync(gateway, "/rpc/nowhere")));
        using SocketClient reader = await SocketClient.OpenAsync(gateway, token: TestGateway.Reader.Token);
        JsonNode answer = await reader.CallAsync("""{"jsonrpc":"2.0","id":1,"method":"admin_postUnsafePayload","params":[{}]}""");
        Assert.Equal(-32001, (int)answer["error"]!["code"]!);
        Assert.Equal(
            HttpStatusCode.TooManyRequests, await RefusalAsync(SocketClient.OpenAsync(gateway, token: TestGateway.Reader.Token)));
        using SocketClient other = await SocketClient.OpenAsync(gateway);
    }

    [Fact]
    public async Task Stopping_service_closes_WebSockets_with_the_reason()
    {
        SocketClient client;
        await using (TestGateway gateway = await TestGateway.OpenAsync(sharesSilo: true))
        {
            client = await SocketClient.OpenAsync(gateway);
            Task<(WebSocketCloseStatus? Status, string? Why)> end = client.CloseStatusAsync();
            gateway.Services.GetRequiredService<Microsoft.Extensions.Hosting.IHostApplicationLifetime>().StopApplication();
            Assert.Equal((WebSocketCloseStatus.EndpointUnavailable, "OpSync is shutting down"), await end);
        }

        client.Dispose();
    }

    [Theory]
    [InlineData(12_000, 256)]
    [InlineData(2_000, 256)]
    [InlineData(200, 2_400)]   // Base: still 8 minutes of blocks
    [InlineData(1, 2_500)]
    public void NewHeads_replay_limit_grows_from_256_to_at_most_2500_as_the_block_time_shrinks(int blockTime, int notified) =>
        Assert.Equal(notified, HeadFeed.ReplayLimitOf(new ChainSpec(
            1, default, 0, default, ForkSchedule.FromGenesis(Fork.Jovian), new BlockTime(0, (ulong)blockTime))));

    private static async Task<HttpStatusCode> RefusalAsync(Task<SocketClient> opening) =>
        (await Assert.ThrowsAsync<RefusedException>(() => opening)).Status;
}
