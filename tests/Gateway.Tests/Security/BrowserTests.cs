using System.Net;
using System.Net.Http.Headers;
using OpSync.Gateway.Tests.Kit;
using OpSync.SiloKit;
using Xunit;

namespace OpSync.Gateway.Tests.Security;

/// <summary>Cross-origin browser requests to the gateway (Fetch standard, section 3.3).</summary>
public sealed class BrowserTests
{
    private const string Wallet = "https://wallet.example", Other = "https://other.example";
    private static readonly string Rpc = $"/rpc/{TestChain.Id}";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(Wallet, Wallet, Wallet)]
    [InlineData(Wallet, Other, null)]
    [InlineData("*", Other, "*")]
    [InlineData(null, Wallet, null)]
    public async Task CORS_headers_are_sent_only_to_configured_origins_including_on_error_responses(
        string? named, string origin, string? allowed)
    {
        await using TestGateway gateway = await TestGateway.OpenAsync(cors: named is null ? null : [named], sharesSilo: true);
        using HttpClient anonymous = gateway.NewClient();
        using HttpRequestMessage preflight = new(HttpMethod.Options, Rpc)
        {
            Headers =
            {
                { "Origin", origin },
                { "Access-Control-Request-Method", "POST" },
                { "Access-Control-Request-Headers", "authorization,content-type" }
            },
        };
        using HttpResponseMessage asked = await anonymous.SendAsync(preflight, Token);
        Assert.Equal(named is null ? HttpStatusCode.MethodNotAllowed : HttpStatusCode.NoContent, asked.StatusCode);
        Assert.Equal(allowed, Allowed(asked));
        if (allowed is not null)
            Assert.Contains(
                "authorization", asked.Headers.GetValues("Access-Control-Allow-Headers").Single(),
                StringComparison.OrdinalIgnoreCase);

        // Error responses need CORS headers too, so that the calling site can show them.
        foreach (string path in (string[])["/v1/status", "/v1/ranges?limit=0"])
        {
            using HttpRequestMessage request = new(HttpMethod.Get, path) { Headers = { { "Origin", origin } } };
            using HttpResponseMessage answer = await gateway.Client.SendAsync(request, Token);
            Assert.Equal(allowed, Allowed(answer));
        }
    }

    [Fact]
    public async Task With_no_tokens_configured_an_allowed_origin_can_only_read_and_other_origins_get_401()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync(tokens: false, cors: [Wallet]);
        using HttpClient named = Page(gateway, Wallet), other = Page(gateway, Other), local = gateway.NewClient();

        Assert.Equal(HttpStatusCode.OK, (await named.GetAsync("/v1/status", Token)).StatusCode);
        Assert.Equal(HttpStatusCode.Unauthorized, (await other.GetAsync("/v1/status", Token)).StatusCode);
        Assert.Equal(HttpStatusCode.Unauthorized, (await named.PostAsync(
            "/v1/ranges", new StringContent(TestGateway.RangeBody(1, 2), new MediaTypeHeaderValue("application/json")),
            Token)).StatusCode);
        Assert.Equal(HttpStatusCode.Accepted, (await local.PostAsync(
            "/v1/ranges", new StringContent(TestGateway.RangeBody(1, 2), new MediaTypeHeaderValue("application/json")),
            Token)).StatusCode);
    }

    private static HttpClient Page(TestGateway gateway, string origin)
    {
        HttpClient client = gateway.NewClient();
        client.DefaultRequestHeaders.Add("Origin", origin);
        client.DefaultRequestHeaders.Add("Sec-Fetch-Site", "cross-site");
        return client;
    }

    private static string? Allowed(HttpResponseMessage response) =>
        response.Headers.TryGetValues("Access-Control-Allow-Origin", out IEnumerable<string>? values) ? values.Single() : null;
}
