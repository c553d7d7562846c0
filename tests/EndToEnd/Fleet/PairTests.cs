using System.Collections.Concurrent;
using System.Security.Cryptography;
using System.Text.Json.Nodes;
using OpSync.Codec.OpStack;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Fleet;

/// <summary>An HA pair for one fleet: a command sent to either instance applies to both.</summary>
public sealed class PairTests : IDisposable
{
    private static readonly string Hash = Convert.ToHexStringLower(SHA256.HashData("good"u8));

    private readonly TempDirectory _temp = new();
    private readonly string[] _listen = [$"127.0.0.1:{FreePort.Find()}", $"127.0.0.1:{FreePort.Find()}"];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _temp.Dispose();

    [Long]
    [Fact]
    public async Task Node_commands_reach_both_HA_instances_once_an_outage_or_partition_has_ended()
    {
        await using Sequencer sequencer = await Sequencer.StartAsync(_temp.Path, "--blocks", "30", "--block-ms", "1000");
        Assert.True(RollupConfig.TryRead(await File.ReadAllBytesAsync(sequencer.Rollup, Token), out ChainSpec? chain, out _));
        await using ScriptedEngine a = new(chain), b = new(chain), c = new(chain);
        ConcurrentQueue<string> outages = [];   // other incidents, such as failovers, resolve in the same period
        await using RpcEndpoint alarms = new(chain.ChainId, static _ => null)
        {
            Refusal = static _ => (200, "ok", null),
            OnRequest = body =>
            {
                JsonNode incident = JsonNode.Parse(body.GetRawText())!["incident"]!;
                if ($"{incident["code"]} {incident["node"]}" == "nodeUnreachable c")
                    outages.Enqueue(incident["ended"] is null ? "opened" : "resolved");
            },
        };
        await File.WriteAllTextAsync(_temp["jwt.hex"], Convert.ToHexStringLower(a.JwtSecret), Token);
        await File.WriteAllTextAsync(_temp["token"], "good", Token);
        Connect(true);
        Service[] services = [await StartAsync(0), await StartAsync(1)];
        try
        {
            await UntilAsync(services, "a", IsFed);
            await UntilAsync(services, "b", IsFed);
            await UntilStatusAsync(services, static s => s["verdict"]!["pair"] is { } pair && pair["problem"] is null);

            // Add a node by command, then pause a node.
            await RunAsync(services[0], "add", "c", "--engine", $"{c.Url}", "--jwt-secret", _temp["jwt.hex"]);
            await UntilAsync(services, "c", IsFed);
            string[] pauseA =
                ["nodes", "pause", "a", "--for", "1h", "--reason", "Its disk is changed.", .. Remote(services[0])];
            await TestTime.UntilAsync(() => Opsync.RunAsync(pauseA), static result => result.ExitCode == 0);
            await UntilAsync(services, "a", static n => Says(n, "Its disk is changed."));
            await UntilAsync(services, "a", static n => (bool?)n["pauseConfirmed"] == true);
            ulong stands = a.Head;
            await UntilAsync(b, b.Head + 5);
            Assert.Equal(stands, a.Head);
            await RunAsync(services[1], "resume", "a");
            await UntilAsync(services, "a", IsFed);
            await UntilAsync(a, b.Head);

            // Both instances get a rolling restart. They run in sequence, or the second is rejected with a reason.
            string script = $"mkdir {_temp["away"]} && echo $OPSYNC_NODE >> {_temp["done"]} && rmdir {_temp["away"]}";
            Opsync.Result[] restarts = await Task.WhenAll(services.Select((s, i) => Opsync.RunApartAsync(
                ["nodes", "rolling-restart", i == 0 ? "a" : "b", "--min-ready", "1s", .. Remote(s),
                    "--", "sh", "-c", script])));
            Assert.Contains(restarts, static t => t.ExitCode == 0);
            Assert.All(
                restarts.Where(static t => t.ExitCode != 0),
                static t => Assert.Contains("other instance", t.Error, StringComparison.Ordinal));
            Assert.Equal(restarts.Count(static t => t.ExitCode == 0), File.ReadLines(_temp["done"]).Count());

            // One instance is killed. The other continues alone and sends it the new decisions after the restart.
            await services[0].KillAsync();
            await UntilAsync(a, a.Head + 5);
            await UntilAsync(services[1..], "a", static n => (string?)n["drivenBy"] == "thisInstance");
            Opsync.Result pause = await Opsync.RunAsync(["nodes", "pause", "b", .. Remote(services[1])]);
            pause.ExpectExit(3);
            Assert.Contains("the pause of b is unconfirmed", pause.Error, StringComparison.Ordinal);
            await services[0].DisposeAsync();
            services[0] = await StartAsync(0);
            await UntilAsync(services, "b", static n => (string?)n["state"] == "paused");

            // Both instances run, but each rejects the other's token.
            Connect(false);
            await UntilStatusAsync(services, static s => HasTrouble(s, "pairSilent"));
            await RunAsync(services[0], "resume", "b");
            await UntilAsync(services[..1], "b", IsFed);
            await UntilAsync(services[1..], "b", static n => (string?)n["state"] == "paused");
            Connect(true);
            await UntilAsync(services, "b", IsFed);
            await UntilStatusAsync(services, static s => !HasTrouble(s, "pairSilent"));

            // Both instances detect an unreachable client, and only one sends the alert.
            c.IsUp = false;
            await UntilStatusAsync(services, static s => HasTrouble(s, "nodeUnreachable"));
            await TestTime.UntilAsync(() => Task.FromResult(outages.Count), static n => n > 0);
            c.IsUp = true;
            await UntilStatusAsync(services, static s => !HasTrouble(s, "nodeUnreachable"));
            await TestTime.UntilAsync(() => Task.FromResult(outages.Count), static n => n > 1);
            Assert.Equal(["opened", "resolved"], outages);

            // The pause of node a was decided on the other instance.
            await services[1].StopAsync();
            Assert.Matches(@"Audit: t \(.*\) called POST /v1/fleet/pair .*pause/a=paused.*: 200", await services[1].Errors);

            // On a busy machine, the response to the handover can time out.
            Assert.Matches("Handed over to the other instance|Failed to hand over .*no answer", await services[1].Errors);
        }
        finally
        {
            foreach (Service service in services) await service.DisposeAsync();
        }

        Assert.All((ScriptedEngine[])[a, b, c], static e => Assert.Empty(e.Model.Mistakes));

        Task<Service> StartAsync(int number) => sequencer.FollowAsync(
            _temp[$"data-{number}"], "--set", "chains[0].follow.depth=all", "--http-listen", _listen[number],
            "--set", "nodes[0].name=a", "--set", $"nodes[0].engine={a.Url}", "--set", $"nodes[0].jwtSecret={_temp["jwt.hex"]}",
            "--set", "nodes[1].name=b", "--set", $"nodes[1].engine={b.Url}", "--set", $"nodes[1].jwtSecret={_temp["jwt.hex"]}",
            "--set", $"pair.url=http://{_listen[1 - number]}", "--set", $"pair.token={_temp["pair-token"]}",
            "--set", "http.tokens[0].name=t", "--set", "http.tokens[0].scopes=read,admin",
            "--set", $"http.tokens[0].hash={Hash}",
            "--set", $"alerts.webhook={alarms.Url}", "--log-level", "information");
    }

    /// <summary>The commands run beside each instance's configuration file, as an operator on that host runs them.</summary>
    [Long]
    [Fact]
    public async Task Node_added_or_removed_beside_one_configuration_file_is_added_or_removed_on_both_instances()
    {
        await using RpcEndpoint node = new(901, static _ => null);
        await File.WriteAllTextAsync(_temp["token"], "good", Token);
        await using Service one = await StartAsync(0), other = await StartAsync(1);

        await NodesAsync(0, "add", "a", "--op-node", $"{node.Url}");
        await UntilAsync([one, other], "a", static n => !(bool)n["configured"]!);

        // Both files get an entry. The removal reaches the other instance first, and a deployment restores its file later.
        foreach (int number in (int[])[0, 1]) await NodesAsync(number, "add", "a", "--op-node", $"{node.Url}", "--save");
        await NodesAsync(0, "remove", "a");
        await NodesAsync(0, "add", "b", "--op-node", $"{node.Url}b");
        await UntilAsync([other], "b", static _ => true);
        await ConfigureAsync(1);
        await UntilAnswerAsync([other, one], "/v1/nodes", static n => n["items"]!.AsArray() is [{ } b] && $"{b["name"]}" == "b");

        async Task<Service> StartAsync(int number)
        {
            await ConfigureAsync(number);
            return await Service.StartAsAsync("up", "--p2p-listen", "none", "--config", _temp[$"{number}.json"]);
        }

        Task ConfigureAsync(int number) => File.WriteAllTextAsync(_temp[$"{number}.json"], $$"""
            { "dataDir": "data-{{number}}", "chains": [ { "rollup": "{{DevnetBlocks.Rollup}}" } ],
              "http": { "listen": "{{_listen[number]}}", "tokens": [ { "hash": "{{Hash}}", "scopes": "read,admin" } ] },
              "pair": { "url": "http://{{_listen[1 - number]}}", "token": "token" } }
            """, Token);

        async Task NodesAsync(int number, params string[] arguments) =>
            (await Opsync.RunBehindAsync(
                ["env", $"OPSYNC_CONFIG={_temp[$"{number}.json"]}"], ["nodes", .. arguments, "--token-file", _temp["token"]]))
            .ExpectExit(0);
    }

    [Long]
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Doctor_reports_a_shared_identity_or_heartbeat_and_different_read_tokens(bool isWrong)
    {
        await using RpcEndpoint receiver = new(901, static _ => null) { Refusal = static _ => (200, "ok", null) };
        await File.WriteAllTextAsync(_temp["token"], "good", Token);
        await using Service one = await StartAsync(0), other = await StartAsync(1);
        string[] expected = isWrong ? ["identity of the pair", "heartbeat of the pair", "tokens of the pair"] : [];

        foreach (string[] target in (string[][])[Remote(one), ["--config", _temp["1.json"], "--token-file", _temp["token"]]])
        {
            Opsync.Result doctor = await TestTime.UntilAsync(
                () => Opsync.RunAsync(["doctor", "--json", .. target]),
                static r => !r.Output.Contains("HA pair", StringComparison.Ordinal), static r => r.Output);

            IEnumerable<string> names = JsonNode.Parse(doctor.Output)!["trials"]!.AsArray().Select(static t => $"{t!["about"]}");
            Assert.Equal(expected, names.Where(static n => n.EndsWith("of the pair", StringComparison.Ordinal)));
            Assert.DoesNotContain("SECRET", doctor.Output, StringComparison.Ordinal);
        }

        await UntilAnswerAsync([other], "/v1/fleet/pair/fingerprints", static f => $"{f["heartbeat"]}".Length == 8);

        async Task<Service> StartAsync(int number)
        {
            int own = isWrong ? 0 : number;
            int shared = isWrong ? number : 0;
            await File.WriteAllTextAsync(_temp[$"{number}.json"], $$"""
                { "dataDir": "data-{{number}}", "chains": [ { "rollup": "{{DevnetBlocks.Rollup}}" } ],
                  "p2p": { "listen": "none", "key": "{{own}}.key" }, "alerts": { "heartbeat": "{{receiver.Url}}SECRET{{own}}" },
                  "http": { "listen": "{{_listen[number]}}", "tokens": [
                    { "hash": "{{Hash}}", "scopes": "read,admin" }, { "hash": "{{shared + 1:x64}}", "scopes": "read" } ] },
                  "pair": { "url": "http://{{_listen[1 - number]}}", "token": "token" } }
                """, Token);
            return await Service.StartAsAsync("up", "--config", _temp[$"{number}.json"]);
        }
    }

    private void Connect(bool isOn) => File.WriteAllText(_temp["pair-token"], isOn ? "good" : "bad");

    private string[] Remote(Service service) => ["--gateway", service.Address, "--token-file", _temp["token"]];

    private async Task RunAsync(Service service, params string[] arguments) =>
        (await Opsync.RunAsync(["nodes", .. arguments, .. Remote(service)])).ExpectExit(0);

    private static bool IsFed(JsonNode node) => (string?)node["state"] is "atTip" or "standby";

    private static bool Says(JsonNode node, string words) => $"{node["note"]}".Contains(words, StringComparison.Ordinal);

    private static bool HasTrouble(JsonNode status, string code) =>
        status["verdict"]!["troubles"]!.AsArray().Any(t => (string?)t!["code"] == code);

    private static Task UntilAsync(ScriptedEngine engine, ulong head) => TestTime.UntilAsync(
        () => Task.FromResult(engine.Head), h => h >= head, static h => $"The client stands at {h}.");

    private static Task UntilAsync(Service[] services, string node, Func<JsonNode, bool> holds) =>
        UntilAnswerAsync(services, $"/v1/nodes/{node}", n => n["state"] is not null && holds(n));

    private static Task UntilStatusAsync(Service[] services, Func<JsonNode, bool> holds) =>
        UntilAnswerAsync(services, "/v1/status", s => s["verdict"] is not null && holds(s));

    private static async Task UntilAnswerAsync(Service[] services, string path, Func<JsonNode, bool> holds)
    {
        foreach (Service service in services)
        {
            await TestTime.UntilAsync(
                async () =>
                {
                    using HttpRequestMessage request = new(HttpMethod.Get, path);
                    request.Headers.Authorization = new("Bearer", "good");
                    using HttpResponseMessage response = await service.Http.SendAsync(request, Token);
                    return JsonNode.Parse(await response.Content.ReadAsStringAsync(Token))!;
                },
                holds, static n => n.ToJsonString());
        }
    }
}
