using System.Net;
using System.Net.Http.Headers;
using System.Text.Json.Nodes;
using OpSync.Gateway.Tests.Kit;
using OpSync.SiloKit;
using Xunit;

namespace OpSync.Gateway.Tests.Problems;

/// <summary>Caller errors get specific responses.</summary>
public sealed class CallerErrorTests
{
    private const string PeerId = "16Uiu2HAmBKi9hSYuxivxXuH5uevR33a273SPSwKqf1Wkcz3wPv4a";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("GET", "/v1/rangse", null, 404, "no-such-route")]
    [InlineData("PUT", "/v1/ranges", null, 405, "method-not-allowed")]
    [InlineData("OPTIONS", "/v1/ranges", null, 405, "method-not-allowed")]
    [InlineData("POST", "/v1/ranges", "text/plain", 415, "unsupported-media-type")]
    [InlineData("GET", "/openapi/v2.json", null, 404, "no-such-route")]
    public async Task Wrong_route_method_or_media_type_gets_the_same_error_with_any_token_or_none(
        string method, string path, string? type, int status, string code)
    {
        TestGateway gateway = await SharedTestGateway.GetAsync();
        using HttpClient anonymous = gateway.NewClient(), reader = gateway.NewClient(TestGateway.Reader),
            syncer = gateway.NewClient(TestGateway.Syncer);
        foreach (HttpClient client in new[] { anonymous, reader, syncer, gateway.Client })
        {
            using HttpRequestMessage request = new(new HttpMethod(method), path);
            if (type is not null) request.Content = new StringContent("{}", new MediaTypeHeaderValue(type));
            Assert.Equal(
                code,
                (string)(await TestGateway.ReadAsync(await client.SendAsync(request, Token), (HttpStatusCode)status))["code"]!);
        }
    }

    [Theory]
    [InlineData("/v1/ranges", "sync")]
    [InlineData("/v1/peers", "admin")]
    public async Task Token_with_insufficient_scope_gets_an_error_naming_the_required_scope(string path, string scope)
    {
        TestGateway gateway = await SharedTestGateway.GetAsync();
        using HttpClient reader = gateway.NewClient(TestGateway.Reader);

        using HttpResponseMessage response = await reader.PostAsync(
            path, new StringContent("{}", new MediaTypeHeaderValue("application/json")), Token);

        Assert.Contains($"scope=\"{scope}\"", response.Headers.WwwAuthenticate.ToString(), StringComparison.Ordinal);
        Assert.Contains(
            $"the scope {scope}", (string)(await TestGateway.ReadAsync(response, HttpStatusCode.Forbidden))["detail"]!,
            StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("""{"chain":null,"first":1,"last":2}""", "bad-request", "null at $.chain")]
    [InlineData("""{"chain":"samples","first":1,"last":2,"last":3}""", "bad-request", "last")]
    [InlineData("""{"chain":"samples","first":1,"last":2,"deadline":"2001-01-01T00:00:00Z"}""", "bad-deadline", "passed")]
    public async Task Invalid_range_is_rejected_without_exposing_internal_type_names(string body, string code, string words)
    {
        TestGateway gateway = await SharedTestGateway.GetAsync();
        JsonNode problem = await gateway.PostAsync("/v1/ranges", body, HttpStatusCode.BadRequest);
        Assert.Equal(code, (string)problem["code"]!);
        Assert.Contains(words, (string)problem["detail"]!, StringComparison.Ordinal);
        Assert.DoesNotContain("OpSync.", (string)problem["detail"]!, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Anchor_that_conflicts_with_the_genesis_block_is_rejected()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync();
        ulong genesis = TestChain.Right.Spec.Genesis.Number;
        string wrong = $$"""{"number":{{genesis}},"hash":"{{TestChain.Right.HashAt(50)}}"}""";

        Assert.Equal(
            "anchor-conflict",
            (string)(await gateway.PostAsync("/v1/chains/samples/anchors", wrong, HttpStatusCode.Conflict))["code"]!);
        Assert.Equal("anchor-conflict", (string)(await gateway.PostAsync(
            "/v1/ranges", $$"""{"chain":"samples","first":{{genesis}},"last":{{genesis}},"anchor":{{wrong}}}""",
            HttpStatusCode.Conflict))["code"]!);
        await gateway.PostAsync(
            "/v1/chains/samples/anchors",
            $$"""{"number":{{genesis}},"hash":"{{TestChain.Right.Spec.Genesis.Hash}}"}""", HttpStatusCode.Created);
    }

    [Theory]
    [InlineData("/ip4/999.0.0.1/tcp/9222/p2p/" + PeerId)]
    [InlineData("/ip4/1/tcp/9222/p2p/" + PeerId)]
    [InlineData("/ip6/192.0.2.1/tcp/9222/p2p/" + PeerId)]
    [InlineData("/dns4/a b/tcp/9222/p2p/" + PeerId)]
    public async Task Peer_address_with_an_invalid_host_is_rejected(string address)
    {
        TestGateway gateway = await SharedTestGateway.GetAsync();
        JsonNode problem = await gateway.PostAsync(
            "/v1/peers", $$"""{"chain":"samples","address":"{{address}}"}""", HttpStatusCode.BadRequest);
        Assert.Equal("bad-address", (string)problem["code"]!);
    }

    [Fact]
    public async Task Blocking_a_peer_with_the_duration_in_the_body_or_an_invalid_peer_id_returns_400()
    {
        TestGateway gateway = await SharedTestGateway.GetAsync();
        Assert.Equal(
            "bad-body",
            (string)(await gateway.PostAsync($"/v1/peers/{PeerId}/block", """{"seconds":5}""", HttpStatusCode.BadRequest))["code"]!);
        Assert.Equal(
            "bad-peer", (string)(await gateway.PostAsync("/v1/peers/nobody/block", "", HttpStatusCode.BadRequest))["code"]!);
        await gateway.GetAsync($"/v1/peers/{PeerId}", HttpStatusCode.NotFound);
    }

    [Fact]
    public async Task Unknown_peer_that_is_blocked_and_then_unblocked_reports_that_no_address_is_known()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync();
        await gateway.PostAsync($"/v1/peers/{PeerId}/block", "", HttpStatusCode.OK);
        await SiloWorld.UntilAsync(
            async () => (await gateway.World.Chain.GetReport()).PeerIds.Contains(PeerId), "The chain lacks the peer.");

        JsonNode unblocked = await gateway.PostAsync($"/v1/peers/{PeerId}/unblock", "", HttpStatusCode.OK);

        Assert.Equal("no address is known", (string)unblocked["state"]!);
    }

    [Fact]
    public async Task Block_stream_returns_400_for_an_invalid_start_height_and_404_for_one_not_stored()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync();
        await gateway.FillAsync(1, 3);
        Assert.Equal(
            "bad-range", (string)(await gateway.GetAsync("/v1/chains/samples/blocks?from=", HttpStatusCode.BadRequest))["code"]!);
        Assert.Equal("bad-range", (string)(await gateway.GetAsync(
            $"/v1/chains/samples/blocks?from={ulong.MaxValue}", HttpStatusCode.BadRequest))["code"]!);
        Assert.Equal(
            "no-such-block",
            (string)(await gateway.GetAsync("/v1/chains/samples/blocks?from=4&to=9", HttpStatusCode.NotFound))["code"]!);

        using HttpResponseMessage known = await gateway.Client.GetAsync(
            "/v1/chains/samples/blocks?from=3&to=3&format=header", Token);
        Assert.Equal(3UL, (ulong)JsonNode.Parse(await known.Content.ReadAsStringAsync(Token))!["number"]!);
    }

    [Theory]
    [InlineData("/healthz")]
    [InlineData("/readyz")]
    [InlineData("/metrics")]
    [InlineData("/v1/status")]
    [InlineData("/v1/chains/samples/anchors?limit=5")]
    public async Task HEAD_returns_the_GET_response_without_a_body(string path)
    {
        TestGateway gateway = await SharedTestGateway.GetAsync();
        using HttpResponseMessage head = await gateway.Client.SendAsync(new HttpRequestMessage(HttpMethod.Head, path), Token);
        using HttpResponseMessage get = await gateway.Client.GetAsync(path, Token);

        Assert.Equal((HttpStatusCode.OK, get.Content.Headers.ContentType), (head.StatusCode, head.Content.Headers.ContentType));
        Assert.Empty(await head.Content.ReadAsByteArrayAsync(Token));
        Assert.True(get.Headers.CacheControl!.NoStore);
    }

    [Fact]
    public async Task Healthz_and_readyz_are_exempt_from_the_anonymous_rate_limit()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync(new GatewayLimits { AnonymousRate = 1 }, sharesSilo: true);
        using HttpClient prober = gateway.NewClient();
        // concurrently, because the rate limiter uses the real clock
        HttpResponseMessage[] asked = await Task.WhenAll(
            Enumerable.Range(0, 20).Select(_ => prober.GetAsync("/v1/status", Token)));
        Assert.Contains(asked, static a => a.StatusCode == HttpStatusCode.TooManyRequests);

        Assert.Equal(HttpStatusCode.OK, (await prober.GetAsync("/healthz", Token)).StatusCode);
        Assert.Equal(HttpStatusCode.OK, (await prober.GetAsync("/readyz", Token)).StatusCode);
    }
}
