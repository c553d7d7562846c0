using System.IO.Compression;
using System.Net;
using System.Net.Http.Headers;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.ResponseCompression;
using Microsoft.Extensions.DependencyInjection;
using OpSync.Gateway.Hosting;
using OpSync.Gateway.Security;
using OpSync.Gateway.Tests.Kit;
using OpSync.SiloKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Gateway.Tests.Hosting;

/// <summary>Responses to callers that accept gzip or zstd.</summary>
public sealed class CompressionTests
{
    private static readonly string Rpc = $"/rpc/{TestChain.Id}";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("gzip")]
    [InlineData("zstd")]
    public async Task Text_responses_are_compressed_when_accepted_and_keep_their_content(string encoding)
    {
        TestGateway gateway = await SharedTestGateway.GetFilledAsync();
        string blocks = $"/v1/chains/{TestGateway.ChainName}/blocks";
        foreach (string path in (string[])[
            "/openapi/v1.json", "/metrics", "/page/app.js", $"{blocks}/2?format=json",
            $"{blocks}?from=1&to=3&format=json", "/v1/ranges"
        ])
        {
            using HttpResponseMessage plain = await gateway.Client.GetAsync(path, Token),
                packed = await AskAsync(gateway, new HttpRequestMessage(HttpMethod.Get, path), encoding);
            Assert.Equal(
                (0, encoding),
                (plain.Content.Headers.ContentEncoding.Count, packed.Content.Headers.ContentEncoding.SingleOrDefault()));
            Assert.Contains("Accept-Encoding", packed.Headers.Vary);
            Assert.Equal(plain.Headers.ETag, packed.Headers.ETag);
            string text = await UnpackAsync(packed);
            if (path != "/metrics") Assert.Equal(await plain.Content.ReadAsStringAsync(Token), text);
            Assert.NotEmpty(text);
        }
    }

    [Theory]
    [InlineData("gzip, deflate, br, zstd", "zstd")]
    [InlineData("ZSTD;q=0.5, gzip;q=0.5", "zstd")]
    [InlineData("gzip, deflate, br", "gzip")]
    [InlineData("zstd;q=0.5, gzip", "gzip")]
    [InlineData("zstd;q=0, *", "gzip")]
    [InlineData("*", "gzip")]
    [InlineData("zstd;q=0.5, identity", null)]
    public async Task Zstd_is_selected_if_the_caller_names_it_and_prefers_nothing_else(string accepted, string? expected)
    {
        TestGateway gateway = await SharedTestGateway.GetFilledAsync();
        using HttpResponseMessage response =
            await AskAsync(gateway, new HttpRequestMessage(HttpMethod.Get, "/v1/ranges"), accepted);
        Assert.Equal(expected, response.Content.Headers.ContentEncoding.SingleOrDefault());
    }

    /// <summary>The clock stands still, so no progress record can push a block out of the encoder.</summary>
    [Theory]
    [InlineData("gzip")]
    [InlineData("zstd")]
    public async Task Waiting_stream_has_flushed_its_last_record(string encoding)
    {
        FakeChainTip tip = new();
        tip.Grow(298, 299);
        await using TestGateway gateway = await TestGateway.OpenAsync(grains: tip.Over, time: new FakeTime(), sharesSilo: true);

        using HttpResponseMessage response = await FollowAsync(gateway, encoding);

        using StreamReader lines = await OpenAsync(response);
        string hash = TestChain.Right.HashAt(299).ToString();
        string? line;
        do
        {
            line = await lines.ReadLineAsync(Token).AsTask().WaitAsync(TestTime.Max, Token);
        }
        while (line?.Contains(hash, StringComparison.Ordinal) == false);
        Assert.NotNull(line);
    }

    [Fact]
    public async Task Encoders_beyond_the_share_of_a_caller_are_not_zstd_and_a_disconnect_frees_its_encoder()
    {
        FakeChainTip tip = new();
        tip.Grow(298, 299);
        await using TestGateway gateway = await TestGateway.OpenAsync(grains: tip.Over, sharesSilo: true);
        CallerBudget budget = ((ResponseEncodings)gateway.Services.GetRequiredService<IResponseCompressionProvider>()).Budget;
        long held = new GatewayLimits().EncoderBytes.PerCaller - ResponseEncodings.EncoderBytes;
        Assert.True(budget.TryTake(Caller.OfToken("admin"), held));

        using (HttpResponseMessage last = await FollowAsync(gateway, "zstd, gzip"))
        {
            using HttpResponseMessage either = await FollowAsync(gateway, "zstd, gzip");
            using HttpResponseMessage onlyZstd = await FollowAsync(gateway, "zstd");
            Assert.Equal(["zstd"], last.Content.Headers.ContentEncoding);
            Assert.Equal(["gzip"], either.Content.Headers.ContentEncoding);
            Assert.Empty(onlyZstd.Content.Headers.ContentEncoding);

            using HttpClient other = gateway.NewClient(TestGateway.Reader);
            other.DefaultRequestHeaders.AcceptEncoding.ParseAdd("zstd");
            using HttpResponseMessage ofOther = await other.GetAsync("/v1/ranges", Token);
            Assert.Equal(["zstd"], ofOther.Content.Headers.ContentEncoding);
        }

        await TestTime.UntilAsync(() => Task.FromResult(budget.Used), used => used == held);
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
    [InlineData(1, "gzip")]
    [InlineData(40, "gzip")]
    [InlineData(1, "zstd")]
    [InlineData(40, "zstd")]
    public async Task Streamed_batch_response_is_complete_when_compressed(int count, string encoding)
    {
        TestGateway gateway = await SharedTestGateway.GetFilledAsync();
        string call = """{"jsonrpc":"2.0","id":1,"method":"eth_getBlockByNumber","params":["0x2",true]}""";
        HttpRequestMessage request = new(HttpMethod.Post, Rpc)
        {
            Content = new StringContent(
                $"[{string.Join(',', Enumerable.Repeat(call, count))}]", new MediaTypeHeaderValue("application/json")),
        };
        using HttpResponseMessage response = await AskAsync(gateway, request, encoding);
        Assert.Equal(encoding, response.Content.Headers.ContentEncoding.Single());
        Assert.Equal(count, JsonNode.Parse(await UnpackAsync(response))!.AsArray().Count(static a => a!["result"] is not null));
    }

    private static async Task<HttpResponseMessage> AskAsync(
        TestGateway gateway, HttpRequestMessage request, string accepted = "gzip, deflate, br, zstd")
    {
        request.Headers.AcceptEncoding.ParseAdd(accepted);
        using (request) return await gateway.Client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, Token);
    }

    private static Task<HttpResponseMessage> FollowAsync(TestGateway gateway, string accepted) => AskAsync(
        gateway, new HttpRequestMessage(HttpMethod.Get, $"/v1/chains/{TestGateway.ChainName}/stream?from=298"), accepted);

    private static async Task<StreamReader> OpenAsync(HttpResponseMessage response)
    {
        Stream body = await response.Content.ReadAsStreamAsync(Token);
        return response.Content.Headers.ContentEncoding.Single() == "zstd"
            ? new StreamReader(new ZstandardStream(body, CompressionMode.Decompress))
            : new StreamReader(new GZipStream(body, CompressionMode.Decompress));
    }

    private static async Task<string> UnpackAsync(HttpResponseMessage response)
    {
        using StreamReader reader = await OpenAsync(response);
        return await reader.ReadToEndAsync(Token);
    }
}
