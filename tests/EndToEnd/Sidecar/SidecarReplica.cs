using System.Text.Json.Nodes;
using OpSync.ProcessKit;
using OpSync.TestKit;

namespace OpSync.EndToEnd.Sidecar;

/// <summary>An execution client with its regular RPC port, and an <c>opsync sidecar</c> process with all three ports.</summary>
internal sealed class SidecarReplica(ScriptedEngine engine) : IAsyncDisposable
{
    private Service? _sidecar;

    public ScriptedEngine Engine => engine;

    public ScriptedEngine Rpc { get; } = engine.OpenRpcPort();

    public Uri OpNode { get; } = new($"http://127.0.0.1:{FreePort.Find()}/");

    public Uri Metrics { get; } = new($"http://127.0.0.1:{FreePort.Find()}/metrics");

    public Service Sidecar => _sidecar!;

    public async Task StartAsync(params string[] arguments) => _sidecar = await Service.StartAsAsync(
        "sidecar",
        [
            "--rpc", $"{Rpc.Url}", "--listen", "127.0.0.1:0", "--op-node-listen", OpNode.Authority,
            "--metrics-listen", Metrics.Authority, .. arguments,
        ]);

    public async Task<bool> PassesAsync(string url)
    {
        using HttpResponseMessage response = await Sidecar.Http.GetAsync(url);
        return response.IsSuccessStatusCode;
    }

    public Task<JsonNode> CallAsync(string method) => PostAsync($$"""{"jsonrpc":"2.0","id":67,"method":"{{method}}"}""");

    public async Task<JsonNode> PostAsync(string body)
    {
        using StringContent content = new(body);
        using HttpResponseMessage response = await Sidecar.Http.PostAsync(OpNode, content);
        return (await response.EnsureSuccessStatusCode().Content.ReadFromJsonAsync<JsonNode>())!;
    }

    /// <summary>Waits for a sync status with L1 fields.</summary>
    public async Task<JsonNode> UntilStatusAsync() => (await TestTime.UntilAsync(
        () => CallAsync("optimism_syncStatus"), static r => (ulong?)r["result"]?["head_l1"]!["number"] > 0))["result"]!;

    public async ValueTask DisposeAsync()
    {
        if (_sidecar is not null) await _sidecar.DisposeAsync();
        await Rpc.DisposeAsync();
        await engine.DisposeAsync();
    }
}
