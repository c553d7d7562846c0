using System.Net;
using System.Text.Json.Nodes;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Fleet;

/// <summary>When <c>opsync nodes add</c> writes to the configuration file, and what it leaves untouched.</summary>
[Long]
[InProcess]
public sealed class NodeEntryTests : IDisposable
{
    private readonly TempDirectory _temp = new();
    private readonly int _port = FreePort.Find();
    private readonly string _url = $"http://127.0.0.1:{FreePort.Find()}";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private string Config => _temp["opsync.json"];

    public void Dispose() => _temp.Dispose();

    [Full(Part.Program)]
    [Fact]
    public async Task Nodes_add_with_a_running_service_edits_the_config_file_only_for_a_node_defined_in_it()
    {
        await File.WriteAllTextAsync(_temp["jwt.hex"], new string('1', 64), Token);
        string entry = $$"""
            { "name": "a", "engine": "{{_url}}", "jwtSecret": "jwt.hex", "rpc": "{{_url}}/rpc", "driver": "op-supernode" }
            """;
        string template = await ConfigureAsync(Config, entry);
        await using Service service = await Service.StartAsAsync("up", "--p2p-listen", "none", "--config", Config);

        // A new node is stored by the service, and a URL with a key is not written without --save.
        (await RunAsync(Config, "add", "b", "--op-node", _url)).ExpectExit(0);
        Assert.Contains(
            "--save", (await RunAsync(Config, "add", "a", "--engine", _url, "--rpc", $"{_url}/v2/k3y")).ExpectExit(1).Error,
            StringComparison.Ordinal);
        Assert.Equal(template, await File.ReadAllTextAsync(Config, Token));

        // An entry that the file cannot take is not left in the service either.
        (await RunAsync(Config, "add", "twin", "--engine", _url, "--save")).ExpectExit(2);
        Assert.Equal(HttpStatusCode.NotFound, (await service.Http.GetAsync("/v1/nodes/twin", Token)).StatusCode);

        string copy = _temp["copy.json"];
        File.Copy(Config, copy);
        string[] change = ["add", "a", "--engine", _url, "--sync-mode", "execution-layer"];
        Assert.Contains(Config, (await RunAsync(copy, change)).ExpectExit(1).Error, StringComparison.Ordinal);
        Assert.Equal(template, await File.ReadAllTextAsync(copy, Token));

        (await RunAsync(Config, change)).ExpectExit(0);
        JsonNode expected = JsonNode.Parse(entry)!;
        expected["syncMode"] = "execution-layer";
        JsonNode? actual = JsonNode.Parse(await File.ReadAllTextAsync(Config, Token))!["nodes"]!.AsArray().Single();
        Assert.True(JsonNode.DeepEquals(expected, actual), actual?.ToJsonString());

        // The next deployment writes the template again.
        await ConfigureAsync(Config, entry);
        await TestTime.UntilAsync(() => GetAsync("a"), static a => (string?)a["syncMode"] == "consensus-layer");
        Assert.False((bool)(await GetAsync("b"))["configured"]!);

        (await service.Http.PostAsync("/v1/nodes/a/pause", null, Token)).EnsureSuccessStatusCode();
        (await service.Http.PostAsync("/v1/fleet/pause?seconds=3600", null, Token)).EnsureSuccessStatusCode();
        (await Opsync.RunAsync("nodes", "resume", "--all", "--fleet-only", "--gateway", service.Address)).ExpectExit(0);
        Assert.Equal("paused", (string?)(await GetAsync("a"))["state"]);
        Assert.NotEqual("paused", (string?)(await GetAsync("b"))["state"]);

        // The other instance of an HA pair would miss a change to this file.
        string paired = template.Replace("\"http\":", $$"""
            "pair": { "url": "{{_url}}", "token": "jwt.hex" }, "http":
            """, StringComparison.Ordinal);
        await File.WriteAllTextAsync(Config, paired, Token);
        Assert.Contains("HA pair", (await RunAsync(Config, change)).ExpectExit(1).Error, StringComparison.Ordinal);
        Assert.Equal(paired, await File.ReadAllTextAsync(Config, Token));

        Task<JsonNode> GetAsync(string name) => service.GetAsync($"/v1/nodes/{name}");
    }

    [Fact]
    public async Task Nodes_add_without_a_running_service_writes_the_node_to_the_config_file()
    {
        await ConfigureAsync(Config, "");

        JsonObject added = (await RunAsync(Config, "add", "a", "--op-node", _url, "--json")).ExpectExit(0).Json;

        Assert.Equal((true, 901), ((bool)added["configured"]!, (int)added["chainId"]!));
        Assert.Equal(_url, (string?)JsonNode.Parse(await File.ReadAllTextAsync(Config, Token))!["nodes"]![0]!["opNode"]);
    }

    private static Task<Opsync.Result> RunAsync(string config, params string[] arguments) =>
        Opsync.RunBehindAsync(["env", $"OPSYNC_CONFIG={config}"], ["nodes", .. arguments]);

    private async Task<string> ConfigureAsync(string file, string nodes)
    {
        string text = $$"""
            { "dataDir": "data", "chains": [ { "rollup": "{{DevnetBlocks.Rollup}}" } ], "nodes": [ {{nodes}} ],
              "http": { "listen": "127.0.0.1:{{_port}}" } }
            """;
        await File.WriteAllTextAsync(file, text, Token);
        return text;
    }
}
