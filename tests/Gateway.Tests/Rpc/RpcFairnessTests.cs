using System.Net;
using System.Net.Http.Headers;
using System.Net.Sockets;
using System.Text;
using System.Text.Json.Nodes;
using OpSync.Gateway.Rpc;
using OpSync.Gateway.Tests.Kit;
using OpSync.SiloKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Gateway.Tests.Rpc;

/// <summary>JSON-RPC fairness in the gateway: a caller's load affects only that caller.</summary>
public sealed class RpcFairnessTests
{
    private const string Call = """{"jsonrpc":"2.0","id":1,"method":"eth_chainId"}""";
    private static readonly string Path = $"/rpc/{TestChain.Id}";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Batch_of_a_thousand_calls_completes_even_above_the_callers_burst_limit()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync(new GatewayLimits { TokenRate = 400 }, sharesSilo: true);
        string call =
            $$"""{"jsonrpc":"2.0","id":1000,"method":"eth_getBlockByHash","params":["{{TestChain.Right.HashAt(2)}}",false]}""";

        JsonArray answers = (await PostAsync(gateway.Client, $"[{string.Join(',', Enumerable.Repeat(call, 1_000))}]")).AsArray();

        Assert.Equal(1_000, answers.Count);
        Assert.All(answers, static a => Assert.True(a!.AsObject().ContainsKey("result"), a.ToJsonString()));
    }

    [Fact]
    public async Task Each_call_of_a_batch_counts_against_the_callers_rate_limit()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync(
            new GatewayLimits { TokenRate = 1 }, rpc: new RpcLimits { BatchWaitMax = TimeSpan.Zero }, sharesSilo: true);
        using HttpClient reader = gateway.NewClient(TestGateway.Reader);

        JsonArray answers = (await PostAsync(reader, $"[{string.Join(',', Enumerable.Repeat(Call, 50))}]")).AsArray();

        Assert.Equal(50, answers.Count);
        Assert.All(answers, a => Assert.Equal(1, (int)a!["id"]!));
        JsonNode[] refused = [.. answers.Where(a => a!["error"] is not null).Select(a => a!["error"]!)];
        Assert.InRange(refused.Length, 1, 48);   // the burst is 2 seconds of the rate
        Assert.All(refused, e => Assert.Equal(
            (-32005, true), ((int)e["code"]!, ((string)e["message"]!).Contains("1 calls per second", StringComparison.Ordinal))));
        Assert.Equal($"0x{TestChain.Id:x}", (string?)(await PostAsync(gateway.Client, Call))["result"]);
    }

    [Long]
    [Theory]
    [InlineData("rpc")]
    [InlineData("/v1/ranges")]
    public async Task Slow_body_senders_time_out_and_do_not_block_other_requests(string path)
    {
        TimeSpan timeout = TimeSpan.FromSeconds(77);   // no other timer has this duration
        FakeTime bodyTime = new();
        await using TestGateway gateway = await TestGateway.OpenAsync(
            new GatewayLimits { BodyTimeout = timeout }, rpc: new RpcLimits { BodyTimeout = timeout },
            time: new RoutedTime(due => due == timeout ? bodyTime : PatientTime.ForAllWaits));
        TcpClient[] slow = [.. Enumerable.Range(0, 200).Select(_ => new TcpClient())];

        string head = $"POST {(path == "rpc" ? Path : path)} HTTP/1.1\r\nHost: localhost\r\n"
            + $"Authorization: Bearer {TestGateway.Syncer.Token}\r\nContent-Type: application/json\r\n"
            + $"Content-Length: 9000\r\n\r\n{new string(' ', 8_000)}";
        foreach (TcpClient client in slow)
        {
            await client.ConnectAsync(gateway.Address.Host, gateway.Address.Port, Token);
            await client.GetStream().WriteAsync(Encoding.ASCII.GetBytes(head), Token);
        }

        await bodyTime.WhenArmedAsync(slow.Length, Token).WaitAsync(TestTime.Max, Token);

        // The same caller's other calls also succeed, because a body that is still arriving holds no slot.
        using HttpClient same = gateway.NewClient(TestGateway.Syncer);
        foreach (HttpClient client in new[] { gateway.Client, same }) Assert.NotNull((await PostAsync(client, Call))["result"]);

        bodyTime.Advance(timeout);
        foreach (TcpClient client in slow)
        {
            using StreamReader answer = new(client.GetStream());
            Assert.StartsWith(
                "HTTP/1.1 408", await answer.ReadLineAsync(Token).AsTask().WaitAsync(TestTime.Max, Token),
                StringComparison.Ordinal);
            client.Dispose();
        }
    }

    [Fact]
    public async Task Large_batch_is_streamed_and_a_single_response_has_a_content_length()
    {
        TestGateway gateway = await SharedTestGateway.GetFilledAsync();
        string block = """{"jsonrpc":"2.0","id":1,"method":"eth_getBlockByNumber","params":["0x2",true]}""";
        using HttpResponseMessage batch = await SendAsync(gateway.Client, $"[{string.Join(',', Enumerable.Repeat(block, 40))}]");
        Assert.True(batch.Headers.TransferEncodingChunked);
        JsonArray answers = JsonNode.Parse(await batch.Content.ReadAsStringAsync(Token))!.AsArray();
        Assert.Equal(40, answers.Count);
        Assert.All(answers, a => Assert.Equal(TestChain.Right.HashAt(2).ToString(), (string?)a!["result"]!["hash"]));

        using HttpResponseMessage single = await SendAsync(gateway.Client, block);
        Assert.True(single.Content.Headers.ContentLength > 100);
    }

    private static async Task<JsonNode> PostAsync(HttpClient client, string body) =>
        await TestGateway.ReadAsync(await SendAsync(client, body), HttpStatusCode.OK);

    private static Task<HttpResponseMessage> SendAsync(HttpClient client, string body) =>
        client.PostAsync(Path, new StringContent(body, new MediaTypeHeaderValue("application/json")), Token);
}
