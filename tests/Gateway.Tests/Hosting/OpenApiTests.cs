using System.ComponentModel.DataAnnotations;
using System.Net;
using System.Reflection;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using OpSync.Contracts;
using OpSync.Contracts.Nodes;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.StateSync;
using OpSync.Gateway.Json;
using OpSync.Gateway.Tests.Kit;
using OpSync.SiloKit;
using Xunit;

namespace OpSync.Gateway.Tests.Hosting;

/// <summary>The OpenAPI document contains what generated clients need.</summary>
public sealed class OpenApiTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Only_the_rpc_route_takes_JSON_RPC_calls()
    {
        TestGateway gateway = await SharedTestGateway.GetAsync();
        JsonObject paths = (await gateway.GetAsync("/openapi/v1.json"))["paths"]!.AsObject();

        Assert.Equal(["/rpc/{chain}"], paths.Where(static p => TakesCalls(p.Value!)).Select(static p => p.Key));

        static bool TakesCalls(JsonNode path) =>
            path["post"]?["requestBody"]?.ToJsonString().Contains("jsonrpc", StringComparison.Ordinal) == true;
    }

    [Fact]
    public async Task Integers_have_the_standard_formats_and_posted_heights_have_64_bits()
    {
        TestGateway gateway = await SharedTestGateway.GetAsync();
        JsonNode document = await gateway.GetAsync("/openapi/v1.json");
        JsonNode schemas = document["components"]!["schemas"]!;

        Assert.DoesNotContain("\"format\":\"uint", document.ToJsonString(), StringComparison.Ordinal);
        foreach ((string name, string member, string type) in ((string, string, string)[])
            [
                ("RangePostJson", "first", "\"integer\""), ("RangePostJson", "last", """["null","integer"]"""),
                ("BlockIdJson", "number", "\"integer\""), ("RangeJson", "first", "\"integer\""),
            ])
        {
            JsonNode height = schemas[name]!["properties"]![member]!;
            Assert.Equal((member, type, "int64"), (member, height["type"]?.ToJsonString(), (string?)height["format"]));
        }
    }

    [Fact]
    public async Task Every_response_with_a_body_lists_its_media_types()
    {
        TestGateway gateway = await SharedTestGateway.GetAsync();
        JsonNode paths = (await gateway.GetAsync("/openapi/v1.json"))["paths"]!;
        foreach ((string path, JsonNode? operations) in paths.AsObject())
        {
            foreach ((string method, JsonNode? operation) in operations!.AsObject())
            {
                foreach ((string status, JsonNode? response) in operation!["responses"]!.AsObject())
                    Assert.True(
                        status is "204" or "304" || response!["content"] is JsonObject { Count: > 0 },
                        $"{method} {path} {status}");
            }
        }

        string[] Types(string path) =>
            [.. paths[path]!["get"]!["responses"]!["200"]!["content"]!.AsObject().Select(static c => c.Key)];
        Assert.Equal(["text/event-stream"], Types("/v1/events"));
        Assert.Equal(
            [
                "application/octet-stream", "application/vnd.opsync.payload+snappy",
                "application/json", "application/vnd.opsync.header+json"
            ],
            Types("/v1/chains/{chain}/blocks/{block}"));
    }

    [Fact]
    public async Task Documented_enum_parameter_values_are_accepted_and_limit_is_documented_as_1_to_200()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync();
        await gateway.FillAsync(1, 3);
        JsonNode paths = (await gateway.GetAsync("/openapi/v1.json"))["paths"]!;
        await gateway.PostAsync(
            "/v1/nodes", $"{{\"name\":\"n\",\"chain\":\"{TestGateway.ChainName}\",\"engine\":\"http://127.0.0.1:1\"}}",
            HttpStatusCode.Created);
        int asked = 0;
        foreach ((string template, string path) in ((string, string)[])
            [
                ("/v1/ranges", "/v1/ranges?"), ("/v1/chains/{chain}/blocks/{block}", "/v1/chains/samples/blocks/2?"),
                ("/v1/chains/{chain}/blocks", "/v1/chains/samples/blocks?from=1&")
            ])
        {
            foreach (JsonNode? parameter in paths[template]!["get"]!["parameters"]!.AsArray())
            {
                JsonNode schema = parameter!["schema"]!;
                foreach (JsonNode? value in schema["enum"]?.AsArray() ?? [])
                {
                    asked++;
                    using HttpResponseMessage response =
                        await gateway.Client.GetAsync($"{path}{parameter["name"]}={value}", Token);
                    Assert.Equal(HttpStatusCode.OK, response.StatusCode);
                }

                if ((string)parameter["name"]! != "limit") continue;
                Assert.Equal((1, 200), ((int)schema["minimum"]!, (int)schema["maximum"]!));
            }
        }

        Assert.Equal(10, asked);
    }

    [Fact]
    public void Documented_response_values_match_the_services_enums()
    {
        Assert.Equal(
            Enum.GetValues<RangeState>().Select(EnumText<RangeState>.Of), Allowed<RangeReport>(nameof(RangeReport.State)));
        Assert.Equal(Enum.GetValues<NodeState>().Select(EnumText<NodeState>.Of), Allowed<NodeReport>(nameof(NodeReport.State)));
        Assert.Equal(Enum.GetValues<NodeKind>().Select(EnumText<NodeKind>.Of), Allowed<NodeReport>(nameof(NodeReport.Kind)));
        Assert.Equal(
            Enum.GetValues<NodeSyncMode>().Select(SyncModeText.Format), Allowed<NodeReport>(nameof(NodeReport.SyncMode)));
        Assert.Equal(
            Enum.GetValues<StateSyncState>().Select(EnumText<StateSyncState>.Of),
            Allowed<StateReport>(nameof(StateReport.State)));
        Assert.Equal(
            ((TrustRank[])[TrustRank.Caller, TrustRank.Signed, TrustRank.Configured, TrustRank.Safe, TrustRank.Finalized])
                .Select(JsonMapper.RankName),
            Allowed<AnchorJson>(nameof(AnchorJson.Rank)));
        Assert.Equal(
            Enum.GetValues<SourceKind>().Select(EnumText<SourceKind>.Of), Allowed<SourceJson>(nameof(SourceJson.Kind)));
        Assert.Equal(
            Enum.GetValues<FollowState>().Select(EnumText<FollowState>.Of), Allowed<ChainJson>(nameof(ChainJson.State)));

        static IEnumerable<string?> Allowed<T>(string property) =>
            typeof(T).GetProperty(property)!.GetCustomAttribute<AllowedValuesAttribute>()!.Values.Select(static v => (string?)v);
    }

    [Fact]
    public async Task Document_has_the_product_version_and_the_JSON_RPC_route()
    {
        TestGateway gateway = await SharedTestGateway.GetAsync();
        JsonNode document = await gateway.GetAsync("/openapi/v1.json");
        Assert.Equal((string?)(await gateway.GetAsync("/v1/status"))["version"], (string?)document["info"]!["version"]);
        JsonNode call = document["paths"]!["/rpc/{chain}"]!["post"]!;
        Assert.Contains("application/json", call["requestBody"]!["content"]!.AsObject().Select(static c => c.Key));
        Assert.NotNull(call["security"]);
        Assert.Contains("the scope read", (string)call["description"]!, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Every_GET_route_including_streams_responds_to_HEAD_with_a_content_type_and_no_body()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync();
        await gateway.FillAsync(1, 3);
        const string peer = "16Uiu2HAmBKi9hSYuxivxXuH5uevR33a273SPSwKqf1Wkcz3wPv4a";
        await gateway.PostAsync($"/v1/peers/{peer}/block", "", HttpStatusCode.OK);
        string range = (string)(await gateway.GetAsync("/v1/ranges"))["items"]![0]!["id"]!;
        string target = "0x" + new string('1', 64);
        await gateway.PostAsync(
            $"/v1/chains/{TestGateway.ChainName}/targets", $"{{\"to\":\"{target}\"}}", HttpStatusCode.Accepted);
        await gateway.PostAsync(
            "/v1/nodes", $"{{\"name\":\"n\",\"chain\":\"{TestGateway.ChainName}\",\"engine\":\"http://127.0.0.1:1\"}}",
            HttpStatusCode.Created);
        string state = TestChain.Right.HashAt(2).ToString();
        await gateway.PostAsync(
            $"/v1/chains/{TestGateway.ChainName}/states", $"{{\"block\":\"2:{state}\"}}", HttpStatusCode.Accepted);
        int asked = 0;
        foreach (RouteEndpoint route in gateway.Services.GetRequiredService<EndpointDataSource>()
            .Endpoints.OfType<RouteEndpoint>())
        {
            if (route.Metadata.GetMetadata<IHttpMethodMetadata>()?.HttpMethods.Contains(HttpMethods.Get) != true) continue;
            string path = $"/{route.RoutePattern.RawText!.Trim('/')}".Replace(
                "{chain}", TestGateway.ChainName, StringComparison.Ordinal).Replace("{block}", "2", StringComparison.Ordinal)
                .Replace("{id}", range, StringComparison.Ordinal).Replace("{peer}", peer, StringComparison.Ordinal)
                .Replace("{name}", "app.js", StringComparison.Ordinal).Replace("{hash}", target, StringComparison.Ordinal)
                .Replace("{node}", "n", StringComparison.Ordinal).Replace("{state}", state, StringComparison.Ordinal);
            if (path.EndsWith("/blocks", StringComparison.Ordinal)) path += "?from=2";
            if (path.EndsWith("/stream", StringComparison.Ordinal)) path += "?from=1";
            using HttpResponseMessage head = await gateway.Client.SendAsync(new HttpRequestMessage(HttpMethod.Head, path), Token);
            HttpStatusCode expected = path == "/v1/nodes/n/health" ? HttpStatusCode.ServiceUnavailable : HttpStatusCode.OK;
            Assert.True(head.StatusCode == expected, $"{path}: {head.StatusCode}");
            Assert.NotNull(head.Content.Headers.ContentType);
            Assert.Empty(await head.Content.ReadAsByteArrayAsync(Token));
            asked++;
        }

        Assert.True(asked >= 18, $"Only {asked} routes were found.");
    }
}
