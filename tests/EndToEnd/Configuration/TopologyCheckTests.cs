using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using OpSync.Cli.Init;
using OpSync.Hosting.Configuration;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Configuration;

/// <summary><c>init</c> and <c>doctor</c> with proxies, op-supernodes, shared hosts and cluster roles.</summary>
public sealed class TopologyCheckTests : IDisposable
{
    private const string PeerId = "16Uiu2HAm26wEWvZ2veJ1wz7PqcWs4HhAfBXKsj7YQCuLsYvVcsSR";
    private const ulong Batched = 20;

    private readonly TempDirectory _temp = new();

    private string Config => _temp["opsync.json"];

    private JsonNode Written => JsonNode.Parse(File.ReadAllText(Config))!;

    public void Dispose() => _temp.Dispose();

    [Fact]
    public async Task Supernode_pool_without_P2P_needs_a_provider_and_a_gossip_peer()
    {
        await using LiveChain chain = await LiveChain.StartAsync(_temp.Path, past: 100);
        await using RpcEndpoint pool = StartPool(chain);
        await using ScriptedEngine client = chain.CreateRpc(Batched);

        string init = await InitAsync(pool.Url, client.Url);
        JsonArray before = await DoctorAsync();
        await InitAsync(pool.Url, chain.Rpc.Url);
        JsonArray after = await DoctorAsync();

        Assert.Contains("Add an RPC provider", init, StringComparison.Ordinal);
        Assert.Contains("Nothing supplies unsafe blocks", init, StringComparison.Ordinal);
        Assert.Equal(("ok", "ok"), (LevelOf(before, "source"), LevelOf(before, "endpoint")));
        Assert.Equal(("warning", "warning"), (LevelOf(before, "backfill"), LevelOf(before, "gossip")));
        Assert.Equal("ok", LevelOf(after, "backfill"));
    }

    [Fact]
    public async Task Supernode_pool_without_a_provider_passes_if_a_replica_has_its_own_op_node()
    {
        await using LiveChain chain = await LiveChain.StartAsync(_temp.Path, past: 100);
        await using RpcEndpoint pool = StartPool(chain);

        await InitAsync(pool.Url, chain.Client.Url);
        Assert.Equal("notice", LevelOf(await DoctorAsync(), "backfill"));

        Edit(static json => json["nodes"]![0]!["driver"] = "opsync");
        Assert.Equal("warning", LevelOf(await DoctorAsync(), "backfill"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task SourceKind_is_advised_on_a_chain_with_Lagoon_until_init_writes_it(bool isInteractive)
    {
        await using LiveChain chain = await LiveChain.StartAsync(_temp.Path);
        await using RpcEndpoint pool = StartPool(chain, hasLagoon: true);
        Assert.Contains("sourceKind", await InitAsync(pool.Url), StringComparison.Ordinal);
        Assert.Contains("sourceKind", $"{await DoctorAsync()}", StringComparison.Ordinal);

        if (isInteractive)
        {
            using CapturedConsole console = new();
            await InitCommand.RunAsync(
                new InitAnswers { Urls = [$"{pool.Url}"] }, Config, null, isForced: true,
                static q => Task.FromResult(q.Contains("op-supernodes", StringComparison.Ordinal) ? "y" : null),
                TestContext.Current.CancellationToken);
        }
        else
        {
            await InitAsync(pool.Url, "--source-kind", "supernode");
        }

        Assert.Equal("supernode", (string?)Written["chains"]![0]!["sourceKind"]);
        Assert.DoesNotContain("sourceKind", $"{await DoctorAsync()}", StringComparison.Ordinal);
    }

    [Fact]
    public async Task Init_suggests_the_P2P_address_of_a_supernode_and_its_peers_without_saving_them()
    {
        await using LiveChain chain = await LiveChain.StartAsync(_temp.Path);
        string address = $"{chain.OpNode.Address}".Split("/p2p/")[0];
        await using RpcEndpoint supernode = new(chain.Spec.ChainId, static _ => null)
        {
            Method = method => method switch
            {
                "supernode_syncStatus" => "\"result\":{}",
                "opp2p_peers" =>
                    $$""" "result": { "peers": { "a": { "peerID": "{{PeerId}}", "addresses": ["{{address}}"] } } }""",
                _ => chain.Respond(method),
            },
        };

        string init = await InitAsync(supernode.Url);

        Assert.Null(Written["chains"]![0]!["peers"]);
        Assert.Contains(PeerId, init, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Rpc_of_another_client_is_not_written_by_init_and_is_reported_by_doctor()
    {
        await using LiveChain chain = await LiveChain.StartAsync(_temp.Path);
        await using ScriptedEngine replica = chain.CreateReplica(head: 20), own = chain.CreateRpc(head: 20);

        await InitAsync(chain.SourceUrl, chain.Rpc.Url, replica.Url);
        Assert.Null(Written["nodes"]![0]!["rpc"]);

        Edit(json => json["nodes"]![0]!["rpc"] = $"{chain.Rpc.Url}");
        Assert.Equal("warning", LevelOf(await DoctorAsync(), "rpc of"));

        await InitAsync(own.Url, replica.Url, "--source", "none", "--rollup", chain.Rollup);
        Assert.Equal("ok", LevelOf(await DoctorAsync(), "rpc of"));
    }

    [Fact]
    public async Task Host_of_the_only_source_and_peer_is_named_until_another_host_gossips()
    {
        Skip.UnlessLoopbackAliases();
        await using LiveChain chain = await LiveChain.StartAsync(_temp.Path);
        using Socket closed = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        closed.Bind(IPEndPoint.Parse("127.0.0.2:0"));
        string peer = $"/ip4/127.0.0.2/tcp/{((IPEndPoint)closed.LocalEndPoint!).Port}/p2p/{PeerId}";
        object[] arguments = [chain.SourceUrl, chain.Client.Url, "--signer", chain.OpNode.Signer];

        Assert.Contains("depends on the host 127.0.0.1", await InitAsync(arguments), StringComparison.Ordinal);
        Edit(json => json["chains"]![0]!["peers"]!.AsArray().Add(peer));
        Assert.DoesNotContain("depends on the host", await InitAsync(arguments), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(901)]
    [InlineData(5)]
    public async Task L1_endpoint_of_another_chain_fails(ulong chainId)
    {
        await using RpcEndpoint l1 = new(chainId, static _ => null) { Listed = ["eth_chainId"] };
        WriteConfig();
        Edit(json => json["chains"]![0]!["l1"] = $"{l1.Url}");

        Assert.Equal("critical", LevelOf(await DoctorAsync(), "L1 of"));
    }

    [Theory]
    [InlineData("engine_newPayloadV4", "notice")]
    [InlineData("eth_call", "critical")]
    public async Task Node_without_exchangeCapabilities_fails_only_if_it_also_lacks_newPayload(string served, string level)
    {
        await using RpcEndpoint proxy = new(DevnetBlocks.ChainId, static _ => null)
        {
            Listed = ["eth_chainId", served],
            Method = m => m == served ? "\"error\":{\"code\":-32602,\"message\":\"Invalid params\"}" : null,
        };
        WriteConfig($$""", "nodes": [ { "name": "a", "engine": "{{proxy.Url}}" } ]""");

        Assert.Equal(level, LevelOf(await DoctorAsync(), "node a"));
    }

    [Theory]
    [InlineData("true", "warning")]
    [InlineData("false", "ok")]
    public async Task Driven_op_node_fails_if_it_is_an_active_sequencer(string isActive, string level)
    {
        await using RpcEndpoint opNode = new(DevnetBlocks.ChainId, static _ => null)
        {
            Listed = ["optimism_rollupConfig", "admin_postUnsafePayload", "admin_sequencerActive"],
            Method = m => m == "admin_sequencerActive" ? $"\"result\":{isActive}" : DevnetOpNode.Answer(m),
        };
        WriteConfig($$""", "nodes": [ { "name": "a", "opNode": "{{opNode.Url}}" } ]""");

        Assert.Equal(level, LevelOf(await DoctorAsync(), "node a"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Doctor_in_a_cluster_does_not_need_the_secrets_of_the_other_role(bool isSilo)
    {
        using TcpListener running = new(IPAddress.Loopback, 0);
        running.Start();
        string open = $"{running.LocalEndpoint}", closed = $"127.0.0.1:{FreePort.Find()}";
        string tokens = isSilo ? """{ "name": "operator", "scopes": [ "read" ] }""" : "";
        string nodes = isSilo ? "" : $$"""{ "name": "a", "engine": "http://{{closed}}", "jwtSecret": "missing.hex" }""";
        WriteConfig($$"""
            , "postgres": "Host={{closed}};Database=opsync", "nodes": [ {{nodes}} ], "p2p": { "listen": "none" },
            "cluster": { "address": "127.0.0.1", "secret": "{{ClusterSecrets.First}}" },
            "health": { "listen": "{{(isSilo ? open : closed)}}" },
            "http": { "listen": "{{(isSilo ? closed : open)}}", "tokens": [ {{tokens}} ] }
            """);

        Opsync.Result doctor = await Opsync.RunAsync("doctor", "--config", Config);

        // The checks after the configuration run only if it is valid.
        Assert.Contains(isSilo ? "PostgreSQL at" : "nodes and peers", doctor.Output, StringComparison.Ordinal);
        Assert.DoesNotMatch("tokens|jwtSecret", doctor.Output);
    }

    [Fact]
    public async Task Clients_on_different_loopback_addresses_are_different_nodes()
    {
        string[] urls = ["http://127.0.0.21:8551", "http://127.0.0.22:8551"];

        string?[] originals = await DuplicateEndpoints.FindAsync(
            urls, static u => new Uri(u), static _ => 0, TestContext.Current.CancellationToken);

        Assert.Equal([null, null], originals.AsEnumerable());
    }

    /// <summary>Starts a proxyd for op-supernodes without P2P: their unsafe head is their safe head.</summary>
    private static RpcEndpoint StartPool(LiveChain chain, bool hasLagoon = false)
    {
        JsonObject status = chain.SyncStatus();
        foreach (string head in (string[])["unsafe_l2", "safe_l2", "finalized_l2"]) status[head] = chain.L2Block(Batched);
        JsonNode rollup = JsonNode.Parse(File.ReadAllText(chain.Rollup))!;
        string[] forks = hasLagoon ? ["jovian_time", "karst_time", "lagoon_time"] : [];
        foreach (string fork in forks) rollup[fork] = chain.Spec.GenesisTime + 86_400;
        return new RpcEndpoint(chain.Spec.ChainId, static _ => null)
        {
            Listed = ["optimism_syncStatus", "optimism_rollupConfig"],
            Method = m => $"\"result\":{(m == "optimism_syncStatus" ? status : rollup)}",
        };
    }

    private static string? LevelOf(JsonArray checks, string about) =>
        (string?)Assert.Single(checks, c => $"{c!["about"]}".StartsWith(about, StringComparison.Ordinal))!["level"];

    private async Task<string> InitAsync(params object[] arguments)
    {
        await File.WriteAllTextAsync(_temp["jwt.hex"], new string('0', 64));
        string[] options = ["--jwt-secret", _temp["jwt.hex"], "--config", Config, "--force"];
        return (await Opsync.RunAsync(["init", .. arguments.Select(static a => $"{a}"), .. options])).ExpectExit(0).Output;
    }

    private async Task<JsonArray> DoctorAsync()
    {
        Edit(static json => json["http"] = new JsonObject { ["listen"] = "127.0.0.1:0" });
        Edit(static json => json["p2p"] = new JsonObject { ["listen"] = "none" });
        return (await Opsync.RunAsync("doctor", "--config", Config, "--json")).Json["trials"]!.AsArray();
    }

    private void WriteConfig(string settings = "") => File.WriteAllText(
        Config, $$"""{ "dataDir": "data", "chains": [ { "rollup": "{{DevnetBlocks.Rollup}}" } ] {{settings}} }""");

    private void Edit(Action<JsonNode> change)
    {
        JsonNode json = Written;
        change(json);
        File.WriteAllText(Config, json.ToJsonString());
    }
}
