using System.Diagnostics;
using System.Text.Json.Nodes;
using OpSync.Hosting.Configuration;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Fleet;

/// <summary>Changing a node, rolling back an upgrade and restoring a backup report only what happened.</summary>
[Full(Part.Program)]
[InProcess]
public sealed class OperatorWorkflowTests : IAsyncLifetime
{
    private readonly TempDirectory _temp = new();
    private readonly ScriptedEngine[] _engines =
        [.. Enumerable.Range(0, 3).Select(static _ => new ScriptedEngine(RollupFile.Read(DevnetBlocks.Rollup).Chain))];

    private Service _service = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        await using RpcEndpoint endpoint = new(DevnetBlocks.ChainId, DevnetBlocks.Find);
        await RunAsync(
            0, "sync", "--rollup", DevnetBlocks.Rollup, "--data-dir", "data/901", "--first", "1",
            "--anchor", $"{DevnetBlocks.Ids[5]}", "--endpoint", $"{endpoint.Url}");
        await File.WriteAllTextAsync(_temp["jwt.hex"], Convert.ToHexStringLower(_engines[0].JwtSecret), Token);
        await File.WriteAllTextAsync(_temp["opsync.json"], $$"""
            { "dataDir": "data", "chains": [ { "rollup": "{{DevnetBlocks.Rollup}}" } ], "p2p": { "listen": "none" },
              "http": { "listen": "127.0.0.1:{{FreePort.Find()}}" }, "nodes": [
              { "name": "a", "engine": "{{_engines[0].Url}}", "jwtSecret": "jwt.hex", "driver": "opsync" },
              { "name": "b", "engine": "{{_engines[1].Url}}", "jwtSecret": "jwt.hex", "driver": "opsync" } ] }
            """, Token);
        _service = await Service.StartAsAsync("up", "--config", _temp["opsync.json"]);
        await UntilAtTipAsync("a");
        await UntilAtTipAsync("b");
    }

    public async ValueTask DisposeAsync()
    {
        if (_service is not null) await _service.DisposeAsync();
        foreach (ScriptedEngine engine in _engines) await engine.DisposeAsync();
        _temp.Dispose();
    }

    [Fact]
    public async Task Rollback_that_skips_upgraded_nodes_names_them_and_is_incomplete()
    {
        string[] restart = ["nodes", "rolling-restart", "--all", "--drain", "0s", "--min-ready", "0s"];
        string[] rollback = ["--", "sh", "-c", "echo $OPSYNC_NODE >> log"];
        await RunAsync(1, [.. restart, "--", "sh", "-c", "[ $OPSYNC_NODE = a ]"]);

        string output = await RunAsync(3, [.. restart, .. rollback]);

        Assert.Contains(
            "Skipping the script for a. To run it on every node, use --from-start.", output, StringComparison.Ordinal);
        Assert.Contains("on 1 of 2 nodes, and not on a.", output, StringComparison.Ordinal);
        await RunAsync(0, [.. restart, "--from-start", .. rollback]);
        Assert.Equal(["b", "a", "b"], await File.ReadAllLinesAsync(_temp["log"], Token));
    }

    [Fact]
    public async Task Resuming_with_an_edited_script_succeeds_and_names_the_nodes_with_the_previous_version()
    {
        string[] restart = ["nodes", "rolling-restart", "--all", "--drain", "0s", "--min-ready", "0s", "--", "sh", "./script"];
        await File.WriteAllTextAsync(_temp["script"], "[ $OPSYNC_NODE = a ]", Token);
        Assert.Contains("The script failed on b.", await RunAsync(1, restart), StringComparison.Ordinal);
        Assert.DoesNotMatch("edited|different|no record", await RunAsync(1, restart));

        await File.WriteAllTextAsync(_temp["script"], "true", Token);

        Assert.Contains("a previous version ran on a.", await RunAsync(0, restart), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Dry_run_prints_the_plan_that_resume_then_follows()
    {
        string[] restart = ["nodes", "rolling-restart", "--all", "--drain", "0s", "--min-ready", "0s"];
        await RunAsync(1, [.. restart, "--", "sh", "-c", "[ $OPSYNC_NODE = a ]"]);
        string before = await _service.Http.GetStringAsync("/v1/fleet/turn", Token);

        Assert.Matches("\na .* skip.*\nb .* run the script", await RunAsync(0, [.. restart, "--dry-run"]));
        Assert.Matches("Unknown option '--dryrun'.*--dry-run", await RunAsync(2, [.. restart, "--dryrun", "--", "true"]));
        await RunAsync(2, "nodes", "remove", "a", "--dry-run");
        await RunAsync(1, "nodes", "rolling-restart", "a", "--dry-run");

        Assert.Equal(before, await _service.Http.GetStringAsync("/v1/fleet/turn", Token));
        Assert.Matches("1 of 2 nodes, and not on a", await RunAsync(0, [.. restart, "--resume", "--", "true"]));
    }

    [Fact]
    public async Task Script_is_validated_before_the_drain_and_needs_no_shebang()
    {
        if (OperatingSystem.IsWindows()) throw new PlatformNotSupportedException();
        string[] restart = ["nodes", "rolling-restart", "--all", "--drain", "0s", "--min-ready", "0s", "--", "./script"];
        await File.WriteAllTextAsync(_temp["script"], "#!/usr/bin/env no-such-shell\n", Token);
        Assert.Matches("not executable", await RunAsync(2, restart));
        File.SetUnixFileMode(_temp["script"], UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
        Assert.Matches("interpreter 'no-such-shell'", await RunAsync(2, restart));
        Assert.Empty((await GetAsync("/v1/fleet/turn"))["nodes"]!.AsArray());

        await File.WriteAllTextAsync(_temp["script"], "echo $OPSYNC_NODE >> log\n", Token);
        await RunAsync(0, "nodes", "pause", "b");
        Assert.Matches("Skipping paused nodes: b", await RunAsync(0, restart));
        Assert.Equal(["a"], await File.ReadAllLinesAsync(_temp["log"], Token));
    }

    [Fact]
    public async Task Changing_one_setting_keeps_the_others_also_when_the_node_moves_to_the_file()
    {
        string[] add = ["nodes", "add", "c", "--engine", $"{_engines[2].Url}"];
        await RunAsync(0, [.. add, "--jwt-secret", "jwt.hex", "--sync-mode", "execution-layer"]);

        await RunAsync(0, [.. add, "--driver", "opsync"]);

        Assert.Equal("execution-layer", (string?)(await GetAsync("/v1/nodes/c"))["syncMode"]);
        await UntilAtTipAsync("c");
        Assert.Matches("repeat --jwt-secret", await RunAsync(2, [.. add, "--save"]));
        await RunAsync(0, [.. add, "--save", "--jwt-secret", "jwt.hex"]);
        await RunAsync(0, "nodes", "add", "c", "--rpc", $"{_engines[2].Url}");
        Assert.Equal(
            """{"driver":"opsync","skipSyncStartCheck":false,"hasJwtSecret":true,"hasRpc":true}""",
            await _service.Http.GetStringAsync("/v1/nodes/c/settings", Token));
        Assert.Matches(
            "(?s)\ndriver .*\nsafe .*\nfinalized .*execution-layer.*\nincidents ", await RunAsync(0, "nodes", "show", "c"));
        Assert.Matches("(?s)Deleted the entry 'c'.*Skipped .*: b", await RunAsync(1, "nodes", "remove", "c", "typo", "b"));
    }

    [Fact]
    public async Task Up_after_a_restore_into_an_empty_directory_uses_the_restored_configuration()
    {
        await RunAsync(0, "backup", "backup");
        await _service.StopAsync();
        string[] elsewhere = ["env", "-C", Directory.CreateDirectory(_temp["new"]).FullName];
        (await Opsync.RunBehindAsync(elsewhere, ["restore", "../backup"])).ExpectExit(0);

        using Process up = Opsync.StartBehind(elsewhere, ["up", "--p2p-listen", "none", "--http-listen", _service.EndPoint]);
        try
        {
            Assert.NotNull(await up.StandardOutput.ReadLineAsync(Token).AsTask().WaitAsync(TestTime.Max, Token));
            Assert.Equal(2, (await GetAsync("/v1/nodes"))["items"]!.AsArray().Count);
            await UntilAtTipAsync("b");
            (await Opsync.RunBehindAsync(elsewhere, ["nodes", "show", "b"])).ExpectExit(0);
            Assert.Matches("Not checked: .* --config .*opsync.json", (await Opsync.RunBehindAsync(elsewhere, ["doctor"])).Error);
        }
        finally
        {
            up.Kill();
            await up.WaitForExitAsync(CancellationToken.None);
        }
    }

    [Fact]
    public async Task Commands_accept_the_config_file_and_removing_several_entries_backs_up_the_original()
    {
        string file = _temp["opsync.json"];
        Assert.Matches("Reason: trial", await RunAsync(0, "nodes", "pause", "a", "--reason", "trial"));
        Assert.Matches("\na +paused", (await Opsync.RunAsync("status", "--config", file)).ExpectExit(0).Output);
        Assert.DoesNotContain("a|b", await RunAsync(0, "help", "nodes", "rolling-restart"), StringComparison.Ordinal);
        JsonNode config = JsonNode.Parse(await File.ReadAllTextAsync(file, Token))!;
        config["nodes"]!.AsArray().Add(JsonNode.Parse($$"""
            { "name": "pool", "eachAddress": true, "driver": "any",
              "engine": "http://localhost:{{_engines[2].Url.Port}}", "jwtSecret": "jwt.hex" }
            """));
        await File.WriteAllTextAsync(file, config.ToJsonString(), Token);
        await TestTime.UntilAsync(
            () => _service.Http.GetStringAsync("/v1/nodes", Token), static n => n.Contains("pool-", StringComparison.Ordinal));

        await RunAsync(0, "nodes", "remove", "a", "pool");

        Assert.Equal(config.ToJsonString(), await File.ReadAllTextAsync(file + ".bak", Token));
        JsonNode changed = JsonNode.Parse(await File.ReadAllTextAsync(file, Token))!;
        Assert.Equal("b", (string?)Assert.Single(changed["nodes"]!.AsArray())!["name"]);
    }

    /// <summary>Runs a command beside the configuration file, and returns both of its output streams.</summary>
    private async Task<string> RunAsync(int exitCode, params string[] arguments)
    {
        Opsync.Result result = (await Opsync.RunBehindAsync(["env", "-C", _temp.Path], arguments)).ExpectExit(exitCode);
        return result.Output + result.Error;
    }

    private Task<JsonNode> GetAsync(string path) => _service.GetAsync(path);

    private async Task UntilAtTipAsync(string name) => await TestTime.UntilAsync(
        () => GetAsync($"/v1/nodes/{name}"), static n => (string?)n["state"] == "atTip", static n => $"Not at the tip: {n}");
}
