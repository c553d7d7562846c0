using System.Diagnostics;
using System.Net;
using System.Runtime.InteropServices;
using System.Text.Json.Nodes;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Fleet;

/// <summary>Execution clients that one service keeps at the tip.</summary>
[InProcess]
public sealed class NodeTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private string Data => Path.Combine(_directory.Path, "data");

    public void Dispose() => _directory.Dispose();

    [Fact]
    [Full(Part.Program)]
    public async Task Node_saved_by_a_command_is_added_updated_and_removed_in_the_config_file()
    {
        ChainSpec chain = await FillAsync();
        await using ScriptedEngine engine = new(chain);
        string config = Path.Combine(_directory.Path, "opsync.json"), secret = Path.Combine(_directory.Path, "jwt.hex");
        await File.WriteAllTextAsync(secret, Convert.ToHexStringLower(engine.JwtSecret), Token);
        int port = FreePort.Find();
        await File.WriteAllTextAsync(
            config, $$"""
            {
              "chains": [ { "rollup": "{{DevnetBlocks.Rollup}}", "dataDir": "{{Data}}" } ],   // ours
              "dataDir": "{{_directory.Path}}", "http": { "listen": "127.0.0.1:{{port}}" }
            }
            """, Token);
        await using Service service = await Service.StartAsAsync("up", "--p2p-listen", "none", "--config", config);
        string[] here = ["env", $"OPSYNC_CONFIG={config}"], add =
            ["nodes", "add", "replica", "--engine", engine.Url.ToString(), "--jwt-secret", secret, "--save", "--json"];

        Assert.True((bool)(await Opsync.RunBehindAsync(here, add)).ExpectExit(0).Json["configured"]!);
        await UntilAsync(service, "replica", "atTip");
        (await Opsync.RunBehindAsync(here, [.. add, "--sync-mode", "execution-layer"])).ExpectExit(0);
        await TestTime.UntilAsync(
            async () => (string)(await ListAsync(service)).Single()!["syncMode"]!, static mode => mode == "execution-layer");
        string text = await File.ReadAllTextAsync(config, Token);
        Assert.Contains("// ours", text, StringComparison.Ordinal);
        Assert.Equal(1, text.Split("\"replica\"").Length - 1);

        string refused = (await Opsync.RunAsync([.. add, "--gateway", service.Address])).ExpectExit(2).Error;
        Assert.Contains("--save needs the configuration file", refused, StringComparison.Ordinal);

        // Without --save, a new secret is copied, because the given file may be temporary.
        string[] plain = [.. add.Where(static a => a != "--save")];
        await File.WriteAllTextAsync(config, text.Replace("jwt.hex", "previous.hex", StringComparison.Ordinal), Token);
        Assert.True((bool)(await Opsync.RunBehindAsync(here, plain)).ExpectExit(0).Json["configured"]!);
        Assert.Contains("\"opsync.json.replica.jwt\"", await File.ReadAllTextAsync(config, Token), StringComparison.Ordinal);
        await UntilAsync(service, "replica", "atTip");

        // The copy may be missing in a container, but the service still has the secret.
        File.Move(config + ".replica.jwt", config + ".away");
        Assert.Equal(0, await service.StopAsync());
        await using Service again = await Service.StartAsAsync("up", "--p2p-listen", "none", "--config", config);
        await UntilAsync(again, "replica", "atTip");
        File.Move(config + ".away", config + ".replica.jwt");
        (await Opsync.RunBehindAsync(here, ["nodes", "remove", "replica"])).ExpectExit(0);
        Assert.Empty(await ListAsync(again));
        Assert.False(File.Exists(config + ".replica.jwt"));
    }

    [Fact]
    [Long]
    public async Task Clients_reach_the_tip_again_after_a_crash_and_a_missing_JWT_or_wrong_chain_is_reported()
    {
        ChainSpec chain = await FillAsync();
        await using ScriptedEngine first = new(chain), second = new(chain), locked = new(chain), wrong = new(chain, chainId: 10);
        string secret = Path.Combine(_directory.Path, "jwt.hex");
        // The format in which clients save the secret.
        await File.WriteAllTextAsync(secret, "0x" + Convert.ToHexStringLower(first.JwtSecret) + "\r\n", Token);
        await using Service service = await Service.StartAsync(
            ["--rollup", DevnetBlocks.Rollup, "--data-dir", _directory.Path, "--set", $"chains[0].dataDir={Data}", "--engine",
            first.Url.ToString(), "--engine-jwt", secret]);
        string[] gateway = ["--gateway", service.Address, "--json"];
        (await Opsync.RunAsync(
            ["nodes", "add", "second", "--chain", "901", "--engine", $"ws://{second.Url.Authority}", "--jwt-secret", secret,
            .. gateway])).ExpectExit(0);
        (await Opsync.RunAsync(
            ["nodes", "add", "locked", "--chain", "901", "--engine", locked.Url.ToString(), .. gateway])).ExpectExit(0);
        (await Opsync.RunAsync(
            ["nodes", "add", "wrong", "--chain", "901", "--engine", wrong.Url.ToString(
                ), "--jwt-secret", secret, .. gateway])).ExpectExit(0);
        await UntilAsync(service, "node-0", "atTip");
        await UntilAsync(service, "second", "atTip");
        Assert.Equal((460UL, 460UL), (first.Head, second.Head));
        Assert.Contains("JWT", await UntilAsync(service, "locked", "refusing"), StringComparison.Ordinal);
        Assert.Contains("chain 10", await UntilAsync(service, "wrong", "stopped"), StringComparison.Ordinal);

        // The client is killed and restarts with fewer blocks.
        first.IsUp = false;
        await UntilAsync(service, "node-0", "unreachable");
        first.Model.Restart(lost: 100);
        first.IsUp = true;
        await UntilAsync(service, "node-0", "atTip");
        Assert.Equal(460UL, first.Head);
        Assert.Empty(first.Model.Mistakes);
        Assert.Empty(second.Model.Mistakes);

        Assert.Superset(
            new HashSet<string> { "locked", "node-0", "second", "wrong" }, OpSync.Cli.Program.CreateRoot()
                .Parse($"nodes pause --gateway {service.Address} ").GetCompletions().Select(static c => c.Label).ToHashSet());

        // The node is defined in the configuration, so it cannot be removed.
        Assert.Equal(1, (await Opsync.RunAsync(["nodes", "remove", "node-0", .. gateway])).ExitCode);
        (await Opsync.RunAsync(["nodes", "pause", "second", .. gateway])).ExpectExit(0);
        await UntilAsync(service, "second", "paused");
        (await Opsync.RunAsync(["nodes", "resume", "second", .. gateway])).ExpectExit(0);
        await UntilAsync(service, "second", "atTip");
        (await Opsync.RunAsync(["nodes", "remove", "second", "wrong", .. gateway])).ExpectExit(0);
        Assert.Equal(["locked", "node-0"], (await ListAsync(service)).Select(static n => (string)n!["name"]!).Order());
    }

    [Full(Part.Program)]
    [Fact]
    public async Task Node_entry_with_eachAddress_expands_to_the_resolved_addresses()
    {
        ChainSpec chain = await FillAsync();
        await using ScriptedEngine engine = new(chain);
        string secret = Path.Combine(_directory.Path, "jwt.hex");
        await File.WriteAllTextAsync(secret, Convert.ToHexStringLower(engine.JwtSecret), Token);
        await using Service service = await Service.StartAsync(
        [
            "--rollup", DevnetBlocks.Rollup, "--data-dir", _directory.Path, "--set", $"chains[0].dataDir={Data}",
            "--set", "nodes[0].name=replicas", "--set", $"nodes[0].engine=http://localhost:{engine.Url.Port}",
            "--set", $"nodes[0].jwtSecret={secret}", "--set", "nodes[0].eachAddress=true",
        ]);
        await TestTime.UntilAsync(
            async () => string.Join(' ', (await ListAsync(service)).Select(static n => $"{n!["name"]} {n["state"]}")),
            static nodes => nodes == "replicas-127.0.0.1 atTip");
    }

    [Long]
    [Fact]
    public async Task Client_that_rejects_a_block_as_invalid_is_stopped_while_the_other_reaches_the_tip()
    {
        ChainSpec chain = await FillAsync();
        await using ScriptedEngine good = new(chain), bad = new(chain);
        Hash32 hash = DevnetBlocks.Ids[200].Hash;
        bad.Model.Bad.Add(hash);
        string secret = Path.Combine(_directory.Path, "jwt.hex");
        await File.WriteAllTextAsync(secret, Convert.ToHexStringLower(good.JwtSecret), Token);
        string config = Path.Combine(_directory.Path, "opsync.json");
        await File.WriteAllTextAsync(
            config, $$"""
            { "chains": [ { "rollup": "{{DevnetBlocks.Rollup}}", "dataDir": "data" } ], "dataDir": ".", "nodes": [
              { "name": "good", "engine": "{{good.Url}}", "jwtSecret": "jwt.hex" },
              { "name": "bad", "engine": "{{bad.Url}}", "jwtSecret": "jwt.hex" } ] }
            """, Token);
        await using Service service = await Service.StartAsAsync("up", "--p2p-listen", "none", "--config", config);
        Assert.Contains(hash.ToString(), await UntilAsync(service, "bad", "stopped"), StringComparison.Ordinal);
        await UntilAsync(service, "good", "atTip");
        Assert.Equal((460UL, 199UL), (good.Head, bad.Head));
    }

    [Full(Part.Program)]
    [Fact]
    public async Task Op_nodes_with_and_without_payload_envelopes_are_driven_to_the_tip()
    {
        ChainSpec chain = await FillAsync(last: 99);   // Ecotone activates at block 100 and introduces the envelope
        await using ScriptedOpNode old = new(chain, isOld: true), young = new(chain);
        await using Service service = await Service.StartAsync(
        [
            "--rollup", DevnetBlocks.Rollup, "--data-dir", _directory.Path, "--set", $"chains[0].dataDir={Data}",
            "--set", $"nodes[0].opNode={old.Url}", "--set", $"nodes[1].opNode={young.Url}",
        ]);
        await UntilAsync(service, "node-0", "atTip");
        await UntilAsync(service, "node-1", "atTip");
        Assert.All(await ListAsync(service), static n => Assert.Equal(99, (int)n!["head"]!["number"]!));
        Assert.InRange(young.Model.WaitingMax, 1, 128);
    }

    [Full(Part.Program)]
    [Fact]
    public async Task Rolling_restart_stops_on_a_signal_or_script_failure_and_a_rerun_skips_finished_nodes()
    {
        ChainSpec chain = await FillAsync();
        await using ScriptedEngine a = new(chain), b = new(chain), c = new(chain);
        string secret = Path.Combine(_directory.Path, "jwt.hex"), log = Path.Combine(_directory.Path, "log");
        string script = Path.Combine(_directory.Path, "upgrade.sh"), fault = Path.Combine(_directory.Path, "fault");
        await File.WriteAllTextAsync(secret, Convert.ToHexStringLower(a.JwtSecret), Token);
        await File.WriteAllTextAsync(fault, "", Token);

        // The script waits for the test at the first node, and fails at the second while the fault file exists.
        await File.WriteAllTextAsync(script, $$"""
            echo "$OPSYNC_NODE $OPSYNC_HEIGHT:$OPSYNC_HASH" >> {{log}}
            while [ $OPSYNC_NODE = a ] && [ -e {{secret}} ] && [ ! -e {{log}}.go ]; do sleep 0.1; done
            [ $OPSYNC_NODE != b ] || [ ! -e {{fault}} ]
            """, Token);
        string config = Path.Combine(_directory.Path, "opsync.json");
        await File.WriteAllTextAsync(
            config, $$"""
            { "chains": [ { "rollup": "{{DevnetBlocks.Rollup}}", "dataDir": "data" } ], "dataDir": ".", "nodes": [
              { "name": "a", "engine": "{{a.Url}}", "jwtSecret": "jwt.hex" },
              { "name": "b", "engine": "{{b.Url}}", "jwtSecret": "jwt.hex" },
              { "name": "c", "engine": "{{c.Url}}", "jwtSecret": "jwt.hex" } ] }
            """, Token);
        await using Service service = await Service.StartAsync("--config", config);
        foreach (string node in (string[])["a", "b", "c"]) await UntilAsync(service, node, "atTip");
        string[] turn =
        [
            "nodes", "rolling-restart", "--all", "--min-ready", "0s", "--drain", "0s",
            "--gateway", service.Address, "--json",
            "--", "sh", script,
        ];

        // SIGHUP is sent when an SSH session drops.
        foreach (PosixSignal signal in (PosixSignal[])[PosixSignal.SIGTERM, PosixSignal.SIGHUP])
        {
            using Process stoppedSoon = Opsync.Start(turn);
            await UntilScriptRunsAsync();
            await Opsync.SignalAsync(stoppedSoon, signal);
            await stoppedSoon.WaitForExitAsync(Token).WaitAsync(TestTime.Max, Token);
            Assert.Equal(3, stoppedSoon.ExitCode);
            await UntilHealthAsync(HttpStatusCode.OK);
            File.Delete(log);
        }

        Task<Opsync.Result> first = Opsync.RunAsync(turn);
        await UntilScriptRunsAsync();
        Assert.Equal("The node is in a rolling restart.\n", await UntilHealthAsync(HttpStatusCode.ServiceUnavailable));
        a.IsUp = false;
        await File.WriteAllTextAsync(log + ".go", "", Token);
        await UntilAsync(service, "a", "unreachable");
        a.IsUp = true;
        Opsync.Result stopped = (await first).ExpectExit(1);
        Assert.Contains("The script for b exited with code 1.", stopped.Error, StringComparison.Ordinal);
        Assert.Equal(["done", "failed", "waiting"], stopped.Json["nodes"]!.AsArray().Select(static n => (string)n!["stage"]!));

        File.Delete(fault);
        Assert.Contains("1 of 3 are done", (await Opsync.RunAsync(turn)).ExpectExit(0).Error, StringComparison.Ordinal);
        Assert.Equal(
            ((string[])["a", "b", "b", "c"]).Select(static n => $"{n} {DevnetBlocks.Ids[460]}"),
            await File.ReadAllLinesAsync(log, Token));

        string[] gateway = ["--gateway", service.Address, "--json"];
        (await Opsync.RunAsync(
            ["nodes", "pause", "--all", "--for", "1h", "--reason", "The switch is replaced.", .. gateway])).ExpectExit(0);
        Assert.EndsWith("Reason: The switch is replaced.", await UntilAsync(service, "c", "paused"), StringComparison.Ordinal);
        (await Opsync.RunAsync(["nodes", "resume", "--all", .. gateway])).ExpectExit(0);
        await UntilAsync(service, "c", "atTip");

        Task UntilScriptRunsAsync() =>
            TestTime.UntilAsync(() => Task.FromResult(File.Exists(log)), static l => l, _ => "No script runs.");

        async Task<string> UntilHealthAsync(HttpStatusCode wanted)
        {
            using HttpResponseMessage health = await TestTime.UntilAsync(
                () => service.Http.GetAsync("/v1/nodes/a/health?maxBehind=1", Token), h => h.StatusCode == wanted,
                static h => $"The health check returns {h.StatusCode}.");
            return await health.Content.ReadAsStringAsync(Token);
        }
    }

    [Theory]
    [InlineData("either a node name or --all", "pause")]
    [InlineData("--all requires --for", "pause", "--all")]
    [InlineData("--all requires --for", "pause", "--all", "--reason", "disks")]
    [InlineData("Missing script", "rolling-restart", "--all")]
    [InlineData("either node names or --all", "rolling-restart", "--", "true")]
    [InlineData("either node names or --all", "rolling-restart", "a", "--all", "--", "true")]
    [InlineData("'soon' is not a duration", "rolling-restart", "a", "--min-ready", "soon", "--", "true")]
    [InlineData("no-such-script", "rolling-restart", "a", "--", "./no-such-script")]
    public async Task Invalid_node_commands_fail_before_contacting_the_service(string error, params string[] command) =>
        Assert.Contains(error, (await Opsync.RunAsync(["nodes", .. command])).ExpectExit(2).Error, StringComparison.Ordinal);

    [Theory]
    [InlineData("--l2.engine-sync", "--syncmode", "execution-layer")]
    [InlineData("--syncmode", "snap")]
    [InlineData("--l2", "ftp://10.0.0.1")]
    public async Task Conflicting_or_invalid_op_node_flags_are_rejected(params string[] flags)
    {
        Opsync.Result refused = (await Opsync.RunAsync(
            ["up", "--network", "op-sepolia", "--data-dir", _directory.Path, "--l2", "http://127.0.0.1:8551",
            .. flags])).ExpectExit(2);
        Assert.NotEmpty(refused.Error);
    }

    /// <summary>Fills the data directory with the recorded chain.</summary>
    private async Task<ChainSpec> FillAsync(int last = DevnetBlocks.Last)
    {
        await using RpcEndpoint endpoint = new(DevnetBlocks.ChainId, DevnetBlocks.Find);
        (await Opsync.RunAsync(
            "sync", "--rollup", DevnetBlocks.Rollup, "--data-dir", Data, "--first", "1", "--anchor", $"{DevnetBlocks.Ids[last]}",
            "--endpoint", endpoint.Url.ToString())).ExpectExit(0);
        Assert.True(RollupConfig.TryRead(await File.ReadAllBytesAsync(DevnetBlocks.Rollup, Token), out ChainSpec? chain, out _));
        return chain;
    }

    private static async Task<JsonArray> ListAsync(Service service) =>
        JsonNode.Parse(await service.Http.GetStringAsync("/v1/nodes", Token))!["items"]!.AsArray();

    /// <summary>Waits for a node state and returns its note.</summary>
    private static async Task<string> UntilAsync(Service service, string name, string state)
    {
        JsonNode node = await TestTime.UntilAsync(
            async () => (await ListAsync(service)).Single(n => (string)n!["name"]! == name)!,
            n => (string)n["state"]! == state,
            n => $"{name} does not get to {state}: {n}");
        return (string?)node["note"] ?? "";
    }
}
