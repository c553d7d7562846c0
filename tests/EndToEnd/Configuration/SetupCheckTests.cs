using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json.Nodes;
using OpSync.Cli.Config;
using OpSync.Cli.Diagnostics;
using OpSync.Cli.Init;
using OpSync.Codec.OpStack;
using OpSync.EndToEnd.Kit;
using OpSync.Hosting.Configuration;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Configuration;

/// <summary><c>init</c> and <c>doctor</c> check that a setup can keep its nodes at the tip.</summary>
public sealed class SetupCheckTests(SharedChains chains) : IDisposable
{
    private readonly TempDirectory _temp = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private string Config => _temp["opsync.json"];

    private JsonNode Written => JsonNode.Parse(File.ReadAllText(Config))!;

    public void Dispose() => _temp.Dispose();

    [Fact]
    public async Task Fleet_as_the_only_block_source_is_a_notice_until_the_source_RPC_is_added()
    {
        await using LiveChain chain = await LiveChain.StartAsync(_temp.Path);

        string init = await InitAsync(chain.SourceUrl, chain.Client.Url);
        JsonNode before = await DoctorAsync("backfill");
        await InitAsync(chain.SourceUrl, chain.Rpc.Url);
        JsonNode after = await DoctorAsync("backfill");

        Assert.Contains("while OpSync drives every client", init, StringComparison.Ordinal);
        Assert.Contains("only gossips", init, StringComparison.Ordinal);
        Assert.Equal(("notice", "ok"), ((string?)before["level"], (string?)after["level"]));
        Assert.Contains("chains[].endpoints", (string?)before["advice"], StringComparison.Ordinal);
        Assert.NotEmpty(chain.Rpc.BlockReads);
    }

    /// <summary>The chart's <c>helm test</c> runs <c>doctor --gateway</c>.</summary>
    [Full(Part.Program)]
    [Theory]
    [InlineData(false, false, "warning")]
    [InlineData(true, true, "warning")]
    [InlineData(true, false, "ok")]
    [InlineData(true, false, "notice")]   // the endpoint is on the host of a replica without rpc
    public async Task Sole_driver_needs_an_endpoint_outside_the_fleet_both_offline_and_in_the_running_service(
        bool hasEndpoint, bool isReplica, string level)
    {
        await using LiveChain chain = await LiveChain.StartAsync(_temp.Path);
        await using ScriptedEngine replica = chain.CreateReplica(head: 20);
        await using ScriptedEngine replicaRpc = replica.OpenRpcPort();
        await InitAsync(chain.SourceUrl, isReplica ? chain.Client.Url : replica.Url);
        Edit(static json => json["nodes"]![0]!["driver"] = "opsync");
        if (isReplica) Edit(json => json["nodes"]![0]!["rpc"] = $"{chain.Rpc.Url}");
        if (level == "ok") Edit(json => json["nodes"]![0]!["rpc"] = $"{replicaRpc.Url}");
        if (hasEndpoint) Edit(json => json["chains"]![0]!["endpoints"] = $"{chain.Rpc.Url}");

        Assert.Equal(level, (string?)(await DoctorAsync("backfill"))["level"]);

        Edit(json => json["chains"]![0]!["signer"] = chain.OpNode.Signer);
        await using Service service = await Service.StartAsAsync("up", "--config", Config);
        await TestTime.UntilAsync(() => Task.FromResult(chain.OpNode.HasSubscriber), static isConnected => isConnected);
        await TestTime.UntilAsync(
            () => service.Http.GetStringAsync($"/v1/chains/{chain.Spec.ChainId}", TestContext.Current.CancellationToken),
            text => !hasEndpoint || JsonNode.Parse(text)!["usablePeers"]!.AsArray().Count > 0);
        await TestTime.UntilAsync(
            async () => (await Opsync.RunAsync("doctor", "--json", "--gateway", service.Address)).Json,
            json => (bool?)json["ok"] == (level != "warning") && json["trials"]!.AsArray().Any(IsExpected),
            static json => json.ToJsonString());

        bool IsExpected(JsonNode? check) =>
            (string?)check!["about"] == $"backfill of chain-{chain.Spec.ChainId}" && (string?)check["level"] == level;
    }

    [Fact]
    public async Task Client_whose_next_block_no_source_serves_fails_doctor_but_not_init()
    {
        await using LiveChain chain = await LiveChain.StartAsync(_temp.Path, past: 100);
        await using ScriptedEngine replica = chain.CreateReplica(head: 20);

        string init = await InitAsync(chain.SourceUrl, replica.Url);
        Edit(static json => json["nodes"]![0]!["driver"] = "opsync");

        Assert.Contains("needs block 21", init, StringComparison.Ordinal);
        Assert.Equal("warning", (string?)(await DoctorAsync("catch-up"))["level"]);
        Assert.DoesNotContain(
            "needs block", await InitAsync(chain.SourceUrl, replica.Url, chain.Client.Url), StringComparison.Ordinal);

        Edit(static json => json["fetch"] = new JsonObject { ["fromNodes"] = false });
        Assert.Equal("warning", (string?)(await DoctorAsync("catch-up"))["level"]);
    }

    [Fact]
    public async Task Endpoint_that_returns_an_altered_block_does_not_pass_the_backfill_check()
    {
        await using RpcEndpoint endpoint = new(DevnetBlocks.ChainId, static which =>
        {
            JsonNode block = JsonNode.Parse(DevnetBlocks.Find(which))!;
            block["gasUsed"] = "0x1";
            return Encoding.UTF8.GetBytes(block.ToJsonString());
        })
        { Listed = ["eth_chainId", "eth_getBlockByNumber"] };

        string init = await InitAsync(endpoint.Url, "--source", "none", "--rollup", DevnetBlocks.Rollup);

        Assert.Contains("block 360 that fails verification", init, StringComparison.Ordinal);
        Assert.Null(Written["chains"]![0]!["follow"]);   // the recorded chain is not live
    }

    [Long]
    [Fact]
    public async Task Peer_that_offers_payload_by_number_passes_the_backfill_check()
    {
        ServedChain chain = await chains.SmallAsync();
        await File.WriteAllTextAsync(
            Config, $$"""{ "chains": [ { "rollup": "{{chain.Names[1]}}", "peers": "{{chain.Server.Address}}" } ] }""", Token);
        ServiceConfig config = ExistingConfig.ParseConfig(Config)!;

        Assert.Null((await CheckAsync(tip: chain.Last)).Level);
        Assert.Contains("has no valid block", (await CheckAsync(tip: chain.Last + 1_000)).Text, StringComparison.Ordinal);

        async Task<CheckResult> CheckAsync(ulong tip)
        {
            ProbedNode source = new(new Uri("http://source.example"), ProbedNodeKind.OpNode)
            {
                ChainId = config.Chains[0].Spec.ChainId,
                Head = (tip, default),
            };
            Dictionary<Uri, ProbedNode> probed = new() { [source.Url] = source };
            return Assert.Single(await ConfigCheckRunner.CheckBlockSupplyAsync(config, probed, PatientTime.Instance, Token));
        }
    }

    [Fact]
    public async Task Init_writes_proven_finality_for_a_live_chain_and_keeps_a_configured_mode()
    {
        await using LiveChain chain = await LiveChain.StartAsync(_temp.Path);

        await InitAsync(chain.SourceUrl);
        Assert.Equal("proven", (string?)Written["chains"]![0]!["follow"]?["finality"]);

        Edit(static json => json["chains"]![0]!["follow"]!["finality"] = "source");
        await InitAsync(chain.SourceUrl);
        Assert.Equal("source", (string?)Written["chains"]![0]!["follow"]!["finality"]);
    }

    [Fact]
    public async Task Interactive_init_asks_for_the_source_RPC_and_the_retention()
    {
        await using LiveChain chain = await LiveChain.StartAsync(_temp.Path);
        Queue<string> replies = new([$"{chain.SourceUrl}", $"{chain.Rpc.Url}", "a month", "30d"]);
        InitAnswers answers = new()
        {
            Urls = [$"{chain.SourceUrl}", $"{chain.Client.Url}"],
            JwtSecrets = [WriteSecret()],
            Signer = chain.OpNode.Signer,
        };
        using CapturedConsole console = new();

        await InitCommand.RunAsync(
            answers, Config, null, isForced: true, _ => Task.FromResult<string?>(replies.Dequeue()), Token);

        JsonNode written = Written["chains"]![0]!;
        Assert.Equal(($"{chain.Rpc.Url}", "30d"), ((string?)written["endpoints"]![0], (string?)written["keep"]));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Init_accepts_the_root_URL_of_an_op_supernode(bool isNamedAsSource)
    {
        await using RecordedConsensusNode supernode = new("op-supernode");

        string init = await InitAsync(isNamedAsSource ? [supernode.Url, "--source", supernode.Url] : [supernode.Url]);

        Assert.Contains("op-supernode is at block", init, StringComparison.Ordinal);
        Assert.Equal($"{supernode.Url}901", (string?)Written["chains"]![0]!["source"]);
        Assert.Null(Written["nodes"]);
    }

    [Fact]
    public async Task Kona_source_without_gossip_gets_a_warning_that_nothing_is_finalized()
    {
        await using RecordedConsensusNode kona = new("kona-node");

        Assert.Contains("Enable gossip", await InitAsync(kona.Url), StringComparison.Ordinal);
        JsonNode result = await DoctorAsync("gossip");
        Assert.Equal("warning", (string?)result["level"]);
        Assert.StartsWith("No block will be finalized", (string?)result["text"], StringComparison.Ordinal);
    }

    [Fact]
    public async Task Init_and_doctor_name_the_date_from_which_OP_Mainnet_needs_an_op_supernode()
    {
        await using RpcEndpoint opNode = OpNodeOf("op-mainnet");

        Assert.Contains("not an op-supernode. From 2027-01-11", await InitAsync(opNode.Url), StringComparison.Ordinal);
        Assert.Contains("From 2027-01-11", (string?)(await DoctorAsync("source of"))["text"], StringComparison.Ordinal);
    }

    [Fact]
    public async Task Scripted_init_prints_the_disk_usage_and_keeps_all_blocks_by_default()
    {
        await using RpcEndpoint opNode = OpNodeOf("base-mainnet");

        Assert.Contains("about 5.6 GB a day", await InitAsync(opNode.Url), StringComparison.Ordinal);
        Assert.Null(Written["chains"]![0]!["keep"]);
        Assert.Contains("168 GB in total", await InitAsync(opNode.Url, "--keep", "30d"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Init_selects_another_P2P_port_if_the_default_UDP_port_is_in_use()
    {
        await using RpcEndpoint opNode = OpNodeOf("base-mainnet");
        using Socket discovery = new(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp);

        // Concurrent tests of init bind the port for a moment. If it stays bound, the precondition holds anyway.
        for (int attempt = 0; attempt < 1_000 && !discovery.IsBound; attempt++)
        {
            _ = Record.Exception(() => discovery.Bind(new IPEndPoint(IPAddress.Loopback, 9223)));
            await Task.Yield();
        }

        await InitAsync(opNode.Url);

        Assert.Matches(@"^/ip4/0\.0\.0\.0/tcp/(?!9223)\d+$", (string?)Written["p2p"]?["listen"]);
    }

    [Fact]
    public async Task WebSocket_source_and_L1_result_in_a_valid_configuration()
    {
        await using RpcEndpoint opNode = OpNodeOf("op-mainnet");
        await File.WriteAllTextAsync(Config, "{}", Token);

        await InitAsync(opNode.SocketUrl, "--l1", opNode.SocketUrl);

        (await Opsync.RunAsync("config", "check", "--config", Config)).ExpectExit(0);
        Assert.Equal($"{opNode.SocketUrl}", (string?)Written["chains"]![0]!["source"]);
    }

    private static RpcEndpoint OpNodeOf(string network)
    {
        Assert.True(SuperchainRegistry.TryGet(network, out ChainSpec? chain, out ReadOnlyMemory<byte> rollup));
        return new RpcEndpoint(chain.ChainId, static _ => null)
        {
            Method = method => method == "optimism_rollupConfig"
                ? $"\"result\":{Encoding.UTF8.GetString(rollup.Span)}" : DevnetOpNode.AnswerClosed("none"),
        };
    }

    private async Task<string> InitAsync(params object[] arguments)
    {
        string[] options = ["--jwt-secret", WriteSecret(), "--config", Config, "--force"];
        return (await Opsync.RunAsync(["init", .. arguments.Select(static a => $"{a}"), .. options])).ExpectExit(0).Output;
    }

    /// <summary>Returns one of doctor's results. The default ports are replaced, since a real service may use them.</summary>
    private async Task<JsonNode> DoctorAsync(string about)
    {
        Edit(static json => json["http"] = new JsonObject { ["listen"] = "127.0.0.1:0" });
        Edit(static json => json["p2p"] = new JsonObject { ["listen"] = "none" });
        JsonObject result = (await Opsync.RunAsync("doctor", "--config", Config, "--json")).Json;
        return Assert.Single(result["trials"]!.AsArray(), t => $"{t!["about"]}".StartsWith(about, StringComparison.Ordinal))!;
    }

    private void Edit(Action<JsonNode> change)
    {
        JsonNode json = Written;
        change(json);
        File.WriteAllText(Config, json.ToJsonString());
    }

    private string WriteSecret()
    {
        File.WriteAllText(_temp["jwt.hex"], new string('0', 64));
        return _temp["jwt.hex"];
    }
}
