using System.Net;
using System.Text.Json;
using System.Text.Json.Nodes;
using OpSync.Codec.OpStack;
using OpSync.Contracts;
using OpSync.Contracts.Heads;
using OpSync.Modules.Heads.Following;
using OpSync.Modules.Heads.ForkChoice;
using OpSync.Modules.Heads.Polling;
using OpSync.Silo.Http;
using OpSync.SimulationKit.Derivation;
using OpSync.SimulationKit.Following;
using OpSync.Sync.Chains;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Modules.Heads.Polling;

/// <summary>A kona-node is trusted like an op-node only while every status comes from a release with the parent check.</summary>
public sealed class KonaSourceTests : IDisposable
{
    /// <summary>The version of every release before 1.9.0.</summary>
    private const string Old = "0.3.2";
    private const string Current = "1.14.0";

    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(10);

    private readonly KonaPool _pool = new();
    private readonly FakeTime _time = new(DateTimeOffset.FromUnixTimeSeconds(1_799_429_960));
    private readonly JsonRpcClient _client;
    private readonly TrustedSourceClient _source;

    public KonaSourceTests()
    {
        byte[] config = JsonSerializer.SerializeToUtf8Bytes(_pool.Results["optimism_rollupConfig"]);
        Assert.True(RollupConfig.TryRead(config, out ChainSpec? chain, out string? error), error);
        ReloadableOptions<ChainSpec> spec = chain;
        _client = new JsonRpcClient(PatientTime.Instance, handler: _pool);
        _source = new TrustedSourceClient(_client, new SourceEndpoint(new Uri("http://source.example"), null, []), spec, _time);
    }

    public void Dispose()
    {
        _client.Dispose();
        _pool.Dispose();
    }

    [Fact]
    public async Task Recorded_kona_node_is_a_full_source_with_a_proof()
    {
        SourceUpdate update = await PollAsync();

        Assert.Equal((false, false, false), (update.SkipsParentCheck, update.LacksHardforkTimes, update.HasInterop));
        Assert.Equal((327UL, 241UL), (update.Safe?.Id.Number, update.Finalized?.Id.Number));
        Assert.Equal((32UL, 96UL), (update.ProofL1Block?.Number, update.ProofSafeHead?.Number));
        Assert.Equal(1_799_429_956UL, update.L1DerivedTime);
    }

    [Theory]
    [InlineData("1.10.0", false)]
    [InlineData("1.10.0-rc.1", false)]
    [InlineData("1.9.0", true)]      // its current_l1 is its L1 head
    [InlineData(Old, true)]
    [InlineData("0.0.0-dev", true)]
    [InlineData("v1.22.0", true)]    // from an op-node behind the same URL
    [InlineData("2026.11", true)]
    [InlineData("nightly", true)]
    [InlineData("", true)]
    [InlineData(null, true)]         // the call fails
    public async Task Only_a_release_from_1_10_on_counts_as_checking_the_parent(string? version, bool skipsCheck)
    {
        _pool.Versions = [version];

        Assert.Equal(skipsCheck, (await PollAsync()).SkipsParentCheck);
    }

    [Fact]
    public async Task Current_version_without_a_rollup_config_does_not_identify_the_program()
    {
        _pool.Results.Remove("optimism_rollupConfig");

        Assert.True((await PollAsync()).SkipsParentCheck);
    }

    [Theory]
    [InlineData(Old)]
    [InlineData(null)]
    public async Task Downgrade_or_failed_version_call_counts_from_the_next_status_and_for_minutes_afterwards(string? version)
    {
        Assert.False((await PollAsync()).SkipsParentCheck);

        _pool.Versions = [version];
        Assert.True((await PollAsync()).SkipsParentCheck);

        _pool.Versions = [Current];
        Assert.All(await PollForAsync(TimeSpan.FromMinutes(4)), static u => Assert.True(u.SkipsParentCheck));
        Assert.False((await PollForAsync(TimeSpan.FromMinutes(2)))[^1].SkipsParentCheck);
    }

    [Fact]
    public async Task Old_node_that_responds_only_to_requests_for_the_status_is_detected()
    {
        _pool.Versions = [Current, Old];
        _pool.Route = static request => request.Contains("optimism_syncStatus", StringComparison.Ordinal) ? 1 : 0;

        Assert.All(await PollForAsync(TimeSpan.FromMinutes(6)), static u => Assert.True(u.SkipsParentCheck));
    }

    [Fact]
    public async Task Proxy_that_rejects_batches_leaves_the_heads_without_the_trust()
    {
        _pool.RejectsBatches = true;

        SourceUpdate update = await PollAsync();

        Assert.Equal((true, 327UL), (update.SkipsParentCheck, update.Safe?.Id.Number));
    }

    [Fact]
    public async Task Current_release_as_the_only_source_finalizes_without_gossip()
    {
        Rollup rollup = new(new RollupPlan(Hardfork: 0), new Random(1));

        ChainHeads heads = await FollowAsync(rollup);

        Assert.InRange(heads.Finalized?.Id.Number ?? 0, 90UL, (ulong)rollup.Finalized.Number);
        Assert.True(rollup.Finalized.Contains(rollup.Blocks[heads.Finalized!.Value.Id.Hash]));
    }

    [Fact]
    public async Task Older_release_as_the_only_source_finalizes_nothing_without_gossip()
    {
        _pool.Versions = [Old];

        ChainHeads heads = await FollowAsync(new Rollup(new RollupPlan(Hardfork: 0), new Random(1)));

        Assert.Equal(0UL, heads.Finalized?.Id.Number ?? 0);
        Assert.Equal(FinalityWait.ParentCheck, heads.ForkChoice?.FinalityWait);
    }

    /// <summary>Runs fork choice for 150 slots, on the responses of a healthy node that derives the rollup.</summary>
    private async Task<ChainHeads> FollowAsync(Rollup rollup)
    {
        JsonNode config = JsonNode.Parse(RollupConfig.Write(rollup.Chain))!;
        config["granite_channel_timeout"] = 50;
        _pool.Results["optimism_rollupConfig"] = config;
        _pool.Results.Remove("optimism_safeHeadAtL1Block");
        DerivingNode node = new(rollup) { HasP2P = true, HasSafeHeadDatabase = true };

        FakeTime time = new(rollup.Chain.TimeOf(0));
        SteadyTime steady = new(time);
        ReloadableOptions<ChainSpec> spec = rollup.Chain;
        TrustedSourceClient source = new(_client, _source.Endpoint, spec, time);
        FollowOptions options = new() { Sources = [source.Endpoint] };
        Follower follower = new(rollup.Tree, hash => rollup.Blocks[hash].Ref);
        rollup.OnBuilt = block => follower.SetContent(block.Ref.Id.Hash, block.Transactions.Content);
        follower.Start(options, steady.Now, source.Endpoint.Key);
        HeadSourceState state = new(options, follower.Reconciler.Sources, steady);

        while (rollup.Slot < 150)
        {
            node.Step(rollup.Step());
            _pool.Serve(node, new SourceResponses(rollup));
            time.Advance(rollup.Chain.TimeOf((ulong)rollup.Slot) - time.GetUtcNow());
            state.Apply((await source.PollAsync(TestContext.Current.CancellationToken)).Update);
            follower.Tick(steady.Now);
        }

        return follower.Heads;
    }

    private async Task<SourceUpdate> PollAsync()
    {
        _time.Advance(PollInterval);
        (SourceUpdate update, CallProblem? problem) = await _source.PollAsync(TestContext.Current.CancellationToken);
        Assert.Null(problem);
        return update;
    }

    private async Task<List<SourceUpdate>> PollForAsync(TimeSpan duration)
    {
        List<SourceUpdate> updates = [];
        while (updates.Count < duration / PollInterval) updates.Add(await PollAsync());
        return updates;
    }

    /// <summary>Replays kona-node v1.14.0 as nodes behind a load balancer, which differ only in their versions.</summary>
    private sealed class KonaPool : HttpMessageHandler
    {
        public Dictionary<string, JsonNode> Results { get; } = File
            .ReadLines(RepositoryRoot.Combine("tests", "Vectors", "devnet", "kona-node-1.14.jsonl"))
            .Select(static line => JsonNode.Parse(line)!)
            .ToDictionary(static call => (string)call["method"]!, static call => call["result"]!);

        /// <summary>The version of each node; null if that call fails.</summary>
        public string?[] Versions { get; set; } = [Current];

        /// <summary>Selects the node for the body of a request.</summary>
        public Func<string, int> Route { get; set; } = static _ => 0;

        public bool RejectsBatches { get; set; }

        /// <summary>Replaces the recorded heads with those of a simulated node.</summary>
        public void Serve(DerivingNode node, SourceResponses responses)
        {
            JsonObject status = Copy(responses.SyncStatus(node, node.FinalizedL1));
            status.Remove("pending_safe_l2");   // as in the recording
            Results["optimism_syncStatus"] = status;
            if (node.FindSafeHead(node.FinalizedL1) is { } record)
                Results["optimism_safeHeadAtL1Block"] = Copy(responses.SafeHead(record.L1, record.Block));

            static JsonObject Copy(JsonDocument document)
            {
                using (document) return JsonNode.Parse(document.RootElement.GetRawText())!.AsObject();
            }
        }

        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            string body = await request.Content!.ReadAsStringAsync(cancellationToken);
            string? version = Versions[Route(body)];
            JsonNode calls = JsonNode.Parse(body)!;
            if (calls is JsonArray && RejectsBatches) return new HttpResponseMessage(HttpStatusCode.BadRequest);

            // JSON-RPC allows any order in the response to a batch.
            JsonNode response = calls is JsonArray batch
                ? new JsonArray([.. batch.Reverse().Select(call => Respond(call!, version))])
                : Respond(calls, version);
            return new HttpResponseMessage(HttpStatusCode.OK) { Content = new StringContent(response.ToJsonString()) };
        }

        private JsonObject Respond(JsonNode call, string? version)
        {
            string method = (string)call["method"]!;
            JsonNode? result = method == "optimism_version" ? JsonValue.Create(version) : Results.GetValueOrDefault(method);
            JsonObject response = new() { ["jsonrpc"] = "2.0", ["id"] = call["id"]!.DeepClone() };
            if (result is null) response["error"] = new JsonObject { ["code"] = -32601, ["message"] = "Method not found" };
            else response["result"] = result.DeepClone();
            return response;
        }
    }
}
