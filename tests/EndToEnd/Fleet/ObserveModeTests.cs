using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Fleet;

/// <summary>The quickstart's three steps, with nodes that record every call.</summary>
[InProcess]
public sealed class ObserveModeTests
{
    private const string ReadMethods = "^(eth_(get.*|chainId|blockNumber|config|syncing)|(optimism|supernode|web3|debug)_"
        + "(syncStatus|rollupConfig|version|outputAtBlock|clientVersion|getRaw.*)|opp2p_(self|peers)|admin_nodeInfo"
        + "|engine_(exchangeCapabilities|getClientVersionV1))$";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Full(Part.Program)]
    [Fact]
    public async Task Stalled_replica_is_only_read_until_it_gets_a_driver_without_a_restart()
    {
        using TempDirectory temp = new();
        await using LiveChain chain = await LiveChain.StartAsync(temp.Path);
        await using ScriptedEngine engine = chain.CreateReplica(head: 20);
        await using ScriptedEngine rpc = engine.OpenRpcPort();
        ConcurrentQueue<string> calls = [];
        await using RpcEndpoint source = new(chain.Spec.ChainId, static _ => null)
        {
            Method = method =>
            {
                calls.Enqueue(method);
                return chain.Respond(method);
            },
        };
        string config = temp["opsync.json"];
        await File.WriteAllTextAsync(config, $$"""{ "http": { "listen": "127.0.0.1:{{FreePort.Find()}}" } }""", Token);
        (await Opsync.RunAsync(
            "init", "--observe", $"{source.Url}", $"{chain.Rpc.Url}", $"{rpc.Url}", "--signer", chain.OpNode.Signer,
            "--config", config, "--force")).ExpectExit(0);
        Assert.Contains("node op-node", (await Opsync.RunAsync("doctor", "--config", config)).Output, StringComparison.Ordinal);
        await using Service service = await Service.StartAsAsync("up", "--config", config, "--p2p-listen", "none");

        await UntilAsync("/v1/incidents", static page => page["items"]!.AsArray().Any(
            static i => $"{i!["code"]} {i["node"]}" == "nodeStalled reth-2"));
        await TestTime.UntilAsync(
            () => RunAsync("status"), static r => r.Output.Contains("is on for 3 of 3 nodes", StringComparison.Ordinal));
        string alive = await service.Http.GetStringAsync("/v1/nodes/reth-2/alive", Token);
        Assert.Contains("no restart", alive, StringComparison.Ordinal);
        Opsync.Result refused = await RunAsync("nodes", "add", "reth-2", "--driver", "any");
        Assert.Contains("Add engine and jwtSecret", refused.ExpectExit(2).Error, StringComparison.Ordinal);
        Assert.Empty(engine.Calls);

        await File.WriteAllTextAsync(temp["jwt.hex"], Convert.ToHexStringLower(engine.JwtSecret), Token);
        string[] fallback = ["--engine", $"{engine.Url}", "--jwt-secret", temp["jwt.hex"], "--driver", "any"];
        (await RunAsync(["nodes", "add", "reth-2", .. fallback])).ExpectExit(0);
        await UntilAsync("/v1/nodes/reth-2", node => node["failover"] is not null && engine.Head > 30);

        (await RunAsync("nodes", "add", "reth-2", "--driver", "opsync")).ExpectExit(0);
        await UntilAsync("/v1/nodes/reth-2", static node => node["failover"] is null && (string?)node["state"] == "atTip");
        Assert.All(calls.Union(rpc.Calls.Keys).Union(chain.Rpc.Calls.Keys), static m => Assert.Matches(ReadMethods, m));

        Task<Opsync.Result> RunAsync(params string[] command) =>
            Opsync.RunBehindAsync(["env", $"OPSYNC_CONFIG={config}"], command);

        Task<JsonNode> UntilAsync(string path, Func<JsonNode, bool> condition) => TestTime.UntilAsync(
            () => service.GetAsync(path), condition, static n => n.ToJsonString());
    }
}
