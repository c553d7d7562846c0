using System.Net;
using System.Text.Json.Nodes;
using OpSync.Codec.OpStack;
using OpSync.Gateway.Rpc.Tests.Kit;
using OpSync.SiloKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Gateway.Rpc.Tests;

/// <summary>The JSON-RPC 2.0 protocol: request formats, batches and limits.</summary>
public sealed class ProtocolTests(PlainHost plain) : IClassFixture<PlainHost>
{
    private const ulong Chain = Samples.ChainId;
    private const string Call = """{"jsonrpc":"2.0","id":1,"method":"eth_chainId"}""";

    [Theory]
    [InlineData("", -32700)]
    [InlineData("{", -32700)]
    [InlineData("[[[[[[[[[[[[[[[[[[1]]]]]]]]]]]]]]]]]]", -32700)]
    [InlineData("""{"jsonrpc":"2.0","id":"\ud800","method":"eth_chainId"}""", -32700)]
    [InlineData("""{"jsonrpc":"2.0","id":1,"method":"\uDC00"}""", -32700)]
    [InlineData("""{"jsonrpc":"2.0","id":1,"\ud800":1,"method":"eth_chainId"}""", -32700)]
    [InlineData("""{"jsonrpc":"2.0","id":1,"method":"eth_getBlockByNumber","params":["\ud83d",false]}""", -32700)]
    [InlineData("""{"jsonrpc":"2.0","id":1,"method":"\ud83d\ude00"}""", -32601)]
    [InlineData("5", -32600)]
    [InlineData("[]", -32600)]
    [InlineData("{}", -32600)]
    [InlineData("""{"jsonrpc":"1.0","id":1,"method":"eth_chainId"}""", -32600)]
    [InlineData("""{"jsonrpc":"2.0","id":{},"method":"eth_chainId"}""", -32600)]
    [InlineData("""{"jsonrpc":"2.0","id":1}""", -32600)]
    [InlineData("""{"jsonrpc":"2.0","id":1,"method":7}""", -32600)]
    [InlineData("""{"jsonrpc":"2.0","id":1,"method":""}""", -32600)]
    [InlineData("""{"jsonrpc":"2.0","id":1,"method":"eth_chainId","params":{}}""", -32602)]
    [InlineData("""{"jsonrpc":"2.0","id":1,"method":"eth_sendRawTransaction","params":[]}""", -32601)]
    [InlineData("""{"jsonrpc":"2.0","id":1,"method":"debug_x"}""", -32601)]
    [InlineData("""{"jsonrpc":"2.0","id":1,"method":"optimism_outputAtBlock"}""", -32601)]
    [InlineData("""{"jsonrpc":"2.0","id":1,"method":"opp2p_nobody"}""", -32601)]
    [InlineData("""{"jsonrpc":"2.0","id":1,"method":"admin_stopSequencer"}""", -32601)]
    public async Task Invalid_request_returns_the_matching_error_code(string body, int code)
    {
        (HttpStatusCode status, string answer) = await plain.Host.SendAsync(Chain, body);
        Assert.Equal(HttpStatusCode.OK, status);
        Assert.Equal(code, (int)JsonNode.Parse(answer)!["error"]!["code"]!);
    }

    [Fact]
    public async Task Batch_responses_keep_the_request_order_and_ids()
    {
        (_, string body) = await plain.Host.SendAsync(Chain, $$"""
            [{"jsonrpc":"2.0","id":"a\"b","method":"net_version","params":[]},
             {"jsonrpc":"2.0","method":"eth_chainId"},
             7,
             {"jsonrpc":"2.0","id":null,"method":"nothing"},
             {"jsonrpc":"2.0","id":1.5,"method":"eth_chainId","params":null}]
            """);
        JsonArray answers = JsonNode.Parse(body)!.AsArray();
        Assert.Equal(4, answers.Count);
        Assert.Equal("a\"b", (string?)answers[0]!["id"]);
        Assert.Equal($"{Chain}", (string?)answers[0]!["result"]);
        Assert.Equal(-32600, (int)answers[1]!["error"]!["code"]!);
        Assert.Equal(-32601, (int)answers[2]!["error"]!["code"]!);
        Assert.Null(answers[2]!["id"]);
        Assert.Equal(1.5, (double)answers[3]!["id"]!);
        Assert.Equal($"0x{Chain:x}", (string?)answers[3]!["result"]);
    }

    [Theory]
    [InlineData("""{"jsonrpc":"2.0","method":"eth_chainId"}""")]
    [InlineData("""[{"jsonrpc":"2.0","method":"eth_chainId"},{"jsonrpc":"2.0","method":"nothing"}]""")]
    public async Task Requests_without_an_id_get_204_and_an_empty_body(string body)
    {
        Assert.Equal((HttpStatusCode.NoContent, ""), await plain.Host.SendAsync(Chain, body));
    }

    [Fact]
    public async Task Batch_above_the_limit_is_rejected_entirely()
    {
        await using RpcHost host = await RpcHost.StartAsync(Samples.Settings(limits: new RpcLimits { BatchMax = 3 }));
        (_, string body) = await host.SendAsync(Chain, $"[{Call},{Call},{Call},{Call}]");
        Assert.Equal(-32600, (int)JsonNode.Parse(body)!["error"]!["code"]!);
        (_, body) = await host.SendAsync(Chain, $"[{Call},{Call},{Call}]");
        Assert.Equal(3, JsonNode.Parse(body)!.AsArray().Count);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Body_above_the_size_limit_gets_413_and_admin_callers_have_a_higher_limit(bool chunked)
    {
        RpcLimits limits = new() { BodyBytesMax = 1_000, PostBodyBytesMax = 5_000 };
        await using RpcHost host = await RpcHost.StartAsync(Samples.Settings(limits: limits));
        string Padded(int length) => Call + new string(' ', length - Call.Length);
        Assert.Equal(HttpStatusCode.OK, (await host.SendAsync(Chain, Padded(1_000), chunked: chunked)).Status);
        Assert.Equal(HttpStatusCode.RequestEntityTooLarge, (await host.SendAsync(Chain, Padded(1_001), chunked: chunked)).Status);
        Assert.Equal(
            HttpStatusCode.OK, (await host.SendAsync(Chain, Padded(5_000), RpcHost.AdminToken, chunked: chunked)).Status);
        Assert.Equal(
            HttpStatusCode.RequestEntityTooLarge,
            (await host.SendAsync(Chain, Padded(5_001), RpcHost.AdminToken, chunked: chunked)).Status);
    }

    [Fact]
    public async Task Oversized_response_is_an_error_and_the_rest_of_the_batch_succeeds()
    {
        await using RpcHost host = await RpcHost.StartAsync(Samples.Settings(limits: new RpcLimits { ResponseBytesMax = 3_000 }));
        for (ulong number = 1; number <= 2; number++)
            await host.ResultAsync(Chain, "admin_postUnsafePayload", Samples.Post(number), RpcHost.AdminToken);
        string block = """{"jsonrpc":"2.0","id":2,"method":"eth_getBlockByNumber","params":["0x1",false]}""";
        (_, string body) = await host.SendAsync(Chain, $"[{Call},{block},{block},{Call}]");
        JsonArray answers = JsonNode.Parse(body)!.AsArray();
        Assert.NotNull(answers[1]!["result"]);
        Assert.Equal(-32003, (int)answers[2]!["error"]!["code"]!);
        Assert.NotNull(answers[3]!["result"]);
    }

    [Theory]
    [InlineData(3_000)]
    [InlineData(20_000)]
    [InlineData(100_000)]
    public async Task Full_block_above_the_response_limit_fails_and_succeeds_with_transaction_hashes_if_it_fits(int limit)
    {
        RealBlock block = RealBlock.Load("op-sepolia-26207962");
        await using RpcHost host = await RpcHost.StartAsync(new GatewaySettings
        {
            Chains = [RpcHost.Chain(block.Chain) with { TrustPostedBlocks = true }],
            RpcLimits = new RpcLimits { ResponseBytesMax = limit },
        });
        ulong chain = block.Chain.ChainId;
        await host.ResultAsync(
            chain, "admin_postUnsafePayload",
            $"[{block.Json.GetProperty("executionPayloadEnvelope").GetRawText()}]", RpcHost.AdminToken);
        Assert.Equal(
            (-32003, "response too large"),
            await host.ErrorAsync(chain, "eth_getBlockByNumber", $"[\"0x{block.Number:x}\",true]"));
        if (limit > 10_000)
            Assert.NotNull(await host.ResultAsync(chain, "eth_getBlockByNumber", $"[\"0x{block.Number:x}\",false]"));
    }

    [Theory]
    [InlineData("text/plain")]
    [InlineData("application/json-patch")]
    public async Task Unsupported_content_type_is_rejected(string type)
    {
        Assert.Equal(HttpStatusCode.UnsupportedMediaType, (await plain.Host.SendAsync(Chain, Call, contentType: type)).Status);
        Assert.Equal(
            HttpStatusCode.OK, (await plain.Host.SendAsync(Chain, Call, contentType: "Application/JSON; charset=utf-8")).Status);
    }

    [Theory]
    [InlineData("application/json-rpc")]
    [InlineData("application/json-rpc; charset=utf-8")]
    [InlineData("application/jsonrequest")]
    public async Task Every_JSON_RPC_content_type_alias_is_accepted(string type)
    {
        Assert.Equal(HttpStatusCode.OK, (await plain.Host.SendAsync(Chain, Call, contentType: type)).Status);
    }

    [Theory]
    [InlineData("eth_chainId", "[]")]
    [InlineData("eth_getBlockByNumber", "[\"0x5\",true]")]
    [InlineData("eth_getTransactionByHash", "[\"0x7777777777777777777777777777777777777777777777777777777777777777\"]")]
    [InlineData("optimism_version", "[]")]
    [InlineData("optimism_syncStatus", "[]")]
    [InlineData("opp2p_peers", "[false]")]
    public async Task Response_never_has_an_error_field_with_the_value_null(string method, string parameters)
    {
        string call = $$"""{"jsonrpc":"2.0","id":1,"method":"{{method}}","params":{{parameters}}}""";
        foreach (string body in (string[])[call, $"[{call},{call}]"])
        {
            string answer = (await plain.Host.SendAsync(Chain, body)).Body;
            Assert.DoesNotContain("\"error\":null", answer.Replace(" ", "", StringComparison.Ordinal), StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task The_only_chain_is_served_by_id_by_name_and_without_either()
    {
        foreach (string path in (string[])[$"/rpc/{Chain}", $"/rpc/{RpcHost.NameOf(Chain)}", "/rpc", "/rpc/", "/", ""])
        {
            (HttpStatusCode status, string body) = await plain.Host.SendAsync(Chain, Call, path: path);
            Assert.Equal((HttpStatusCode.OK, $"0x{Chain:x}"), (status, (string?)JsonNode.Parse(body)!["result"]));
        }
    }

    [Fact]
    public async Task Path_must_specify_the_chain_when_there_are_several()
    {
        await using RpcHost host = await RpcHost.StartAsync(
            Samples.Settings() with { Chains = [RpcHost.Chain(Samples.Spec), RpcHost.Chain(Networks.OpMainnet)] });
        foreach (string path in (string[])["/", "/rpc", "/rpc/nobody"])
        {
            (HttpStatusCode status, string body) = await host.SendAsync(Chain, Call, path: path);
            Assert.Equal(HttpStatusCode.NotFound, status);
            Assert.Contains(
                $"/rpc/{RpcHost.NameOf(Chain)}, /rpc/{RpcHost.NameOf(10)}",
                (string)JsonNode.Parse(body)!["error"]!["message"]!, StringComparison.Ordinal);
        }

        Assert.Equal(
            "0xa", (string?)JsonNode.Parse((await host.SendAsync(10, Call, path: $"/rpc/{RpcHost.NameOf(10)}")).Body)!["result"]);
    }

    [Fact]
    public async Task Chain_that_is_not_served_is_not_found()
    {
        Assert.Equal(HttpStatusCode.NotFound, (await plain.Host.SendAsync(Chain + 1, Call)).Status);
    }
}
