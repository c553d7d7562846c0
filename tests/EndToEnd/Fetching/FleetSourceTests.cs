using System.Text.Json.Nodes;
using OpSync.ProcessKit;
using OpSync.SimulationKit.Fleet;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Fetching;

/// <summary>A service whose only sources of old blocks are the Engine ports of its own nodes.</summary>
[InProcess]
public sealed class FleetSourceTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private string ConfigFile => Path.Combine(_directory.Path, "opsync.json");

    public void Dispose() => _directory.Dispose();

    [Full(Part.Program)]
    [Fact]
    public async Task Replica_catches_up_from_the_fleet_also_after_a_restart_and_a_lost_gossip_message()
    {
        await using LiveChain chain = await LiveChain.StartAsync(_directory.Path, past: 60);
        await using ScriptedEngine replica = chain.CreateReplica(head: 39, ClientKind.Geth);
        await WriteConfigAsync(Following(chain), chain.Client, [replica]);
        await using (Service first = await StartAsync())
        {
            await ReachAsync(first, replica, chain.Head + 2);
            Assert.Equal(0, await first.StopAsync());
        }

        ulong missed = chain.Head + 3;
        await TestTime.UntilAsync(() => Task.FromResult(chain.Head), head => head >= missed);
        await using Service service = await StartAsync();
        await ReachAsync(service, replica, chain.Head + 2);

        ulong lost = chain.Head + 3;
        chain.IsGossiped = number => number != lost;
        await ReachAsync(service, replica, lost + 2);
        Assert.Contains(lost, chain.Client.BlockReads.Keys);
        Assert.Empty(replica.Model.Mistakes);
    }

    [Full(Part.Program)]
    [Fact]
    public async Task Static_peer_that_only_gossips_is_healthy_unless_it_gossips_another_chain()
    {
        await using LiveChain chain = await LiveChain.StartAsync(_directory.Path);
        await using GossipOpNode other = await GossipOpNode.StartAsync(DevnetChain.Spec);
        JsonObject following = Following(chain);
        following["peers"]!.AsArray().Add(other.Address);
        await WriteConfigAsync(following, chain.Client, []);
        await using Service service = await StartAsync();

        await UntilAsync(service, $"/v1/peers/{other.PeerId}", static p => (string?)p["state"] == "does not serve the chain");
        JsonNode peer = await UntilAsync(service, $"/v1/peers/{chain.OpNode.PeerId}", static p => p["gossipOnly"] is not null);
        Assert.Equal("ok", (string?)peer["state"]);

        // The released counts include neither nodes nor, as usable, peers that serve no requests.
        await UntilAsync(service, "/v1/peers/node:full", static p => (string?)p["state"] == "ok");
        JsonNode summary =
            (await UntilAsync(service, "/v1/chains", static c => (int)c["items"]![0]!["peers"]! >= 2))["items"]![0]!;
        Assert.Equal((2, 0), ((int)summary["peers"]!, (int)summary["usablePeers"]!));
    }

    [Full(Part.Program)]
    [Fact]
    public async Task Ten_lagging_replicas_cost_the_eleventh_one_read_per_block()
    {
        ulong behind = (ulong)Rounds.Of(300, 10_000);
        await using LiveChain chain = await LiveChain.StartAsync(_directory.Path, behind);
        ScriptedEngine[] replicas = [.. Enumerable.Range(0, 10).Select(_ => chain.CreateReplica())];
        try
        {
            await WriteConfigAsync(Following(chain), chain.Client, replicas);
            await using Service service = await StartAsync();
            foreach (ScriptedEngine replica in replicas) await ReachAsync(service, replica, behind);

            // On a busy machine, a request may time out and be repeated. Up to 5% of requests, and 25 more, may be hedged.
            JsonNode full = await UntilAsync(service, "/v1/peers/node:full", static _ => true);
            int repeatedMax = (int)full["timeouts"]! + ((int)behind / 20) + 25;
            int reads = chain.Client.BlockReads.Where(r => r.Key <= behind).Sum(static r => r.Value);
            int wasted = replicas.Sum(static r => r.BlockReads.Values.Sum());
            TestContext.Current.TestOutputHelper!.WriteLine(
                $"{behind} blocks: {reads} reads, and {wasted} from lagging replicas");
            Assert.InRange(reads, (int)behind, (int)behind + repeatedMax);
            Assert.DoesNotContain(replicas.SelectMany(static r => r.BlockReads.Keys), n => n > 50 && n < behind - 50);
        }
        finally
        {
            foreach (ScriptedEngine replica in replicas) await replica.DisposeAsync();
        }
    }

    [Long]
    [Fact]
    public async Task Recorded_chain_and_its_receipts_are_read_from_the_fleet_only_while_the_setting_is_on()
    {
        await using ScriptedEngine full = new(DevnetChain.Spec, kind: ClientKind.Reth);
        await using ScriptedEngine replica = new(DevnetChain.Spec);
        full.ImportDevnet(DevnetChain.Last);
        JsonObject chain = new() { ["rollup"] = DevnetBlocks.Rollup, ["anchors"] = new JsonArray(DevnetBlocks.Anchor) };
        await WriteConfigAsync(chain, full, [replica]);
        await using Service service = await StartAsync();
        await service.PostRangeAsync(DevnetChain.Last, DevnetChain.Last, $"{DevnetBlocks.Ids[^1].Hash}");
        await ReachAsync(service, replica, DevnetChain.Last);

        await TestTime.UntilAsync(() => CallAsync(service, "eth_getBlockReceipts", "0x7"), static r => r["result"] is JsonArray);
        await CallAsync(service, "eth_getTransactionByHash", $"0x{new string('1', 64)}");
        await CallAsync(service, "eth_getBalance", $"0x{new string('1', 40)}", "0x7");
        Assert.Empty(full.Calls.Keys.Intersect(["eth_getTransactionByHash", "eth_getProof", "eth_getBalance"]));

        await WriteConfigAsync(chain, full, [replica], isOff: true);
        await UntilAsync(service, "/v1/peers", static peers => peers["items"]!.AsArray().Count == 0);
    }

    private static JsonObject Following(LiveChain chain) => new()
    {
        ["rollup"] = chain.Rollup,
        ["signer"] = chain.OpNode.Signer,
        ["source"] = $"{chain.SourceUrl}",
        ["peers"] = new JsonArray(chain.OpNode.Address),
    };

    private static async Task ReachAsync(Service service, ScriptedEngine client, ulong height) => await TestTime.UntilAsync(
        () => service.Http.GetStringAsync("/v1/nodes", Token), _ => client.Head >= height);

    private static Task<JsonNode> UntilAsync(Service service, string path, Func<JsonNode, bool> condition) => TestTime.UntilAsync(
        async () =>
        {
            using HttpResponseMessage response = await service.Http.GetAsync(path, Token);
            if (response.StatusCode == System.Net.HttpStatusCode.ServiceUnavailable) response.EnsureSuccessStatusCode();
            return (await response.Content.ReadFromJsonAsync<JsonNode>(Token))!;
        },
        condition);

    private static async Task<JsonNode> CallAsync(Service service, string method, params string[] parameters)
    {
        using HttpResponseMessage response = await service.Http.PostAsJsonAsync(
            $"/rpc/{DevnetBlocks.ChainId}", new { jsonrpc = "2.0", id = 1, method, @params = parameters }, Token);
        return (await response.Content.ReadFromJsonAsync<JsonNode>(Token))!;
    }

    private Task<Service> StartAsync() =>
        Service.StartAsync("--config", ConfigFile, "--data-dir", Path.Combine(_directory.Path, "data"));

    private async Task WriteConfigAsync(JsonObject chain, ScriptedEngine full, ScriptedEngine[] replicas, bool isOff = false)
    {
        string secret = Path.Combine(_directory.Path, "jwt.hex");
        if (!File.Exists(secret)) await File.WriteAllTextAsync(secret, Convert.ToHexString(full.JwtSecret), Token);
        JsonObject config = new()
        {
            ["chains"] = new JsonArray(chain.DeepClone()),
            ["nodes"] = new JsonArray([Node("full", full), .. replicas.Select((replica, i) => Node($"replica-{i}", replica))]),
        };
        if (isOff) config["fetch"] = new JsonObject { ["fromNodes"] = false };
        await File.WriteAllTextAsync(ConfigFile, config.ToJsonString(), Token);

        JsonObject Node(string name, ScriptedEngine client) =>
            new() { ["name"] = name, ["engine"] = $"{client.Url}", ["jwtSecret"] = secret };
    }
}
