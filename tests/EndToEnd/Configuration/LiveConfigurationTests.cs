using System.Net;
using System.Net.Http.Headers;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using OpSync.Codec.OpStack;
using OpSync.EndToEnd.Kit;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Configuration;

/// <summary>Configuration hot reload does not disturb a running service's clients.</summary>
[Long]
public sealed class LiveConfigurationTests : IDisposable
{
    private static int Changes => Rounds.Of(250, 1_000);

    private readonly TempDirectory _temp = new();
    private readonly List<ScriptedEngine> _engines = [];
    private string _config = "";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _temp.Dispose();

    [Fact]
    public async Task Nodes_and_tokens_are_reloaded_and_an_invalid_file_changes_nothing()
    {
        await using Sequencer sequencer = await Sequencer.StartAsync(_temp.Path, "--blocks", "30", "--block-ms", "1000");
        await MakeEnginesAsync(sequencer, 2);
        Write([0], "one");
        await using Service service = await StartAsync();
        await UntilAsync(service, "one", 0);

        // A node that was added by a command is taken over by the file entry with the same name.
        await File.WriteAllTextAsync(_temp["token"], "one", Token);
        string[] remote = ["--gateway", service.Address, "--token-file", _temp["token"]];
        (await Opsync.RunAsync(
            ["nodes", "add", "n1", "--engine", $"{_engines[1].Url}", "--jwt-secret", _temp["jwt.hex"], .. remote])).ExpectExit(0);
        await UntilAsync(service, "one", 0, 1);
        Write([0, 1], "two");
        await UntilAsync(service, "two", 0, 1);
        await File.WriteAllTextAsync(_temp["token"], "two", Token);
        await TestTime.UntilAsync(
            async () => (await Opsync.RunAsync(["nodes", "show", "n1", "--json", .. remote])).ExpectExit(0).Json,
            static n => (bool)n["configured"]!);
        Assert.Contains("is defined in the configuration", (await Opsync.RunAsync(
            ["nodes", "remove", "n1", .. remote])).ExpectExit(1).Error, StringComparison.Ordinal);
        Assert.Equal(HttpStatusCode.Unauthorized, (await AskAsync(service, "one")).StatusCode);

        string good = _config;
        Save(good.Replace("\"nodes\"", "\"knots\"", StringComparison.Ordinal));
        await UntilTroubleAsync(service, "two", "configurationMistake");
        await UntilAsync(service, "two", 0, 1);
        Save(good.Replace("\"follow\"", "\"dataDir\": \"elsewhere\", \"follow\"", StringComparison.Ordinal));
        await UntilTroubleAsync(service, "two", "restartNeeded");
        Write([1], "two");
        await UntilAsync(service, "two", 1);
        await service.SignalAsync(PosixSignal.SIGHUP);
        await UntilTroubleAsync(service, "two", null);

        // A second start with the same file detects the running service.
        Assert.Contains("OpSync is already running", (await Opsync.RunAsync(
            "up", "--config", _temp["opsync.json"])).ExpectExit(1).Error, StringComparison.Ordinal);

        // A command that read another service's file sends that service's ID, and is rejected.
        service.Http.DefaultRequestHeaders.Add("OpSync-Service", "another");
        Assert.Equal(HttpStatusCode.MisdirectedRequest, (await AskAsync(service, "two")).StatusCode);
        foreach (ScriptedEngine engine in _engines) await engine.DisposeAsync();
    }

    [Full(Part.Program)]
    [Fact]
    [InProcess]
    public async Task Hardfork_time_in_a_rollup_file_takes_effect_without_a_restart()
    {
        const ulong Time = 4_000_000_000;
        await using LeashedSequencer sequencer = await LeashedSequencer.StartAsync(_temp.Path, Token);
        await MakeEnginesAsync(sequencer.Rollup, sequencer.Address, sequencer.Signer, 1);
        Write([0], "one");
        await using Service service = await StartAsync();
        await UntilAsync(service, "one", 0);

        JsonNode rollup = JsonNode.Parse(await File.ReadAllTextAsync(sequencer.Rollup, Token))!;
        rollup[RollupConfig.KeyOf(Fork.Jovian)] = Time;
        await File.WriteAllTextAsync(sequencer.Rollup, rollup.ToJsonString(), Token);
        string kept = _temp[$"data/{rollup["l2_chain_id"]}/chain.json"];
        await TestTime.UntilAsync(() => File.ReadAllTextAsync(kept, Token), HasTime);
        service.Http.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Bearer", "one");
        await TestTime.UntilAsync(
            async () => await (await service.Http.PostAsJsonAsync(
                $"/rpc/{rollup["l2_chain_id"]}", new { jsonrpc = "2.0", id = 1, method = "optimism_rollupConfig" }, Token))
                .Content.ReadAsStringAsync(Token),
            HasTime, static text => text);
        await UntilTroubleAsync(service, "one", null);
        sequencer.Leash = () => _engines[0].Head + 2;
        await sequencer.GrowAsync(4);
        await _engines[0].DisposeAsync();

        static bool HasTime(string text) => text.Contains($"{Time}", StringComparison.Ordinal);
    }

    [Full(Part.Program)]
    [Fact]
    public async Task Second_start_on_a_used_port_reports_already_running_only_for_the_same_database()
    {
        Skip.Unless(PostgresServer.Obstacle is null, PostgresServer.Obstacle ?? "");
        await using PostgresServer postgres = await PostgresServer.StartAsync();
        string database = await postgres.CreateDatabaseAsync();
        string[] settings = ["--rollup", DevnetBlocks.Rollup, "--data-dir", _temp["data"], "--postgres"];
        await using Service service = await Service.StartAsync([.. settings, database]);
        Assert.Contains("OpSync is already running", await StartAgainAsync(database), StringComparison.Ordinal);
        Assert.Contains("another program", await StartAgainAsync(await postgres.CreateDatabaseAsync()), StringComparison.Ordinal);

        // 'opsync init' also detects the running service.
        Save($$"""{ "postgres": "{{database}}", "chains": [ { "rollup": "{{DevnetBlocks.Rollup}}" } ] }""");
        File.Copy(_temp["opsync.json"], _temp["opsync.json.bak"]);
        Assert.NotNull(await OpSync.Cli.Config.ExistingConfig.DescribeReloadAsync(_temp["opsync.json"], Token));

        async Task<string> StartAgainAsync(string at) =>
            (await Opsync.RunAsync(["up", "--http-listen", service.EndPoint, .. settings, at])).ExpectExit(1).Error;
    }

    /// <summary>A client reads its secret at startup, so it expects the previous one until it is restarted.</summary>
    [Full(Part.Program)]
    [Fact]
    [InProcess]
    public async Task Clients_are_driven_before_and_after_they_load_a_rotated_secret()
    {
        await using Sequencer sequencer = await Sequencer.StartAsync(_temp.Path, "--blocks", "30", "--block-ms", "1000");
        await MakeEnginesAsync(sequencer, 2);
        Write([0, 1], "one");
        await using Service service = await StartAsync();
        await UntilAsync(service, "one", 0, 1);

        await File.WriteAllTextAsync(_temp["jwt.hex"], new string('7', 64), Token);
        Write([0, 1], "two");
        await UntilAsync(service, "two", 0, 1);
        await UntilFedAsync();
        _engines[0].JwtSecret.AsSpan().Fill(0x77);   // the client was restarted
        await UntilFedAsync();
        foreach (ScriptedEngine engine in _engines) await engine.DisposeAsync();

        Task UntilFedAsync()
        {
            ulong head = _engines.Max(static e => e.Head);
            return TestTime.UntilAsync(() => Task.FromResult(_engines.Min(static e => e.Head)), h => h >= head + 5);
        }
    }

    /// <summary>
    /// Half of the fleet is removed and added again while keys and certificates change. The other clients must not fall behind.
    /// </summary>
    [Full(Part.Program)]
    [Fact]
    public async Task Twenty_clients_stay_at_the_tip_while_config_reloads_remove_and_re_add_twenty_others()
    {
        Skip.Unless(PostgresServer.Obstacle is null, PostgresServer.Obstacle ?? "");
        await using PostgresServer postgres = await PostgresServer.StartAsync();
        using Certificates certificates = new(_temp["tls"]);
        await using LeashedSequencer sequencer = await LeashedSequencer.StartAsync(_temp.Path, Token);
        await MakeEnginesAsync(sequencer.Rollup, sequencer.Address, sequencer.Signer, 40);
        int siloPort = FreePort.Find(), gatewayPort = FreePort.Find();
        _template = $$"""
            { "postgres": "{{await postgres.CreateDatabaseAsync()}}", "health": { "listen": "127.0.0.1:{{FreePort.Find()}}" },
              "cluster": { "address": "127.0.0.1", "siloPort": {{siloPort}}, "gatewayPort": {{gatewayPort}},
                "secret": "{{ClusterSecrets.First}}",
                "tls": { "certificate": "tls/tls.crt", "key": "tls/tls.key", "ca": "tls/ca.crt" } },
            """ + _template.TrimStart()[1..];
        int[] all = [.. Enumerable.Range(0, 40)], half = [.. all.Where(static i => i % 2 == 0)];
        Write(all, "one");
        await using Service silo = await Service.StartAsAsync("silo", "--config", _temp["opsync.json"]);
        await using Service service = await Service.StartAsAsync("gateway", "--config", _temp["opsync.json"]);
        await UntilAsync(service, "one", all);

        // From here on, the chain advances only while every remaining client is within 2 blocks of the tip.
        await sequencer.GrowAsync(5);
        sequencer.Leash = () => half.Min(i => _engines[i].Head) + 2;
        for (int round = 0; round < 3; round++)
        {
            string token = $"round-{round}";
            Write(half, token);
            await UntilAsync(service, token, half);
            await sequencer.GrowAsync(3);
            await File.WriteAllTextAsync(_temp["headers"], $"http://127.0.0.1:1\nX-Api-Key: {round}\n", Token);
            certificates.Renew();
            Save(_config[..^10]);
            await UntilTroubleAsync(service, token, "configurationMistake");
            await certificates.UntilShownAtAsync(gatewayPort);
            await sequencer.GrowAsync(3);

            // Returning clients must not delay the others. They hang until the chain has grown, and are then restarted.
            ScriptedEngine[] hanging = round == 0 ? [.. all.Except(half).Select(i => _engines[i])] : [];
            foreach (ScriptedEngine engine in hanging) engine.IsStuck = true;
            Write(all, token);
            await TestTime.UntilAsync(
                async () => (await AskAsync(service, token, "/v1/nodes/n39")).StatusCode, static s => s == HttpStatusCode.OK);
            await sequencer.GrowAsync(5);
            foreach (ScriptedEngine engine in hanging) (engine.IsStuck, engine.IsUp, engine.IsUp) = (false, false, true);
            await UntilAsync(service, token, all);
        }

        Assert.All(_engines, static e => Assert.Empty(e.Model.Mistakes));

        // Commands cannot remove a node that is in the file, so emptying the list must remove the last nodes.
        Write([], "last");
        await UntilAsync(service, "last");
        foreach (ScriptedEngine engine in _engines) await engine.DisposeAsync();
    }

    /// <summary>Previous configurations are not retained in memory.</summary>
    [Full(Part.Program)]
    [Fact]
    [MeasuresMemory]
    public async Task Peak_memory_grows_by_less_than_48_MiB_over_hundreds_of_config_reloads()
    {
        await using Sequencer sequencer = await Sequencer.StartAsync(_temp.Path, "--blocks", "30", "--block-ms", "1000");
        await MakeEnginesAsync(sequencer, 4);
        Write([0, 1, 2, 3], "first");
        await using Service service = await StartAsync();
        await UntilAsync(service, "first", 0, 1, 2, 3);
        long early = 0;
        for (int change = 1; change <= Changes; change++)
        {
            Write(change % 2 == 0 ? [0, 1, 2, 3] : [0, 2], $"token-{change}");
            await service.SignalAsync(PosixSignal.SIGHUP);
            await TestTime.UntilAsync(
                async () => (await AskAsync(service, $"token-{change}")).StatusCode, static s => s == HttpStatusCode.OK);
            if (change == Changes / 5) early = service.MemoryPeak;
        }

        long grown = (service.MemoryPeak - early) >> 20;
        TestContext.Current.TestOutputHelper!.WriteLine(
            $"{early >> 20} MiB after {Changes / 5} changes, {grown} MiB more after {Changes}");
        Assert.True(grown < 48, $"{Changes * 4 / 5} changes took {grown} MiB.");
        foreach (ScriptedEngine engine in _engines) await engine.DisposeAsync();
    }

    private Task MakeEnginesAsync(Sequencer sequencer, int count) =>
        MakeEnginesAsync(sequencer.Rollup, sequencer.Address, sequencer.Signer, count);

    private async Task MakeEnginesAsync(string rollup, string peer, string signer, int count)
    {
        Assert.True(RollupConfig.TryRead(await File.ReadAllBytesAsync(rollup, Token), out ChainSpec? chain, out _));
        for (int i = 0; i < count; i++) _engines.Add(new ScriptedEngine(chain));
        await File.WriteAllTextAsync(_temp["jwt.hex"], Convert.ToHexStringLower(_engines[0].JwtSecret), Token);
        await File.WriteAllTextAsync(_temp["headers"], "", Token);
        _config = $$"""
            { "dataDir": "data", "fetch": { "headers": "headers" }, "p2p": { "listen": "none" }, "nodes": [ NODES ],
              "chains": [ { "rollup": "{{rollup}}", "peers": "{{peer}}", "signer": "{{signer}}",
                            "follow": { "depth": "all" } } ],
              "http": { "listen": "127.0.0.1:{{FreePort.Find()}}",
                        "tokens": [ { "name": "t", "hash": "HASH", "scopes": "read,admin" } ] } }
            """;
        _template = _config;
    }

    private string _template = "";

    private void Write(int[] nodes, string token)
    {
        string list = string.Join(",\n", nodes.Select(
            i => $$"""{ "name": "n{{i}}", "engine": "{{_engines[i].Url}}", "jwtSecret": "jwt.hex" }"""));
        _config = _template.Replace("NODES", list, StringComparison.Ordinal).Replace(
            "HASH", Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(token))), StringComparison.Ordinal);
        Save(_config);
    }

    private void Save(string text) => File.WriteAllText(_temp["opsync.json"], text);

    private Task<Service> StartAsync() => Service.StartAsync("--config", _temp["opsync.json"], "--http-listen", Listen());

    private string Listen() => (string)JsonNode.Parse(_config)!["http"]!["listen"]!;

    /// <summary>Waits until the service has exactly these nodes, all at the tip.</summary>
    private static Task UntilAsync(Service service, string token, params int[] nodes) => TestTime.UntilAsync(
        async () => await (await AskAsync(service, token)).Content.ReadAsStringAsync(Token),
        text => JsonNode.Parse(text)!["items"] is JsonArray items && items.Count == nodes.Length
            && nodes.All(i => items.Any(n => (string?)n!["name"] == $"n{i}" && (string?)n["state"] == "atTip")),
        static text => text);

    private static Task UntilTroubleAsync(Service service, string token, string? code) => TestTime.UntilAsync(
        async () => await (await AskAsync(service, token, "/v1/status")).Content.ReadAsStringAsync(Token),
        text => code is not null ? text.Contains($"\"{code}\"", StringComparison.Ordinal)
            : !text.Contains("\"configurationMistake", StringComparison.Ordinal)
                && !text.Contains("\"restartNeeded", StringComparison.Ordinal),
        static text => text);

    private static async Task<HttpResponseMessage> AskAsync(Service service, string token, string path = "/v1/nodes?limit=200")
    {
        using HttpRequestMessage request = new(HttpMethod.Get, path);
        request.Headers.Authorization = new AuthenticationHeaderValue("Bearer", token);
        return await service.Http.SendAsync(request, Token);
    }
}
