using System.Text.Json.Nodes;
using OpSync.ProcessKit;
using OpSync.ProcessKit.Deployments;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cluster;

/// <summary>
/// The last release never drives an observed node. The client lags and has no other driver, and OpSync has its JWT secret.
/// </summary>
[Full(Part.Upgrade)]
public sealed class ObservedNodeUpgradeTests : IAsyncLifetime
{
    private readonly TempDirectory _temp = new();
    private readonly HttpClient _http = new() { Timeout = TestTime.Max };
    private LiveChain _chain = null!;
    private ScriptedEngine _client = null!;
    private string[] _release = [];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private string[] Common =>
    [
        "--rollup", _chain.Rollup, "--peer", _chain.OpNode.Address, "--signer", _chain.OpNode.Signer,
        "--endpoint", $"{_chain.Rpc.Url}", "--p2p-listen", "none", "--log-level", "error",
    ];

    public async ValueTask InitializeAsync()
    {
        _chain = await LiveChain.StartAsync(_temp.Path);
        _client = _chain.CreateReplica(head: 20);
        _release = (await ReleasedProgram.GetAsync(ReleasedProgram.LastRelease)).Launcher(_temp["upgraded"]);
    }

    public async ValueTask DisposeAsync()
    {
        await _client.DisposeAsync();
        await _chain.DisposeAsync();
        _http.Dispose();
        _temp.Dispose();
    }

    [Fact]
    public async Task Observed_node_is_not_driven_in_a_mixed_pair_or_after_a_rollback()
    {
        string first = FreeAddress(), second = FreeAddress();
        await using Member current = new([.. Instance("first", first, second), "--observe"]);
        await using Member partner = new(Instance("second", second, first), _release);
        await Task.WhenAll(current.StartAsync(), partner.StartAsync());
        await AddAsync(first);
        await AssertOnlyMonitoredAsync(second);

        await current.KillAsync();
        await partner.KillAsync();
        await using Member rolledBack = new(Instance("first", first, second), _release);
        await using Member upgraded = new(Instance("second", second, first));
        await Task.WhenAll(rolledBack.StartAsync(), upgraded.StartAsync());
        await AssertOnlyMonitoredAsync(first);

        // The document that the release has written still specifies observe mode.
        await UntilAsync(second, static node => (string?)node["driver"] == "observe");

        string[] Instance(string name, string own, string other) =>
            ["up", .. Common, "--data-dir", _temp[name], "--http-listen", own, "--pair-url", $"http://{other}"];
    }

    private static string FreeAddress() => $"127.0.0.1:{FreePort.Find()}";

    private async Task AddAsync(string address)
    {
        string jwtSecret = Convert.ToHexStringLower(_client.JwtSecret);
        var node = new { name = "n", chain = $"{_chain.Spec.ChainId}", engine = _client.Url, jwtSecret, driver = "opsync" };
        await TestTime.UntilAsync(
            async () =>
            {
                using HttpResponseMessage added = await _http.PostAsJsonAsync($"http://{address}/v1/nodes", node, Token);
                return added.IsSuccessStatusCode;
            },
            static isAdded => isAdded);
    }

    /// <summary>The release's passive driver writes this note when another driver would take over.</summary>
    private async Task AssertOnlyMonitoredAsync(string address)
    {
        await UntilAsync(address, node => _client.Orders > 0
            || ((ulong?)node["behind"] > 0 && $"{node["note"]}".Contains("is stalled", StringComparison.Ordinal)));
        Assert.Equal(0, _client.Orders);
    }

    private Task<JsonNode> UntilAsync(string address, Func<JsonNode, bool> condition) => TestTime.UntilAsync(
        async () =>
        {
            using HttpResponseMessage response = await _http.GetAsync($"http://{address}/v1/nodes/n", Token);
            return (await response.Content.ReadFromJsonAsync<JsonNode>(Token))!;
        },
        condition, static node => node.ToJsonString());
}
