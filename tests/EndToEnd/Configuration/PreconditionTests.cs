using System.Text.Json.Nodes;
using OpSync.Cli.Diagnostics;
using OpSync.Contracts.Nodes;
using OpSync.Hosting.Configuration;
using OpSync.Model;
using OpSync.ProcessKit;
using OpSync.Silo.Hosting;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Configuration;

/// <summary><c>doctor</c> checks the manual's preconditions, alike for a file and for a running service.</summary>
public sealed class PreconditionTests : IDisposable
{
    private readonly TempDirectory _temp = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private string Config => _temp["opsync.json"];

    public void Dispose() => _temp.Dispose();

    [Full(Part.Program)]
    [Fact]
    public async Task Running_service_checks_its_reloaded_settings_and_a_node_that_a_command_added()
    {
        await using RpcEndpoint sequencer = new(DevnetBlocks.ChainId, static _ => null)
        {
            Listed = ["optimism_rollupConfig", "optimism_syncStatus", "admin_postUnsafePayload", "admin_sequencerActive"],
            Method = static m => m == "admin_sequencerActive" ? "\"result\":true" : DevnetOpNode.Answer(m),
        };
        Write();
        await using Service service = await Service.StartAsAsync("up", "--config", Config);
        await Opsync.RunAsync("nodes", "add", "a", "--op-node", $"{sequencer.Url}", "--gateway", service.Address);
        Write(settings: $$""", "alerts": { "webhook": "http://127.0.0.1:{{FreePort.Find()}}/SECRET" }""");
        string[] expected = ["active sequencer", "optimism_outputAtBlock in the proxy", "alerts.webhook", "failOpen=true"];

        Opsync.Result doctor = await TestTime.UntilAsync(
            async () =>
            {
                (await service.Http.GetAsync("/v1/nodes/a/health", Token)).Dispose();
                return await Opsync.RunAsync("doctor", "--json", "--gateway", service.Address);
            },
            result => expected.All(text => result.Output.Contains(text, StringComparison.Ordinal)), static r => r.Output);

        Assert.DoesNotContain("SECRET", doctor.ExpectExit(1).Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Service_sends_no_payload_call_and_finds_a_wrong_L1()
    {
        int payloadCalls = 0;
        await using RpcEndpoint opNode = new(DevnetBlocks.ChainId, DevnetBlocks.Find)
        {
            Method = method =>
            {
                if (method.Contains("Payload", StringComparison.Ordinal)) Interlocked.Increment(ref payloadCalls);
                return DevnetOpNode.Answer(method);
            },
        };
        Write($", \"l1\": \"{opNode.Url}\"", $$""", "nodes": [ { "name": "a", "opNode": "{{opNode.Url}}" } ]""");

        CheckResult failure = Assert.Single(await CheckInServiceAsync(Parse()), static c => c.Level == Severity.Critical);

        Assert.Equal(("L1 of chain-901", 0), (failure.About, payloadCalls));
        Assert.True(InServiceChecker.LimitSeverity(failure).NeedsAction);
    }

    [Fact]
    public async Task Failed_probe_is_only_a_notice_in_a_running_service()
    {
        Write($", \"l1\": \"http://127.0.0.1:{FreePort.Find()}\"");

        CheckResult failure = Assert.Single(await CheckInServiceAsync(Parse()), static c => c.About == "L1 of chain-901");

        Assert.Equal((Severity.Critical, Severity.Notice), (failure.Level, InServiceChecker.LimitSeverity(failure).Level));
    }

    [Theory]
    [InlineData(DevnetBlocks.ChainId, true, false)]
    [InlineData(DevnetBlocks.ChainId, false, false)]
    [InlineData(10UL, true, true)]
    public async Task History_source_needs_the_right_chain_and_a_finalized_block(ulong chainId, bool hasFinalized, bool fails)
    {
        await using RpcEndpoint client =
            new(chainId, which => which == "finalized" && !hasFinalized ? null : DevnetBlocks.Find("latest"))
            {
                Listed = ["eth_chainId", "eth_getBlockByNumber"],
            };
        Write($", \"source\": \"{client.Url}\", \"historySource\": \"{client.Url}\"");

        List<CheckResult> checks = await CheckInServiceAsync(Parse());

        CheckResult check = Assert.Single(checks, static c => c.About == "history source of chain-901");
        Assert.Equal(fails, check.NeedsAction);
        Assert.Equal(hasFinalized, !check.Text.Contains("supplies no hashes", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Op_geth_on_a_chain_with_Karst_and_a_pod_without_a_name_are_notices()
    {
        await using RpcEndpoint geth = new(10, static _ => null)
        {
            Method = static m => m == "web3_clientVersion" ? "\"result\":\"Geth/v1.101702.3\"" : null,
            Listed = ["eth_chainId", "web3_clientVersion"],
        };
        await File.WriteAllTextAsync(Config, """{ "dataDir": "data", "chains": [ { "network": "op-mainnet" } ] }""", Token);
        NodeSetup node = new() { ChainId = 10, Kind = NodeKind.Engine, Url = $"{geth.Url}" };

        List<CheckResult> checks = await CheckInServiceAsync(Parse() with
        {
            Nodes = new Dictionary<string, NodeSetup> { ["pods-0"] = node, ["pods-127.0.0.1"] = node },
            NodeGroups = [new NodeGroup("pods", node) { HasPodNames = true }],
        });

        Assert.Contains(checks, static c => c is { About: "clients of op-mainnet", Level: Severity.Notice });
        CheckResult names = Assert.Single(checks, static c => c is { About: "names of pods", Level: Severity.Notice });
        Assert.EndsWith(": pods-127.0.0.1.", names.Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Source_of_a_custom_chain_with_Lagoon_needs_to_serve_its_dependency_set()
    {
        await using RpcEndpoint source = new(DevnetBlocks.ChainId, DevnetBlocks.Find)
        {
            Method = DevnetOpNode.Answer,
            Listed = ["optimism_syncStatus"],
        };
        JsonNode rollup = JsonNode.Parse(await File.ReadAllTextAsync(DevnetBlocks.Rollup, Token))!;
        foreach (string fork in (string[])["isthmus", "jovian", "karst", "lagoon"]) rollup[$"{fork}_time"] ??= 4_000_000_000;
        await File.WriteAllTextAsync(_temp["lagoon.json"], rollup.ToJsonString(), Token);
        Write($", \"source\": \"{source.Url}\"", rollup: "lagoon.json");

        Assert.Contains(await CheckInServiceAsync(Parse()), static c => c.About == "interop of chain-901");
    }

    [Theory]
    [InlineData("", """ "name": "b", """, null)]
    [InlineData("", "", "names of nodes")]
    [InlineData("", """ "name": "b", "driver": "opsync", """, "alerts")]
    [InlineData(""", "follow": { "onConflict": "sources" }""", """ "name": "b", """, "fork choice of chain-901")]
    public void Risky_setting_is_a_notice_and_the_defaults_have_none(string chain, string node, string? about)
    {
        Write(chain, $$""", "nodes": [ { "name": "a", "engine": "http://a:8551" }, { {{node}} "engine": "http://b:8551" } ]""");

        Assert.Equal(about, DeploymentAdvice.Evaluate(Parse(), new(750_000_000, 2, true)).SingleOrDefault()?.About);
    }

    [Fact]
    public void Scarce_resources_are_notices()
    {
        Write();
        ServiceConfig config = Parse();

        Assert.Equal(["memory", "CPU"], Advise(config, new(300_000_000, 1, false)));
        Assert.Equal(["CPU"], Advise(config with { Role = Role.Silo }, new(750_000_000, 2, true)));
        Assert.Equal(["memory of the gateway"], Advise(config with { Role = Role.Gateway }, new(500L << 20, 1, true)));
        Assert.Empty(Advise(config with { Role = Role.Gateway }, new(576L << 20, 1, true)));

        static IEnumerable<string> Advise(ServiceConfig config, ResourceLimits limits) =>
            DeploymentAdvice.Evaluate(config, limits).Where(static c => !c.NeedsAction).Select(static c => c.About);
    }

    [Fact]
    public async Task Timeout_keeps_the_finished_results_and_names_the_unfinished_checks()
    {
        using CancellationTokenSource timeout = new();
        await using RpcEndpoint source = new(DevnetBlocks.ChainId, DevnetBlocks.Find) { Delay = timeout.CancelAsync };
        await File.WriteAllTextAsync(
            Config, $$"""{ "dataDir": "data", "chains": [ { "network": "op-mainnet", "source": "{{source.Url}}" } ] }""", Token);
        ServiceConfig config = Parse();
        List<CheckResult> checks = [];

        await new ConfigCheckRunner(config, PatientTime.Instance) { IsInService = true }.RunAsync(checks, timeout.Token);

        checks.RemoveAll(InServiceChecker.IsCoveredByStatus);
        Assert.Contains(checks, static c => c is { About: "signer of op-mainnet", IsSkipped: false });
        Assert.Contains(checks, static c => c is { About: "source of op-mainnet", IsUnknown: true });
        Assert.Contains(checks, static c => c.About == BackfillCheck.AboutOf("op-mainnet") && c.IsUnknown);
        Assert.DoesNotContain(checks, static c => c.NeedsAction);
    }

    [Theory]
    [InlineData("reth/v2.9.1-8e3b5e6/x86_64", true)]
    [InlineData("reth/v2.10.0-8e3b5e6/x86_64", false)]
    [InlineData("Nethermind/v1.36.0", false)]
    public async Task Client_below_the_minimum_version_is_a_notice(string version, bool isAdvised)
    {
        await using RpcEndpoint client = new(10, static _ => null)
        {
            Method = m => m == "web3_clientVersion" ? $"\"result\":\"{version}\"" : null,
            Listed = ["eth_chainId", "web3_clientVersion"],
        };
        await File.WriteAllTextAsync(Config, $$"""
            { "dataDir": "data", "chains": [ { "network": "op-mainnet" } ], "nodes": [ { "engine": "{{client.Url}}" } ] }
            """, Token);

        List<CheckResult> checks = await CheckInServiceAsync(Parse());

        Assert.Equal(isAdvised, checks.Exists(static c => c is { About: "versions of op-mainnet", Level: Severity.Notice }));
    }

    [Theory]
    [InlineData("v1.19.0-8e3b5e6", true)]
    [InlineData("v1.21.0", false)]
    [InlineData("v0.0.0-dev", false)]
    [InlineData("1.0.0", false)]
    public void Only_an_old_release_of_op_node_is_outdated(string version, bool isOutdated)
    {
        ProbedNode node = new(new Uri("http://a"), ProbedNodeKind.OpNode) { Software = $"op-node {version}", Version = version };

        Assert.Equal(isOutdated, MinimumVersions.IsOutdated(node));
    }

    [Fact]
    public async Task Methods_that_an_endpoint_or_L1_rejects_are_notices_unless_another_method_replaces_them()
    {
        await using RpcEndpoint server = new(DevnetBlocks.ChainId, static _ => null)
        {
            Method = static m => m == "eth_chainId" ? null : "\"error\":{\"code\":-32602,\"message\":\"missing value\"}",
            Listed = ["eth_chainId", "eth_getTransactionReceipt", "eth_getProof"],
        };
        Write($", \"endpoints\": [\"{server.Url}\"], \"l1\": \"{server.Url}\"");

        List<CheckResult> checks = await CheckInServiceAsync(Parse());

        Assert.Equal(
            [
                "The server rejects eth_getTransactionByHash (for transactions by hash).",
                "The server rejects eth_getStorageAt (for the signer).",
            ],
            from check in checks
            where check.Level == Severity.Notice && check.About.StartsWith("methods", StringComparison.Ordinal)
            select check.Text);
    }

    [Fact]
    public async Task Pair_whose_other_instance_returns_no_fingerprints_is_unknown()
    {
        await File.WriteAllTextAsync(_temp["pair.token"], "token-of-the-other-instance", Token);
        Write(settings: $$""", "pair": { "url": "http://127.0.0.1:{{FreePort.Find()}}", "token": "pair.token" }""");

        Assert.Contains(await CheckInServiceAsync(Parse()), static c => c is { About: "HA pair", IsUnknown: true });
    }

    private static async Task<List<CheckResult>> CheckInServiceAsync(ServiceConfig config)
    {
        List<CheckResult> checks = [];
        ConfigCheckRunner runner = new(config, PatientTime.Instance) { IsInService = true, RecheckDelay = TimeSpan.Zero };
        await runner.RunAsync(checks, Token);

        // On a busy machine, a late response looks like clock skew.
        return checks.FindAll(static c => c.About != "clock");
    }

    private ServiceConfig Parse()
    {
        SettingValues values = new();
        values.AddFile(Config);
        ServiceConfig? config = new ServiceConfigParser(values, Role.Up).Parse();
        Assert.True(config is not null, string.Join('\n', values.FormatErrors()));
        return config;
    }

    private void Write(string chain = "", string settings = "", string? rollup = null) => File.WriteAllText(Config, $$"""
        { "dataDir": "data", "http": { "listen": "127.0.0.1:0" }, "p2p": { "listen": "none" },
          "chains": [ { "rollup": "{{rollup ?? DevnetBlocks.Rollup}}" {{chain}} } ] {{settings}} }
        """);
}
