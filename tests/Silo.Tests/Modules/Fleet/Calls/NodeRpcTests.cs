using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using OpSync.Modules.Fleet.Calls;
using OpSync.Modules.Fleet.Driving;
using OpSync.Silo.Http;
using OpSync.SiloKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Silo.Tests.Modules.Fleet.Calls;

/// <summary>Timeouts for node calls, and classification of node errors.</summary>
public sealed class NodeRpcTests
{
    private static readonly NodeAddress Node = new(901, NodeKind.Engine, new Uri("http://node.example:8551"), null);
    private static readonly NodeAddress OpNode = Node with { Kind = NodeKind.OpNode };

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>A client took 298 s to rewind 1,500 blocks, and retrying after 10 s made it worse.</summary>
    [Fact]
    public async Task Forkchoice_update_that_takes_minutes_is_awaited_and_not_repeated()
    {
        FakeTime time = new();
        TaskCompletionSource<string> work = new(TaskCreationOptions.RunContinuationsAsynchronously);
        Answers answers = new(method => method == "eth_blockNumber" ? Task.FromResult("\"result\":\"0x1\"") : work.Task);
        using JsonRpcClient client = new(time, handler: answers);
        NodeRpc rpc = new(client, Node, time, Token) { Attempt = new WriteAttempt(Retries: 0, ReorgDepth: 1_500) };
        Task<(JsonElement Result, NodeRpcResponse? Error)> call = rpc.WorkAsync(
            "engine_forkchoiceUpdatedV3", "[]", JsonValueKind.Object);
        while (time.Elapsed < TimeSpan.FromMinutes(5))
        {
            await time.WhenArmedAsync(1, Token);   // the next liveness probe
            time.Advance(TimeSpan.FromSeconds(5));
        }

        work.SetResult("\"result\":{}");
        Assert.Null((await call).Error);
        Assert.Single(answers.Methods, "engine_forkchoiceUpdatedV3");
    }

    [Theory]
    [InlineData(0, true, 5)]
    [InlineData(0, false, 8)]
    [InlineData(2, true, 20)]
    [InlineData(2, false, 32)]
    [InlineData(100, false, 1_800)]
    public async Task Write_without_a_response_ends_at_its_effect_or_its_timeout_and_is_not_resent(
        int retries, bool hasEffect, int seconds)
    {
        FakeTime time = new();
        Task<string> never = new TaskCompletionSource<string>().Task;
        string latest = $"\"result\":{{\"number\":\"0x1\",\"hash\":\"{TestChain.Right.IdAt(1).Hash}\"}}";
        Answers answers = new(method => method switch
        {
            "eth_blockNumber" => Task.FromResult("\"result\":\"0x1\""),
            "eth_getBlockByNumber" => Task.FromResult(latest),
            _ => never,
        });

        // The queries' timeouts are on another clock, so the only timer here is that of the next probe.
        using JsonRpcClient client = new(new FakeTime(), handler: answers);
        NodeRpc rpc = new(client, Node, time, Token) { Attempt = new WriteAttempt(retries) };
        NodeStep.UpdateForkchoice update = new(TestChain.Right.IdAt(hasEffect ? 1UL : 2UL), null, null);

        Task<NodeStepResult> call = new EngineCalls(rpc, TestChain.Right.Spec).UpdateForkchoiceAsync(update);
        while (await Task.WhenAny(call, time.WhenArmedAsync(1, Token)) != call) time.AdvanceToNext();

        Assert.True(await call is NodeStepResult.Failed { Response: { Status: NodeStatusCode.Timeout, IsUnanswered: true } });
        Assert.Equal((seconds, 1), ((int)time.Elapsed.TotalSeconds, rpc.FailedCalls));
        Assert.Single(answers.Methods, "engine_forkchoiceUpdatedV3");
    }

    [Fact]
    public async Task Call_to_an_unresponsive_client_times_out_within_30_seconds()
    {
        FakeTime time = new();
        using JsonRpcClient client = new(time, null, new Answers(static _ => new TaskCompletionSource<string>().Task));
        Task<(JsonElement Result, NodeRpcResponse? Error)> call = new NodeRpc(client, Node, time, Token).WorkAsync(
            "engine_newPayloadV4", "[]", JsonValueKind.Object);
        while (!call.IsCompleted)
        {
            await Task.WhenAny(time.WhenArmedAsync(1, Token), call);
            time.AdvanceToNext();
        }

        Assert.Equal(NodeStatusCode.Timeout, (await call).Error?.Status);
        Assert.InRange(time.Elapsed, TimeSpan.FromSeconds(5), TimeSpan.FromSeconds(30));
    }

    [Theory]
    [InlineData(403, "invalid host specified\n", NodeStatusCode.HostRejected, "node.example")]
    [InlineData(403, "no", NodeStatusCode.Forbidden, "no")]
    [InlineData(401, "signature is invalid\n", NodeStatusCode.Forbidden, "signature is invalid")]
    [InlineData(413, "", NodeStatusCode.TooLarge, "413")]
    [InlineData(200, "{\"error\":{\"code\":-38006,\"message\":\"Too deep reorg\"}}", NodeStatusCode.TooDeep, "Too deep reorg")]
    [InlineData(200, "{\"error\":{\"code\":-38002,\"message\":\"x\"}}", NodeStatusCode.BadHeads, "x")]
    internal async Task Node_errors_are_classified(int status, string body, NodeStatusCode expected, string words)
    {
        using JsonRpcClient client = new(
            PatientTime.Instance, null, new Answers(static _ => Task.FromResult(""), (HttpStatusCode)status, body));
        (_, NodeRpcResponse? failure) = await new NodeRpc(client, Node, PatientTime.Instance, Token).CallAsync("any", "[]");
        Assert.Equal(expected, failure?.Status);
        Assert.Contains(words, failure!.Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("\"result\":\"reth/v1.10.2-8e3b5e6/x86_64-unknown-linux-gnu\"", "reth")]
    [InlineData("\"result\":\"Geth/v1.101602.3-stable/linux-amd64/go1.24\"", "Geth")]
    [InlineData("\"error\":{\"code\":-32601,\"message\":\"Method not found\"}", "reth")]   // on its Engine API port
    [InlineData("\"result\":\"\\ud800\"", "reth")]
    public async Task Client_implementation_is_detected(string version, string expected)
    {
        Answers answers = new(method => Task.FromResult(method switch
        {
            "eth_chainId" => "\"result\":\"0x385\"",
            "web3_clientVersion" => version,
            _ => "\"result\":[{\"code\":\"RH\",\"name\":\"Reth\",\"version\":\"1.10.2\",\"commit\":\"0x8e3b5e6\"}]",
        }));
        (string name, NodeRpcResponse? fault) = await FindAsync(Node, answers);
        Assert.Equal((expected, null), (name, fault));
    }

    [Fact]
    public async Task Execution_client_configured_as_an_op_node_is_reported()
    {
        Answers answers = new(static method => Task.FromResult(
            method == "eth_chainId" ? "\"result\":\"0x385\"" : "\"error\":{\"code\":-32601,\"message\":\"no such method\"}"));
        (_, NodeRpcResponse? fault) = await FindAsync(OpNode, answers);
        Assert.Equal(NodeStatusCode.ChainMismatch, fault?.Status);
        Assert.Contains("execution client", fault!.Text, StringComparison.Ordinal);
    }

    /// <summary>kona-node and base-consensus report a named chain by its name instead of its ID.</summary>
    [Theory]
    [InlineData("901", "0x01", null)]
    [InlineData("\"base\"", "GENESIS", null)]
    [InlineData("\"base\"", "0x01", NodeStatusCode.ChainMismatch)]
    [InlineData("10", "GENESIS", NodeStatusCode.ChainMismatch)]
    [InlineData("{}", "\\ud800", NodeStatusCode.ChainMismatch)]   // a lone surrogate
    internal async Task Chain_of_an_op_node_is_identified_by_its_id_or_its_genesis_block(
        string id, string hash, NodeStatusCode? expected)
    {
        string first = hash.Replace("GENESIS", TestChain.Right.Spec.Genesis.Hash.ToString(), StringComparison.Ordinal);
        Answers answers = new(method => Task.FromResult(method == "optimism_rollupConfig"
            ? $"\"result\":{{\"l2_chain_id\":{id},\"genesis\":{{\"l2\":{{\"hash\":\"{first}\"}}}}}}" : "\"error\":{}"));
        Assert.Equal(expected, (await FindAsync(OpNode, answers)).Fault?.Status);
    }

    private static async Task<(string Client, NodeRpcResponse? Fault)> FindAsync(NodeAddress node, Answers answers)
    {
        using JsonRpcClient client = new(PatientTime.Instance, handler: answers);
        NodeRpc rpc = new(client, node, PatientTime.Instance, Token);
        NodeCalls calls = node.Kind == NodeKind.Engine
            ? new EngineCalls(rpc, TestChain.Right.Spec) : new OpNodeCalls(rpc, TestChain.Right.Spec, node.Url, new());
        (NodeSoftwareInfo program, NodeRpcResponse? fault) = await new NodeSoftwareDetector(PatientTime.Instance).FindAsync(
            node, TestChain.Right.Spec.Genesis, rpc, calls);
        return (program.Client, fault);
    }

    /// <summary>
    /// Only an explicit "no such block" means that the node lacks it. Pruned history, failures and methods that a proxy blocks
    /// are inconclusive.
    /// </summary>
    [Theory]
    [InlineData(NodeKind.Engine, null, "", NodeStatusCode.Lacking)]
    [InlineData(NodeKind.Engine, 4444, "pruned history unavailable", NodeStatusCode.Pruned)]
    [InlineData(NodeKind.Engine, -32603, "block #5 is not available, history has expired", NodeStatusCode.Pruned)]
    [InlineData(NodeKind.Engine, -32000, "header not found", NodeStatusCode.Failed)]
    [InlineData(NodeKind.OpNode, -32000, "could not get payload: not found", NodeStatusCode.Lacking)]
    [InlineData(NodeKind.OpNode, -32000, "historical state is not available", NodeStatusCode.Pruned)]
    [InlineData(NodeKind.OpNode, -32005, "rate limit exceeded", NodeStatusCode.Failed)]
    [InlineData(NodeKind.OpNode, -32601, "Method not found", NodeStatusCode.NoMethod)]
    internal async Task Block_lookup_is_Lacking_only_for_a_null_result_or_op_nodes_not_found_error(
        NodeKind kind, int? code, string words, NodeStatusCode expected)
    {
        string answer = code is null ? "\"result\":null" : $"\"error\":{{\"code\":{code},\"message\":\"{words}\"}}";
        using JsonRpcClient client = new(PatientTime.Instance, handler: new Answers(_ => Task.FromResult(answer)));
        NodeRpc rpc = new(client, Node, PatientTime.Instance, Token);
        NodeCalls calls = kind == NodeKind.Engine
            ? new EngineCalls(rpc, TestChain.Right.Spec) : new OpNodeCalls(rpc, TestChain.Right.Spec, Node.Url, new());
        Assert.Equal((null, expected), await calls.BlockAsync(5) is var (block, failure) ? (block, failure?.Status) : default);
    }

    [Theory]
    [InlineData(NodeKind.Engine, HttpStatusCode.TooManyRequests)]
    [InlineData(NodeKind.Engine, HttpStatusCode.InternalServerError)]
    [InlineData(NodeKind.Engine, HttpStatusCode.ServiceUnavailable)]
    [InlineData(NodeKind.OpNode, HttpStatusCode.TooManyRequests)]
    [InlineData(NodeKind.OpNode, HttpStatusCode.ServiceUnavailable)]
    public async Task Block_lookup_that_a_proxy_fails_is_transient(NodeKind kind, HttpStatusCode status)
    {
        using JsonRpcClient client = new(PatientTime.Instance, handler: new FailingProxy(status));
        NodeRpc rpc = new(client, Node, PatientTime.Instance, Token);
        NodeCalls calls = kind == NodeKind.Engine
            ? new EngineCalls(rpc, TestChain.Right.Spec) : new OpNodeCalls(rpc, TestChain.Right.Spec, Node.Url, new());
        (_, NodeRpcResponse? failure) = await calls.BlockAsync(5);
        Assert.Equal((NodeStatusCode.Failed, true), (failure?.Status, failure?.IsTransient));
    }

    [Theory]
    [InlineData("{\"err\":\"state at block #100 is pruned\"}", "Server error: state at block #100 is pruned")]
    [InlineData("\"state at block #100 is pruned\"", "Server error: state at block #100 is pruned")]
    [InlineData("\"0x08c379a0\"", "Server error")]
    [InlineData("null", "Server error")]
    public async Task Error_text_includes_the_cause_from_its_data(string data, string expected)
    {
        string answer = $"\"error\":{{\"code\":-32603,\"message\":\"Server error\",\"data\":{data}}}";
        using JsonRpcClient client = new(PatientTime.Instance, handler: new Answers(_ => Task.FromResult(answer)));
        NodeRpc rpc = new(client, Node, PatientTime.Instance, Token);
        Assert.Equal(expected, (await rpc.WorkAsync("engine_newPayloadV4", "[]", JsonValueKind.Object)).Error?.Text);
    }

    [Theory]
    [InlineData("\"result\":null", true)]
    [InlineData("\"error\":{\"code\":-32000,\"message\":\"finalized block not found\"}", true)]
    [InlineData("\"error\":{\"code\":-39001,\"message\":\"Unknown block error\"}", true)]
    [InlineData("\"error\":{\"code\":-32603,\"message\":\"database is locked\"}", false)]
    public async Task Safe_and_finalized_tags_count_as_known_if_unset_and_as_unknown_after_other_errors(
        string answer, bool isKnown)
    {
        int calls = 0;
        string latest = $"\"result\":{{\"number\":\"0x1\",\"hash\":\"{TestChain.Right.IdAt(1).Hash}\"}}";
        using JsonRpcClient client = new(
            PatientTime.Instance, handler: new Answers(_ => Task.FromResult(++calls == 1 ? latest : answer)));
        EngineCalls engine = new(new NodeRpc(client, Node, PatientTime.Instance, Token), TestChain.Right.Spec);
        Assert.Equal(isKnown, (await engine.GetHeadsAsync("")).Heads!.AreTagsKnown);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Socket_timeout_is_an_unanswered_write_only_on_an_established_connection(bool isEstablished)
    {
        SocketException timeout = new((int)SocketError.TimedOut);
        HttpRequestException failure = new("failed", isEstablished ? new IOException("failed", timeout) : timeout);
        using JsonRpcClient client = new(PatientTime.Instance, handler: new Answers(_ => Task.FromException<string>(failure)));
        NodeRpc rpc = new(client, Node, PatientTime.Instance, Token);

        (_, NodeRpcResponse? error) = await rpc.WorkAsync("engine_forkchoiceUpdatedV3", "[]", JsonValueKind.Object);

        Assert.Equal(isEstablished ? NodeStatusCode.Timeout : NodeStatusCode.Unreachable, error!.Status);
        Assert.Equal(isEstablished, error.IsUnanswered);
    }

    /// <summary>In execution-layer sync mode, op-node reports every block that it receives as its head.</summary>
    /// <param name="has">Latest block of its execution client; null if a proxy blocks the query.</param>
    /// <param name="lowest">The client has pruned the blocks below this height.</param>
    /// <param name="isNameLost">True if the client version request got no response.</param>
    [Theory]
    [InlineData(100UL)]
    [InlineData(98UL)]
    [InlineData(63UL)]
    [InlineData(0UL)]
    [InlineData(null)]
    [InlineData(63UL, 60UL)]
    [InlineData(63UL, 0UL, true)]
    public async Task Op_node_is_queried_for_how_far_its_client_has_executed(
        ulong? has, ulong lowest = 0, bool isNameLost = false)
    {
        await using ScriptedOpNode node = new(TestChain.Right.Spec) { IsBehindProxy = has is null, Lowest = lowest };
        node.Do(model =>
        {
            for (ulong n = 1; n <= (has ?? 50); n++) model.Take(TestChain.Right.IdAt(n), TestChain.Right.IdAt(n - 1).Hash);
            model.Work();
            model.IsLeavingSync = true;
            model.Take(TestChain.Right.IdAt(100), TestChain.Right.IdAt(99).Hash);
            return 0;
        });
        using JsonRpcClient client = new(PatientTime.Instance);
        OpNodeCalls calls = new(
            new NodeRpc(client, OpNode with { Url = node.Url }, PatientTime.Instance, Token), TestChain.Right.Spec, node.Url,
            new());
        (NodeHeads? heads, _) = await calls.GetHeadsAsync(isNameLost ? "" : await calls.NameAsync());
        Assert.Equal(
            (TestChain.Right.IdAt(100), TestChain.Right.IdAt(has ?? 100), has is not null),
            (heads!.Reported, heads.Unsafe, heads.ReportsExecuted));
    }

    /// <summary>L1 lists every hardfork since the first, with arbitrary activation times.</summary>
    /// <param name="own">Activation time of the upcoming hardfork in the node's own config.</param>
    [Theory]
    [InlineData("runtime-admin", true, false, 1, true)]
    [InlineData("runtime-admin", true, true, 1, false)]
    [InlineData("runtime-admin", false, false, 1_900_000_000, false)]   // it will halt there
    [InlineData("metrics-only", true, false, 1_900_000_000, true)]
    public async Task Base_node_is_ready_only_for_a_hardfork_that_it_supports(
        string mode, bool isSupported, bool isMalformed, int own, bool isReady)
    {
        const ulong coming = 1_900_000_000;
        var upgrades = Enumerable.Range(1, 20).Select(static n => (ulong)n).Append(coming).Append(ulong.MaxValue).Select(
            time => new { upgrade_id = "some", activation_timestamp = time, supported = isSupported, malformed = isMalformed });
        Answers answers = new(method => Task.FromResult(method switch
        {
            "optimism_rollupConfig" => $"\"result\":{{\"l2_chain_id\":901,\"base\":{{\"everest\":{own}}}}}",
            "base_upgradeReadiness" => $"\"result\":{JsonSerializer.Serialize(new { mode, upgrades })}",
            _ => "\"error\":{}",
        }));
        using JsonRpcClient client = new(PatientTime.Instance, handler: answers);
        NodeRpc rpc = new(client, OpNode, PatientTime.Instance, Token);
        (NodeSoftwareInfo program, _) = await new NodeSoftwareDetector(PatientTime.Instance).FindAsync(
            OpNode, TestChain.Right.Spec.Genesis, rpc, new OpNodeCalls(rpc, TestChain.Right.Spec, OpNode.Url, new()));
        Assert.Equal((coming, isReady), (program.Announced.Max(static f => f.Time), program.ForkTimes!.Contains(coming)));
    }

    [Theory]
    [InlineData("false", false)]
    [InlineData("""{"currentBlock":"0x10","highestBlock":"0x20"}""", true)]
    [InlineData("""{"currentBlock":"0x20","highestBlock":"0x20","txIndexRemainingBlocks":"0x5"}""", false)]
    [InlineData("""{"currentBlock":"0x20","highestBlock":"0x0","txIndexRemainingBlocks":"0x5"}""", false)]
    [InlineData("""{"currentBlock":"0x20","highestBlock":"0x20","stages":[{"name":"Headers","block":"0x0"}]}""", true)]
    public void Client_that_is_only_indexing_is_not_considered_syncing(string syncing, bool isSyncing)
    {
        using JsonDocument json = JsonDocument.Parse(syncing);
        Assert.Equal(isSyncing, EngineCalls.ProgressOf(json.RootElement) is not null);
    }

    [Fact]
    public async Task Op_node_without_a_head_gets_the_advice_to_add_the_Engine_API()
    {
        string hash = "0x" + new string('0', 64);
        string zero = $$"""
            {"hash":"{{hash}}","number":0,"parentHash":"{{hash}}","timestamp":0,
             "l1origin":{"hash":"{{hash}}","number":0},"sequenceNumber":0}
            """;
        string status = $$"""
            { "unsafe_l2":{{zero}}, "safe_l2":{{zero}}, "finalized_l2":{{zero}},
              "current_l1":{{zero}}, "head_l1":{{zero}}, "safe_l1":{{zero}}, "finalized_l1":{{zero}} }
            """;
        FakeTime time = new();
        using JsonRpcClient client = new(time, handler: new Answers(_ => Task.FromResult("\"result\":" + status)));
        OpNodeCalls calls = new(new NodeRpc(client, OpNode, time, Token), TestChain.Right.Spec, OpNode.Url, new());

        (_, NodeRpcResponse? error) = await calls.GetHeadsAsync(ClientName.OpNode);

        Assert.Contains("--engine URL", error?.Text, StringComparison.Ordinal);
    }

    /// <summary>A node with scripted responses.</summary>
    /// <param name="answer">Returns the result or error member of the response for a method.</param>
    /// <param name="status">HTTP status of every response.</param>
    /// <param name="body">Overrides the entire response body.</param>
    private sealed class Answers(
        Func<string, Task<string>> answer, HttpStatusCode status = HttpStatusCode.OK, string? body = null) : HttpMessageHandler
    {
        private readonly List<string> _methods = [];

        public string[] Methods
        {
            get
            {
                lock (_methods) return [.. _methods];
            }
        }

        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            using JsonDocument call = JsonDocument.Parse(await request.Content!.ReadAsByteArrayAsync(cancellationToken));
            string method = call.RootElement.GetProperty("method").GetString()!;
            lock (_methods) _methods.Add(method);
            string text = body ?? $"{{\"jsonrpc\":\"2.0\",\"id\":1,{await answer(method).WaitAsync(cancellationToken)}}}";
            return new HttpResponseMessage(status) { Content = new ByteArrayContent(Encoding.UTF8.GetBytes(text)) };
        }
    }

    private sealed class FailingProxy(HttpStatusCode status) : HttpMessageHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken) =>
            Task.FromResult(new HttpResponseMessage(status) { Content = new StringContent("upstream not found") });
    }
}
