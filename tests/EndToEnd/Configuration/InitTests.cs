using System.Net;
using System.Text.Json.Nodes;
using OpSync.Cli.Diagnostics;
using OpSync.Cli.Init;
using OpSync.Codec.OpStack;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Configuration;

/// <c>opsync init</c> generates a configuration from what the nodes report, and prompts for the rest.
public sealed class InitTests : IDisposable
{
    private readonly TempDirectory _temp = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private string Config => _temp["opsync.json"];

    private JsonNode WrittenChain => JsonNode.Parse(File.ReadAllText(Config))!["chains"]![0]!;

    public void Dispose() => _temp.Dispose();

    [Fact]
    public async Task Init_configures_source_nodes_and_endpoint_from_op_node_Engine_API_and_RPC_URLs()
    {
        await using RpcEndpoint opNode = OpNode(), client = Client();
        await using ScriptedEngine engine = new(await ChainAsync());
        string secret = await SecretAsync(engine);
        string[] command = ["init", opNode.Url.ToString(), engine.Url.ToString(), client.Url.ToString(), "--config", Config];

        Opsync.Result closed = await Opsync.RunAsync(command);
        Opsync.Result done = await Opsync.RunAsync([.. command, "--jwt-secret", secret]);
        Opsync.Result again = await Opsync.RunAsync([.. command, "--jwt-secret", secret]);

        // In non-interactive use, the error names the missing flag.
        Assert.Contains("--jwt-secret", closed.ExpectExit(2).Error, StringComparison.Ordinal);
        Assert.Contains("opsync up --config", done.ExpectExit(0).Output, StringComparison.Ordinal);
        Assert.Contains("--force", again.ExpectExit(2).Error, StringComparison.Ordinal);

        JsonNode written = JsonNode.Parse(await File.ReadAllTextAsync(Config, Token))!;
        JsonNode chain = written["chains"]!.AsArray().Single()!;
        Assert.Equal(("rollup.json", opNode.Url.ToString()), ((string)chain["rollup"]!, (string)chain["source"]!));
        Assert.Equal([client.Url.ToString()], chain["endpoints"]!.AsArray().Select(static e => (string)e!));
        Assert.Equal(client.Url.ToString(), (string?)chain["historySource"]);
        Assert.Null(chain["peers"]);   // the recorded peer addresses are unreachable
        Assert.Equal(
            [("op-node", opNode.Url.ToString()), ("geth", engine.Url.ToString())],
            written["nodes"]!.AsArray().Select(static n => ((string)n!["name"]!, (string)(n["opNode"] ?? n["engine"])!)));
        Assert.Equal("jwt.hex", (string)written["nodes"]![1]!["jwtSecret"]!);
        Assert.Null(written["nodes"]![1]!["rpc"]);   // the RPC URL is that of the source's client
        Opsync.Result check = await Opsync.RunAsync("config", "check", "--config", Config);
        Assert.Contains("chain 901", check.ExpectExit(0).Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task History_source_is_a_client_on_the_host_of_the_source_or_the_named_one()
    {
        Skip.UnlessLoopbackAliases();
        await using RpcEndpoint opNode = OpNode(), client = Client(), provider = Client(address: IPAddress.Parse("127.0.0.2"));

        string advice = await InitAsync($"{opNode.Url}", $"{provider.Url}");
        Assert.Null(WrittenChain["historySource"]);
        Assert.Contains("trusts only the source", advice, StringComparison.Ordinal);
        Assert.Contains("--history-source", advice, StringComparison.Ordinal);

        string inferred = await InitAsync($"{opNode.Url}", $"{provider.Url}", $"{client.Url}");
        Assert.Equal($"{client.Url}", (string?)WrittenChain["historySource"]);
        Assert.Contains($"trusts {client.Url.Authority} for", inferred, StringComparison.Ordinal);

        // The named client replaces the inferred one, and a later run keeps it.
        await InitAsync($"{opNode.Url}", $"{client.Url}", "--history-source", $"{provider.Url}");
        await InitAsync($"{opNode.Url}", $"{client.Url}");
        Assert.Equal($"{provider.Url}", (string?)WrittenChain["historySource"]);
    }

    [Fact]
    public async Task History_source_that_is_no_client_of_the_chain_is_rejected()
    {
        await using RpcEndpoint opNode = OpNode(), foreign = Client(chain: 10);
        foreach (RpcEndpoint named in (RpcEndpoint[])[opNode, foreign])
        {
            Opsync.Result result =
                await Opsync.RunAsync("init", $"{opNode.Url}", "--history-source", $"{named.Url}", "--config", Config);

            Assert.Contains("Invalid --history-source", result.ExpectExit(2).Error, StringComparison.Ordinal);
            Assert.False(File.Exists(Config));
        }
    }

    [Fact]
    public async Task Provider_that_forwards_op_node_methods_is_only_an_endpoint_unless_it_is_named_as_the_source()
    {
        await using RpcEndpoint opNode = OpNode(), provider = new(DevnetBlocks.ChainId, DevnetBlocks.Find)
        {
            Method = static m => m is "eth_chainId" or "eth_getBlockByNumber" ? null : DevnetOpNode.AnswerClosed(m),
        };

        await InitAsync("--observe", $"{provider.Url}", $"{opNode.Url}");
        Assert.Equal($"{opNode.Url}", $"{WrittenChain["source"]}");
        Assert.Equal([$"{provider.Url}"], WrittenChain["endpoints"]!.AsArray().Select(static e => (string)e!));
        Assert.Null(WrittenChain["historySource"]);
        Assert.Single(WrittenChain.Root["nodes"]!.AsArray());

        await InitAsync($"{provider.Url}", "--source", $"{provider.Url}");
        Assert.Equal($"{provider.Url}", $"{WrittenChain["source"]}");
    }

    [Theory]
    [InlineData("""{"code":429,"message":"rate limit exceeded"}""")]
    [InlineData("""{"code":-32603,"message":"upstream request timeout"}""")]
    public async Task Provider_that_fails_its_detection_is_not_trusted(string error)
    {
        await using RpcEndpoint provider = new(DevnetBlocks.ChainId, DevnetBlocks.Find)
        {
            Method = m => m == "eth_chainId" ? $"\"error\":{error}" : DevnetOpNode.AnswerClosed(m),
        };

        (await Opsync.RunAsync("init", $"{provider.Url}", "--config", Config)).ExpectExit(1);

        Assert.False(File.Exists(Config));
    }

    [Fact]
    public async Task All_op_nodes_become_trusted_sources_unless_one_is_specified()
    {
        await using RpcEndpoint first = OpNode(), second = OpNode();
        string[] command = ["init", first.Url.ToString(), second.Url.ToString(), "--config", Config];

        Assert.Contains(
            "not one of the usable nodes",
            (await Opsync.RunAsync([.. command, "--source", "http://127.0.0.1:1"])).ExpectExit(2).Error,
            StringComparison.Ordinal);
        Assert.False(File.Exists(Config));
        (await Opsync.RunAsync([.. command, "--l1", "http://10.0.0.9:8545"])).ExpectExit(0);
        JsonNode chain = JsonNode.Parse(await File.ReadAllTextAsync(Config, Token))!["chains"]![0]!;
        Assert.Equal([first.Url.ToString(), second.Url.ToString()], chain["source"]!.AsArray().Select(static u => (string)u!));
        Assert.Equal("http://10.0.0.9:8545", (string?)chain["l1"]);
        (await Opsync.RunAsync("config", "check", "--config", Config)).ExpectExit(0);

        (await Opsync.RunAsync([.. command, "--source", second.Url.ToString(), "--force"])).ExpectExit(0);
        chain = JsonNode.Parse(await File.ReadAllTextAsync(Config, Token))!["chains"]![0]!;
        Assert.Equal(second.Url.ToString(), (string)chain["source"]!);
    }

    [Fact]
    public async Task Init_advises_the_Engine_API_for_an_op_node_that_may_be_a_light_node()
    {
        await using RpcEndpoint opNode = OpNode();
        opNode.Method = static m => DevnetOpNode.Answer(m.StartsWith("opp2p_", StringComparison.Ordinal) ? "none" : m);

        Opsync.Result result = await Opsync.RunAsync("init", opNode.Url.ToString(), "--config", Config);

        Assert.Contains("No Engine API is configured", result.ExpectExit(0).Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Init_prompts_for_L1_on_a_built_in_network_and_sets_opsync_as_driver_of_a_lone_client()
    {
        await using RpcEndpoint client = new(130, DevnetBlocks.Find)
        {
            Method = static m => m == "engine_exchangeCapabilities" ? "\"result\":[]"
                : m is "eth_chainId" or "web3_clientVersion" or "eth_getBlockByNumber" ? null : DevnetOpNode.AnswerClosed("none"),
        };
        InitAnswers answers = new() { Urls = [client.Url.ToString()] };

        await InitCommand.RunAsync(
            answers, Config, null, isForced: false,
            static question => Task.FromResult(question.Contains("L1", StringComparison.Ordinal) ? "http://127.0.0.1:1" : null),
            Token);

        JsonNode written = JsonNode.Parse(await File.ReadAllTextAsync(Config, Token))!;
        Assert.Equal("http://127.0.0.1:1", (string?)written["chains"]![0]!["l1"]);
        Assert.Equal("opsync", (string?)written["nodes"]![0]!["driver"]);
        (await Opsync.RunAsync("config", "check", "--config", Config)).ExpectExit(0);
    }

    /// <summary>The signer key may have changed since this version was built.</summary>
    [Theory]
    [InlineData("l1", "http://l1.example:8545")]
    [InlineData("signer", "0x57cacbb0d30b01eb2462e5dc940c161aff3230d3")]
    public async Task Signer_or_L1_setting_is_written_even_for_a_network_with_a_built_in_signer(string setting, string value)
    {
        await using RpcEndpoint client = Client(130);

        (await Opsync.RunAsync(
            "init", client.Url.ToString(), "--source", "none", $"--{setting}", value, "--config", Config)).ExpectExit(0);

        JsonNode chain = JsonNode.Parse(await File.ReadAllTextAsync(Config, Token))!["chains"]![0]!;
        Assert.Equal(("unichain-mainnet", value), ((string?)chain["network"], (string?)chain[setting]));
        (await Opsync.RunAsync("config", "check", "--config", Config)).ExpectExit(0);
    }

    /// <summary>
    /// base-consensus is not a sequencer, reports a chain name instead of a chain ID, and has its own P2P user agent. A lone
    /// surrogate and other odd responses must not abort the command.
    /// </summary>
    [Fact]
    public async Task Base_consensus_node_is_recognized()
    {
        Assert.True(SuperchainRegistry.TryGet("base-mainnet", out _, out ReadOnlyMemory<byte> rollup));
        JsonNode config = JsonNode.Parse(rollup.Span)!;
        config["l2_chain_id"] = "base";
        await using RpcEndpoint node = new(8453, static _ => null)
        {
            Method = method => method switch
            {
                "optimism_rollupConfig" => $"\"result\":{config.ToJsonString()}",
                "optimism_version" => "\"result\":\"\\ud800\"",
                "opp2p_self" => "\"result\":{\"userAgent\":\"base\",\"peerID\":7}",
                "admin_sequencerActive" => "\"error\":{\"code\":-32601,\"message\":\"Method not found\"}",
                _ => DevnetOpNode.Answer(method),
            },
        };

        Opsync.Result done = (await Opsync.RunAsync("init", node.Url.ToString(), "--config", Config)).ExpectExit(0);

        Assert.Contains("base-consensus", done.Output, StringComparison.Ordinal);
        JsonNode written = JsonNode.Parse(await File.ReadAllTextAsync(Config, Token))!;
        Assert.Equal(node.Url.ToString(), (string)written["nodes"]!.AsArray().Single()!["opNode"]!);
        Opsync.Result check = await Opsync.RunAsync("config", "check", "--config", Config);
        Assert.Contains("chain 8453", check.ExpectExit(0).Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Interactive_init_prompts_again_after_an_invalid_JWT_secret_or_signer()
    {
        await using RpcEndpoint first = OpNode(), second = OpNode();
        await using ScriptedEngine engine = new(await ChainAsync());
        string secret = await SecretAsync(engine), other = _temp["other.hex"];
        await File.WriteAllTextAsync(other, new string('1', 64), Token);
        const string signer = "0x57cacbb0d30b01eb2462e5dc940c161aff3230d3";
        Queue<string> said = new(["n", _temp["nowhere"], other, secret, "7", signer, "n", "", ""]);
        List<string> questions = [];
        InitAnswers answers = new() { Urls = [first.Url.ToString(), second.Url.ToString(), engine.Url.ToString()] };

        int exitCode = await InitCommand.RunAsync(answers, Config, null, isForced: false, question =>
        {
            questions.Add(question);
            return Task.FromResult<string?>(said.Dequeue());
        }, Token);

        Assert.Equal((0, 0), (exitCode, said.Count));
        Assert.Equal(3, questions.Count(static q => q.Contains("JWT secret", StringComparison.Ordinal)));
        JsonNode written = JsonNode.Parse(await File.ReadAllTextAsync(Config, Token))!;
        Assert.Equal((2, signer), (written["chains"]![0]!["source"]!.AsArray().Count, (string)written["chains"]![0]!["signer"]!));
        Assert.Equal("jwt.hex", (string)written["nodes"]![2]!["jwtSecret"]!);
        if (!OperatingSystem.IsWindows())   // a URL in the file may contain a password
            Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(Config));
    }

    [Fact]
    public async Task Second_init_offers_and_keeps_the_configured_signer()
    {
        await using RpcEndpoint opNode = OpNode();
        const string signer = "0x57cacbb0d30b01eb2462e5dc940c161aff3230d3";
        (await Opsync.RunAsync("init", opNode.Url.ToString(), "--signer", signer, "--config", Config)).ExpectExit(0);
        List<string> questions = [];
        using CapturedConsole console = new();

        await InitCommand.RunAsync(new InitAnswers { Urls = [opNode.Url.ToString()] }, Config, null, isForced: true, question =>
        {
            questions.Add(question);
            return Task.FromResult<string?>("");
        }, Token);

        Assert.Contains(questions, static q => q.Contains(signer, StringComparison.Ordinal));
        Assert.DoesNotContain("signer", console.Output, StringComparison.Ordinal);
        Assert.Equal(signer, (string?)JsonNode.Parse(await File.ReadAllTextAsync(Config, Token))!["chains"]![0]!["signer"]);
    }

    [Fact]
    public async Task Unreachable_node_is_reported_and_nothing_is_written()
    {
        await using RpcEndpoint opNode = OpNode();
        string unreachable = $"http://127.0.0.1:{FreePort.Find()}";

        Opsync.Result result =
            (await Opsync.RunAsync("init", opNode.Url.ToString(), unreachable, "--config", Config)).ExpectExit(1);

        Assert.Contains($"{unreachable}  Node is unreachable: connection refused", result.Output, StringComparison.Ordinal);
        Assert.Empty(Directory.GetFiles(_temp.Path));
    }

    /// <summary>Two node entries for one client would conflict.</summary>
    [Fact]
    public async Task Node_with_two_host_names_is_detected_as_a_duplicate()
    {
        ProbedNode[] found =
        [
            Engine("http://127.0.0.1:8551"), Engine("http://localhost:8551"), Engine("http://localhost:8552"),
            Engine("http://localhost:8551/other"), Engine("https://localhost:8551"), Engine("https://127.0.0.1:8551"),
        ];

        IReadOnlyList<ProbedNode> marked = await DuplicateNodeDetector.MarkAsync(found, Token);

        Assert.Equal([null, "http://127.0.0.1:8551", null, null, null, null], marked.Select(static n => n.DuplicateOf));

        static ProbedNode Engine(string url) => new(new Uri(url), ProbedNodeKind.Engine) { ChainId = 10 };
    }

    [Fact]
    public void Config_for_a_built_in_network_has_no_rollup_file_and_only_the_op_node_itself_as_peer()
    {
        const string self = "/ip4/10.0.0.7/tcp/9222/p2p/16Uiu2HAm26wEWvZ2veJ1wz7PqcWs4HhAfBXKsj7YQCuLsYvVcsSR";
        const string publicPeer = "/ip4/8.8.4.4/tcp/9222/p2p/16Uiu2HAmTF9Wt4qBDXoN5sYobrtJSSuxzy3GBS8hpyTvQ2HKkv2h";
        InitChain chain = new(10, "op-mainnet", "op-mainnet", null);
        ProbedNode node = new(new Uri("http://10.0.0.7:9545"), ProbedNodeKind.OpNode)
        {
            ChainId = 10,
            Peer = self,
            ConnectedPeers = [publicPeer],
        };

        Assert.Equal([self], InitConfigBuilder.PeersOf([node]));
        Assert.Empty(InitConfigBuilder.FindOtherPeers(chain, [node]));
        Assert.Equal([publicPeer], InitConfigBuilder.FindOtherPeers(chain with { Network = null }, [node]));
        string json = InitConfigBuilder.Build(
            [chain with { Sources = [node] }], [node], new HashSet<string> { self }, null, _temp.Path).Json;
        JsonNode written = JsonNode.Parse(json)!["chains"]![0]!;
        Assert.Equal(("op-mainnet", self), ((string)written["network"]!, (string)written["peers"]![0]!));
        Assert.Null(written["rollup"]);
    }

    private static RpcEndpoint OpNode() => new(DevnetBlocks.ChainId, DevnetBlocks.Find) { Method = DevnetOpNode.Answer };

    private static RpcEndpoint Client(ulong? chain = null, IPAddress? address = null) =>
        new(chain ?? DevnetBlocks.ChainId, DevnetBlocks.Find, address)
        {
            Method = static m => m is "eth_chainId" or "web3_clientVersion" or "eth_getBlockByNumber"
                ? null : DevnetOpNode.AnswerClosed("none"),
        };

    private async Task<string> InitAsync(params string[] arguments) =>
        (await Opsync.RunAsync(["init", .. arguments, "--config", Config, "--force"])).ExpectExit(0).Output;

    private async Task<string> SecretAsync(ScriptedEngine engine)
    {
        await File.WriteAllTextAsync(_temp["jwt.hex"], Convert.ToHexStringLower(engine.JwtSecret), Token);
        return _temp["jwt.hex"];
    }

    private static async Task<ChainSpec> ChainAsync()
    {
        Assert.True(RollupConfig.TryRead(await File.ReadAllBytesAsync(DevnetBlocks.Rollup, Token), out ChainSpec? chain, out _));
        return chain;
    }
}
