using System.Net.Http.Json;
using System.Text.Json.Nodes;
using Npgsql;
using OpSync.Codec.OpStack;
using OpSync.Storage;
using OpSync.Storage.Postgres;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cluster.Kit;

/// <summary>
/// The service as it is deployed, over a database of its own: processes, the peers they ask, and a look into the database that
/// asks none of them.
/// </summary>
internal sealed class Deployment : IAsyncDisposable
{

    /// <summary>Time that a peer takes for an answer: one silo, and three.</summary>
    private static readonly TimeSpan s_peerLatency = TimeSpan.FromMilliseconds(320),
        s_peerLatencyOfMany = TimeSpan.FromMilliseconds(500);

    private readonly TempDirectory _temp = new();
    private readonly SampleBlocks _blocks;
    private readonly List<Member> _silos = [];
    private readonly List<Member> _gateways = [];
    private readonly List<Uri> _doors = [];
    private readonly List<RecordingPeer> _peers = [];
    private readonly HttpClient _http;
    private bool _isFast;
    private FailoverAddress? _name;
    private string[] _more = [];
    private string _connection = "";
    private ReleasedProgram? _release;
    private PostgresDatabase _database = null!;
    private PostgresBlockStore _store = null!;

    private Deployment(SampleBlocks blocks)
    {
        _blocks = blocks;
        HttpPort = FreePort.Find();
        _http = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{HttpPort}"), Timeout = TestTime.Max };
    }

    /// <summary>Processes that fetch and store.</summary>
    public IReadOnlyList<Member> Silos => _silos;

    public IReadOnlyList<RecordingPeer> Peers => _peers;

    /// <summary>Where gateways reach the first silo.</summary>
    public int GatewayPort { get; private set; }

    /// <summary>Where HTTP is answered.</summary>
    public int HttpPort { get; }

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>Starts everything.</summary>
    /// <param name="postgres">Where the database is made.</param>
    /// <param name="blocks">What the peers serve.</param>
    /// <param name="peers">How many of them.</param>
    /// <param name="silos">
    /// 0 for one process that is silo and gateway at once, else how many silos there are beside a gateway.
    /// </param>
    /// <param name="gapEvery">Each height that is a multiple of this is lacked by one of them; 0 for none.</param>
    /// <param name="networks">A network for each silo; null where all share this machine's.</param>
    /// <param name="name">By which the database is reached; null for that of the server.</param>
    /// <param name="more">Further arguments of each member.</param>
    /// <param name="isFast">Whether silos notice failures sooner than by default.</param>
    public static async Task<Deployment> StartAsync(
        PostgresServer postgres, SampleBlocks blocks, int peers, int silos = 0, ulong gapEvery = 0, SiloNetworks? networks = null,
        bool isFast = true, FailoverAddress? name = null, params string[] more)
    {
        Deployment deployment = new(blocks) { _isFast = isFast, _name = name, _more = more };
        try
        {
            await deployment.StartAsync(postgres, peers, silos, gapEvery, networks);
            return deployment;
        }
        catch
        {
            await deployment.DisposeAsync();
            throw;
        }
    }

    /// <summary>Starts silos and a gateway of a released version. Each that is stopped and started again is of that version
    /// still, until
    /// <see cref="UpgradeAsync"/> makes it one of today.</summary>
    public static async Task<Deployment> StartAsync(
        PostgresServer postgres, SampleBlocks blocks, int peers, int silos, ReleasedProgram release)
    {
        Deployment deployment = new(blocks) { _release = release };
        try
        {
            await deployment.StartAsync(postgres, peers, silos, 0, null);
            return deployment;
        }
        catch
        {
            await deployment.DisposeAsync();
            throw;
        }
    }

    /// <summary>Replaces a member by one of today's version, as a rolling upgrade does.</summary>
    /// <param name="member">A silo by its number, or the gateway after the last one.</param>
    public async Task UpgradeAsync(int member)
    {
        if (_database is null) await OpenAsync();
        Member old = _silos.Concat(_gateways).ElementAt(member);
        await old.StopAsync();
        _release!.Leave(_temp[$"member-{member}"]);
        await old.StartAsync();
    }

    /// <summary>Posts the range of all blocks, or of those from a height on.</summary>
    /// <returns>Its name.</returns>
    public async Task<string> PostAsync(int first = 1)
    {
        // Silos that have just started may answer late. The same range posted twice is one.
        JsonNode body = await TestTime.UntilAsync(
            async () =>
            {
                using HttpResponseMessage posted = await _http.PostAsJsonAsync(
                    "/v1/ranges",
                    new
                    {
                        chain = $"{_blocks.Spec.ChainId}",
                        first,
                        last = _blocks.Count,
                        anchor = new { number = _blocks.Tip.Number, hash = _blocks.Tip.Hash.ToString() }
                    },
                    Token);
                return (await posted.Content.ReadFromJsonAsync<JsonNode>(Token))!;
            },
            static b => (string?)b["code"] != "unavailable", static b => b.ToJsonString());
        Assert.True(body["id"] is not null, body.ToJsonString());
        return (string)body["id"]!;
    }

    /// <summary>Has a client fed that never answers.</summary>
    public async Task AddNodeAsync(string name)
    {
        using HttpResponseMessage added = await _http.PostAsJsonAsync(
            "/v1/nodes", new { name, chain = $"{_blocks.Spec.ChainId}", opNode = $"http://127.0.0.1:{FreePort.Find()}" }, Token);
        Assert.True(added.IsSuccessStatusCode, await added.Content.ReadAsStringAsync(Token));
    }

    /// <summary>An answer of the gateway.</summary>
    public async Task<JsonNode> GetAsync(string path) => (await _http.GetFromJsonAsync<JsonNode>(path, Token))!;

    /// <summary>Waits until the gateway answers with this text, whatever the status.</summary>
    public async Task SaysAsync(string path, string expected)
    {
        string said = "";
        await UntilAsync(
            async () =>
            {
                using HttpResponseMessage answer = await _http.GetAsync(path, Token);
                said = await answer.Content.ReadAsStringAsync(Token);
                return said.Contains(expected, StringComparison.Ordinal);
            },
            () => $"{path} says {said}");
    }

    /// <summary>Whether a silo of a cluster says that it is ready.</summary>
    public async Task<bool> IsReadyAsync(int silo)
    {
        using HttpResponseMessage answer = await _http.GetAsync(new Uri(_doors[silo], "/readyz"), Token);
        return answer.IsSuccessStatusCode;
    }

    /// <summary>Silos that the cluster has given up, or that one of it suspects.</summary>
    public async Task<IReadOnlyList<string>> SuspectsAsync()
    {
        await using NpgsqlCommand select = _database.Source.CreateCommand(
            "SELECT siloname FROM orleansmembershiptable WHERE status = 6 OR suspecttimes <> '' ORDER BY siloname");
        await using NpgsqlDataReader reader = await select.ExecuteReaderAsync(Token);
        List<string> names = [];
        while (await reader.ReadAsync(Token)) names.Add(reader.GetString(0));
        return names;
    }

    /// <summary>How long after a moment the gateway first answered well.</summary>
    public async Task<TimeSpan> AnsweredAsync(string path, long since)
    {
        while (true)
        {
            try
            {
                await GetAsync(path);
                return TimeProvider.System.GetElapsedTime(since);
            }
            catch (HttpRequestException)
            {
                await Task.Delay(TimeSpan.FromMilliseconds(50), Token);
            }
        }
    }

    /// <summary>An operator's wish.</summary>
    public async Task<JsonNode> SendAsync(string path)
    {
        using HttpResponseMessage answer = await _http.PostAsJsonAsync(path, new { }, Token);
        JsonNode body = (await answer.Content.ReadFromJsonAsync<JsonNode>(Token))!;
        Assert.True(answer.IsSuccessStatusCode, body.ToJsonString());
        return body;
    }

    /// <summary>Waits until the range ended, whatever the gateway goes through meanwhile.</summary>
    public async Task<JsonNode> EndAsync(string range)
    {
        JsonNode? report = null;
        await UntilAsync(
            async () =>
            {
                try
                {
                    report = await GetAsync($"/v1/ranges/{range}");
                    return (string?)report["state"] != "running";
                }
                catch (HttpRequestException)
                {
                    return false;
                }
            },
            () => report?.ToJsonString() ?? "The gateway never answered.");
        return report!;
    }

    /// <summary>Blocks in the database now.</summary>
    public async Task<long> CountAsync() => await _store.CountAsync(Token);

    /// <summary>Heights in the database now.</summary>
    public async Task<HashSet<ulong>> DurableAsync()
    {
        HashSet<ulong> durable = [];
        foreach (BlockRun island in await _store.GetIslandsAsync(
            new BlockRange(1, (ulong)_blocks.Count), TrustRank.Caller, Token))
        {
            for (ulong number = island.Range.First; number <= island.Range.Last; number++) durable.Add(number);
        }

        return durable;
    }

    /// <summary>The database holds the whole chain, linked to the tip.</summary>
    public async Task AssertCompleteAsync()
    {
        BlockRun whole = Assert.Single(
            await _store.GetIslandsAsync(new BlockRange(1, (ulong)_blocks.Count), TrustRank.Caller, Token));
        Assert.Equal((1UL, (ulong)_blocks.Count), (whole.Range.First, whole.Range.Last));
        Assert.Equal(_blocks.Tip.Hash, (await _store.GetCanonicalAsync(_blocks.Tip.Number, Token))!.Value.Hash);
        Assert.Equal(_blocks.Count, await CountAsync());
    }

    /// <summary>Waits until this many blocks are durable.</summary>
    public Task StoredAsync(long count) =>
        UntilAsync(async () => await CountAsync() >= count, () => $"{count} blocks were never reached.");

    /// <summary>Where things stand, for the message of a test that failed.</summary>
    public async Task<string> DescribeAsync(string range)
    {
        string report;
        try
        {
            report = (await GetAsync($"/v1/ranges/{range}")).ToJsonString() + (await GetAsync("/v1/peers")).ToJsonString();
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException)
        {
            report = e.Message;
        }

        return $"{await CountAsync()} blocks; {report}\n"
            + $"{string.Join('\n', _silos.Concat(_gateways).Select((m, i) => $"-- member {i}\n{m.Said}"))}";
    }

    /// <summary>From here on the peers answer at once: what is left need not last.</summary>
    public void Hurry() => _peers.ForEach(static p => p.Latency = TimeSpan.Zero);

    /// <summary>Heights asked for so far, of each peer in its order.</summary>
    public ulong[][] Asked() => [.. _peers.Select(p => p.Asked)];

    public async ValueTask DisposeAsync()
    {
        foreach (Member member in _silos.Concat(_gateways)) await member.DisposeAsync();
        foreach (RecordingPeer peer in _peers) await peer.DisposeAsync();
        _http.Dispose();
        if (_store is not null) await _store.DisposeAsync();
        if (_database is not null) await _database.DisposeAsync();
        _temp.Dispose();
    }

    private async Task StartAsync(PostgresServer postgres, int peers, int silos, ulong gapEvery, SiloNetworks? networks)
    {
        string connection = await postgres.CreateDatabaseAsync();
        if (_name is not null) connection = _name.In(connection, postgres);
        await File.WriteAllBytesAsync(_temp["rollup.json"], RollupConfig.Write(_blocks.Spec), Token);
        for (ulong i = 0; i < (ulong)peers; i++)
        {
            ulong lacking = i;
            _peers.Add(await RecordingPeer.StartAsync(
                _blocks, silos > 1 ? s_peerLatencyOfMany : s_peerLatency,
                n => gapEvery > 0 && n % gapEvery == 0 && n / gapEvery % (ulong)peers == lacking));
        }

        _connection = connection;
        if (_release is null) await OpenAsync();
        string seen = networks is null
            ? connection
            : connection.Replace(postgres.Directory, networks.HostAddress, StringComparison.Ordinal);
        string[] common =
        [
            "--rollup", _temp["rollup.json"], "--postgres", seen,
            "--p2p-peer-rate", "1000", "--p2p-listen", "none", "--log-level", "error",
            .. _peers.SelectMany(p => new[] { "--peer", p.Address }), .. _more,
        ];
        AddMembers(common, silos, networks);

        // One after the other: three that start at once on a small machine may be too busy to answer each other in time.
        foreach (Member member in _silos.Concat(_gateways)) await member.StartAsync();
    }

    /// <summary>Opens the database, which brings it to the schema of today.</summary>
    private async Task OpenAsync()
    {
        _database = await PostgresDatabase.OpenAsync(new PostgresOptions { ConnectionString = _connection }, null, Token);
        _store = await _database.OpenBlocksAsync(new ChainIdentity(_blocks.Spec.ChainId, _blocks.Spec.Genesis.Hash), Token);
    }

    private string[] LauncherOf(int member) => _release?.Launcher(_temp[$"member-{member}"]) ?? [];

    private void AddMembers(string[] common, int silos, SiloNetworks? networks)
    {
        string[] http = ["--http-listen", $"127.0.0.1:{HttpPort}"];
        if (silos == 0)
        {
            _silos.Add(new Member(["up", .. common, .. http, "--data-dir", _temp["data"]]));
            return;
        }

        string[] cluster = _isFast ? ["--cluster-fast-failover", "true", .. common] : common;
        for (int i = 0; i < silos; i++)
        {
            string address = networks?.Address(i) ?? "127.0.0.1", health = $"{address}:{FreePort.Find()}";
            _doors.Add(new Uri($"http://{health}"));
            int gatewayPort = FreePort.Find();
            if (i == 0) GatewayPort = gatewayPort;
            _silos.Add(new Member(
                [
                    "silo", .. cluster, "--data-dir", _temp[$"silo-{i}"],
                    "--cluster-silo-name", $"silo-{i}", "--cluster-address", address,
                    "--cluster-silo-port", $"{FreePort.Find()}", "--cluster-gateway-port", $"{gatewayPort}",
                    "--health-listen", health,
                ],
                networks?.Launcher(i) ?? LauncherOf(i)));
        }

        _gateways.Add(new Member(["gateway", .. cluster, .. http], LauncherOf(silos)));
    }

    private static Task UntilAsync(Func<Task<bool>> condition, Func<string> problem) =>
        TestTime.UntilAsync(condition, static isSo => isSo, _ => problem());
}
