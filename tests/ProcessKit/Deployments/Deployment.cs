using System.Net;
using System.Text.Json.Nodes;
using Npgsql;
using OpSync.Codec.OpStack;
using OpSync.Model;
using OpSync.Storage;
using OpSync.Storage.Postgres;
using OpSync.TestKit;
using Xunit;

namespace OpSync.ProcessKit.Deployments;

/// <summary>A deployment with its own database: the processes, their peers, and direct database access for assertions.</summary>
internal sealed class Deployment : IAsyncDisposable
{
    /// <summary>Peer response latency with one silo and with several.</summary>
    private static readonly TimeSpan PeerLatency = TimeSpan.FromMilliseconds(320),
        s_peerLatencyOfMany = TimeSpan.FromMilliseconds(500);

    private readonly TempDirectory _temp = new();
    private readonly SampleBlocks _blocks;
    private readonly List<Member> _silos = [];
    private readonly List<Member> _gateways = [];
    private readonly List<Uri> _gatewayUrls = [];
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

    /// <summary>The processes that fetch and store blocks.</summary>
    public IReadOnlyList<Member> Silos => _silos;

    public IReadOnlyList<RecordingPeer> Peers => _peers;

    /// <summary>The first silo's port for gateways.</summary>
    public int GatewayPort { get; private set; }

    /// <summary>The HTTP port.</summary>
    public int HttpPort { get; }

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>Starts the peers and processes.</summary>
    /// <param name="postgres">Server on which the database is created.</param>
    /// <param name="blocks">Blocks that the peers serve.</param>
    /// <param name="peers">Number of peers.</param>
    /// <param name="silos">Number of silos in addition to a gateway; 0 for a single process that is both.</param>
    /// <param name="gapEvery">Each height that is a multiple of this is missing from one peer; 0 for no gaps.</param>
    /// <param name="networks">A network for each silo; null to share the host network.</param>
    /// <param name="name">Host name for the database; null to use the server's own.</param>
    /// <param name="more">Additional arguments for each member.</param>
    /// <param name="isFast">Whether silos use fast failure detection.</param>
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

    /// <summary>
    /// Starts silos and a gateway of a released version. A restarted member keeps that version until <see cref="UpgradeAsync"/>
    /// switches it to the current build.
    /// </summary>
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

    /// <summary>Stops a member, and starts it with the current build.</summary>
    /// <param name="member">Index of a silo; the index after the last silo selects the gateway.</param>
    public async Task UpgradeAsync(int member)
    {
        if (_database is null) await OpenAsync();
        Member upgraded = _silos.Concat(_gateways).ElementAt(member);
        await upgraded.StopAsync();
        _release!.Leave(_temp[$"member-{member}"]);
        await upgraded.StartAsync();
    }

    /// <summary>Posts a range from the given height to the tip.</summary>
    /// <returns>The range ID.</returns>
    public async Task<string> PostAsync(int first = 1)
    {
        // Silos that have just started may respond late. Retrying is safe because posting a range is idempotent.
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

    /// <summary>Adds a node that never responds.</summary>
    public async Task AddNodeAsync(string name)
    {
        object node = new { name, chain = $"{_blocks.Spec.ChainId}", opNode = $"http://127.0.0.1:{FreePort.Find()}" };
        try
        {
            await SendAsync("/v1/nodes", node);
        }
        catch (HttpRequestException e) when (e.StatusCode == HttpStatusCode.Conflict)
        {
            // An attempt that ended with a 503 has added the node.
        }
    }

    /// <summary>Gets a JSON response from the gateway, and retries after a 503 as the API asks clients to.</summary>
    public Task<JsonNode> GetAsync(string path) => TestTime.UntilAsync(() => GetOnceAsync(path), static _ => true);

    private async Task<JsonNode> GetOnceAsync(string path) => (await _http.GetFromJsonAsync<JsonNode>(path, Token))!;

    /// <summary>Waits until the gateway's response contains the text, regardless of the status code.</summary>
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

    /// <summary>Returns whether a silo reports that it is ready.</summary>
    public async Task<bool> IsReadyAsync(int silo)
    {
        using HttpResponseMessage answer = await _http.GetAsync(new Uri(_gatewayUrls[silo], "/readyz"), Token);
        return answer.IsSuccessStatusCode;
    }

    /// <summary>Returns the silos that are declared dead or are suspected by another silo.</summary>
    public async Task<IReadOnlyList<string>> SuspectsAsync()
    {
        await using NpgsqlCommand select = _database.Source.CreateCommand(
            "SELECT siloname FROM orleansmembershiptable WHERE status = 6 OR suspecttimes <> '' ORDER BY siloname");
        await using NpgsqlDataReader reader = await select.ExecuteReaderAsync(Token);
        List<string> names = [];
        while (await reader.ReadAsync(Token)) names.Add(reader.GetString(0));
        return names;
    }

    /// <summary>Returns the time from a timestamp until the gateway's first successful response.</summary>
    public async Task<TimeSpan> AnsweredAsync(string path, long since)
    {
        while (true)
        {
            try
            {
                await GetOnceAsync(path);
                return TimeProvider.System.GetElapsedTime(since);
            }
            catch (HttpRequestException) when (TimeProvider.System.GetElapsedTime(since) < TestTime.Max)
            {
                await Task.Delay(TimeSpan.FromMilliseconds(50), Token);
            }
        }
    }

    /// <summary>Posts an operator command, and retries after a 503 as the API asks clients to.</summary>
    public Task<JsonNode> SendAsync(string path, object? request = null) =>
        TestTime.UntilAsync(() => SendOnceAsync(path, request ?? new { }), static _ => true);

    private async Task<JsonNode> SendOnceAsync(string path, object request)
    {
        using HttpResponseMessage answer = await _http.PostAsJsonAsync(path, request, Token);
        JsonNode body = (await answer.Content.ReadFromJsonAsync<JsonNode>(Token))!;
        return answer.IsSuccessStatusCode ? body : throw new HttpRequestException(body.ToJsonString(), null, answer.StatusCode);
    }

    /// <summary>Waits until the range has ended, ignoring gateway errors.</summary>
    public async Task<JsonNode> EndAsync(string range)
    {
        JsonNode? report = null;
        await UntilAsync(
            async () =>
            {
                try
                {
                    report = await GetOnceAsync($"/v1/ranges/{range}");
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

    /// <summary>Returns the number of blocks in the database.</summary>
    public async Task<long> CountAsync() => await _store.CountAsync(Token);

    /// <summary>Returns the heights in the database.</summary>
    public async Task<HashSet<ulong>> DurableAsync()
    {
        HashSet<ulong> durable = [];
        foreach (BlockRun island in await _store.GetRunsAsync(
            new BlockRange(1, (ulong)_blocks.Count), TrustRank.Caller, Token))
        {
            for (ulong number = island.Range.First; number <= island.Range.Last; number++) durable.Add(number);
        }

        return durable;
    }

    /// <summary>Asserts that the database holds the complete chain, linked to the tip.</summary>
    public async Task AssertCompleteAsync()
    {
        BlockRun whole = Assert.Single(
            await _store.GetRunsAsync(new BlockRange(1, (ulong)_blocks.Count), TrustRank.Caller, Token));
        Assert.Equal((1UL, (ulong)_blocks.Count), (whole.Range.First, whole.Range.Last));
        Assert.Equal(_blocks.Tip.Hash, (await _store.GetCanonicalAsync(_blocks.Tip.Number, Token))!.Value.Hash);
        Assert.Equal(_blocks.Count, await CountAsync());
    }

    /// <summary>Waits until this many blocks are durable.</summary>
    public Task StoredAsync(long count) =>
        UntilAsync(async () => await CountAsync() >= count, () => $"{count} blocks were never reached.");

    /// <summary>Describes the deployment's status for a test failure message.</summary>
    public async Task<string> DescribeAsync(string range)
    {
        string report;
        try
        {
            report = (await GetOnceAsync($"/v1/ranges/{range}")).ToJsonString()
                + (await GetOnceAsync("/v1/peers")).ToJsonString();
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException)
        {
            report = e.Message;
        }

        return $"{await CountAsync()} blocks; {report}\n"
            + $"{string.Join('\n', _silos.Concat(_gateways).Select((m, i) => $"-- member {i}\n{m.Said}"))}";
    }

    /// <summary>Removes the peers' latency so that the remaining work finishes quickly.</summary>
    public void Hurry() => _peers.ForEach(static p => p.Latency = TimeSpan.Zero);

    /// <summary>Returns the heights requested from each peer so far, in order.</summary>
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
                _blocks, silos > 1 ? s_peerLatencyOfMany : PeerLatency,
                n => gapEvery > 0 && n % gapEvery == 0 && n / gapEvery % (ulong)peers == lacking));
        }

        _connection = connection;
        if (_release is null) await OpenAsync();
        string seen = networks is null
            ? connection
            : connection.Replace(postgres.Directory, $"{networks.HostAddress};SSL Mode=Disable", StringComparison.Ordinal);
        string[] listen = _more.Contains("--p2p-listen") ? [] : ["--p2p-listen", "none"];
        string[] common =
        [
            "--rollup", _temp["rollup.json"], "--postgres", seen,
            "--p2p-peer-rate", "1000", .. listen, "--log-level", "error",
            .. _peers.SelectMany(p => new[] { "--peer", p.Address }), .. _more,
        ];
        AddMembers(common, silos, networks);

        // Start sequentially: on a small machine, three members that start together can time out on each other.
        foreach (Member member in _silos.Concat(_gateways)) await member.StartAsync();
    }

    /// <summary>Opens the database, which migrates it to the current schema.</summary>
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
            _gatewayUrls.Add(new Uri($"http://{health}"));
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
