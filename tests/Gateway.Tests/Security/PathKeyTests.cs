using System.Net;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using OpSync.Gateway.Security;
using OpSync.Gateway.Tests.Kit;
using OpSync.SiloKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Gateway.Tests.Security;

/// <summary>Tokens in the URL path, for callers that can configure only a URL.</summary>
public sealed class PathKeyTests
{
    private const string Call = """{"jsonrpc":"2.0","id":1,"method":"eth_chainId"}""";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Read_only_token_in_the_URL_authorizes_JSON_RPC_and_node_health_and_is_not_in_metrics()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync(collectsMetrics: true);
        using HttpClient anonymous = gateway.NewClient();
        string key = TestGateway.Reader.Token;

        JsonNode answer = await TestGateway.ReadAsync(
            await anonymous.PostAsync($"/rpc/samples/{key}", Json(Call), Token), HttpStatusCode.OK);
        Assert.Equal($"0x{TestChain.Id:x}", (string)answer["result"]!);
        using SocketClient socket = await SocketClient.OpenAsync(gateway, $"/rpc/samples/{key}", token: null);
        Assert.NotNull((await socket.CallAsync(Call))["result"]);

        // The node does not exist, which an unauthorized caller must not learn.
        Assert.Equal(HttpStatusCode.Unauthorized, (await anonymous.GetAsync("/v1/nodes/n/health", Token)).StatusCode);
        JsonNode noNode =
            await TestGateway.ReadAsync(
                await anonymous.GetAsync($"/v1/nodes/n/health/{key}?maxLag=5", Token), HttpStatusCode.NotFound);
        Assert.Equal("no-such-node", (string)noNode["code"]!);

        string measured = await gateway.Client.GetStringAsync("/metrics", Token);
        Assert.Contains("opsync_", measured, StringComparison.Ordinal);
        Assert.DoesNotContain(key, measured, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Path_token_that_is_unknown_or_not_read_only_is_rejected_with_the_reason()
    {
        TestGateway gateway = await SharedTestGateway.GetAsync();
        using HttpClient anonymous = gateway.NewClient();
        foreach ((string key, string reason) in
            ((string, string)[])[(TestGateway.Admin.Token, "--scope read"), ("opsync_x", "not known")])
        {
            JsonNode refusal = await TestGateway.ReadAsync(
                await anonymous.PostAsync($"/rpc/samples/{key}", Json(Call), Token), HttpStatusCode.Unauthorized);
            Assert.Contains(reason, (string)refusal["detail"]!, StringComparison.Ordinal);
            Assert.DoesNotContain(key, refusal.ToJsonString(), StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData("/rpc/chain/key", "/rpc/chain", "key")]
    [InlineData("/RPC/10/key", "/RPC/10", "key")]
    [InlineData("/v1/nodes/a/health/key", "/v1/nodes/a/health", "key")]
    [InlineData("/v1/nodes/a/alive/key", "/v1/nodes/a/alive", "key")]
    [InlineData("/rpc/chain", "/rpc/chain", null)]
    [InlineData("/rpc/chain/", "/rpc/chain/", null)]
    [InlineData("/v1/nodes/health/pause", "/v1/nodes/health/pause", null)]
    [InlineData("/v1/chains/a/blocks", "/v1/chains/a/blocks", null)]
    public async Task Later_middleware_sees_the_path_without_the_token(string path, string left, string? key)
    {
        DefaultHttpContext context = new();
        context.Request.Path = path;
        IHttpRequestFeature raw = context.Features.GetRequiredFeature<IHttpRequestFeature>();
        raw.RawTarget = path;
        string? seen = null;

        await new PathKeys(later =>
        {
            seen = later.Request.Path.Value;
            return Task.CompletedTask;
        }).InvokeAsync(context);

        Assert.Equal((left, left, key), (seen, raw.RawTarget, PathKeys.Of(context)));
    }

    private static StringContent Json(string text) => new(text, System.Text.Encoding.UTF8, "application/json");
}
