using System.IO.Compression;
using System.Net;
using System.Net.Http.Headers;
using System.Text.Json.Nodes;
using OpSync.Gateway.Tests.Kit;
using OpSync.SiloKit;
using Xunit;

namespace OpSync.Gateway.Tests;

/// <summary>Responses to callers that accept gzip.</summary>
public sealed class CompressionTests
{
    private static readonly string Rpc = $"/rpc/{TestChain.Id}";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Text_responses_are_compressed_when_accepted_and_keep_their_content()
    {
        TestGateway gateway = await SharedTestGateway.GetFilledAsync();
        string blocks = $"/v1/chains/{TestGateway.ChainName}/blocks";
        foreach (string path in (string[])[
            "/openapi/v1.json", "/metrics", "/page/app.js", $"{blocks}/2?format=json",
            $"{blocks}?from=1&to=3&format=json", "/v1/ranges"
        ])
        {
            using HttpResponseMessage plain = await gateway.Client.GetAsync(path, Token),
                packed = await AskAsync(gateway, new HttpRequestMessage(HttpMethod.Get, path));
            Assert.Equal(
                (0, "gzip"),
                (plain.Content.Headers.ContentEncoding.Count, packed.Content.Headers.ContentEncoding.SingleOrDefault()));
            string text = await UnpackAsync(packed);
            if (path != "/metrics") Assert.Equal(await plain.Content.ReadAsStringAsync(Token), text);
            Assert.NotEmpty(text);
        }
    }

    [Theory]
    [InlineData("/blocks/2?format=wire")]
    [InlineData("/blocks/2?format=ssz")]
    [InlineData("/blocks?from=1&to=3&format=wire")]
    public async Task Binary_blocks_are_not_compressed(string path)
    {
        TestGateway gateway = await SharedTestGateway.GetFilledAsync();
        using HttpResponseMessage response = await AskAsync(
            gateway, new HttpRequestMessage(HttpMethod.Get, $"/v1/chains/{TestGateway.ChainName}{path}"));
        Assert.Equal((HttpStatusCode.OK, 0), (response.StatusCode, response.Content.Headers.ContentEncoding.Count));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(40)]
    public async Task Streamed_batch_response_is_complete_when_compressed(int count)
    {
        TestGateway gateway = await SharedTestGateway.GetFilledAsync();
        string call = """{"jsonrpc":"2.0","id":1,"method":"eth_getBlockByNumber","params":["0x2",true]}""";
        using HttpResponseMessage response = await AskAsync(gateway, new HttpRequestMessage(HttpMethod.Post, Rpc)
        {
            Content = new StringContent(
                $"[{string.Join(',', Enumerable.Repeat(call, count))}]", new MediaTypeHeaderValue("application/json")),
        });
        Assert.Equal("gzip", response.Content.Headers.ContentEncoding.Single());
        Assert.Equal(count, JsonNode.Parse(await UnpackAsync(response))!.AsArray().Count(static a => a!["result"] is not null));
    }

    private static async Task<HttpResponseMessage> AskAsync(TestGateway gateway, HttpRequestMessage request)
    {
        request.Headers.AcceptEncoding.ParseAdd("gzip, deflate, br");
        using (request) return await gateway.Client.SendAsync(request, Token);
    }

    private static async Task<string> UnpackAsync(HttpResponseMessage response)
    {
        using StreamReader reader = new(
            new GZipStream(await response.Content.ReadAsStreamAsync(Token), CompressionMode.Decompress));
        return await reader.ReadToEndAsync(Token);
    }
}
