using System.Text.Json.Nodes;
using OpSync.Cluster.Kit;
using OpSync.Codec.OpStack;
using OpSync.ProcessKit;
using OpSync.ProcessKit.Deployments;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cluster;

/// <summary>Follows docs/guide/upgrade.md: the last release and this build share a cluster, and open each other's data.</summary>
[Full(Part.Upgrade)]
public sealed class UpgradeTests(ClusterFixture fixture) : IAsyncLifetime
{
    /// <summary>One third of the new blocks that each <see cref="FetchNewBlocksAsync"/> needs.</summary>
    private const int Third = 6;

    private const int FetchesMax = 8;

    private readonly HttpClient _http = new() { Timeout = TestTime.Max };
    private readonly SampleEndpoint _endpoint = new(3 * Third * FetchesMax);
    private readonly List<string> _ranges = [];
    private SmallCluster _cluster = null!;
    private ReleasedProgram _release = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private int Fetched => 3 * Third * _ranges.Count;

    public async ValueTask InitializeAsync()
    {
        _cluster = await SmallCluster.CreateAsync(fixture.Postgres);
        _cluster.More = ["--endpoint", $"{_endpoint.Url}"];
        await File.WriteAllBytesAsync(_cluster.Temp["rollup.json"], RollupConfig.Write(_endpoint.Spec), Token);
        _release = await ReleasedProgram.GetAsync(ReleasedProgram.LastRelease);
    }

    public async ValueTask DisposeAsync()
    {
        await _endpoint.DisposeAsync();
        _cluster?.Dispose();
        _http.Dispose();
    }

    /// <remarks>
    /// The endpoint's grain is on the silo that ran alone last. While the members are mixed, that is a silo of the last release
    /// during the upgrade, and one of this build during the rollback.
    /// </remarks>
    [Fact]
    public async Task Cluster_serves_ranges_and_logs_during_a_rolling_upgrade_and_a_rollback_without_a_restore()
    {
        string[] addresses = [SmallCluster.FreeAddress(), SmallCluster.FreeAddress()];
        await using Member silo0 = CreateReleased("silo-0", _cluster.Silo());
        await using Member silo1 = CreateReleased("silo-1", _cluster.SecondSilo());
        await using Member gateway0 = CreateReleased("gateway-0", _cluster.Gateway(addresses[0]));
        await using Member gateway1 = CreateReleased("gateway-1", _cluster.Gateway(addresses[1]));
        await Task.WhenAll(silo0.StartAsync(), gateway0.StartAsync());
        await _cluster.AddNodeAsync(addresses[0], "before");
        await UntilEndpointIsOnAsync("silo-0", addresses[0]);
        await Task.WhenAll(silo1.StartAsync(), gateway1.StartAsync());
        await AssertCheckPassesAsync(_cluster.Silo());
        await AssertCheckPassesAsync(_cluster.Gateway(addresses[0]));

        await UpgradeAsync(silo1, "silo-1");
        await UpgradeAsync(gateway1, "gateway-1");
        await AssertMixedClusterServesAsync(addresses, endpointSilo: "silo-0");

        await silo0.StopAsync();
        await UntilEndpointIsOnAsync("silo-1", addresses[1]);
        _release.Leave(_cluster.Temp["silo-0.upgraded"]);
        await silo0.StartAsync();
        await UpgradeAsync(gateway0, "gateway-0");
        await FetchNewBlocksAsync(addresses[0]);
        await _cluster.AddNodeAsync(addresses[0], "after");

        await RollBackAsync(silo0, "silo-0");
        await RollBackAsync(gateway0, "gateway-0");
        await AssertMixedClusterServesAsync(addresses, endpointSilo: "silo-1");

        await RollBackAsync(silo1, "silo-1");
        await RollBackAsync(gateway1, "gateway-1");
        await FetchNewBlocksAsync(addresses[1]);
        await AssertNothingIsLostAsync(addresses[1]);
    }

    [Fact]
    public async Task Instance_keeps_its_data_directory_through_an_upgrade_and_a_rollback_without_a_restore()
    {
        string address = SmallCluster.FreeAddress();
        await using Member instance = CreateReleased(
            "instance",
            [
                "up", "--rollup", _cluster.Temp["rollup.json"], .. _cluster.More, "--data-dir", _cluster.Temp["data"],
                "--p2p-listen", "none", "--http-listen", address,
            ]);
        await instance.StartAsync();
        await FetchNewBlocksAsync(address);
        await _cluster.AddNodeAsync(address, "before");

        await UpgradeAsync(instance, "instance");
        await FetchNewBlocksAsync(address);
        await _cluster.AddNodeAsync(address, "after");

        await RollBackAsync(instance, "instance");
        await FetchNewBlocksAsync(address);
        await AssertNothingIsLostAsync(address);
    }

    [Fact]
    public async Task Range_from_peers_that_begins_before_a_step_of_a_rolling_upgrade_completes_after_it()
    {
        const int step = 400;
        int[] order = [0, 1, 2];   // both silos, and then the gateway
        SampleBlocks blocks = new(step * order.Length);
        await using Deployment deployment = await Deployment.StartAsync(fixture.Postgres, blocks, peers: 3, silos: 2, _release);
        foreach (int member in order)
        {
            int first = blocks.Count - (step * (member + 1)) + 1;
            string range = await deployment.PostAsync(first);
            await deployment.UpgradeAsync(member);
            JsonNode done = await deployment.EndAsync(range);
            Assert.True("complete" == (string?)done["state"], await deployment.DescribeAsync(range));
            string download = $"/v1/chains/{blocks.Spec.ChainId}/blocks?range={range}&from={first}&format=header";
            await deployment.SaysAsync(download, $"\"hash\":\"{blocks.Tip.Hash}\"");
        }

        await deployment.AssertCompleteAsync();
    }

    private static async Task AssertCheckPassesAsync(string[] member)
    {
        string[] check = ["upgrade-check", "--role", .. member, "--cluster-secret", ClusterSecrets.First, "--json"];
        string output = (await Opsync.RunAsync(check)).ExpectExit(0).Output;
        Assert.Contains("No migration is needed", output, StringComparison.Ordinal);
        Assert.DoesNotContain("Stop all silos", output, StringComparison.Ordinal);
    }

    private Member CreateReleased(string name, string[] arguments) =>
        new(arguments, _release.Launcher(_cluster.Temp[$"{name}.upgraded"]));

    private async Task UpgradeAsync(Member member, string name)
    {
        await member.StopAsync();
        _release.Leave(_cluster.Temp[$"{name}.upgraded"]);
        await member.StartAsync();
    }

    private async Task RollBackAsync(Member member, string name)
    {
        await member.StopAsync();
        _release.Return(_cluster.Temp[$"{name}.upgraded"]);
        await member.StartAsync();
    }

    private async Task AssertMixedClusterServesAsync(string[] gateways, string endpointSilo)
    {
        HashSet<string?> versions = [];
        foreach (string gateway in gateways)
        {
            JsonNode status = await UntilAsync(
                gateway, "status",
                static s => s["verdict"]?["silos"]?.AsArray().Count(static silo => (string?)silo!["state"] == "active") == 2);
            versions.Add((string?)status["version"]);
            await FetchNewBlocksAsync(gateway);
            await UntilEndpointIsOnAsync(endpointSilo, gateway);
            await _cluster.UntilNodeIsReadAsync(gateway, "before");
        }

        Assert.Equal(2, versions.Count);
    }

    private async Task AssertNothingIsLostAsync(string gateway)
    {
        await _cluster.UntilNodeIsReadAsync(gateway, "before");
        await _cluster.UntilNodeIsReadAsync(gateway, "after");
        foreach (string range in _ranges) await UntilCompleteAsync(gateway, range);

        // A download fetches nothing, and fails if a block is missing.
        await UntilAsync(gateway, $"chains/{_endpoint.Spec.ChainId}/blocks/{Fetched}?format=header", static _ => true);
        string download = await _http.GetStringAsync(
            $"http://{gateway}/v1/chains/{_endpoint.Spec.ChainId}/blocks?from=1&to={Fetched}&format=header", Token);
        Assert.Equal(
            Enumerable.Range(1, Fetched).Select(_endpoint.HashAt), ParseLines(download).Select(static b => (string?)b["hash"]));
    }

    /// <summary>Fetches the next blocks of the endpoint, and their receipts, in each way that a caller can.</summary>
    /// <remarks>
    /// <code>
    ///            first third   second third   last third
    /// blocks     stream        range          range
    /// receipts   stream        stream         JSON-RPC
    /// </code>
    /// </remarks>
    private async Task FetchNewBlocksAsync(string gateway)
    {
        int first = Fetched + 1;
        _ranges.Add(await PostRangeAsync(gateway, first + Third, first + (3 * Third) - 1));
        await UntilCompleteAsync(gateway, _ranges[^1]);
        await AssertStreamsLogsAsync(gateway, first, count: 2 * Third);

        // A gateway sends these calls to the silos in turn. Unlike a stream, it does not hide a failure by retrying on another.
        foreach (int height in Enumerable.Range(first + (2 * Third), Third))
        {
            var call = new { jsonrpc = "2.0", id = 1, method = "eth_getBlockReceipts", @params = new[] { $"0x{height:x}" } };
            using HttpResponseMessage response = await _http.PostAsJsonAsync($"http://{gateway}/rpc", call, Token);
            JsonNode body = (await response.Content.ReadFromJsonAsync<JsonNode>(Token))!;
            Assert.True(body["result"] is JsonArray, body.ToJsonString());
            Assert.Equal(_endpoint.LogCountAt(height), body["result"]!.AsArray().Sum(static r => r!["logs"]!.AsArray().Count));
        }
    }

    private Task<string> PostRangeAsync(string gateway, int first, int last)
    {
        var anchor = new { number = last, hash = _endpoint.HashAt(last) };
        var range = new { chain = $"{_endpoint.Spec.ChainId}", first, last, anchor };
        return TestTime.UntilAsync(
            async () =>
            {
                using HttpResponseMessage posted = await _http.PostAsJsonAsync($"http://{gateway}/v1/ranges", range, Token);
                return (string)(await posted.EnsureSuccessStatusCode().Content.ReadFromJsonAsync<JsonNode>(Token))!["id"]!;
            },
            static _ => true);
    }

    private async Task AssertStreamsLogsAsync(string gateway, int first, int count)
    {
        string url = $"http://{gateway}/v1/chains/{_endpoint.Spec.ChainId}/stream"
            + $"?from={first}&to={first + count - 1}&format=header&include=logs";
        JsonNode[] records = await TestTime.UntilAsync(
            async () => ParseLines(await _http.GetStringAsync(url, Token)),
            static all => (bool?)all[^1]["problem"]?["retry"] != true, static all => all[^1].ToJsonString());

        Assert.True((string?)records[^1]["type"] == "end", records[^1].ToJsonString());
        Assert.Equal(
            Enumerable.Range(first, count).Select(height => (_endpoint.HashAt(height), _endpoint.LogCountAt(height))),
            records.Where(static r => (string?)r["type"] == "block")
                .Select(static r => ((string)r["block"]!["hash"]!, r["logs"]!.AsArray().Count)));
        Assert.Contains(records, static r => r["logs"] is JsonArray { Count: > 0 });
    }

    private static JsonNode[] ParseLines(string text) =>
        [.. text.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(static line => JsonNode.Parse(line)!)];

    private Task<JsonNode> UntilCompleteAsync(string gateway, string range) =>
        UntilAsync(gateway, $"ranges/{range}", static report => (string?)report["state"] == "complete");

    private Task<JsonNode> UntilEndpointIsOnAsync(string silo, string gateway) => UntilAsync(
        gateway, "peers",
        peers => peers["items"]!.AsArray().Any(p => EndpointKey.Is((string)p!["peerId"]!) && (string?)p["silo"] == silo));

    private Task<JsonNode> UntilAsync(string gateway, string route, Func<JsonNode, bool> condition) => TestTime.UntilAsync(
        async () => (await _http.GetFromJsonAsync<JsonNode>($"http://{gateway}/v1/{route}", Token))!,
        condition, static response => response.ToJsonString());
}
