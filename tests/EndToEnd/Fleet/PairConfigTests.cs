using System.Text.Json.Nodes;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;
using static OpSync.EndToEnd.Fleet.PairRequests;

namespace OpSync.EndToEnd.Fleet;

/// <summary>The two configuration files of an HA pair.</summary>
[Full(Part.Program)]
public sealed class PairConfigTests : IDisposable
{
    private readonly TempDirectory _temp = new();
    private readonly string[] _listen = [$"127.0.0.1:{FreePort.Find()}", $"127.0.0.1:{FreePort.Find()}"];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _temp.Dispose();

    /// <summary>The commands run beside each instance's configuration file, as an operator on that host runs them.</summary>
    [Fact]
    public async Task Node_added_or_removed_beside_one_configuration_file_is_added_or_removed_on_both_instances()
    {
        await using RpcEndpoint node = new(901, static _ => null);
        await File.WriteAllTextAsync(_temp["token"], AdminToken, Token);
        await using Service one = await StartAsync(0), other = await StartAsync(1);

        await NodesAsync(0, "add", "a", "--op-node", $"{node.Url}");
        await UntilNodeAsync([one, other], "a", static n => !(bool)n["configured"]!);

        // Both files get an entry. The removal reaches the other instance first, and a deployment restores its file later.
        foreach (int number in (int[])[0, 1]) await NodesAsync(number, "add", "a", "--op-node", $"{node.Url}", "--save");
        await NodesAsync(0, "remove", "a");
        await NodesAsync(0, "add", "b", "--op-node", $"{node.Url}b");
        await UntilNodeAsync([other], "b", static _ => true);
        await ConfigureAsync(1);
        await UntilAnswerAsync([other, one], "/v1/nodes", static n => n["items"]!.AsArray() is [{ } b] && $"{b["name"]}" == "b");

        async Task<Service> StartAsync(int number)
        {
            await ConfigureAsync(number);
            return await Service.StartAsAsync("up", "--p2p-listen", "none", "--config", _temp[$"{number}.json"]);
        }

        Task ConfigureAsync(int number) => File.WriteAllTextAsync(_temp[$"{number}.json"], $$"""
            { "dataDir": "data-{{number}}", "chains": [ { "rollup": "{{DevnetBlocks.Rollup}}" } ],
              "http": { "listen": "{{_listen[number]}}", "tokens": [ { "hash": "{{AdminTokenHash}}", "scopes": "read,admin" } ] },
              "pair": { "url": "http://{{_listen[1 - number]}}", "token": "token" } }
            """, Token);

        async Task NodesAsync(int number, params string[] arguments) =>
            (await Opsync.RunBehindAsync(
                ["env", $"OPSYNC_CONFIG={_temp[$"{number}.json"]}"], ["nodes", .. arguments, "--token-file", _temp["token"]]))
            .ExpectExit(0);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Doctor_reports_a_shared_identity_or_heartbeat_and_different_read_tokens(bool isWrong)
    {
        await using RpcEndpoint receiver = new(901, static _ => null) { Refusal = static _ => (200, "ok", null) };
        await File.WriteAllTextAsync(_temp["token"], AdminToken, Token);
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
                    { "hash": "{{AdminTokenHash}}", "scopes": "read,admin" },
                    { "hash": "{{shared + 1:x64}}", "scopes": "read" } ] },
                  "pair": { "url": "http://{{_listen[1 - number]}}", "token": "token" } }
                """, Token);
            return await Service.StartAsAsync("up", "--config", _temp[$"{number}.json"]);
        }
    }

    private string[] Remote(Service service) => ["--gateway", service.Address, "--token-file", _temp["token"]];
}
