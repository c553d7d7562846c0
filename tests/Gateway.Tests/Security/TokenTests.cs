using System.Net;
using System.Net.Http.Headers;
using System.Net.Sockets;
using System.Text;
using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using OpSync.Codec.Json;
using OpSync.Gateway.Hosting;
using OpSync.Gateway.Security;
using OpSync.Gateway.Tests.Kit;
using OpSync.SiloKit;
using Xunit;

namespace OpSync.Gateway.Tests.Security;

/// <summary>Authorization. The routes come from the application, so new routes are covered automatically.</summary>
public sealed class TokenTests
{
    private static readonly string[] Unprotected =
        ["/", "/page/{name}", "/healthz", "/readyz", "/readyz/reads", "/openapi/v1.json"];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Mutating_route_rejects_calls_without_a_sufficient_token()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync(openRead: true);
        using HttpClient anonymous = gateway.NewClient(), reader = gateway.NewClient(TestGateway.Reader);
        string[] wrong =
        [
            "Bearer " + TokenRegistry.Create().Token, "Bearer", "Bearer ",
            "Basic YWRtaW46YWRtaW4=", "Bearer " + new string('x', 10_000),
            "Bearer " + TestGateway.Admin.Token + "x",
            "Bearer " + Convert.ToHexStringLower(TestGateway.Admin.Hash), "Bearer a.b.c", "Bearer ..",
            "Bearer " + JsonWebToken.Create(TestGateway.JwtSecret, DateTimeOffset.UnixEpoch),
        ];
        int checkedRoutes = 0;
        foreach ((string method, string path, _) in Routes(gateway)
            .Where(static r => r.Method is not ("GET" or "HEAD") && r.Endpoint.Metadata.GetMetadata<RpcReadsByPost>() is null))
        {
            checkedRoutes++;
            Assert.Equal(HttpStatusCode.Unauthorized, await StatusAsync(anonymous, method, path));
            Assert.Equal(HttpStatusCode.Forbidden, await StatusAsync(reader, method, path));
            foreach (string header in wrong)
                Assert.Equal(HttpStatusCode.Unauthorized, await StatusAsync(anonymous, method, path, header));
        }

        Assert.True(checkedRoutes >= 11, $"Only {checkedRoutes} changing routes were found.");

        // Each JSON-RPC route serves both reads and mutations, and authorizes by method.
        const string post = """{"jsonrpc":"2.0","id":1,"method":"admin_postUnsafePayload","params":[{}]}""";
        foreach (string rpc in (string[])[$"/rpc/{TestChain.Id}", "/rpc", "/"])
        {
            foreach (HttpClient client in new[] { anonymous, reader })
            {
                using HttpResponseMessage refused = await client.PostAsync(
                    rpc, new StringContent(post, new MediaTypeHeaderValue("application/json")), Token);
                Assert.Equal(-32001, (int)(await TestGateway.ReadAsync(refused, HttpStatusCode.OK))["error"]!["code"]!);
            }

            foreach (string header in wrong)
                Assert.Equal(HttpStatusCode.Unauthorized, await StatusAsync(anonymous, "POST", rpc, header, post));
        }
    }

    [Fact]
    public async Task Read_route_requires_a_token_unless_reads_are_open()
    {
        TestGateway closed = await SharedTestGateway.GetAsync();
        using HttpClient anonymous = closed.NewClient();
        foreach ((string method, string path, Endpoint endpoint) in Routes(closed))
        {
            if (Unprotected.Contains(((RouteEndpoint)endpoint).RoutePattern.RawText)) continue;
            Assert.Null(endpoint.Metadata.GetMetadata<IAllowAnonymous>());
            Assert.Equal(HttpStatusCode.Unauthorized, await StatusAsync(anonymous, method, path));
        }

        await using TestGateway open = await TestGateway.OpenAsync(openRead: true);
        using HttpClient reader = open.NewClient();
        Assert.Equal(HttpStatusCode.OK, await StatusAsync(reader, "GET", "/v1/status"));
    }

    [Fact]
    public async Task Token_with_the_sync_scope_can_post_ranges_but_not_peers_or_anchors()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync();
        using HttpClient syncer = gateway.NewClient(TestGateway.Syncer);

        Assert.Equal(HttpStatusCode.Accepted, await StatusAsync(syncer, "POST", "/v1/ranges", body: TestGateway.RangeBody(1, 2)));
        Assert.Equal(
            HttpStatusCode.Forbidden,
            await StatusAsync(syncer, "POST", "/v1/peers", body: """{"chain":"samples","address":"x"}"""));
        Assert.Equal(HttpStatusCode.Forbidden, await StatusAsync(syncer, "POST", "/v1/chains/samples/anchors", body: "{}"));
        Assert.Equal(HttpStatusCode.Forbidden, await StatusAsync(syncer, "DELETE", "/v1/chains/samples/anchors/5"));
    }

    [Fact]
    public async Task JWT_signed_with_the_configured_secret_is_authorized_to_post_a_range()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync();
        using HttpClient engine = gateway.NewClient();

        string header = "Bearer " + JsonWebToken.Create(TestGateway.JwtSecret, TimeProvider.System.GetUtcNow());

        Assert.Equal(
            HttpStatusCode.Accepted, await StatusAsync(engine, "POST", "/v1/ranges", header, TestGateway.RangeBody(1, 2)));
    }

    [Theory]
    [InlineData("Host", "evil.example")]
    [InlineData("Host", "10.0.0.1")]
    [InlineData("Origin", "http://evil.example")]
    [InlineData("Origin", "null")]
    [InlineData("Sec-Fetch-Site", "cross-site")]
    [InlineData("X-Forwarded-For", "10.0.0.1")]
    [InlineData("Forwarded", "for=10.0.0.1")]
    [InlineData("X-Real-IP", "10.0.0.1")]
    [InlineData("X-Forwarded-Proto", "https")]
    [InlineData("Via", "1.1 edge")]
    public async Task With_no_tokens_configured_local_requests_pass_and_cross_site_or_proxied_ones_get_401(
        string name, string value)
    {
        TestGateway gateway = await SharedTestGateway.GetAsync(static () => TestGateway.OpenAsync(tokens: false));
        using HttpClient local = gateway.NewClient();
        Assert.Equal(HttpStatusCode.OK, await StatusAsync(local, "GET", "/v1/status"));

        local.DefaultRequestHeaders.Add(name, value);

        Assert.Equal(HttpStatusCode.Unauthorized, await StatusAsync(local, "GET", "/v1/status"));
        Assert.Equal(
            HttpStatusCode.Unauthorized, await StatusAsync(local, "POST", "/v1/ranges", body: TestGateway.RangeBody(1, 2)));
    }

    [Theory]
    [InlineData("https://sync.example", "sync.example", false)]   // the dashboard behind a TLS proxy
    [InlineData("http://sync.example:80", "sync.example", false)]
    [InlineData("https://sync.example", "SYNC.example:443", false)]
    [InlineData("http://127.0.0.1:8645", "127.0.0.1:8645", false)]
    [InlineData("http://[::1]:8645", "[::1]:8645", false)]
    [InlineData("http://127.0.0.1", "127.0.0.1:8645", true)]
    [InlineData("https://sync.example:8443", "sync.example", true)]
    [InlineData("https://evil.example", "sync.example", true)]
    [InlineData("null", "sync.example", true)]
    public void Same_origin_is_determined_by_host_and_port_regardless_of_scheme(string origin, string host, bool isForeign)
    {
        DefaultHttpContext context = new();
        context.Request.Headers.Origin = origin;
        context.Request.Headers.Host = host;
        Assert.Equal(isForeign, LocalGuard.IsForeignPage(context.Request));
    }

    [Theory]
    [InlineData("sync.example", HttpStatusCode.OK)]
    [InlineData("SYNC.example:8645", HttpStatusCode.OK)]
    [InlineData("localhost", HttpStatusCode.OK)]
    [InlineData("10.0.0.1:80", HttpStatusCode.OK)]
    [InlineData("[2001:db8::1]:80", HttpStatusCode.OK)]
    [InlineData("sync.example.", HttpStatusCode.OK)]
    [InlineData("localhost.:80", HttpStatusCode.OK)]
    [InlineData("evil.example", HttpStatusCode.MisdirectedRequest)]
    [InlineData("sync.example.evil.example", HttpStatusCode.MisdirectedRequest)]
    public async Task Host_names_outside_the_configured_allowlist_are_rejected(string host, HttpStatusCode status)
    {
        TestGateway gateway = await SharedTestGateway.GetAsync(
            static () => TestGateway.OpenAsync(openRead: true, hosts: ["sync.example"]));
        using HttpClient client = gateway.NewClient();
        client.DefaultRequestHeaders.Add("Host", host);

        foreach (string path in (string[])["/v1/status", "/", "/metrics"])
            Assert.Equal(status, await StatusAsync(client, "GET", path));
        Assert.Equal(status, await StatusAsync(
            client, "POST", $"/rpc/{TestChain.Id}", body: """{"jsonrpc":"2.0","id":1,"method":"eth_chainId"}"""));
    }

    [Fact]
    public async Task Probe_without_a_Host_header_succeeds()
    {
        TestGateway gateway = await SharedTestGateway.GetAsync(
            static () => TestGateway.OpenAsync(openRead: true, hosts: ["sync.example"]));
        using TcpClient client = new();
        await client.ConnectAsync(gateway.Address.Host, gateway.Address.Port, TestContext.Current.CancellationToken);
        await client.GetStream().WriteAsync("GET /healthz HTTP/1.0\r\n\r\n"u8.ToArray(), TestContext.Current.CancellationToken);
        using StreamReader answer = new(client.GetStream());
        Assert.Equal("HTTP/1.1 200 OK", await answer.ReadLineAsync(TestContext.Current.CancellationToken));
    }

    [Fact]
    public void Listening_on_a_non_loopback_address_requires_a_token()
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        GatewaySettings settings =
            new() { Chains = [new GatewayChain("samples", TestChain.Right.Spec)], Listen = [new IPEndPoint(IPAddress.Any, 0)] };

        Assert.Throws<ArgumentException>(() => builder.AddOpSyncGateway(settings));
    }

    [Fact]
    public async Task Token_guessing_is_throttled_without_affecting_other_callers()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync(new GatewayLimits { AnonymousRate = 1 });
        using HttpClient guesser = gateway.NewClient((TokenRegistry.Create().Token, [])),
            admin = gateway.NewClient(TestGateway.Admin);
        // concurrently, because the rate limiter uses the real clock
        HttpStatusCode[] seen = await Task.WhenAll(
            Enumerable.Range(0, 40).Select(_ => StatusAsync(guesser, "GET", "/v1/status")));

        Assert.Contains(HttpStatusCode.Unauthorized, seen);
        Assert.Contains(HttpStatusCode.TooManyRequests, seen);
        Assert.Equal(HttpStatusCode.OK, await StatusAsync(admin, "GET", "/v1/status"));
    }

    [Fact]
    public async Task Success_and_error_responses_have_security_headers_and_no_CORS_header_by_default()
    {
        TestGateway gateway = await SharedTestGateway.GetAsync();
        foreach (string path in new[] { "/v1/status", "/nothing", "/v1/chains/7", "/healthz" })
        {
            using HttpRequestMessage request = new(HttpMethod.Get, path);
            request.Headers.Add("Origin", "http://evil.example");
            using HttpResponseMessage response = await gateway.Client.SendAsync(request, Token);
            Assert.Equal("nosniff", Assert.Single(response.Headers.GetValues("X-Content-Type-Options")));
            Assert.Contains(
                "default-src 'none'", Assert.Single(response.Headers.GetValues("Content-Security-Policy")),
                StringComparison.Ordinal);
            Assert.False(response.Headers.Contains("Access-Control-Allow-Origin"));
            Assert.False(response.Headers.Contains("Server"));
        }
    }

    /// <summary>Every route with each of its methods, its parameters filled in.</summary>
    private static IEnumerable<(string Method, string Path, Endpoint Endpoint)> Routes(TestGateway gateway)
    {
        foreach (RouteEndpoint endpoint in gateway.Services.GetRequiredService<EndpointDataSource>()
            .Endpoints.OfType<RouteEndpoint>())
        {
            string path = endpoint.RoutePattern.RawText!
                .Replace("{chain}", TestGateway.ChainName, StringComparison.Ordinal)
                .Replace("{chainId}", "7735701", StringComparison.Ordinal)
                .Replace("{id}", "7735701-0192f0c0aaaabbbbccccddddeeeeffff", StringComparison.Ordinal)
                .Replace("{peer}", "16Uiu2HAmBKi9hSYuxivxXuH5uevR33a273SPSwKqf1Wkcz3wPv4a", StringComparison.Ordinal)
                .Replace("{block}", "1", StringComparison.Ordinal).Replace("{documentName}", "v1", StringComparison.Ordinal)
                .Replace("{name}", "index.html", StringComparison.Ordinal)
                .Replace("{hash}", "0x" + new string('1', 64), StringComparison.Ordinal)
                .Replace("{state}", "0x" + new string('1', 64), StringComparison.Ordinal)
                .Replace("{number}", "1", StringComparison.Ordinal)
                .Replace("{node}", "n", StringComparison.Ordinal);
            Assert.DoesNotContain("{", path, StringComparison.Ordinal);
            foreach (string method in endpoint.Metadata.GetMetadata<IHttpMethodMetadata>()?.HttpMethods ?? ["POST"])
            {
                yield return (method, path.StartsWith('/') ? path : "/" + path, endpoint);
            }
        }
    }

    private static async Task<HttpStatusCode> StatusAsync(
        HttpClient client, string method, string path, string? authorization = null, string? body = null)
    {
        using HttpRequestMessage request = new(new HttpMethod(method), path);
        if (authorization is not null) request.Headers.TryAddWithoutValidation("Authorization", authorization);
        if (method is "POST" or "PUT")
            request.Content = new StringContent(body ?? "{}", Encoding.UTF8, new MediaTypeHeaderValue("application/json"));
        using HttpResponseMessage response = await client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, Token);
        return response.StatusCode;
    }
}
