using System.Text.Json;
using System.Text.Json.Nodes;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts;
using OpSync.Contracts.Heads;
using OpSync.Modules.Heads.ForkChoice;
using OpSync.Modules.Heads.Polling;
using OpSync.Modules.Heads.SourceReports;
using OpSync.Silo.Http;
using OpSync.Sync.Chains;
using OpSync.TestKit;
using Xunit;
using static OpSync.Grains.Tests.Modules.Heads.ScriptedSourceHandler;

namespace OpSync.Grains.Tests.Modules.Heads.Polling;

/// <summary>Interpretation of the responses of configured trusted sources and L1 endpoints.</summary>
public sealed class TrustedSourceClientTests : IDisposable
{
    private readonly ReloadableOptions<ChainSpec> _spec = Networks.OpMainnet;
    private readonly ScriptedSourceHandler _endpoint = new();
    private readonly JsonRpcClient _client;
    private readonly FakeTime _time = new();

    public TrustedSourceClientTests() => _client = new JsonRpcClient(PatientTime.Instance, handler: _endpoint);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose()
    {
        _client.Dispose();
        _endpoint.Dispose();
    }

    [Theory]
    [InlineData("""{"jsonrpc":"2.0","id":1,"error":{"code":-39001,"message":"Unknown block"}}""")]
    [InlineData("""{"jsonrpc":"2.0","id":1,"error":{"code":-32000,"message":"safe block not found"}}""")]
    [InlineData("block not found")]
    [InlineData("404")]
    [InlineData("""{"jsonrpc":"2.0","id":1,"result":{}}""")]
    [InlineData("""{"jsonrpc":"2.0","id":1,"result":{"current_l1":{}}}""")]
    [InlineData("""{"jsonrpc":"2.0","id":1,"result":[1]}""")]
    public async Task Response_without_heads_is_a_problem_that_does_not_quote_the_sources_error(string answer)
    {
        _endpoint.Answer = answer;
        foreach (SourceKind kind in Enum.GetValues<SourceKind>())
        {
            (SourceUpdate sourceUpdate, CallProblem? problem) = await Poll(kind).PollAsync(Token);
            Assert.Null(sourceUpdate.Safe);
            Assert.Equal(problem!.Text, sourceUpdate.Problem);
            foreach (string phrase in (string[])["not found", "unknown block"])
                // op-node would treat it as a missing block
                Assert.DoesNotContain(phrase, sourceUpdate.Problem, StringComparison.OrdinalIgnoreCase);
        }
    }

    [Theory]
    [InlineData(SourceKind.OpNode, "set sourceKind to execution")]
    [InlineData(SourceKind.Execution, "set sourceKind to opNode")]
    public async Task Source_of_the_wrong_kind_is_reported_with_the_setting_to_change(SourceKind kind, string advice)
    {
        _endpoint.Answer = """{"jsonrpc":"2.0","id":1,"error":{"code":-32601,"message":"the method does not exist"}}""";
        Assert.Contains(advice, (await Poll(kind).PollAsync(Token)).Update.Problem, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Unknown_finalized_head_is_reported_as_null_but_the_status_JSON_keeps_the_last_known()
    {
        TrustedSourceClient poll = Poll(SourceKind.OpNode);
        _endpoint.Result = Status(0, 0, 0, isKnown: false);
        Assert.Contains(
            "does not know its heads yet", (await poll.PollAsync(Token)).Update.Problem, StringComparison.Ordinal);

        _endpoint.Result = Status(5, 4, 2);
        SourceUpdate known = (await poll.PollAsync(Token)).Update;
        Assert.Equal(
            (5UL, 4UL, 2UL), (known.Unsafe!.Value.Id.Number, known.Safe!.Value.Id.Number, known.Finalized!.Value.Id.Number));
        Assert.True(JsonNode.DeepEquals(_endpoint.Result, JsonNode.Parse(known.StatusJson)));

        JsonObject partly = Status(7, 6, 2);
        partly["finalized_l2"] = Status(0, 0, 0, isKnown: false)["finalized_l2"]!.DeepClone();
        _endpoint.Result = partly;
        SourceUpdate later = (await poll.PollAsync(Token)).Update;
        Assert.Equal((6UL, null), (later.Safe!.Value.Id.Number, later.Finalized));   // it may be on another branch now
        Assert.Equal(2UL, (ulong)JsonNode.Parse(later.StatusJson)!["finalized_l2"]!["number"]!);
    }

    /// <summary>Each implementation has its own methods, and an op-supernode serves each chain under its own path.</summary>
    [Theory]
    [InlineData("/ optimism_syncStatus", SourceKind.OpNode, "/")]
    [InlineData("/ eth_getBlockByNumber", SourceKind.Execution, "/")]
    [InlineData("/ supernode_syncStatus,/10 optimism_syncStatus", SourceKind.Supernode, "/10")]
    public async Task Source_kind_is_detected_automatically(string known, SourceKind kind, string path)
    {
        _endpoint.Known = known.Split(',');
        _endpoint.Result = Status(5, 4, 2);
        foreach ((string key, JsonNode? value) in new JsonObject
        {
            ["number"] = "0x3",
            ["hash"] = Hash(3).ToString(),
            ["parentHash"] = Hash(2).ToString(),
            ["timestamp"] = "0x64",
        })
            _endpoint.Result![key] = value!.DeepClone();
        SourceUpdate sourceUpdate = (await Poll(null).PollAsync(Token)).Update;
        Assert.Equal((null, kind, path), (sourceUpdate.Problem, sourceUpdate.Kind, _endpoint.Path));
    }

    [Theory]
    [InlineData("/ optimism_syncStatus", "/")]
    [InlineData("/ eth_getBlockByNumber", "/")]
    [InlineData("/ supernode_syncStatus,/10 optimism_syncStatus", "/10")]
    public async Task Source_configured_as_a_supernode_may_be_any_kind_of_node(string known, string path)
    {
        _endpoint.Known = known.Split(',');
        _endpoint.Result = Status(5, 4, 2);
        foreach (string key in (string[])["number", "timestamp"]) _endpoint.Result[key] = "0x3";
        foreach (string key in (string[])["hash", "parentHash"]) _endpoint.Result[key] = Hash(3).ToString();
        SourceUpdate sourceUpdate = (await Poll(SourceKind.Supernode).PollAsync(Token)).Update;
        Assert.Equal((null, SourceKind.Supernode, path), (sourceUpdate.Problem, sourceUpdate.Kind, _endpoint.Path));
    }

    [Theory]
    [InlineData("op-mainnet", -1, false)]
    [InlineData("op-mainnet", 0, true)]
    [InlineData("unichain-mainnet", 0, true)]
    [InlineData("ink-mainnet", 0, false)]
    public void Interop_is_active_from_Lagoon_on_for_OP_Mainnet_and_Unichain_but_not_Ink(
        string network, int seconds, bool expected)
    {
        Assert.True(SuperchainRegistry.TryGet(network, out ChainSpec? chain, out _));
        DateTimeOffset now = DateTimeOffset.FromUnixTimeSeconds((long)Networks.OpMainnet.Forks[Fork.Lagoon]!.Value + seconds);
        Assert.Equal(expected, Networks.HasInterop(chain, now));
    }

    [Theory]
    [InlineData("missing", false, true)]
    [InlineData("null", false, false)]
    [InlineData("null", true, true)]   // the file is outdated
    [InlineData("later", false, false)]
    public async Task Rollup_file_can_withdraw_or_postpone_the_interop_of_a_built_in_network(
        string lagoon, bool hasSourceActivated, bool expected)
    {
        long builtIn = (long)Networks.OpMainnet.Forks[Fork.Lagoon]!.Value;
        JsonObject file = JsonNode.Parse(RollupConfig.Write(Networks.OpMainnet))!.AsObject();
        file["lagoon_time"] = lagoon == "later" ? builtIn + 3_600 : (long?)null;
        if (lagoon == "missing") file.Remove("lagoon_time");
        Assert.True(RollupConfig.TryRead(JsonSerializer.SerializeToUtf8Bytes(file), out ChainSpec? chain, out _));
        _spec.Publish(chain);
        _endpoint.Result = Status(5, 4, 2);
        _endpoint.Config = hasSourceActivated ? JsonNode.Parse(RollupConfig.Write(Networks.OpMainnet)) : file;
        _time.Advance(DateTimeOffset.FromUnixTimeSeconds(builtIn) - _time.GetUtcNow());

        SourceUpdate update = (await Poll(SourceKind.OpNode).PollAsync(Token)).Update;

        SourceBallots sources = new([new SourceBallot("a", "a", []) { HasInterop = update.HasInterop }]);
        ForkChoiceContext context = new(new(), sources, new(), chain, new(), (Instant)_time.GetUtcNow());
        Assert.Equal(expected, context.HasInterop);
    }

    [Theory]
    [InlineData(-1, false)]
    [InlineData(0, true)]
    public void Source_without_a_rollup_config_has_interop_from_the_built_in_time_despite_a_withdrawal(int seconds, bool expected)
    {
        JsonNode file = JsonNode.Parse(RollupConfig.Write(Networks.OpMainnet))!;
        file["lagoon_time"] = null;
        Assert.True(RollupConfig.TryRead(JsonSerializer.SerializeToUtf8Bytes(file), out ChainSpec? chain, out _));
        _spec.Publish(chain);
        FakeTime time = new(Networks.InteropTime(Networks.OpMainnet)!.Value.AddSeconds(seconds));

        SourceUpdate update = new SourceConfigCheck(_client, _spec, time).Annotate(new SourceUpdate(null, null, null, null));

        Assert.Equal(expected, update.HasInterop);
    }

    /// <summary>An op-node reports such heads right after its client has completed execution-layer sync.</summary>
    [Fact]
    public async Task Head_reported_as_finalized_before_its_L1_origin_is_ignored_as_finalized_and_as_safe()
    {
        TrustedSourceClient poll = Poll(SourceKind.OpNode);
        async Task<(ulong?, ulong?, ulong?)> AskAsync(ulong safe, ulong finalized, ulong l1, bool isKnown = true)
        {
            JsonObject status = Status(safe, safe, finalized);
            foreach (string key in (string[])["safe_l2", "finalized_l2"]) status[key]!["l1origin"]!["number"] = 12;
            status["finalized_l1"]!["number"] = l1;
            if (!isKnown) status["finalized_l1"] = Status(0, 0, 0, isKnown: false)["finalized_l1"]!.DeepClone();
            _endpoint.Result = status;
            SourceUpdate sourceUpdate = (await poll.PollAsync(Token)).Update;
            return (sourceUpdate.Safe?.Id.Number, sourceUpdate.LocalSafe?.Id.Number, sourceUpdate.Finalized?.Id.Number);
        }

        Assert.Equal((null, null, null), await AskAsync(safe: 90, finalized: 90, l1: 11));
        Assert.Equal((null, null, null), await AskAsync(safe: 90, finalized: 90, l1: 0, isKnown: false));
        // The blocks above it were derived from L1.
        Assert.Equal((91UL, 91UL, null), await AskAsync(safe: 91, finalized: 90, l1: 11));
        Assert.Equal((91UL, 91UL, 90UL), await AskAsync(safe: 91, finalized: 90, l1: 12));
    }

    [Fact]
    public async Task Finalized_tag_counts_once_L1_finality_reaches_its_time_or_without_L1_after_10_minutes()
    {
        Uri l1 = new("http://l1.example");
        _endpoint.Result = Block(_time.GetUtcNow(), 4);
        _endpoint.Finalized = Block(_time.GetUtcNow(), 3);
        _time.Advance(TimeSpan.FromMinutes(9));
        Assert.Equal((4, null), await AskAsync(Poll(SourceKind.Execution)));

        TrustedSourceClient beside = Poll(SourceKind.Execution, l1);
        _endpoint.OfL1 = Block(_time.GetUtcNow() - TimeSpan.FromMinutes(10));
        Assert.Equal((4, null), await AskAsync(beside));
        _time.Advance(TimeSpan.FromMinutes(2));
        Assert.Equal((4, 3), await AskAsync(Poll(SourceKind.Execution)));
        Assert.Equal((4, null), await AskAsync(beside));   // L1 finality may stall for a long time
        _endpoint.OfL1 = Block(_time.GetUtcNow() - TimeSpan.FromMinutes(11));
        Assert.Equal((4, 3), await AskAsync(beside));

        static JsonObject Block(DateTimeOffset at, ulong number = 9) => new()
        {
            ["number"] = $"0x{number:x}",
            ["hash"] = Hash(number).ToString(),
            ["parentHash"] = Hash(number - 1).ToString(),
            ["timestamp"] = $"0x{at.ToUnixTimeSeconds():x}",
        };

        static async Task<(int?, int?)> AskAsync(TrustedSourceClient poll)
        {
            SourceUpdate sourceUpdate = (await poll.PollAsync(Token)).Update;
            Assert.NotEqual(0UL, sourceUpdate.L1FinalizedTime);
            Assert.Equal(sourceUpdate.Finalized is null, sourceUpdate.EarlyFinalized?.Timestamp > sourceUpdate.L1FinalizedTime);
            return ((int?)sourceUpdate.Safe?.Id.Number, (int?)sourceUpdate.Finalized?.Id.Number);
        }
    }

    [Fact]
    public async Task Execution_client_source_reports_its_block_tags()
    {
        _endpoint.Result = new JsonObject
        {
            ["number"] = "0x3",
            ["hash"] = Hash(3).ToString(),
            ["parentHash"] = Hash(2).ToString(),
            ["timestamp"] = "0x64",
        };
        SourceUpdate sourceUpdate = (await Poll(SourceKind.Execution).PollAsync(Token)).Update;
        Assert.Equal(
            (new BlockId(3, Hash(3)), Hash(2), 100UL), (
                sourceUpdate.Unsafe!.Value.Id, sourceUpdate.Safe!.Value.ParentHash, sourceUpdate.Safe.Value.Timestamp));
        Assert.Null(sourceUpdate.StatusJson);
    }

    [Theory]
    [InlineData(SourceKind.Execution)]
    [InlineData(SourceKind.OpNode)]
    public async Task Timestamp_of_zero_is_replaced_with_the_scheduled_time(SourceKind kind)
    {
        JsonObject status = Status(5, 5, 5);
        status["unsafe_l2"]!["timestamp"] = 0;
        JsonObject block = new() { ["number"] = "0x5", ["hash"] = Hash(5).ToString(), ["timestamp"] = "0x0" };
        _endpoint.Result = kind == SourceKind.OpNode ? status : block;

        SourceUpdate update = (await Poll(kind).PollAsync(Token)).Update;

        Assert.Equal(Networks.OpMainnet.TimestampOf(5), update.Unsafe!.Value.Timestamp);
    }

    [Fact]
    public async Task Password_and_headers_are_sent_and_a_header_overrides_the_URL_credentials()
    {
        Uri url = new("http://ops:p%40ss:w@source.example/key");
        _endpoint.Result = Status(5, 4, 2);
        await PollOf(new SourceEndpoint(url, SourceKind.OpNode, [("X-Api-Key", "k1"), ("User-Agent", "mine (1)")]))
            .PollAsync(Token);
        Assert.Equal("Basic " + Convert.ToBase64String("ops:p@ss:w"u8), _endpoint.Headers["Authorization"]);
        Assert.Equal(("k1", "mine (1)"), (_endpoint.Headers["X-Api-Key"], _endpoint.Headers["User-Agent"]));
        await PollOf(new SourceEndpoint(url, SourceKind.OpNode, [("authorization", "Bearer t")])).PollAsync(Token);
        Assert.Equal("Bearer t", _endpoint.Headers["Authorization"]);
    }

    [Fact]
    public async Task Supernode_whose_status_method_fails_at_first_is_probed_again()
    {
        TrustedSourceClient poll = Poll(null);
        (_endpoint.Known, _endpoint.Result) = (["/ optimism_syncStatus"], Status(5, 4, 2));
        Assert.Equal(SourceKind.OpNode, (await poll.PollAsync(Token)).Update.Kind);
        _endpoint.Known = ["/ optimism_syncStatus", "/ supernode_syncStatus"];
        _time.Advance(TimeSpan.FromSeconds(30));
        Assert.Equal(SourceKind.Supernode, (await poll.PollAsync(Token)).Update.Kind);
    }

    /// <summary>Another OpSync serves blocks, and fails optimism_syncStatus while its own source is down.</summary>
    [Fact]
    public async Task Source_kind_is_not_settled_by_a_temporary_error_of_the_status_method()
    {
        TrustedSourceClient poll = Poll(null);
        _endpoint.Known = ["/ optimism_syncStatus", "/ eth_getBlockByNumber"];
        _endpoint.Result = Status(5, 4, 2);
        foreach (string key in (string[])["number", "timestamp"]) _endpoint.Result[key] = "0x3";
        foreach (string key in (string[])["hash", "parentHash"]) _endpoint.Result[key] = Hash(3).ToString();
        Assert.Equal(SourceKind.Execution, await PollKindAsync(failing: "optimism_syncStatus"));
        Assert.Equal(SourceKind.OpNode, await PollKindAsync(failing: null));
        Assert.Equal(SourceKind.OpNode, await PollKindAsync(failing: "optimism_syncStatus"));

        async Task<SourceKind?> PollKindAsync(string? failing)
        {
            _endpoint.FailingMethod = failing;
            _time.Advance(TimeSpan.FromSeconds(30));
            return (await poll.PollAsync(Token)).Update.Kind;
        }
    }

    [Theory]
    [InlineData("lagoon_time", 0, false, false)]
    [InlineData("lagoon_time", null, true, true)]
    [InlineData("lagoon_time", -60, true, true)]
    [InlineData("marsh_time", 60, true, false)]
    public async Task Hardfork_mismatch_is_reported_and_limits_trust_in_the_source_if_the_hardfork_is_known(
        string key, int? offset, bool isReported, bool isLimited)
    {
        long lagoon = (long)Networks.OpMainnet.Forks[Fork.Lagoon]!.Value;
        (_endpoint.Result, _endpoint.Config) = (Status(5, 4, 2), JsonNode.Parse(RollupConfig.Write(Networks.OpMainnet)));
        _endpoint.Config![key] = lagoon + offset;
        SourceUpdate update = (await Poll(SourceKind.OpNode).PollAsync(Token)).Update;
        Assert.Equal((isReported, false), (update.HardforkMismatch is not null, update.LacksHardforkTimes));
        Assert.Equal(isLimited ? (ulong)(lagoon + (offset ?? 0)) : null, update.TrustedBefore);
    }

    [Fact]
    public async Task Hardfork_mismatch_is_cleared_when_our_hardfork_time_is_reloaded()
    {
        TrustedSourceClient poll = Poll(SourceKind.OpNode);
        (_endpoint.Result, _endpoint.Config) = (Status(5, 4, 2), JsonNode.Parse(RollupConfig.Write(Networks.OpMainnet)));
        _endpoint.Config!["lagoon_time"] = Networks.OpMainnet.Forks[Fork.Lagoon] + 60;
        Assert.NotNull((await poll.PollAsync(Token)).Update.HardforkMismatch);

        Assert.True(RollupConfig.TryRead(JsonSerializer.SerializeToUtf8Bytes(_endpoint.Config), out ChainSpec? moved, out _));
        _spec.Publish(moved);

        Assert.Null((await poll.PollAsync(Token)).Update.HardforkMismatch);
    }

    [Fact]
    public async Task Hardfork_mismatch_of_a_source_is_cleared_only_after_10_matching_probes()
    {
        TrustedSourceClient poll = Poll(SourceKind.OpNode);
        (_endpoint.Result, _endpoint.Config) = (Status(5, 4, 2), JsonNode.Parse(RollupConfig.Write(Networks.OpMainnet)));
        _endpoint.Config!["lagoon_time"] = null;
        for (int probe = 0; probe <= 10; probe++)
        {
            SourceUpdate update = (await poll.PollAsync(Token)).Update;
            Assert.Equal((probe < 10, probe == 0), (update.HardforkMismatch is not null, update.TrustedBefore is not null));
            if (probe is > 0 and < 10) Assert.Matches("agrees .* ends within 5 minutes", update.HardforkMismatch);
            _endpoint.Config = JsonNode.Parse(RollupConfig.Write(Networks.OpMainnet));
            _time.Advance(TimeSpan.FromSeconds(30));
        }
    }

    [Fact]
    public async Task Finalized_head_of_a_recovered_source_is_withheld_while_its_rollup_config_fails_for_minutes()
    {
        TrustedSourceClient poll = Poll(SourceKind.OpNode);
        _endpoint.Answer = "404";
        for (int i = 0; i < 3; i++) await poll.PollAsync(Token);

        (_endpoint.Answer, _endpoint.FailingMethod) = (null, "optimism_rollupConfig");
        _endpoint.Result = Status(5, 4, 2);
        for (int minute = 0; minute <= 10; minute++, _time.Advance(TimeSpan.FromMinutes(1)))
            Assert.Equal(minute == 10, (await poll.PollAsync(Token)).Update.Finalized is not null);
    }

    [Fact]
    public async Task Finalized_head_is_withheld_until_the_dependency_set_is_known()
    {
        TrustedSourceClient poll = Poll(SourceKind.OpNode);
        (_endpoint.Result, _endpoint.LimitedMethod) = (Status(5, 4, 2), "optimism_dependencySet");
        _endpoint.ByMethod["optimism_dependencySet"] = JsonNode.Parse("""{"dependencies":{"10":{},"130":{}}}""");
        Assert.Null((await poll.PollAsync(Token)).Update.Finalized);

        _endpoint.LimitedMethod = null;
        SourceUpdate update = (await poll.PollAsync(Token)).Update;
        Assert.Equal((true, 2UL), (update.HasInterop, update.Finalized?.Id.Number));
    }

    [Fact]
    public async Task Finalized_head_of_a_source_without_a_rollup_config_is_withheld_until_its_version_is_known()
    {
        TrustedSourceClient poll = Poll(SourceKind.OpNode);
        _endpoint.Known = ["/ optimism_syncStatus", "/ optimism_version"];
        (_endpoint.Result, _endpoint.LimitedMethod) = (Status(5, 4, 2), "optimism_version");
        _endpoint.ByMethod["optimism_version"] = "0.3.2";
        SourceUpdate update = (await poll.PollAsync(Token)).Update;
        Assert.Equal((4UL, null), (update.Safe?.Id.Number, update.Finalized?.Id.Number));

        _endpoint.LimitedMethod = null;
        update = (await poll.PollAsync(Token)).Update;
        Assert.Equal((true, 2UL), (update.SkipsParentCheck, update.Finalized?.Id.Number));
    }

    [Fact]
    public async Task Kona_node_whose_rollup_config_keeps_failing_is_identified_before_its_finalized_head_counts()
    {
        TrustedSourceClient poll = Poll(SourceKind.OpNode);
        (_endpoint.Result, _endpoint.LimitedMethod) = (Status(5, 4, 2), "optimism_rollupConfig");
        _endpoint.ByMethod["optimism_version"] = "0.3.2";
        await poll.PollAsync(Token);

        _time.Advance(TimeSpan.FromMinutes(10));
        SourceUpdate update = (await poll.PollAsync(Token)).Update;
        Assert.Equal((true, 2UL), (update.SkipsParentCheck, update.Finalized?.Id.Number));
    }

    [Fact]
    public async Task Unknown_hardfork_of_Base_is_reported()
    {
        (_endpoint.Result, _endpoint.Config) = (Status(5, 4, 2), JsonNode.Parse(RollupConfig.Write(Networks.OpMainnet)));
        _endpoint.Config!["base"] = new JsonObject { ["everest"] = _time.GetUtcNow().AddDays(9).ToUnixTimeSeconds() };
        SourceUpdate update = (await Poll(SourceKind.OpNode).PollAsync(Token)).Update;
        Assert.Contains("hardfork everest", update.HardforkMismatch, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("v1.21.0", false, false, false)]   // op-node
    [InlineData("0.3.2", false, false, true)]      // kona-node, by its version
    [InlineData(null, true, false, true)]          // by its rollup config
    [InlineData("1.7.0", true, false, true)]
    [InlineData("0.0.0", true, true, true)]        // base-consensus
    [InlineData("1.5.6", true, true, false)]
    public async Task Source_without_the_parent_check_is_detected(string? version, bool hasKonaKey, bool isBase, bool expected)
    {
        JsonNode config = JsonNode.Parse(RollupConfig.Write(Networks.OpMainnet))!;
        if (hasKonaKey) config["granite_channel_timeout"] = 50;
        if (isBase) config["base"] = new JsonObject { ["azul"] = Networks.OpMainnet.Forks[Fork.Lagoon] };
        Assert.True(RollupConfig.TryRead(JsonSerializer.SerializeToUtf8Bytes(config), out ChainSpec? chain, out _));
        _spec.Publish(chain);
        (_endpoint.Result, _endpoint.Config) = (Status(5, 4, 2), config);
        _endpoint.ByMethod["optimism_version"] = version;
        Assert.Equal(expected, (await Poll(SourceKind.OpNode).PollAsync(Token)).Update.SkipsParentCheck);
    }

    [Theory]
    [InlineData("""{"dependencies":{"10":{}}}""", false)]
    [InlineData("""{"dependencies":{"10":{},"130":{}}}""", true)]
    public async Task Dependency_set_with_several_chains_means_interop(string json, bool expected)
    {
        _endpoint.Result = Status(5, 4, 2);
        _endpoint.ByMethod["optimism_dependencySet"] = JsonNode.Parse(json);
        SourceUpdate update = (await Poll(SourceKind.OpNode).PollAsync(Token)).Update;
        Assert.Equal((expected, 9UL, 9UL), (update.HasInterop, update.L1Time, update.L1FinalizedTime));
        Assert.Equal((9UL, 9UL), (update.L1DerivedTime, update.L1Finalized));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Execution_client_reports_no_heads_for_up_to_10_minutes_while_its_chain_id_is_rate_limited(bool isLifted)
    {
        TrustedSourceClient poll = Poll(SourceKind.Execution);
        _endpoint.Result = new JsonObject { ["hash"] = Hash(5).ToString(), ["number"] = "0x5", ["timestamp"] = "0x5" };
        _endpoint.LimitedMethod = "eth_chainId";
        for (int i = 0; i < (isLifted ? 1 : 10); i++, _time.Advance(TimeSpan.FromMinutes(1)))
            Assert.Null((await poll.PollAsync(Token)).Update.Unsafe);

        if (isLifted) _endpoint.LimitedMethod = null;
        Assert.NotNull((await poll.PollAsync(Token)).Update.Unsafe);
    }

    [Theory]
    [InlineData(21, 15, null, true)]
    [InlineData(21, 15, 15, true)]
    [InlineData(21, 15, 16, false)]     // L1 has another block at that height
    [InlineData(21, 21, null, false)]   // above the requested height
    [InlineData(20, 15, null, false)]   // the source has not read past finalized L1
    public async Task Proof_is_reported_if_its_L1_block_is_finalized_and_canonical(
        int currentL1, int recordL1, int? hashOnL1, bool isReported)
    {
        ServeProof((ulong)currentL1, (ulong)recordL1);
        _endpoint.OfL1 = new JsonObject { ["number"] = $"0x{recordL1:x}", ["hash"] = Hash((ulong)(hashOnL1 ?? 0)).ToString() };
        Uri? l1 = hashOnL1 is null ? null : new Uri("http://l1.example");
        TrustedSourceClient poll = Poll(SourceKind.OpNode, l1);

        SourceUpdate update = await TestTime.UntilAsync(
            async () => (await poll.PollAsync(Token)).Update,
            u => l1 is null || u.ProofL1Block is not null || poll.NonCanonicalL1Block is not null);

        Assert.Equal(isReported ? new BlockId(15, Hash(15)) : null, update.ProofL1Block);
        Assert.Equal(isReported ? new BlockId(2, Hash(2)) : null, update.ProofSafeHead);
    }

    [Fact]
    public async Task Heads_are_reported_without_a_proof_while_the_L1_endpoint_hangs()
    {
        ServeProof(currentL1: 30, recordL1: 15);
        _endpoint.IsL1Hanging = true;
        using JsonRpcClient withoutTimeouts = new(_time, handler: _endpoint);
        SourceEndpoint source = new(new Uri("http://source.example"), SourceKind.OpNode, []);
        TrustedSourceClient poll = new(withoutTimeouts, source, _spec, _time, new Uri("http://l1.example"));

        for (int i = 0; i < 2; i++)
        {
            SourceUpdate update = (await poll.PollAsync(Token)).Update;
            Assert.Equal((4UL, null), (update.Safe!.Value.Id.Number, update.ProofSafeHead));
            Assert.StartsWith("chains[].l1 has not returned", update.ProofProblem, StringComparison.Ordinal);
        }

        _time.Advance(TimeSpan.FromSeconds(10));
        await TestTime.UntilAsync(
            async () => (await poll.PollAsync(Token)).Update,
            static u => u.ProofProblem!.StartsWith("chains[].l1 failed", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(20, true)]
    [InlineData(30, false)]
    public async Task Slow_proof_is_used_by_a_later_read_or_its_timeout_is_explained(int seconds, bool isUsed)
    {
        ServeProof(currentL1: 30, recordL1: 15);
        TaskCompletionSource responded = new();
        _endpoint.ProofDelay = () => responded.Task;
        using JsonRpcClient client = new(_time, handler: _endpoint);
        SourceEndpoint source = new(new Uri("http://source.example"), SourceKind.OpNode, []);
        SafeHeadReader reader = new(client, _time, l1: null);

        Task<SafeHeadRecord?> first = reader.ReadAsync(source, 20, Token);
        _time.Advance(reader.CallTimeout);
        Assert.Null(await first);
        _time.Advance(TimeSpan.FromSeconds(seconds));
        if (isUsed) responded.SetResult();

        SafeHeadRecord? record = await TestTime.UntilAsync(
            () => reader.ReadAsync(source, 20, Token),
            r => r is not null || reader.Problem!.Contains("no response within 30 s", StringComparison.Ordinal));
        Assert.Equal(isUsed, record is not null);
    }

    [Theory]
    [InlineData(false, false, true)]
    [InlineData(true, false, false)]
    [InlineData(false, true, false)]
    public async Task Source_omits_L1_only_if_it_is_no_op_node_and_has_never_reported_an_L1_block(
        bool isOpNode, bool hasReportedL1, bool expected)
    {
        TrustedSourceClient poll = Poll(SourceKind.OpNode);
        _endpoint.Result = Status(5, 4, 2, isKnown: hasReportedL1);
        await poll.PollAsync(Token);
        JsonObject status = Status(5, 4, 2, isKnown: false);
        status["pending_safe_l2"]!["hash"] = Hash(0).ToString();
        if (!isOpNode) status.Remove("pending_safe_l2");
        _endpoint.Result = status;

        Assert.Equal(expected, (await poll.PollAsync(Token)).Update.OmitsL1);
    }

    [Theory]
    [InlineData("unavailable", false)]
    [InlineData("failed to get safe head at l1 block 0x14: safe head database not enabled", true)]
    public async Task Proof_outlasts_errors_for_5_minutes_and_no_database_is_advised_beside_it(string error, bool lacksDatabase)
    {
        TrustedSourceClient poll = Poll(SourceKind.OpNode);
        ServeProof(currentL1: 30, recordL1: 15);
        _endpoint.FailureMessage = error;
        for (int minute = 0; minute <= 5; minute++, _time.Advance(TimeSpan.FromMinutes(1)))
        {
            SourceUpdate update = (await poll.PollAsync(Token)).Update;
            Assert.Equal(minute < 5, update.ProofSafeHead is not null);
            Assert.Equal(minute == 5 && lacksDatabase, update.LacksSafeHeadDatabase);
            _endpoint.FailingMethod = "optimism_safeHeadAtL1Block";
        }

        _endpoint.FailureMessage = "unavailable";
        Assert.Equal(lacksDatabase, (await poll.PollAsync(Token)).Update.LacksSafeHeadDatabase);
    }

    [Fact]
    public async Task Earlier_proof_is_not_reported_with_a_status_that_has_not_finalized_its_L1_block()
    {
        TrustedSourceClient poll = Poll(SourceKind.OpNode);
        ServeProof(currentL1: 30, recordL1: 15);
        Assert.NotNull((await poll.PollAsync(Token)).Update.ProofSafeHead);

        _endpoint.Result!["finalized_l1"]!["number"] = 14;

        Assert.Null((await poll.PollAsync(Token)).Update.ProofSafeHead);
    }

    [Fact]
    public async Task Failed_proof_leaves_the_heads_and_is_requested_again_after_30_seconds_or_for_a_new_height()
    {
        TrustedSourceClient poll = Poll(SourceKind.OpNode);
        ServeProof(currentL1: 30, recordL1: 15);
        _endpoint.FailingMethod = "optimism_safeHeadAtL1Block";
        (SourceUpdate update, CallProblem? problem) = await poll.PollAsync(Token);
        Assert.Null(problem);
        Assert.Equal((4UL, null), (update.Safe!.Value.Id.Number, update.ProofSafeHead));
        Assert.Contains("[\"0x14\"]", _endpoint.Asked, StringComparison.Ordinal);

        _endpoint.FailingMethod = null;
        Assert.Null((await poll.PollAsync(Token)).Update.ProofSafeHead);
        _time.Advance(TimeSpan.FromSeconds(30));
        Assert.NotNull((await poll.PollAsync(Token)).Update.ProofSafeHead);

        _endpoint.Result!["finalized_l1"]!["number"] = 21;
        await poll.PollAsync(Token);
        Assert.Contains("[\"0x15\"]", _endpoint.Asked, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("failed to get safe head at l1 block 0x14: safe head database not enabled", false, true)]
    [InlineData("failed to get safe head at l1 block 0x14: safe head database not enabled", true, false)]
    [InlineData("not found", false, false)]
    public async Task Safe_head_database_is_reported_as_missing_only_if_it_would_give_a_proof(
        string error, bool isLight, bool expected)
    {
        ServeProof(currentL1: 30, recordL1: 15);
        if (isLight) _endpoint.Result!["pending_safe_l2"]!["hash"] = Hash(0).ToString();
        _endpoint.FailingMethod = "optimism_safeHeadAtL1Block";
        _endpoint.FailureMessage = error;

        Assert.Equal(expected, (await Poll(SourceKind.OpNode).PollAsync(Token)).Update.LacksSafeHeadDatabase);
    }

    [Fact]
    public async Task Source_with_another_genesis_reports_no_heads()
    {
        (_endpoint.Result, _endpoint.Config) = (Status(5, 4, 2), JsonNode.Parse(RollupConfig.Write(Networks.OpSepolia)));
        SourceUpdate update = (await Poll(SourceKind.OpNode).PollAsync(Token)).Update;
        Assert.Equal((true, null, null), (update.IsWrongChain, update.Unsafe, update.Safe));
    }

    [Fact]
    public void Built_in_signer_of_Unichain_is_the_key_in_use_since_November_2026() =>
        Assert.Equal("0xfaaca0a10e4a23c5e01485de07767547d4d8056d", $"{Networks.SignerOf(130)}", ignoreCase: true);

    /// <summary>Finalized L1 is at height 20, and the record is of the finalized block 2.</summary>
    private void ServeProof(ulong currentL1, ulong recordL1)
    {
        _endpoint.Result = Status(5, 4, 2);
        _endpoint.Result["finalized_l1"]!["number"] = 20;
        _endpoint.Result["current_l1"]!["number"] = currentL1;
        _endpoint.ByMethod["optimism_safeHeadAtL1Block"] = new JsonObject
        {
            ["l1Block"] = new JsonObject { ["hash"] = Hash(recordL1).ToString(), ["number"] = recordL1 },
            ["safeHead"] = new JsonObject { ["hash"] = Hash(2).ToString(), ["number"] = 2 },
        };
    }

    private TrustedSourceClient Poll(SourceKind? kind, Uri? l1 = null) =>
        PollOf(new SourceEndpoint(new Uri("http://source.example"), kind, []), l1);

    private TrustedSourceClient PollOf(SourceEndpoint endpoint, Uri? l1 = null) =>
        new(_client, endpoint, _spec, _time, l1);
}
