using System.Text.Json;
using System.Text.Json.Nodes;
using OpSync.Codec.OpStack;
using OpSync.EndToEnd.Health;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Sidecar;

/// <summary>Compares the sidecar of a stalled client with the recorded op-node.</summary>
public sealed class SidecarTests : IAsyncLifetime
{
    // The heads in op-node-metrics.txt.
    private const ulong Head = 392;
    private const ulong Safe = 302;

    private readonly TempDirectory _directory = new();
    private readonly SidecarReplica _replica = new(new ScriptedEngine(DevnetChain.Spec));
    private readonly TextServer _gateway;
    private Tuple<int, string> _nodeResponse = new(404, "");
    private int _livenessRequests;

    public SidecarTests() => _gateway = new TextServer(Respond);

    public async ValueTask InitializeAsync()
    {
        _replica.Engine.ImportDevnet(Head);
        _replica.Engine.Do(static m => m.Choose(m.Head, m.At(Safe), m.At(Safe)));
        await _replica.StartAsync("--node", "a", "--gateway", $"http://127.0.0.1:{FreePort.Find()},{_gateway.Url}");
    }

    public async ValueTask DisposeAsync()
    {
        await _replica.DisposeAsync();
        _gateway.Dispose();
        _directory.Dispose();
    }

    [Long]
    [Fact]
    public async Task RPC_port_reports_the_heads_of_the_replica_in_the_format_of_op_node()
    {
        JsonNode status = await _replica.UntilStatusAsync();
        foreach ((string key, JsonNode? recorded) in Recorded("optimism_syncStatus").AsObject())
        {
            Assert.Equal(recorded!.AsObject().Select(static m => m.Key), status[key]!.AsObject().Select(static m => m.Key));
            if (key.Contains("l1", StringComparison.Ordinal)) Assert.True(JsonNode.DeepEquals(recorded, status[key]), key);
            else AssertBlock(key.Contains("unsafe", StringComparison.Ordinal) ? Head : Safe, status[key]!);
        }

        Assert.True(JsonNode.DeepEquals(Recorded("optimism_rollupConfig"), await UntilResultAsync("optimism_rollupConfig")));
        Assert.Equal(1, (int)(await UntilResultAsync("opp2p_peerStats"))["connected"]!);
        Assert.Equal(-32601, (int)(await _replica.CallAsync("optimism_outputAtBlock"))["error"]!["code"]!);
        Assert.Equal(-32700, (int)(await _replica.PostAsync("{"))["error"]!["code"]!);
        JsonNode batch = await _replica.PostAsync("""[{"id":"x","method":"optimism_version"},{"method":"a"},7]""");
        Assert.EndsWith("opsync-sidecar", (string)batch[0]!["result"]!, StringComparison.Ordinal);
        Assert.Equal(-32600, (int)batch[1]!["error"]!["code"]!);

        _replica.Rpc.IsUp = false;
        await TestTime.UntilAsync(() => _replica.CallAsync("optimism_syncStatus"), static r => r["error"] is not null);
        Assert.True(await _replica.PassesAsync($"{_replica.OpNode}healthz"));
        Assert.Equal(0, await _replica.Sidecar.StopAsync());
    }

    [Full(Part.Program)]
    [Fact]
    public async Task Liveness_fails_only_if_OpSync_requests_a_restart()
    {
        foreach (int status in (int[])[404, 503])
        {
            _nodeResponse = new(status, "no healthy upstream");
            int target = Volatile.Read(ref _livenessRequests) + 2;
            Assert.True(await TestTime.UntilAsync(
                () => _replica.PassesAsync("/livez"), passes => !passes || Volatile.Read(ref _livenessRequests) >= target));
        }

        _nodeResponse = new(503, "The client is stuck on a block that others have passed: restart it.\n");
        await TestTime.UntilAsync(() => _replica.PassesAsync("/livez"), static passes => !passes);
        _gateway.Dispose();
        await TestTime.UntilAsync(() => _replica.PassesAsync("/livez"), static passes => passes);
    }

    [Full(Part.Program)]
    [Fact]
    public async Task Sidecar_is_rejected_as_a_source_and_as_an_op_node()
    {
        await _replica.UntilStatusAsync();
        await using Service service = await Service.StartAsync(
            "--rollup", DevnetBlocks.Rollup, "--data-dir", _directory["data"], "--source", $"{_replica.OpNode}",
            "--set", $"nodes[0].opNode={_replica.OpNode}");
        foreach (string route in (string[])["/v1/nodes/node-0", $"/v1/chains/{DevnetBlocks.ChainId}"])
        {
            await TestTime.UntilAsync(
                async () => await (await service.Http.GetAsync(route)).Content.ReadAsStringAsync(),
                static text => text.Contains("is an OpSync sidecar", StringComparison.Ordinal));
        }

        JsonObject chain = new() { ["rollup"] = DevnetBlocks.Rollup, ["source"] = $"{_replica.OpNode}" };
        JsonObject config = new()
        {
            ["dataDir"] = _directory["doctor"],
            ["http"] = new JsonObject { ["listen"] = $"127.0.0.1:{FreePort.Find()}" },
            ["p2p"] = new JsonObject { ["listen"] = "none" },
            ["chains"] = new JsonArray(chain),
        };
        await File.WriteAllTextAsync(_directory["old.json"], config.ToJsonString());
        Opsync.Result doctor = await Opsync.RunAsync("doctor", "--json", "--config", _directory["old.json"]);
        Assert.Contains("is an OpSync sidecar", doctor.ExpectExit(1).Output, StringComparison.Ordinal);
        Opsync.Result init = await Opsync.RunAsync("init", $"{_replica.OpNode}", "--config", _directory["new.json"]);
        Assert.Contains("is an OpSync sidecar", init.Output + init.Error, StringComparison.Ordinal);
        Assert.False(File.Exists(_directory["new.json"]));
    }

    [Full(Part.Program)]
    [Fact]
    public async Task Prometheus_evaluates_the_same_queries_on_the_sidecar_and_the_recording()
    {
        Skip.UnlessTool("prometheus");
        await _replica.UntilStatusAsync();
        string text = await File.ReadAllTextAsync(RepositoryRoot.Combine("tests", "Vectors", "devnet", "op-node-metrics.txt"));
        using TextServer recording = new((_, _) => (200, text));
        using Prometheus prometheus =
            await Prometheus.StartAsync(_directory.Path, recording.Url.Authority, _replica.Metrics.Authority);
        await TestTime.UntilAsync(() => prometheus.AskAsync("up == 1"), static targets => targets.Count == 2);
        const string known = "type!~'l2_backup_unsafe|l2_buffer_unsafe|received_payload'";
        (string Query, int Series)[] queries =
        [
            ($"op_node_default_refs_number{{layer=~'l1|l2',{known}}}", 10),
            ("op_node_default_refs_time{type='l2_unsafe'} - ignoring(type) op_node_default_refs_time{type='l2_safe'}", 1),
            ("op_node_default_p2p_peer_count * op_node_default_up", 1),
            ($"count by (__name__, instance, layer, type) ({{__name__=~'op_node_.+',{known}}})", 29),
        ];
        foreach ((string query, int series) in queries)
        {
            // A target has no series after a scrape that took longer than the interval.
            JsonArray result = await TestTime.UntilAsync(
                () => prometheus.AskAsync(query), r => SeriesOf(r, recording.Url).Any() && SeriesOf(r, _replica.Metrics).Any());
            Assert.Equal(series, SeriesOf(result, recording.Url).Count());
            Assert.Equal(SeriesOf(result, recording.Url), SeriesOf(result, _replica.Metrics));
        }

        static IEnumerable<string> SeriesOf(JsonArray result, Uri target) => result
            .Where(s => (string?)s!["metric"]!["instance"] == target.Authority)
            .Select(s => $"{s!["metric"]} {s["value"]![1]}".Replace(target.Authority, "", StringComparison.Ordinal))
            .Order(StringComparer.Ordinal);
    }

    /// <summary>The sidecar gets each result by a separate call to the service, which can time out.</summary>
    private async Task<JsonNode> UntilResultAsync(string method) =>
        (await TestTime.UntilAsync(() => _replica.CallAsync(method), static r => r["result"] is not null))["result"]!;

    /// <summary>Returns a recorded result. The sync status gets the L1 heights of the metrics, from another run.</summary>
    private static JsonNode Recorded(string method)
    {
        if (method == "optimism_rollupConfig") return JsonNode.Parse(DevnetChain.Rollup)!;
        if (method == "opp2p_peerStats") return new JsonObject { ["connected"] = 1 };
        JsonNode result = JsonNode.Parse($"{{{DevnetOpNode.Answer(method)}}}")!["result"] ?? new JsonObject();
        if (method != "optimism_syncStatus") return result;
        foreach (var (key, number) in new[] { ("current_l1", 247), ("head_l1", 248), ("safe_l1", 246), ("finalized_l1", 224) })
        {
            result[key] = result["head_l1"]!.DeepClone();
            result[key]!["number"] = number;
        }

        return result;
    }

    private static void AssertBlock(ulong number, JsonNode actual)
    {
        PayloadResponseReader reader = new(DevnetChain.Spec);
        reader.Read(DevnetChain.Responses().First(r => r.Number == number).Response, number, out BlockInfo block);
        Assert.Equal(PayloadFault.None, ExecutionPayloadView.Read(reader.Ssz.ToArray(), block.Version, out var payload));
        Assert.True(L2BlockRef.TryRead(payload, DevnetChain.Spec, out L2BlockRef expected));
        Assert.Equal(expected, SyncStatus.ReadBlock(JsonElement.Parse($"{{\"block\":{actual}}}"), "block"));
    }

    private (int Status, string Body) Respond(string path, string body)
    {
        if (path == "/v1/nodes/a/alive")
        {
            Interlocked.Increment(ref _livenessRequests);
            return _nodeResponse.ToValueTuple();
        }

        if (path != $"/rpc/{DevnetBlocks.ChainId}") return (404, "");
        string method = (string)JsonNode.Parse(body)!["method"]!;
        return (200, $"{{\"jsonrpc\":\"2.0\",\"id\":1,\"result\":{Recorded(method)}}}");
    }
}
