using System.Text;
using System.Text.Json.Nodes;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Ranges;
using OpSync.Gateway.Rpc.Tests.Kit;
using OpSync.SiloKit;
using Xunit;

namespace OpSync.Gateway.Rpc.Tests.Methods;

/// <summary>Safe, finalized and L1 references are served only from a trusted source.</summary>
public sealed class SourceTests
{
    private const ulong Chain = Samples.ChainId;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Safe_finalized_and_sync_status_are_errors_without_a_trusted_source()
    {
        await using RpcHost host = await RpcHost.StartAsync(Samples.Settings());
        await host.ResultAsync(Chain, "admin_postUnsafePayload", Samples.Post(3), RpcHost.AdminToken);
        foreach (string tag in (string[])["safe", "finalized"])
            Assert.Contains(
                "no trusted source", (await host.ErrorAsync(Chain, "eth_getBlockByNumber", $"[\"{tag}\",true]")).Message,
                StringComparison.Ordinal);
        Assert.Contains(
            "no trusted source", (await host.ErrorAsync(Chain, "optimism_syncStatus")).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Sync_status_is_the_op_nodes_with_unsafe_l2_replaced_by_the_stored_head_if_that_is_newer()
    {
        FakeHeads heads = new(Chain);
        await using RpcHost host = await RpcHost.StartAsync(Samples.Settings(), over: heads.Over);
        JsonObject reported = Status(safe: 4, finalized: 2, unsafeHead: 5);
        ReportHeads(heads, reported, safe: 4, finalized: 2);
        JsonNode status = (await host.ResultAsync(Chain, "optimism_syncStatus"))!;
        Assert.True(JsonNode.DeepEquals(WithoutDerivation(reported), status), status.ToJsonString());

        for (ulong number = 1; number <= 7; number++)
            await host.ResultAsync(Chain, "admin_postUnsafePayload", Samples.Post(number), RpcHost.AdminToken);
        status = (await host.ResultAsync(Chain, "optimism_syncStatus"))!;
        Assert.Equal(7, (int)status["unsafe_l2"]!["number"]!);
        Assert.Equal(Samples.Facts(7).Hash.ToString(), (string?)status["unsafe_l2"]!["hash"]);
        Assert.True((int)status["unsafe_l2"]!["l1origin"]!["number"]! > 0);
        Assert.Equal(4, (int)status["safe_l2"]!["number"]!);
        Assert.Equal(
            Samples.Facts(4).Hash.ToString(),
            (string?)(await host.ResultAsync(Chain, "eth_getBlockByNumber", "[\"safe\",true]"))!["hash"]);
        Assert.Equal(
            Samples.Facts(2).Hash.ToString(),
            (string?)(await host.ResultAsync(Chain, "eth_getBlockByNumber", "[\"finalized\",true]"))!["hash"]);
    }

    [Fact]
    public async Task Status_of_an_older_op_node_is_completed_with_the_missing_heads()
    {
        JsonObject status = Status(safe: 4, finalized: 2, unsafeHead: 5);
        foreach (string key in (string[])["pending_safe_l2", "cross_unsafe_l2", "local_safe_l2", "current_l1_finalized"])
            status.Remove(key);
        FakeHeads heads = new(Chain);
        await using RpcHost host = await RpcHost.StartAsync(Samples.Settings(), over: heads.Over);
        ReportHeads(heads, status, safe: 4, finalized: 2);
        JsonNode answer = (await host.ResultAsync(Chain, "optimism_syncStatus"))!;
        JsonObject expected = WithoutDerivation(Status(safe: 4, finalized: 2, unsafeHead: 5));
        Assert.True(JsonNode.DeepEquals(expected, answer), answer.ToJsonString());
    }

    [Fact]
    public async Task Execution_client_source_provides_block_tags_but_no_sync_status()
    {
        FakeHeads heads = new(Chain);
        await using RpcHost host = await RpcHost.StartAsync(Samples.Settings(), over: heads.Over);
        ReportHeads(heads, status: null, safe: 3, finalized: 3);
        await host.ResultAsync(Chain, "admin_postUnsafePayload", Samples.Post(3), RpcHost.AdminToken);
        Assert.Equal("0x3", (string?)(await host.ResultAsync(Chain, "eth_getBlockByNumber", "[\"safe\",true]"))!["number"]);
        Assert.Contains(
            "execution client", (await host.ErrorAsync(Chain, "optimism_syncStatus")).Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("safe", 4)]
    [InlineData("finalized", 2)]
    public async Task Error_for_a_missing_or_conflicting_safe_or_finalized_block_avoids_the_phrase_not_found(
        string tag, ulong number)
    {
        FakeHeads heads = new(Chain);
        await using RpcHost host = await RpcHost.StartAsync(Samples.Settings(), over: heads.Over);
        ReportHeads(heads, Status(safe: 4, finalized: 2, unsafeHead: 5, wrong: true), safe: 4, finalized: 2, wrong: true);
        foreach (string method in (string[])["eth_getBlockByNumber", "eth_getBlockTransactionCountByNumber"])
        {
            string text = (await host.ErrorAsync(Chain, method, $"[\"{tag}\",true]")).Message;
            AssertIsNotNotFound(text);
            Assert.Contains(
                $"the {tag} block {number} {Samples.Facts(number, wrong: true).Hash}", text, StringComparison.Ordinal);
            Assert.Contains("not stored here yet", text, StringComparison.Ordinal);
        }

        await host.ResultAsync(Chain, "admin_postUnsafePayload", Samples.Post(number), RpcHost.AdminToken);
        string differs = (await host.ErrorAsync(Chain, "eth_getBlockByNumber", $"[\"{tag}\",true]")).Message;
        AssertIsNotNotFound(differs);
        Assert.Contains("trusted source", differs, StringComparison.Ordinal);
        Assert.Contains(Samples.Facts(number).Hash.ToString(), differs, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Finalized_block_unknown_to_the_source_is_an_error_without_a_fallback()
    {
        FakeHeads heads = new(Chain);
        await using RpcHost host = await RpcHost.StartAsync(Samples.Settings(), over: heads.Over);
        ReportHeads(heads, status: null, safe: 3, finalized: null);
        Assert.Contains(
            "none is confirmed yet", (
                await host.ErrorAsync(Chain, "eth_getBlockByNumber", "[\"finalized\",false]")).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Unusable_source_is_an_error_with_the_reason()
    {
        FakeHeads heads = new(Chain);
        await using RpcHost host = await RpcHost.StartAsync(Samples.Settings(), over: heads.Over);
        const string reason = "the trusted source of this chain has not answered for 60 s: no answer within 10 s";
        heads.Update(r => r with
        {
            Safe = HeadAt(4, wrong: false),
            Source = new SourceReport(SourceKind.OpNode, "node.example:9545", reason, null),
        });
        foreach ((string method, string parameters) in
            ((string, string)[])[("optimism_syncStatus", "[]"), ("eth_getBlockByNumber", "[\"safe\",false]")])
        {
            string text = (await host.ErrorAsync(Chain, method, parameters)).Message;
            Assert.EndsWith(": " + reason, text, StringComparison.Ordinal);
            AssertIsNotNotFound(text);
        }
    }

    [Fact]
    public async Task Unavailable_head_grain_is_reported_as_an_error()
    {
        FakeHeads heads = new(Chain);
        await using RpcHost host = await RpcHost.StartAsync(Samples.Settings(), over: heads.Over);
        heads.Failure = new IOException("State 'heads' has only 3 bytes.");
        Assert.Contains(
            "heads of this chain are unavailable",
            (await host.ErrorAsync(Chain, "optimism_syncStatus")).Message, StringComparison.Ordinal);
        Assert.False((bool)(await host.ResultAsync(Chain, "eth_syncing"))!);
    }

    [Fact]
    public async Task Source_that_no_silo_polls_is_reported_as_not_polled()
    {
        TrustedSourceSettings source = new(new Uri("http://node.example:9545/"), SourceKind.OpNode);
        FakeHeads heads = new(Chain);
        await using RpcHost host = await RpcHost.StartAsync(Samples.Settings(source: source), over: heads.Over);
        Assert.Contains(
            "has not been polled yet", (await host.ErrorAsync(Chain, "optimism_syncStatus")).Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(3UL, null, "its safe block 3 is not linked to the stored chain yet")]
    [InlineData(6UL, null, "its safe block 6 is not confirmed yet")]
    [InlineData(6UL, "They differ.", "its blocks conflict")]
    [InlineData(null, null, "no safe block is confirmed yet")]
    public async Task Responding_source_without_a_confirmed_safe_block_is_reported_with_the_cause(
        ulong? safe, string? dispute, string cause)
    {
        FakeHeads heads = new(Chain);
        await using RpcHost host = await RpcHost.StartAsync(Samples.Settings(), over: heads.Over);
        BlockId? block = safe is { } number ? Samples.Facts(number).Id : null;
        SourceReport source = new(SourceKind.OpNode, "node.example:9545", null, null);
        heads.Update(r => r with
        {
            From = 5,
            Stored = Samples.Facts(7).Id,
            Source = source,
            Sources = [source with { Safe = block }],
            Dispute = dispute,
        });

        string text = (await host.ErrorAsync(Chain, "optimism_syncStatus")).Message;

        Assert.Contains($"the trusted source responds, but {cause}", text, StringComparison.Ordinal);
        AssertIsNotNotFound(text);
    }

    [Fact]
    public async Task Lagging_chain_reports_its_sync_progress()
    {
        FakeHeads heads = new(Chain);
        await using RpcHost host = await RpcHost.StartAsync(Samples.Settings(), over: heads.Over);
        Head tip = HeadAt(19, wrong: false);
        heads.Update(r => r with { State = FollowState.Behind, From = 3, Stored = Samples.Facts(7).Id, Unsafe = tip });
        JsonNode syncing = (await host.ResultAsync(Chain, "eth_syncing"))!;
        Assert.Equal("""{"startingBlock":"0x3","currentBlock":"0x7","highestBlock":"0x13"}""", syncing.ToJsonString());
    }

    [Theory]
    [InlineData(FollowState.Live)]
    [InlineData(FollowState.CaughtUp)]
    [InlineData(FollowState.Behind)]   // no newer block was received: the chain is stalled, or this node is isolated
    public async Task Chain_at_the_known_tip_is_not_syncing_while_it_backfills(FollowState state)
    {
        FakeHeads heads = new(Chain);
        await using RpcHost host = await RpcHost.StartAsync(Samples.Settings(), over: heads.Over);
        heads.Update(r => r with { State = state, From = 3, Stored = Samples.Facts(9).Id, Unsafe = HeadAt(9, wrong: false) });
        RangePostResult posted = await host.Grains.GetChain(Chain).PostRange(
            new RangePost(2, 10, Samples.Facts(10).Id, TrustRank.Configured, null, 0));
        Assert.Null(posted.Refusal);
        Assert.False((bool)(await host.ResultAsync(Chain, "eth_syncing"))!);
    }

    [Fact]
    public async Task Rollup_config_is_the_configured_file_or_is_built_from_the_chain_spec()
    {
        await using RpcHost host = await RpcHost.StartAsync(new GatewaySettings
        {
            Chains =
            [
                RpcHost.Chain(Samples.Spec),
                RpcHost.Chain(Networks.OpMainnet) with { RollupConfigJson = "{\"all\": [\"keys\"]}"u8.ToArray() }
            ],
        });
        Assert.Equal("keys", (string?)(await host.ResultAsync(10, "optimism_rollupConfig"))!["all"]![0]);
        JsonNode known = (await host.ResultAsync(Chain, "optimism_rollupConfig"))!;
        Assert.True(RollupConfig.TryRead(System.Text.Encoding.UTF8.GetBytes(known.ToJsonString()), out ChainSpec? chain, out _));
        Assert.Equal(Samples.Spec.Genesis, chain!.Genesis);
        Assert.StartsWith("opsync/v", (string?)await host.ResultAsync(Chain, "optimism_version"), StringComparison.Ordinal);
    }

    /// <summary>
    /// Asserts that the message has none of the phrases that op-node and its consumers match, case-insensitively, as "not found".
    /// </summary>
    private static void AssertIsNotNotFound(string text)
    {
        foreach (string phrase in (string[])["not found", "unknown block"])
            Assert.DoesNotContain(phrase, text, StringComparison.OrdinalIgnoreCase);
    }

    /// <summary>Sets the heads reported by the trusted source, which is an op-node if a status is given.</summary>
    private static void ReportHeads(FakeHeads heads, JsonObject? status, ulong safe, ulong? finalized, bool wrong = false) =>
        heads.Update(r => r with
        {
            Safe = HeadAt(safe, wrong),
            Finalized = finalized is { } number ? HeadAt(number, wrong) : null,
            Source = status is null
            ? new SourceReport(SourceKind.Execution, "node.example:8545", null, null)
            : new SourceReport(SourceKind.OpNode, "node.example:9545", null, Encoding.UTF8.GetBytes(status.ToJsonString())),
        });

    private static Head HeadAt(ulong number, bool wrong)
    {
        BlockInfo facts = Samples.Facts(number, wrong);
        L2BlockRef block = new(facts.Id, facts.ParentHash, facts.Timestamp, null, 0);
        return new Head(block, HeadSource.TrustedSource, DateTimeOffset.UnixEpoch);
    }

    private static JsonObject Status(ulong safe, ulong finalized, ulong unsafeHead, bool wrong = false) => new()
    {
        ["current_l1"] = L1(105),
        ["current_l1_finalized"] = L1(90),
        ["head_l1"] = L1(110),
        ["safe_l1"] = L1(100),
        ["finalized_l1"] = L1(90),
        ["unsafe_l2"] = L2(unsafeHead, wrong),
        ["safe_l2"] = L2(safe, wrong),
        ["finalized_l2"] = L2(finalized, wrong),
        ["pending_safe_l2"] = L2(safe, wrong),
        ["cross_unsafe_l2"] = L2(unsafeHead, wrong),
        ["local_safe_l2"] = L2(safe, wrong),
    };

    /// <summary>Sets the pending safe head to zero, as a light op-node reports it.</summary>
    private static JsonObject WithoutDerivation(JsonObject status)
    {
        string zero = default(Hash32).ToString();
        status["pending_safe_l2"] = new JsonObject
        {
            ["hash"] = zero,
            ["number"] = 0,
            ["parentHash"] = zero,
            ["timestamp"] = 0,
            ["l1origin"] = new JsonObject { ["hash"] = zero, ["number"] = 0 },
            ["sequenceNumber"] = 0,
        };
        return status;
    }

    private static JsonObject L1(ulong number) => new()
    {
        ["hash"] = new Hash32([.. Enumerable.Repeat((byte)number, 32)]).ToString(),
        ["number"] = number,
        ["parentHash"] = new Hash32([.. Enumerable.Repeat((byte)(number - 1), 32)]).ToString(),
        ["timestamp"] = 1_700_000_000 + number,
    };

    private static JsonObject L2(ulong number, bool wrong)
    {
        BlockInfo facts = Samples.Facts(number, wrong);
        return new JsonObject
        {
            ["hash"] = facts.Hash.ToString(),
            ["number"] = number,
            ["parentHash"] = facts.ParentHash.ToString(),
            ["timestamp"] = facts.Timestamp,
            ["l1origin"] = new JsonObject { ["hash"] = new Hash32(new byte[32]).ToString(), ["number"] = 100 },
            ["sequenceNumber"] = 1,
        };
    }
}
