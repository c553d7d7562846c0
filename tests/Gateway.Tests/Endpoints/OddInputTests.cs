using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Http.Metadata;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using OpSync.Gateway.Tests.Kit;
using OpSync.SiloKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Gateway.Tests.Endpoints;

/// <summary>No input causes an internal error. Routes and their inputs are discovered, so new ones are covered too.</summary>
public sealed class OddInputTests
{
    private const string PeerId = "16Uiu2HAmBKi9hSYuxivxXuH5uevR33a273SPSwKqf1Wkcz3wPv4a";

    /// <summary>Reads go first, because commands remove what they read.</summary>
    private static readonly string[] Methods = ["GET", "POST", "PATCH", "DELETE"];

    private static readonly int RequestsPerRoute = Environment.GetEnvironmentVariable("OPSYNC_LONG") == "1" ? 300 : 25;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("\"utf-8\"", "utf-8")]
    [InlineData("utf8", "utf-8")]
    [InlineData("no-such-charset", "utf-8")]
    [InlineData("\"ISO-8859-1\"", "iso-8859-1")]
    [InlineData("utf-16", "utf-16")]
    public async Task Body_is_decoded_with_a_quoted_or_unknown_charset(string charset, string encoding)
    {
        TestGateway gateway = await SharedTestGateway.GetAsync();
        using ByteArrayContent body = new(Encoding.GetEncoding(encoding).GetBytes("""{"chain":"é","first":1}"""));
        body.Headers.TryAddWithoutValidation("Content-Type", $"application/json; charset={charset}");

        JsonNode problem =
            await TestGateway.ReadAsync(await gateway.Client.PostAsync("/v1/ranges", body, Token), HttpStatusCode.NotFound);

        Assert.StartsWith("Chain 'é' ", (string)problem["detail"]!, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Odd_paths_queries_headers_and_bodies_cause_no_internal_error_on_any_route()
    {
        // The address of nodes and peers. It refuses connections, because it does not listen.
        using Socket closed = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        closed.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        await using TestGateway gateway = await TestGateway.OpenAsync(time: TimeProvider.System);
        Dictionary<string, JsonNode> valid = await PrepareAsync(gateway, ((IPEndPoint)closed.LocalEndPoint!).Port);
        Random random = Seeds.Create(1);
        OddRequests requests = new(gateway.Address, await gateway.GetAsync("/openapi/v1.json"), valid, random);
        string[] rpcMethods = ReadRpcMethods();
        List<string> failures = [];
        HashSet<string> accepted = [];
        (RouteEndpoint Route, string Method)[] operations = FindOperations(gateway);

        foreach ((RouteEndpoint route, string method) in operations)
        {
            string template = route.RoutePattern.RawText!;
            bool isRpc = route.Metadata.GetMetadata<ITagsMetadata>()?.Tags is ["rpc"];
            int count = template switch
            {
                "/openapi/v1.json" or "/metrics" => 2,   // slow, and without inputs
                "/rpc/{chain}" => 20 * RequestsPerRoute,
                _ => RequestsPerRoute,
            };
            for (int i = 0; i < count; i++)
            {
                double oddShare = i == 0 ? 0 : random.NextDouble() / (isRpc ? 10 : 2);
                (HttpRequestMessage request, string text) = requests.Create(route, method, oddShare, isRpc ? CreateCall() : null);
                (int status, string body) = await SendAsync(gateway, request);
                if (status < 300) accepted.Add($"{method} {template}");
                if (IsInternalError(status, body)) failures.Add($"{text}\n  {status} {body}");
            }
        }

        Assert.True(failures is [], $"{Seeds.Describe(1)}:\n{string.Join('\n', failures.Take(10))}");

        // Requests that are all rejected early would prove nothing.
        Assert.InRange(accepted.Count, operations.Length * 3 / 4, operations.Length);

        string CreateCall()
        {
            string[] usual = ["\"0x2\"", "\"latest\"", "false", valid["hash"].ToJsonString(), $"\"0x{7:x40}\""];
            string[] members = ["fromBlock", "toBlock", "blockHash", "blockNumber", "address", "topics"];
            string Value() => random.Next(2) == 0 ? usual[random.Next(usual.Length)] : requests.OddJson();
            IEnumerable<string> parameters = Enumerable.Range(0, random.Next(4))
                .Select(_ => random.Next(5) == 0 ? $"{{\"{members[random.Next(members.Length)]}\":{Value()}}}" : Value());
            string name = rpcMethods[random.Next(rpcMethods.Length)];
            return $$"""{"jsonrpc":"2.0","id":1,"method":"{{name}}","params":[{{string.Join(',', parameters)}}]}""";
        }
    }

    /// <summary>JSON-RPC reports an exception with the status 200.</summary>
    private static bool IsInternalError(int status, string body) => status is 500 or 504
        || (status == 503 && body.Contains("problem:unavailable", StringComparison.Ordinal))
        || body.Contains("\"message\":\"internal error\"", StringComparison.Ordinal);

    /// <summary>Creates the resources that paths refer to, and returns valid values by name.</summary>
    private static async Task<Dictionary<string, JsonNode>> PrepareAsync(TestGateway gateway, int port)
    {
        await gateway.World.AddAsync(ScriptedPeer.Lacking("honest", static number => number > TestChain.Last));
        string range = await gateway.PostRangeAsync(1, 3);
        await gateway.CompleteAsync(range);
        string hash = TestChain.Right.HashAt(2).ToString();
        string engine = $"http://127.0.0.1:{port}";
        await gateway.PostAsync(
            "/v1/nodes", $$"""{"name":"n","chain":"samples","engine":"{{engine}}"}""", HttpStatusCode.Created);
        await gateway.PostAsync($"/v1/peers/{PeerId}/block", "", HttpStatusCode.OK);
        await gateway.PostAsync("/v1/chains/samples/targets", $$"""{"to":"{{hash}}"}""", HttpStatusCode.Accepted);
        await gateway.PostAsync("/v1/chains/samples/states", $$"""{"block":"2:{{hash}}"}""", HttpStatusCode.Accepted);
        return new Dictionary<string, JsonNode>
        {
            ["chain"] = TestGateway.ChainName,
            ["id"] = range,
            ["range"] = range,
            ["number"] = 2,
            ["hash"] = hash,
            ["state"] = hash,
            ["to"] = hash,
            ["?to"] = 2,
            ["block"] = $"2:{hash}",
            ["?block"] = 2,
            ["?name"] = "app.js",
            ["node"] = "n",
            ["nodes"] = "n",
            ["name"] = "n",
            ["engine"] = engine,
            ["driver"] = "opsync",
            ["peer"] = PeerId,
            ["address"] = $"/ip4/127.0.0.1/tcp/{port}/p2p/{PeerId}",
            ["network"] = "192.0.2.0/24",
            ["deadline"] = "2100-01-01T00:00:00Z",
        };
    }

    /// <summary>A stream is requested with HEAD, which validates it without waiting for a block.</summary>
    private static (RouteEndpoint Route, string Method)[] FindOperations(TestGateway gateway) =>
    [
        .. from method in Methods
           from route in gateway.Services.GetRequiredService<EndpointDataSource>().Endpoints.OfType<RouteEndpoint>()
           where route.Metadata.GetMetadata<IHttpMethodMetadata>()?.HttpMethods.Contains(method) == true
           select (route, route.RoutePattern.RawText!.EndsWith("/stream", StringComparison.Ordinal) ? "HEAD" : method),
    ];

    private static string[] ReadRpcMethods()
    {
        string manual = File.ReadAllText(RepositoryRoot.Combine("docs", "reference", "json-rpc.md"));
        return [.. Regex.Matches(manual, "(?<=`)[a-z0-9]+_[a-z][A-Za-z0-9]+(?=`)").Select(static m => m.Value).Distinct()];
    }

    /// <summary>Returns the status, and the body unless it is a stream of events, which never ends.</summary>
    private static async Task<(int Status, string Body)> SendAsync(TestGateway gateway, HttpRequestMessage request)
    {
        using (request)
        {
            using HttpResponseMessage response =
                await gateway.Client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, Token);
            bool isEndless = response.Content.Headers.ContentType?.MediaType == "text/event-stream";
            return ((int)response.StatusCode, isEndless ? "" : await response.Content.ReadAsStringAsync(Token));
        }
    }
}
