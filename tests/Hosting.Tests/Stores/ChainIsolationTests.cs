using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json.Nodes;
using Microsoft.Extensions.DependencyInjection;
using OpSync.Hosting.Configuration;
using OpSync.Hosting.Stores;
using OpSync.Silo.Chains;
using OpSync.Silo.Hosting;
using OpSync.Storage.Postgres;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Hosting.Tests.Stores;

/// <summary>A service with three chains, each with a node. A fault or command of one chain leaves the others alone.</summary>
public sealed class ChainIsolationTests : IDisposable
{
    private const string ApiKey = "kQ7rT2mZ9xW4vB6nJ8pL";

    private static readonly int[] Ids = [901, 902, 903];

    private readonly TempDirectory _temp = new();
    private readonly TcpListener _servers = new(IPAddress.Loopback, 0);   // accepts connections and never responds
    private readonly HttpClient _http = new();
    private string? _postgres;

    public ChainIsolationTests() => _servers.Start();

    private enum Damage
    {
        None,
        TruncatedRollup,
        NewGenesis,
        InvalidSource,
    }

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private string Config => _temp["opsync.json"];

    public void Dispose()
    {
        _http.Dispose();
        _servers.Dispose();
        _temp.Dispose();
    }

    [Fact]
    public Task Damaged_chain_keeps_its_last_valid_settings_at_a_reload_and_at_a_start() =>
        DamageAsync([(902, Damage.NewGenesis)]);

    [Long]
    [Fact]
    public async Task Each_chain_damaged_in_turn_keeps_its_last_valid_settings_on_PostgreSQL()
    {
        Skip.Unless(PostgresServer.Obstacle is null, PostgresServer.Obstacle ?? "");
        await using PostgresServer server = await PostgresServer.StartAsync();
        _postgres = $"postgresql://postgres@{Uri.EscapeDataString(server.Directory)}/postgres";

        await DamageAsync([(901, Damage.TruncatedRollup), (902, Damage.NewGenesis), (903, Damage.InvalidSource)]);
    }

    [Fact]
    public async Task Chain_that_never_loaded_is_left_out_and_does_not_affect_the_status_of_the_others()
    {
        Write(902, Damage.TruncatedRollup);
        await using RunningService service = await RunningService.StartAsync(Config);

        Assert.Equal([901ul, 903ul], service.Services.GetRequiredService<ChainRegistry>().ChainIds.Order());
        JsonNode incident = await UntilFailureAsync(service);
        Assert.Contains("'c902', so it is not running", $"{incident["text"]}", StringComparison.Ordinal);
        JsonNode status = await GetAsync(service, "/v1/status?chain=c901");
        Assert.Equal(["c901", "n901"], [.. NamesOf(status["chains"]), .. NamesOf(status["nodes"])]);
        Assert.DoesNotContain("chainNotLoaded", status.ToJsonString(), StringComparison.Ordinal);
    }

    [Fact]
    public void Configuration_is_rejected_if_no_chain_loads_or_an_error_is_outside_the_chains()
    {
        Write();
        Assert.Null(Load(("log.level", "loud"), ("chains[0].keep", "long")));
        Assert.Null(Load(("chains[0].keep", "long"), ("chains[1].keep", "long"), ("chains[2].keep", "long")));

        // The only chain that loads must not get a node that names none.
        Assert.Equal(["n903"], Load(("chains[0].keep", "long"), ("chains[1].keep", "long"), ("nodes[0].chain", ""))!.Nodes.Keys);
        Assert.Equal(["n901", "n902"], Load(("chains[0].keep", "long"), ("chains[1].keep", "long"))!.SkippedNodes);

        ServiceConfig? Load(params (string Path, string Value)[] settings)
        {
            SettingValues values = new();
            values.AddFile(Config);
            foreach ((string path, string value) in settings) values.AddText(path, value, "test");
            return new ChainLoader(Role.Up).Load(values);
        }
    }

    [Fact]
    public async Task Pauses_and_rolling_restarts_with_a_chain_affect_only_its_nodes()
    {
        Write();
        await using RunningService service = await RunningService.StartAsync(Config);

        Assert.Equal(["n903"], NamesOf((await PostAsync("pause?chain=c903")).Body["items"]));
        Assert.Equal(["n903"], await PausedAsync());
        Assert.Equal(["n901"], NamesOf((await BeginAsync("turn?chain=c901", "first"))["nodes"]));
        Assert.Equal(["n902"], NamesOf((await BeginAsync("turn?chain=902", "second"))["nodes"]));

        Assert.Equal(HttpStatusCode.Conflict, (await PostAsync("turn", "third")).Status);
        Assert.Equal(["n901"], NamesOf((await PostAsync("turn/step", "first")).Body["nodes"]));
        Assert.Equal(["n901", "n902"], NamesOf((await GetAsync(service, "/v1/fleet/turn"))["nodes"]));
        Assert.Empty(NamesOf((await GetAsync(service, "/v1/fleet/turn?chain=c903"))["nodes"]));
        await PostAsync("resume?chain=c901");
        Assert.Equal(["n903"], await PausedAsync());
        await PostAsync("resume?chain=c903");
        Assert.Empty(await PausedAsync());

        async Task<IEnumerable<string>> PausedAsync() => (await GetAsync(service, "/v1/nodes"))["items"]!.AsArray()
            .Where(static n => (string?)n!["state"] == "paused").Select(static n => (string)n!["name"]!);

        // A rolling restart is refused until every node has reported once.
        async Task<JsonNode> BeginAsync(string route, string command) => (await TestTime.UntilAsync(
            () => PostAsync(route, command), static r => r.Status == HttpStatusCode.OK, static r => $"{r.Body}")).Body;

        async Task<(HttpStatusCode Status, JsonNode Body)> PostAsync(string route, string? command = null)
        {
            JsonObject body = new() { ["command"] = command };
            if (route.EndsWith("/step", StringComparison.Ordinal)) body["scripts"] = new JsonObject();
            using HttpContent? content = command is null ? null : JsonContent.Create(body);
            using HttpResponseMessage response =
                await _http.PostAsync(new Uri(service.Address, $"/v1/fleet/{route}"), content, Token);
            return (response.StatusCode, JsonNode.Parse(await response.Content.ReadAsStringAsync(Token))!);
        }
    }

    private static IEnumerable<string> NamesOf(JsonNode? list) => list!.AsArray().Select(static n => (string)n!["name"]!);

    private static Task<JsonNode> GetAsync(RunningService service, string path) => service.GetAsync(path, token: null);

    private static async Task<JsonNode> UntilFailureAsync(RunningService service, int? chainId = null) =>
        (await TestTime.UntilAsync(
            async () => (await GetAsync(service, "/v1/status"))["verdict"]?["troubles"]!.AsArray().FirstOrDefault(
                t => $"{t!["code"]} {t["level"]}" == "chainNotLoaded critical" && (int?)t["chainId"] == chainId),
            static incident => incident is not null))!;

    private async Task DamageAsync((int Id, Damage Damage)[] steps)
    {
        Write();
        RunningService service = await RunningService.StartAsync(Config);
        try
        {
            string[] expected = Describe(service);
            foreach ((int id, Damage damage) in steps)
            {
                Write(id, damage);
                await service.ReloadAsync();
                await UntilFailureAsync(service, id);
                Assert.Equal(expected, Describe(service));
                string? saved = await TestTime.UntilAsync(() => ReadSavedAsync(service), static text => text is not null);
                Assert.DoesNotContain(ApiKey, saved, StringComparison.Ordinal);

                await service.StopAsync();
                RunningService stopped = service;
                service = await RunningService.StartAsync(Config);
                await stopped.DisposeAsync();
                await UntilFailureAsync(service, id);
                Assert.Equal(expected, Describe(service));
                Assert.Equal(["n901", "n902", "n903"], NamesOf((await GetAsync(service, "/v1/nodes"))["items"]).Order());
            }

            // The other chains still take changes.
            Write(steps[^1].Id, steps[^1].Damage, keep: "40d");
            await service.ReloadAsync();
            await TestTime.UntilAsync(
                () => Task.FromResult(Describe(service).Except(expected).Count()), static changed => changed == Ids.Length - 1);
        }
        finally
        {
            await service.DisposeAsync();
        }

        static string[] Describe(RunningService service) =>
        [
            .. service.Services.GetRequiredService<ChainRegistry>().Chains.OrderBy(static c => c.Spec.ChainId)
                .Select(static c => $"{c.Rules} {c.Options.Retention} {c.Options.Following.Sources.Single().Url}"),
        ];
    }

    private async Task<string?> ReadSavedAsync(RunningService service)
    {
        byte[]? payload = _postgres is null
            ? (await service.Services.GetRequiredService<SiloSettings>().State!.ReadAsync(LastValidChains.Key, Token))?.Payload
            : await PostgresStateRows.ReadAsync(new PostgresOptions { ConnectionString = _postgres }, LastValidChains.Key, Token);
        return payload is null ? null : Encoding.UTF8.GetString(payload);
    }

    private void Write(int damaged = 0, Damage damage = Damage.None, string keep = "30d")
    {
        JsonArray chains = [], nodes = [];
        foreach (int id in Ids)
        {
            Damage own = id == damaged ? damage : Damage.None;
            JsonNode rollup = JsonNode.Parse(File.ReadAllText(DevnetBlocks.Rollup))!;
            rollup["l2_chain_id"] = id;
            if (own == Damage.NewGenesis) rollup["genesis"]!["l2"]!["hash"] = $"0x{new string('7', 64)}";
            Replace($"{id}.json", own == Damage.TruncatedRollup ? rollup.ToJsonString()[..100] : rollup.ToJsonString());
            string source = $"{(own == Damage.InvalidSource ? "htp" : "http")}://{_servers.LocalEndpoint}/{id}/{ApiKey}";
            chains.Add(new JsonObject { ["name"] = $"c{id}", ["rollup"] = $"{id}.json", ["keep"] = keep, ["source"] = source });
            string opNode = $"http://{_servers.LocalEndpoint}/{id}";
            nodes.Add(new JsonObject { ["name"] = $"n{id}", ["chain"] = $"c{id}", ["opNode"] = opNode });
        }

        JsonObject config = new()
        {
            ["dataDir"] = "data",
            ["postgres"] = _postgres,
            ["p2p"] = new JsonObject { ["listen"] = "none" },
            ["http"] = new JsonObject { ["listen"] = "127.0.0.1:0", ["openAdmin"] = true },
            ["chains"] = chains,
            ["nodes"] = nodes,
        };
        Replace("opsync.json", config.ToJsonString());

        // The service also polls the files, so each version has to appear atomically.
        void Replace(string name, string content)
        {
            File.WriteAllText(_temp["next"], content);
            File.Move(_temp["next"], _temp[name], overwrite: true);
        }
    }
}
