using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using OpSync.Cli.Diagnostics;
using OpSync.Codec.OpStack;
using OpSync.Hosting.Configuration;
using OpSync.Model;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Configuration;

/// <c>opsync doctor</c> reports each failed check and how to fix it.
public sealed class DoctorTests : IDisposable
{
    private readonly TempDirectory _temp = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _temp.Dispose();

    [Fact]
    public async Task Each_failed_check_is_reported_with_advice()
    {
        Assert.True(RollupConfig.TryRead(await File.ReadAllBytesAsync(DevnetBlocks.Rollup, Token), out ChainSpec? chain, out _));
        await using RpcEndpoint source = new(DevnetBlocks.ChainId, DevnetBlocks.Find) { Method = DevnetOpNode.AnswerClosed };
        await using ScriptedEngine locked = new(chain), foreign = new(chain, chainId: 10);
        string unreachable = $"/ip4/127.0.0.1/tcp/{FreePort.Find()}/p2p/16Uiu2HAm26wEWvZ2veJ1wz7PqcWs4HhAfBXKsj7YQCuLsYvVcsSR";
        await File.WriteAllTextAsync(_temp["wrong.hex"], new string('1', 64), Token);
        await File.WriteAllTextAsync(_temp["jwt.hex"], Convert.ToHexStringLower(foreign.JwtSecret), Token);
        SettingValues values = await ReadAsync($$"""
            { "dataDir": "/proc/opsync", "alerts": {
                "webhook": "http://127.0.0.1:{{FreePort.Find()}}/SECRET",
                "heartbeat": "http://127.0.0.1:{{FreePort.Find()}}/SECRET" },
              "chains": [ { "rollup": "{{DevnetBlocks.Rollup}}", "source": "{{source.Url}}", "peers": [ "{{unreachable}}" ] } ],
              "http": { "listen": "127.0.0.1:0" }, "p2p": { "listen": "none" }, "nodes": [
              { "name": "closed", "opNode": "{{source.Url}}" },
              { "name": "locked", "engine": "{{locked.Url}}", "jwtSecret": "wrong.hex" },
              { "name": "foreign", "engine": "{{foreign.Url}}", "jwtSecret": "jwt.hex" } ] }
            """);

        IReadOnlyList<CheckResult> checkResults = await DoctorCommand.RunChecksAsync(
            values, PatientTime.Instance, TimeSpan.Zero, sendsAlert: false, Token);

        Assert.Contains("--rpc.enable-admin", Of("node closed").FullText, StringComparison.Ordinal);
        Assert.Contains("Compare the JWT secret", Of("node locked").FullText, StringComparison.Ordinal);
        Assert.Contains("on chain 10, expected 901", Of("node foreign").FullText, StringComparison.Ordinal);
        // recorded days ago
        Assert.Contains("head is not advancing", Of("source of chain-901").FullText, StringComparison.Ordinal);
        Assert.Contains("connection refused", Of("peer 16Uiu2HAm26wE").FullText, StringComparison.Ordinal);
        Assert.Contains("cannot write to /proc", Of("disk").FullText, StringComparison.Ordinal);
        Assert.Contains("connection refused", Of("webhook 127.0.0.1").FullText, StringComparison.Ordinal);
        Assert.Contains("connection refused", Of("heartbeat 127.0.0.1").FullText, StringComparison.Ordinal);
        Assert.DoesNotContain(checkResults, static t => t.FullText.Contains("SECRET", StringComparison.Ordinal));
        Assert.All(checkResults.Where(static t => t.About is "clock" or "ports"), static t => Assert.Null(t.Level));

        CheckResult Of(string about) => Assert.Single(checkResults, t => t.About == about && t.NeedsAction);
    }

    /// <summary>
    /// proxyd rejects a method that is not allowlisted with 403, as an Engine API does for a caller without a token.
    /// </summary>
    [Fact]
    public async Task Proxyd_endpoint_is_not_mistaken_for_an_Engine_API_and_a_test_notification_is_sent()
    {
        await using RpcEndpoint endpoint = new(DevnetBlocks.ChainId, DevnetBlocks.Find)
        {
            Listed = ["eth_chainId", "eth_getBlockByNumber"],
        };
        await using RpcEndpoint chat = new(DevnetBlocks.ChainId, DevnetBlocks.Find) { Refusal = static _ => (200, "ok", null) };
        SettingValues values = await ReadAsync($$"""
            { "dataDir": "{{_temp["data"]}}", "http": { "listen": "127.0.0.1:0" }, "p2p": { "listen": "none" },
              "alerts": { "webhook": "{{chat.Url}}" },
              "chains": [ { "rollup": "{{DevnetBlocks.Rollup}}", "endpoints": [ "{{endpoint.Url}}" ] } ] }
            """);

        IReadOnlyList<CheckResult> checkResults = await DoctorCommand.RunChecksAsync(
            values, PatientTime.Instance, TimeSpan.Zero, sendsAlert: true, Token);

        CheckResult trial = Assert.Single(checkResults, static t => t.About.StartsWith("endpoint", StringComparison.Ordinal));
        Assert.Contains("client is at block ", trial.Text, StringComparison.Ordinal);
        Assert.Contains(checkResults, static t => t is { Level: null, Text: "Test notification delivered." });
        Assert.Equal(1, chat.Requests);
    }

    /// <summary>The service only polls a trusted source for its heads, but a driven node must report its chain.</summary>
    [Fact]
    public async Task Op_node_with_rollupConfig_blocked_by_proxyd_is_usable_as_a_source_but_not_as_a_node()
    {
        await using RpcEndpoint proxyd = new(DevnetBlocks.ChainId, DevnetBlocks.Find)
        {
            Method = DevnetOpNode.Answer,
            Listed = ["optimism_syncStatus"],
        };
        SettingValues values = await ReadAsync($$"""
            { "dataDir": "{{_temp["data"]}}", "http": { "listen": "127.0.0.1:0" }, "p2p": { "listen": "none" },
              "chains": [ { "rollup": "{{DevnetBlocks.Rollup}}", "source": "{{proxyd.Url}}" } ],
              "nodes": [ { "name": "a", "opNode": "{{proxyd.Url}}" } ] }
            """);

        IReadOnlyList<CheckResult> checkResults = await DoctorCommand.RunChecksAsync(
            values, PatientTime.Instance, TimeSpan.Zero, sendsAlert: false, Token);

        CheckResult source = Assert.Single(checkResults, static t => t.About.StartsWith("source of", StringComparison.Ordinal));
        Assert.Contains($"op-node is at block {DevnetOpNode.Head}", source.Text, StringComparison.Ordinal);
        CheckResult node = Assert.Single(checkResults, static t => t.About == "node a");
        Assert.Contains("Allow optimism_rollupConfig in the proxy", node.Text, StringComparison.Ordinal);
    }

    /// <summary>A cross-chain message can invalidate a block that an op-node reports as safe.</summary>
    [Theory]
    [InlineData(1_301, false, true)]
    [InlineData(1_301, true, false)]
    [InlineData(901, false, false)]
    public async Task Doctor_advises_an_op_supernode_if_the_source_of_an_interop_chain_is_a_plain_op_node(
        ulong id, bool isSupernode, bool isReported)
    {
        string Of(string text) => Regex.Replace(text, "(?<=\"l2_chain_id\": ?)901", $"{id}");
        await using RpcEndpoint source = new(id, DevnetBlocks.Find)
        {
            Method = method => isSupernode && method == "supernode_syncStatus"
                ? "\"result\":{}" : Of(DevnetOpNode.Answer(method)),
        };
        await File.WriteAllTextAsync(_temp["rollup.json"], Of(await File.ReadAllTextAsync(DevnetBlocks.Rollup, Token)), Token);
        SettingValues values = await ReadAsync($$"""
            { "dataDir": "{{_temp["data"]}}", "http": { "listen": "127.0.0.1:0" }, "p2p": { "listen": "none" },
              "chains": [ { "rollup": "rollup.json", "source": "{{source.Url}}" } ] }
            """);

        IReadOnlyList<CheckResult> checkResults = await DoctorCommand.RunChecksAsync(
            values, PatientTime.Instance, TimeSpan.Zero, sendsAlert: false, Token);

        CheckResult trial = Assert.Single(checkResults, static t => t.About.StartsWith("source of", StringComparison.Ordinal));
        Assert.Contains("op-node v", trial.Text, StringComparison.Ordinal);
        Assert.Equal(isReported, trial.FullText.Contains("Use an op-supernode", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("", true)]
    [InlineData(""", "driver": "op-supernode" """, false)]
    public async Task Doctor_flags_a_client_without_a_driver_setting_if_the_source_is_an_op_supernode(
        string driver, bool isReported)
    {
        await using RpcEndpoint source = new(901, DevnetBlocks.Find)
        {
            Method = static method => method == "supernode_syncStatus" ? "\"result\":{}" : DevnetOpNode.Answer(method),
        };
        SettingValues values = await ReadAsync($$"""
            { "dataDir": "{{_temp["data"]}}", "http": { "listen": "127.0.0.1:0" }, "p2p": { "listen": "none" },
              "chains": [ { "rollup": "{{DevnetBlocks.Rollup}}", "source": "{{source.Url}}" } ],
              "nodes": [ { "name": "a", "engine": "http://127.0.0.1:{{FreePort.Find()}}"{{driver}} } ] }
            """);

        IReadOnlyList<CheckResult> checkResults = await DoctorCommand.RunChecksAsync(
            values, PatientTime.Instance, TimeSpan.Zero, sendsAlert: false, Token);

        Assert.Equal(isReported, checkResults.Any(static t => t.Text.Contains("op-supernode", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task Doctor_suggests_l1_for_a_built_in_network_and_follow_source_for_an_op_node_without_engine()
    {
        SettingValues values = await ReadAsync($$"""
            { "dataDir": "{{_temp["data"]}}", "http": { "listen": "127.0.0.1:0" }, "p2p": { "listen": "none" },
              "chains": [ { "network": "unichain-mainnet" } ],
              "nodes": [ { "name": "a", "opNode": "http://127.0.0.1:{{FreePort.Find()}}" } ] }
            """);

        IReadOnlyList<CheckResult> checks = await DoctorCommand.RunChecksAsync(
            values, PatientTime.Instance, TimeSpan.Zero, sendsAlert: false, Token);

        Assert.Single(checks, static c => !c.NeedsAction && c.FullText.Contains("chains[].l1", StringComparison.Ordinal));
        Assert.Single(checks, static c => !c.NeedsAction && c.FullText.Contains("--l2.follow.source", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Configuration_error_is_the_first_doctor_result_and_the_exit_code_is_1()
    {
        await File.WriteAllTextAsync(_temp["x.json"], """{ "chains": [ { "network": "op-manet" } ] }""", Token);

        JsonObject json = (await Opsync.RunAsync("doctor", "--config", _temp["x.json"], "--json")).ExpectExit(1).Json;

        Assert.False((bool)json["ok"]!);
        Assert.Contains("op-manet", (string)json["trials"]![0]!["text"]!, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(null, 0.4, -0.9, 1.2)]
    [InlineData("clock is 20 s behind", 20.0, 19.5, 21.0)]
    [InlineData("clock is 1 min 0 s ahead", -60.0, -60.0, 0.0)]
    [InlineData("The clock of server-2 is 30 s ahead", 0.1, 0.2, 30.0)]
    public void Clock_skew_is_attributed_to_the_local_clock_when_most_servers_disagree_with_it(
        string? expected, params double[] ahead)
    {
        CheckResult trial = ClockSkewHandler.Evaluate(
            ahead.Index().ToDictionary(static a => $"server-{a.Index}", static a => a.Item))!;
        if (expected is null) Assert.Null(trial.Level);
        else Assert.Contains(expected, trial.Text, StringComparison.Ordinal);
    }

    [Fact]
    public void Lagging_head_is_a_notice_when_advancing_and_a_warning_when_stalled()
    {
        DateTimeOffset now = DateTimeOffset.UnixEpoch.AddDays(20_000);
        ProbedNode node =
            new(new Uri("http://10.0.0.7:9545"), ProbedNodeKind.OpNode) { ChainId = 10, Head = (100, now.AddHours(-1)) };

        Assert.Null(SeverityOf(node with { Head = (100, now.AddSeconds(-2)) }, null));
        Assert.Equal(Severity.Notice, SeverityOf(node, node with { Head = (900, now.AddMinutes(-30)) }));
        Assert.Equal(Severity.Warning, SeverityOf(node, node));

        Severity? SeverityOf(ProbedNode first, ProbedNode? later) =>
            NodeChecks.Evaluate("x", first, later, 10, isDriven: false, now).Level;
    }

    private async Task<SettingValues> ReadAsync(string json)
    {
        await File.WriteAllTextAsync(_temp["opsync.json"], json, Token);
        SettingValues values = new();
        values.AddFile(_temp["opsync.json"]);
        return values;
    }
}
