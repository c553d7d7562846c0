using System.Collections.Concurrent;
using System.Net;
using System.Text.Json;
using System.Text.Json.Nodes;
using Npgsql;
using OpSync.Codec.OpStack;
using OpSync.ProcessKit.Deployments;
using OpSync.SimulationKit.Fleet;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cluster.Availability;

/// <summary>OpSync processes with their own PostgreSQL server, as the only driver of scripted clients on a live chain.</summary>
internal sealed class FleetDeployment : IAsyncDisposable
{
    private const int DiskMegabytes = 128;

    private readonly TempDirectory _temp = new();
    private readonly HttpClient _http = new() { BaseAddress = new Uri($"http://127.0.0.1:{FreePort.Find()}") };
    private readonly ConcurrentQueue<string> _alerts = new();
    private readonly CancellationTokenSource _stopFilling = new();
    private readonly Stack<IAsyncDisposable> _owned = new();

    /// <summary>The silos and then the gateway, or only the single instance.</summary>
    private readonly List<Member> _members = [];
    private readonly List<ScriptedEngine> _clients = [];
    private readonly FleetOptions _options;
    private Uri? _pairGateway;
    private SmallDisk? _disk;
    private string? _connection;

    private FleetDeployment(FleetOptions options) => _options = options;

    public GossipedChain Chain { get; private set; } = null!;

    public PostgresServer? Postgres { get; private set; }

    public SiloNetworks? Networks { get; private set; }

    /// <summary>The silos, the single instance, or both instances of a pair.</summary>
    public IReadOnlyList<Member> Silos => _options.Silos == 0 ? _members : _members[.._options.Silos];

    public IReadOnlyList<ScriptedEngine> Clients => _clients;

    /// <summary>Number of restarts in which a member did not complete its shutdown.</summary>
    public int UncleanStops { get; private set; }

    /// <summary>The data directory of the single instance.</summary>
    public string DataDir => Path.Combine(_disk!.Path, "data");

    /// <summary>Number of blocks that a fault has destroyed. Those below the followed chain are not fetched again.</summary>
    public ulong DestroyedBlocks { get; set; }

    /// <summary>Once completed, requests go to the second instance of the pair, including those in flight.</summary>
    public TaskCompletionSource FirstInstanceFrozen { get; set; } = new();

    public Uri Gateway => _http.BaseAddress!;

    /// <summary>Codes of the open incidents that the webhook has received.</summary>
    public IReadOnlyCollection<string> Alerts => _alerts;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>Starts the deployment, and waits until its clients are at the tip.</summary>
    public static async Task<FleetDeployment> StartAsync(FleetOptions options)
    {
        FleetDeployment fleet = new(options);
        try
        {
            await fleet.StartStoreAsync();
            await fleet.StartChainAndClientsAsync();
            await fleet.StartMembersAsync();
            await fleet.UntilRecoveredAsync();
            return fleet;
        }
        catch
        {
            await fleet.DisposeAsync();
            throw;
        }
    }

    public static string SiloName(int index) => $"silo-{index}";

    public static string NodeName(int index) => $"node-{index}";

    /// <summary>In a pair, a failed request is repeated on the second instance, as a load balancer would.</summary>
    public async Task<(bool IsSuccess, string Body)> GetAsync(string path)
    {
        Task frozen = FirstInstanceFrozen.Task;
        if (frozen.IsCompleted) return await GetAsync(_pairGateway!, path);

        Task<(bool, string)> request = GetAsync(Gateway, path);
        if (await Task.WhenAny(request, frozen) == frozen) return await GetAsync(_pairGateway!, path);

        (bool IsSuccess, string Body) first = await request;
        return first.IsSuccess || _pairGateway is null ? first : await GetAsync(_pairGateway, path);
    }

    private async Task<(bool IsSuccess, string Body)> GetAsync(Uri gateway, string path)
    {
        try
        {
            using HttpResponseMessage response = await _http.GetAsync(new Uri(gateway, path), Token);
            return (response.IsSuccessStatusCode, await response.Content.ReadAsStringAsync(Token));
        }
        catch (HttpRequestException e) when (_options.Silos == 0)
        {
            return (false, JsonSerializer.Serialize(e.Message));   // the single instance is restarting
        }
    }

    /// <summary>Returns the silo with the most clients, and their indexes.</summary>
    public async Task<(int Silo, int[] Clients)> FindBusiestSiloAsync()
    {
        JsonNode status = await UntilStatusAsync("all nodes", s => s["nodes"]!.AsArray().Count == _clients.Count);
        Dictionary<string, string?> silos =
            status["nodes"]!.AsArray().ToDictionary(static n => (string)n!["name"]!, static n => (string?)n!["silo"]);
        int busiest = Enumerable.Range(0, Silos.Count).MaxBy(silo => ClientsOf(silo).Length);
        return (busiest, ClientsOf(busiest));

        int[] ClientsOf(int silo) => [.. Enumerable.Range(0, _clients.Count).Where(i => silos[NodeName(i)] == SiloName(silo))];
    }

    /// <summary>Stops a member gracefully, and starts it with the current build.</summary>
    /// <param name="member">Index of a silo; the index after the last silo selects the gateway.</param>
    public async Task RestartAsync(int member)
    {
        if (await _members[member].TerminateAsync() != 0) UncleanStops++;
        _options.Release?.Leave(_temp[$"upgraded-{member}"]);
        await StartAgainAsync(member);
    }

    /// <summary>Starts a stopped member with the build that it had.</summary>
    public async Task StartAgainAsync(int member)
    {
        await _members[member].StartAsync(tries: 3);
        if (_options.IsPair) await UntilOnStandbyAsync(member == 0 ? Gateway : _pairGateway!);
        await UntilClientsAdvanceAsync(2);
    }

    /// <summary>Keeps the disk full, even if the store releases space, and returns the function that frees it.</summary>
    public Func<Task> FillDisk()
    {
        Task filling = _disk!.FillAsync(_stopFilling.Token);
        return () => Task.WhenAll(_stopFilling.CancelAsync(), filling);
    }

    /// <summary>Waits until every client has the block that is this far above the current tip.</summary>
    public Task UntilClientsAdvanceAsync(ulong blocks)
    {
        ulong target = Chain.Tip + blocks;
        return UntilAsync($"all clients at block {target}", () => Task.FromResult(_clients.All(c => c.Head >= target)));
    }

    /// <summary>
    /// Restarts evicted silos as a supervisor would, and waits until the store has no gap and the clients are at the tip.
    /// </summary>
    public async Task UntilRecoveredAsync()
    {
        await UntilAsync("all silos in the cluster", async () =>
        {
            foreach (Member silo in Silos) await silo.ReviveAsync();
            return await CountActiveSilosAsync() == _options.Silos;
        });
        ulong tip = Chain.Tip;
        await UntilStatusAsync($"a store without gaps up to block {tip}", status =>
        {
            JsonNode chain = status["chains"]![0]!;
            ulong? stored = (ulong?)chain["stored"]?["number"];
            return stored >= tip && (ulong?)chain["blocks"] + DestroyedBlocks >= stored && status["verdict"] is not null;
        });
        await UntilClientsAdvanceAsync(1);
        foreach (ScriptedEngine client in _clients)
        {
            client.Do(model => Assert.True(Chain.Contains(model.Head)));
        }
    }

    /// <summary>Waits until <c>/v1/status</c> succeeds and meets a condition, and returns it.</summary>
    public async Task<JsonNode> UntilStatusAsync(string expected, Func<JsonNode, bool> condition)
    {
        JsonNode? status = null;
        await UntilAsync(expected, async () =>
        {
            (bool isSuccess, string body) = await GetAsync("/v1/status");
            status = JsonNode.Parse(body)!;
            return isSuccess && condition(status);
        });
        return status!;
    }

    /// <summary>Waits for a condition. A timeout reports the heads, the status and the logs.</summary>
    public async Task UntilAsync(string expected, Func<Task<bool>> condition)
    {
        try
        {
            await TestTime.UntilAsync(condition, static isMet => isMet);
        }
        catch (Xunit.Sdk.FailException e)
        {
            Assert.Fail($"Expected {expected}: {e.Message}\n{await DescribeAsync()}");
        }
    }

    public async Task<string> DescribeAsync() =>
        $"tip {Chain.Tip}, clients {string.Join(' ', _clients.Select(static c => c.Head))}\n"
        + $"{(await GetAsync("/v1/status")).Body}\n"
        + string.Join('\n', _members.Select(static (m, i) => $"-- member {i}\n{m.Said}"));

    public async ValueTask DisposeAsync()
    {
        await _stopFilling.CancelAsync();
        while (_owned.TryPop(out IAsyncDisposable? part)) await part.DisposeAsync();
        _stopFilling.Dispose();
        _http.Dispose();
        _temp.Dispose();
    }

    private T Own<T>(T part)
        where T : IAsyncDisposable
    {
        _owned.Push(part);
        return part;
    }

    private async Task StartStoreAsync()
    {
        if (_options.IsPair) return;
        if (_options.Silos == 0)
        {
            _disk = Own(await SmallDisk.MountAsync(_temp["disk"], DiskMegabytes));
            return;
        }

        Skip.Unless(PostgresServer.Obstacle is null, PostgresServer.Obstacle ?? "");
        if (_options.HasNetworks) Networks = Own(await SiloNetworks.StartAsync(_options.Silos));
        Postgres = Own(await PostgresServer.StartAsync(address: Networks?.DatabaseAddress));
        _connection = (await Postgres.CreateDatabaseAsync())
            .Replace(Postgres.Directory, Networks?.DatabaseAddress ?? Postgres.Directory, StringComparison.Ordinal)
            .Insert(0, "SSL Mode=Disable;");
    }

    private async Task StartChainAndClientsAsync()
    {
        IPAddress host = IPAddress.Parse(Networks?.HostAddress ?? "127.0.0.1");
        IPAddress clientHost = IPAddress.Parse(Networks?.ClientAddress ?? "127.0.0.1");
        Chain = Own(await GossipedChain.StartAsync(_options, host));
        for (int i = 0; i < _options.Clients; i++)
        {
            IPEndPoint endPoint = new(clientHost, FreePort.Find());
            _clients.Add(Own(new ScriptedEngine(Chain.Spec, kind: ClientKind.Reth, endPoint: endPoint)));
        }

        RpcEndpoint webhook = Own(new RpcEndpoint(0, static _ => null, host)
        {
            OnRequest = body => RecordAlert(body.GetProperty("incident")),
            Refusal = static _ => (200, "ok", null),
        });
        var config = new
        {
            chains = new[] { Chain.ToConfig(_temp["rollup.json"]) },
            nodes = _clients.Select(
                (client, i) => new { name = NodeName(i), engine = client.Url, jwtSecret = _temp["jwt.hex"], driver = "opsync" }),
            alerts = new { webhook = new[] { webhook.Url } },
        };
        await File.WriteAllBytesAsync(_temp["rollup.json"], RollupConfig.Write(Chain.Spec), Token);
        await File.WriteAllTextAsync(_temp["jwt.hex"], Convert.ToHexStringLower(_clients[0].JwtSecret), Token);
        await File.WriteAllTextAsync(_temp["opsync.json"], JsonSerializer.Serialize(config), Token);
    }

    private void RecordAlert(JsonElement incident)
    {
        bool isOpen = incident.GetProperty("ended").ValueKind == JsonValueKind.Null;
        if (isOpen) _alerts.Enqueue(incident.GetProperty("code").GetString()!);
    }

    private async Task StartMembersAsync()
    {
        if (_options.IsPair)
        {
            await StartPairAsync();
            return;
        }

        string[] http = ["--http-listen", Gateway.Authority];
        if (_connection is null)
        {
            await StartMemberAsync(["up", .. http, "--data-dir", DataDir, "--p2p-listen", "none"], []);
            return;
        }

        for (int i = 0; i < _options.Silos; i++)
        {
            string address = Networks?.Address(i) ?? "127.0.0.1";
            await StartMemberAsync(
                [
                    "silo", "--postgres", _connection, "--data-dir", _temp[SiloName(i)],
                    "--cluster-silo-name", SiloName(i), "--cluster-address", address,
                    "--cluster-silo-port", $"{FreePort.Find()}", "--cluster-gateway-port", $"{FreePort.Find()}",
                    "--health-listen", $"{address}:{FreePort.Find()}", "--p2p-listen", $"/ip4/{address}/tcp/{FreePort.Find()}",
                ],
                Networks?.Launcher(i) ?? []);
        }

        await StartMemberAsync(["gateway", "--postgres", _connection, .. http], []);
    }

    /// <summary>Starts the instances in sequence, so that the first drives all clients.</summary>
    private async Task StartPairAsync()
    {
        _pairGateway = new Uri($"http://127.0.0.1:{FreePort.Find()}");
        await StartInstanceAsync(Gateway, _pairGateway);
        await UntilClientsAdvanceAsync(1);
        await StartInstanceAsync(_pairGateway, Gateway);
        await UntilOnStandbyAsync(_pairGateway);

        Task StartInstanceAsync(Uri own, Uri other) => StartMemberAsync(
            [
                "up", "--http-listen", own.Authority, "--data-dir", _temp[$"data-{own.Port}"], "--p2p-listen", "none",
                "--set", $"pair.url={other}",
            ],
            []);
    }

    private Task UntilOnStandbyAsync(Uri gateway) => UntilAsync($"a live chain and standby at {gateway}", async () =>
    {
        (bool isSuccess, string body) = await GetAsync(gateway, "/v1/status");
        JsonNode status = JsonNode.Parse(body)!;
        return isSuccess && (string?)status["chains"]![0]!["state"] == "live"
            && status["nodes"]!.AsArray().Count(static n => (string?)n!["state"] == "standby") == _clients.Count;
    });

    private Task StartMemberAsync(string[] arguments, string[] launcher)
    {
        string[] version = _options.Release?.Launcher(_temp[$"upgraded-{_members.Count}"]) ?? [];
        Member member = Own(new Member([.. arguments, "--config", _temp["opsync.json"]], [.. launcher, .. version]));
        _members.Add(member);
        return member.StartAsync(tries: 3);
    }

    private async Task<long> CountActiveSilosAsync()
    {
        if (_connection is null) return 0;
        await using NpgsqlConnection connection = new($"{_connection};Pooling=false;GSS Encryption Mode=Disable");
        await connection.OpenAsync(Token);
        await using NpgsqlCommand count = new("SELECT count(*) FROM orleansmembershiptable WHERE status = 3", connection);
        return (long)(await count.ExecuteScalarAsync(Token))!;
    }
}
