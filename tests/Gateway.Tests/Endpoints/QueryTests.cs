using System.Net;
using System.Text.Json.Nodes;
using OpSync.Gateway.Tests.Kit;
using OpSync.SiloKit;
using Xunit;

namespace OpSync.Gateway.Tests.Endpoints;

/// <summary>
/// Invalid query parameters. The list comes from the OpenAPI document, so new parameters are covered automatically.
/// </summary>
public sealed class QueryTests
{
    private const string Wrong = "x~";
    private const string PeerId = "16Uiu2HAmBKi9hSYuxivxXuH5uevR33a273SPSwKqf1Wkcz3wPv4a";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Invalid_value_of_a_documented_query_parameter_returns_an_error_that_identifies_it()
    {
        TestGateway gateway = await SharedTestGateway.GetAsync();
        JsonNode document = await gateway.GetAsync("/openapi/v1.json");
        int asked = 0;
        foreach ((string template, JsonNode? operations) in document["paths"]!.AsObject())
        {
            // HEAD responses have no body
            foreach ((string method, JsonNode? operation) in operations!.AsObject().Where(static o => o.Key != "head"))
            {
                // An unknown event ID is not an error: it may be from another gateway, and the full state is sent.
                string[] names =
                [
                    .. (operation!["parameters"]?.AsArray() ?? []).Where(p => (string)p!["in"]! == "query").Select(
                        p => (string)p!["name"]!)
                        .Where(static n => n != "lastEventId"),
                ];
                foreach (string name in names)
                {
                    asked++;
                    string path = template.Replace("{chain}", TestGateway.ChainName, StringComparison.Ordinal)
                        .Replace("{block}", "1", StringComparison.Ordinal)
                        .Replace("{id}", $"{TestChain.Id}-{StubGrains.Full}", StringComparison.Ordinal)
                        .Replace("{peer}", PeerId, StringComparison.Ordinal)
                        .Replace("{node}", "node-1", StringComparison.Ordinal);
                    Assert.DoesNotContain("{", path, StringComparison.Ordinal);
                    string others = string.Concat(names.Where(n => n == "from" && n != name).Select(static n => $"{n}=1&"));
                    string invalid = name == "why" ? new string('x', 1_000) : Wrong;   // a reason can only be too long
                    using HttpRequestMessage request = new(
                        new HttpMethod(method.ToUpperInvariant()), $"{path}?{others}{name}={invalid}");
                    if (operation["operationId"]?.ToString() == "beginTurn")
                        request.Content = JsonContent.Create(new JsonObject { ["command"] = "first" });
                    using HttpResponseMessage response = await gateway.Client.SendAsync(request, Token);
                    string detail = (string)JsonNode.Parse(await response.Content.ReadAsStringAsync(Token))!["detail"]!;
                    if (name is "chain" or "range")
                    {
                        Assert.Equal(
                            (HttpStatusCode.NotFound, true),
                            (response.StatusCode, detail.Contains($"'{Wrong}'", StringComparison.Ordinal)));
                        continue;
                    }

                    Assert.True(
                        response.StatusCode == HttpStatusCode.BadRequest,
                        $"{method} {path}?{name}: {(int)response.StatusCode} {detail}");
                    Assert.Matches($"^{name} (is|must be) ", detail);
                }
            }
        }

        Assert.True(asked >= 10, $"Only {asked} parameters were found.");
    }

    [Theory]
    [InlineData("0")]
    [InlineData("201")]
    [InlineData("1.5")]
    [InlineData("99999999999")]
    [InlineData("")]
    public async Task Out_of_range_limit_is_rejected_with_the_allowed_range(string limit)
    {
        TestGateway gateway = await SharedTestGateway.GetAsync();
        foreach (string path in (string[])["/v1/ranges", "/v1/peers", "/v1/chains/samples/anchors"])
        {
            if (limit.Length == 0) await gateway.GetAsync($"{path}?limit=");   // treated as omitted
            else
                Assert.StartsWith(
                    "limit must be a whole number from 1 to 200",
                    (string)(await gateway.GetAsync($"{path}?limit={limit}", HttpStatusCode.BadRequest))["detail"]!,
                    StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData("GET", "/v1/ranges?limits=5", "'limits'", "chain, state, cursor, limit, own")]
    [InlineData("GET", "/v1/chains/samples/blocks?form=1", "'form'", "from, to, follow, format, range")]
    [InlineData("GET", "/v1/chains/samples?chain=x", "'chain'", "none")]
    [InlineData("GET", "/v1/events?since=5", "'since'", "lastEventId")]
    [InlineData("POST", "/v1/ranges?priority=5", "'priority'", "none")]
    public async Task Unknown_parameter_is_rejected_with_the_list_of_known_parameters(
        string method, string path, string named, string known)
    {
        TestGateway gateway = await SharedTestGateway.GetAsync();
        JsonNode problem = await gateway.SendAsync(
            new HttpMethod(method), path, method == "POST" ? TestGateway.RangeBody(1, 2) : null, HttpStatusCode.BadRequest);
        Assert.Equal("unknown-parameter", (string)problem["code"]!);
        Assert.Contains(named, (string)problem["detail"]!, StringComparison.Ordinal);
        Assert.EndsWith($"Supported parameters: {known}.", (string)problem["detail"]!, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Invalid_cursor_is_an_error_instead_of_returning_the_first_page()
    {
        TestGateway gateway = await SharedTestGateway.GetFilledAsync();
        string[] lists = ["/v1/ranges", "/v1/streams", "/v1/peers", "/v1/blocked", "/v1/chains/samples/anchors"];
        foreach (string path in lists)
        {
            foreach (string cursor in (string[])["", "zzz", "2", "99999999999999999999999", "%20"])
                Assert.Equal(
                    "bad-cursor",
                    (string)(await gateway.GetAsync($"{path}?cursor={cursor}", HttpStatusCode.BadRequest))["code"]!);
        }
    }
}
