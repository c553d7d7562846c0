using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Configuration;

/// <summary>The output and exit code of a command describe what it did, and name what it skipped.</summary>
[InProcess]
public sealed class CommandReportTests : IDisposable
{
    private readonly TempDirectory _temp = new();
    private readonly string _listen = $"127.0.0.1:{FreePort.Find()}";

    public void Dispose() => _temp.Dispose();

    [Fact]
    public async Task Config_check_warns_of_a_missing_source_and_secret_and_fails_only_with_strict()
    {
        string[] check = ["config", "check", "--rollup", DevnetBlocks.Rollup, "--engine", $"http://{_listen}"];
        await File.WriteAllTextAsync(_temp["jwt.hex"], new string('0', 64), TestContext.Current.CancellationToken);

        string warnings = (await Opsync.RunAsync(check)).ExpectExit(0).Error;

        Assert.Contains("chains[0].source: is not set, and neither is signer", warnings, StringComparison.Ordinal);
        Assert.Contains("nodes[0].jwtSecret: is not set", warnings, StringComparison.Ordinal);
        string[] strict = ["config", "check", "--strict", "--network", "op-mainnet", "--engine", $"http://{_listen}"];
        (await Opsync.RunAsync(strict)).ExpectExit(2);
        (await Opsync.RunAsync([.. strict, "--engine-jwt", _temp["jwt.hex"], "--source", $"http://{_listen}"])).ExpectExit(0);
    }

    [Fact]
    public async Task Doctor_reports_a_missing_source_as_a_notice_and_as_a_failure_with_strict()
    {
        string[] doctor = ["doctor", "--json", "--config", WriteConfig()];

        Assert.Equal("notice", LevelOf("op-mainnet", await Opsync.RunAsync(doctor)));
        Assert.Equal("warning", LevelOf("op-mainnet", (await Opsync.RunAsync([.. doctor, "--strict"])).ExpectExit(1)));
    }

    [Full(Part.Program)]
    [Fact]
    public async Task Doctor_fails_for_an_unreachable_node_that_was_added_to_the_running_service()
    {
        string config = WriteConfig();
        await using Service service = await Service.StartAsAsync("up", "--config", config);
        await Opsync.RunAsync(
            "nodes", "add", "typo", "--engine", $"http://127.0.0.1:{FreePort.Find()}", "--gateway", service.Address);
        await TestTime.UntilAsync(
            () => Opsync.RunAsync("doctor", "--json", "--gateway", service.Address),
            static result => LevelOf("node typo", result) == "critical");

        Opsync.Result doctor = await Opsync.RunAsync("doctor", "--json", "--config", config);

        Assert.Equal("critical", LevelOf("node typo", doctor.ExpectExit(1)));
    }

    [Theory]
    [InlineData("${UNSET_L1_URL}", "$${UNSET_L1_URL}")]
    [InlineData("https://l1.example/${UNSET_PROVIDER_KEY}", "$${UNSET_PROVIDER_KEY}")]
    public async Task Error_for_an_unset_variable_shows_its_escaped_form(string l1, string expected)
    {
        Opsync.Result check = await Opsync.RunAsync("config", "check", "--config", WriteConfig($", \"l1\": \"{l1}\""));

        Assert.Contains($"write {expected}.", check.ExpectExit(2).Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("nodes[0].driver=any")]
    [InlineData("nodes[0].head=latest")]
    public async Task Name_of_a_default_is_accepted_also_for_an_op_node(string setting) => (await Opsync.RunAsync(
        "config", "check", "--network", "op-mainnet", "--set", $"nodes[0].opNode=http://{_listen}", "--set", setting))
        .ExpectExit(0);

    [Long]
    [Theory]
    [InlineData("up", 2)]
    [InlineData("doctor", 1)]
    public async Task Command_in_an_empty_directory_suggests_init(string command, int exitCode)
    {
        Skip.UnlessLinux();

        Opsync.Result result = await Opsync.RunBehindAsync(["env", "-C", _temp.Path, $"OPSYNC_HTTP_LISTEN={_listen}"], [command]);

        Assert.Contains("'opsync init'", result.ExpectExit(exitCode).Error, StringComparison.Ordinal);
    }

    [Long]
    [Fact]
    public async Task Kubernetes_service_links_are_ignored()
    {
        string[] services = ["OPSYNC_CLUSTER_GATEWAY", "OPSYNC_0", "OPSYNC_ETH_BASE"];
        string[] links =
        [
            "SERVICE_HOST=10.0.0.1", "SERVICE_PORT=8645", "SERVICE_PORT_HTTP=8645", "PORT=tcp://10.0.0.1:8645",
            "PORT_8645_TCP=tcp://10.0.0.1:8645", "PORT_8645_TCP_PORT=8645", "PORT_9223_UDP_PROTO=udp",
        ];
        string[] variables = [.. from service in services from link in links select $"{service}_{link}"];

        Opsync.Result show = await Opsync.RunBehindAsync(
            ["env", .. variables, "OPSYNC_CLUSTER_SILO_PORT=11112", "OPSYNC_CLUSTER_SERVICE=fleet"],
            ["config", "show", "--network", "op-mainnet"]);

        Assert.Empty(show.ExpectExit(0).Error);
        Assert.Contains("cluster.siloPort = 11112", show.Output, StringComparison.Ordinal);
        Assert.Contains("cluster.service = fleet", show.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Sync_names_the_options_that_have_no_effect()
    {
        Opsync.Result sync = await Opsync.RunAsync(
            "sync", "--gateway", $"http://{_listen}", "--to", "safe", "--last", "9", "--data-dir", _temp.Path);

        Assert.Contains("Not used with --to: --last.", sync.Error, StringComparison.Ordinal);
        Assert.Contains("Not used with --gateway: --data-dir.", sync.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Prune_names_a_dry_run_and_missing_names_an_empty_store()
    {
        await DevnetStore.MakeAsync(_temp["data"]);
        string[] prune = ["blocks", "prune", "--below", "1000", "--yes", "--data-dir", _temp["data"]];

        Assert.Contains("nothing was deleted", (await Opsync.RunAsync([.. prune, "--dry-run"])).Error, StringComparison.Ordinal);
        (await Opsync.RunAsync(prune)).ExpectExit(0);

        Opsync.Result missing = await Opsync.RunAsync("blocks", "missing", "--first", "1", "--data-dir", _temp["data"]);
        Assert.Contains("No blocks are stored", missing.ExpectExit(0).Error, StringComparison.Ordinal);
    }

    private static string? LevelOf(string about, Opsync.Result doctor) =>
        (string?)doctor.Json["trials"]?.AsArray().FirstOrDefault(t => (string?)t!["about"] == about)?["level"];

    private string WriteConfig(string chainMembers = "")
    {
        File.WriteAllText(_temp["opsync.json"], $$"""
            { "dataDir": "data", "http": { "listen": "{{_listen}}" }, "p2p": { "listen": "none", "discovery": false },
              "chains": [ { "network": "op-mainnet"{{chainMembers}} } ] }
            """);
        return _temp["opsync.json"];
    }
}
