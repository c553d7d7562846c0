using System.Net;
using System.Net.Sockets;
using System.Net.WebSockets;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Microsoft.Extensions.DependencyInjection;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Nodes;
using OpSync.Contracts.Ranges;
using OpSync.Gateway;
using OpSync.Model;
using OpSync.Silo.Chains;
using OpSync.Sync.Storing;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Hosting.Tests.Reload;

/// <summary>Edits the configuration of a running service, and checks its nodes, pauses, blocks and access.</summary>
public sealed class ReloadSafetyTests : IDisposable
{
    private const int Blocks = 7_000;
    private const string Few = "5000";
    private const string Operator = "operator", StorePath = "/v1/chains/901/store";

    private static readonly string[] s_nodes = ["a", "b", "c"], s_tokens = ["x", "y"];

    private readonly TempDirectory _temp = new();
    private readonly TcpListener _clients = new(IPAddress.Loopback, 0);   // accepts connections and never responds

    public ReloadSafetyTests() => _clients.Start();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose()
    {
        _clients.Dispose();
        _temp.Dispose();
    }

    [Fact]
    public async Task Rollup_file_of_another_chain_keeps_the_nodes_and_raises_an_incident()
    {
        Files files = new(["a", "b"], [Operator]);
        await using RunningService service = await StartAsync(files);
        await PauseAsync(service, "a");

        await SaveAsync(service, files with { IsOtherChain = true });

        Assert.Equal(["a paused", "b"], await NodesAsync(service));
        await UntilIncidentAsync(service, "configurationNotApplied");
    }

    [Fact]
    public async Task Config_file_that_is_mounted_alone_and_replaced_on_the_host_raises_an_incident()
    {
        await using RunningService service = await StartAsync(new Files([], [Operator]));
        string mountPoint = _temp["opsync.json"].Replace(" ", @"\040", StringComparison.Ordinal);

        await File.WriteAllTextAsync(_temp["mountinfo"], $"901 880 254:1 /srv/opsync.json//deleted {mountPoint} ro\n", Token);
        await service.ReloadAsync();

        Assert.Contains(service.Lines, static l => l.Contains("is mounted as a single file", StringComparison.Ordinal));
        Assert.Contains(
            "is mounted as a single file", await UntilIncidentAsync(service, "configurationNotApplied"),
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task Reloaded_hardfork_times_reach_the_silo_and_chains_that_gateway_connections_hold()
    {
        Files files = new([], [Operator]);
        await using RunningService service = await StartAsync(files);
        ServedChain served = service.Services.GetRequiredService<ChainRegistry>().Get(901);
        List<GatewayChain> held = [];
        foreach (ulong? time in (ulong?[])[4_000_000_000, 4_100_000_000, null])
        {
            held.Add(service.Services.GetRequiredService<GatewayChains>().Find(901)!);

            await SaveAsync(service, files with { LagoonTime = time });

            Assert.Equal(time, served.Spec.Forks[Fork.Lagoon]);
            Assert.All(held, chain => Assert.Equal(time, chain.Spec.Forks[Fork.Lagoon]));
        }
    }

    [Fact]
    public async Task Config_entry_replaces_a_node_added_by_command_and_deleting_the_entry_removes_the_node()
    {
        Files files = new([], [Operator]);
        await using RunningService service = await StartAsync(files);
        IGrainFactory grains = service.Services.GetRequiredService<IGrainFactory>();
        Assert.True(await grains.GetNodeRegistry().Add("a"));
        await grains.GetNode("a").Configure(
            new NodeSetup { ChainId = 901, Kind = NodeKind.OpNode, Url = $"http://{_clients.LocalEndpoint}/a" });
        await SaveAsync(service, files with { Nodes = ["a", "b"] });
        Assert.Equal(HttpStatusCode.Conflict, await service.StatusOfAsync(HttpMethod.Delete, "/v1/nodes/a", Operator));

        await SaveAsync(service, files);

        Assert.Empty(await grains.GetNodeRegistry().List());
    }

    [Fact]
    public async Task Shorter_retention_defers_pruning_and_raises_an_incident()
    {
        Files files = new([], [Operator]);
        await using RunningService service = await StartAsync(files);
        await FillAsync(service);

        await SaveAsync(service, files with { Keep = Few });

        JsonNode store = await UntilDecidedAsync(service);
        Assert.Equal(Blocks, (int)store["blocks"]!);
        Assert.Contains("blocks 1 to 1999", (string)store["pendingPruning"]!, StringComparison.Ordinal);
        await UntilIncidentAsync(service, "pruningPending");
        await SaveAsync(service, files with { Keep = "30d" });
        Assert.Null((await service.GetAsync(StorePath, Operator))["pendingPruning"]);

        await SaveAsync(service, files with { Receipts = Few });
        Assert.Contains(
            "receipts of blocks 1 to 1999",
            (string)(await UntilDecidedAsync(service))["pendingPruning"]!, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Deferred_pruning_is_announced_while_an_open_range_holds_the_blocks()
    {
        Files files = new([], [Operator]);
        await using RunningService service = await StartAsync(files);
        await FillAsync(service);
        RangePostResult range = await service.Services.GetRequiredService<IGrainFactory>().GetChain(901).PostRange(
            new RangePost(100, Blocks + 9, new BlockId(Blocks + 9, new Hash32(SHA256.HashData([]))), TrustRank.Safe, null, 0));
        Assert.Null(range.Refusal);

        await SaveAsync(service, files with { Keep = Few });

        Assert.Contains("blocks 1 to 1999", $"{(await UntilDecidedAsync(service))["pendingPruning"]}", StringComparison.Ordinal);
    }

    [Fact]
    public async Task Paused_node_stays_paused_with_a_new_URL_and_then_with_a_new_name()
    {
        await using RunningService service = await StartAsync(new Files(["a"], [Operator]));
        await PauseAsync(service, "a");
        string text = await File.ReadAllTextAsync(_temp["opsync.json"], Token);

        await File.WriteAllTextAsync(_temp["opsync.json"], text.Replace("/a\"", "/b\"", StringComparison.Ordinal), Token);
        await service.ReloadAsync();

        Assert.Equal(["a paused"], await NodesAsync(service));

        await SaveAsync(service, new Files(["b", "c"], [Operator]));

        Assert.Equal(["b paused", "c"], await NodesAsync(service));
    }

    [Fact]
    public async Task Deferred_pruning_is_still_deferred_after_a_restart()
    {
        Files files = new([], [Operator]), mistyped = files with { Keep = Few, Receipts = "none" };
        await using (RunningService first = await StartAsync(files))
        {
            await FillAsync(first);
            await SaveAsync(first, mistyped);
        }

        await using RunningService second = await StartAsync(mistyped);

        JsonNode store = await TestTime.UntilAsync(
            () => second.GetAsync(StorePath, Operator),
            static s => (int)s["blocks"]! < Blocks || Regex.IsMatch($"{s["pendingPruning"]}", "'keep'.*'receipts'"));
        Assert.Equal(Blocks, (int)store["blocks"]!);
    }

    [Theory]
    [InlineData("all", "'keep'.*'receipts'")]
    [InlineData("none", "^'keep'[^']*$")]   // no receipts were retained before, so none are lost
    public async Task Retention_changed_while_the_service_is_stopped_defers_pruning(string receiptsBefore, string pending)
    {
        Files files = new([], [Operator]) { Receipts = receiptsBefore };
        await using (RunningService first = await StartAsync(files))
        {
            await FillAsync(first);
            await first.GetAsync(StorePath, Operator);
        }

        await using RunningService second = await StartAsync(files with { Keep = Few, Receipts = Few });

        await UntilDecidedAsync(second);
        JsonNode store = await TestTime.UntilAsync(
            () => second.GetAsync(StorePath, Operator),
            s => (int)s["blocks"]! < Blocks || Regex.IsMatch($"{s["pendingPruning"]}", pending));
        Assert.Equal(Blocks, (int)store["blocks"]!);
    }

    [Fact]
    public async Task First_recorded_retention_policy_defers_the_pruning_of_existing_blocks()
    {
        Files files = new([], [Operator]);
        await using (RunningService first = await StartAsync(files)) await FillAsync(first);

        // Blocks without the service's state, as after an import.
        foreach (string file in Directory.GetFiles(_temp["data"], "state.db*")) File.Delete(file);
        await using RunningService second = await StartAsync(files with { Keep = Few });

        JsonNode store = await UntilDecidedAsync(second);
        Assert.Equal(Blocks, (int)store["blocks"]!);
        Assert.Contains("blocks 1 to 1999", $"{store["pendingPruning"]}", StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(6)]
    public async Task Revoked_token_loses_its_WebSocket_and_event_stream_and_other_tokens_keep_theirs(int error)
    {
        Files files = new([], [Operator, "x"]);
        await using RunningService service = await StartAsync(files);
        using ClientWebSocket revoked = await ConnectAsync(service, "x"), kept = await ConnectAsync(service, Operator);
        using HttpResponseMessage events = await service.SendAsync(HttpMethod.Get, "/v1/events", "x");
        Stream stream = await events.EnsureSuccessStatusCode().Content.ReadAsStreamAsync(Token);

        await SaveAsync(service, files with { Tokens = [Operator], Error = error });

        Assert.Equal((false, true), (await RespondsAsync(revoked), await RespondsAsync(kept)));
        await Assert.ThrowsAnyAsync<IOException>(() => stream.CopyToAsync(Stream.Null, Token).WaitAsync(TestTime.Max, Token));
    }

    [Fact]
    public async Task Adding_the_first_token_drops_anonymous_sockets_and_removing_it_keeps_auth_required()
    {
        Files files = new([], []);
        await using RunningService service = await StartAsync(files);
        using ClientWebSocket anonymous = await ConnectAsync(service, null);
        await SaveAsync(service, files with { Tokens = ["x"] });

        await SaveAsync(service, files);

        Assert.Equal(HttpStatusCode.Unauthorized, await service.StatusOfAsync(HttpMethod.Post, "/v1/fleet/pause", null));
        Assert.Equal(HttpStatusCode.Unauthorized, await service.StatusOfAsync(HttpMethod.Get, "/v1/nodes", "x"));
        Assert.False(await RespondsAsync(anonymous));
        Assert.Contains(service.Lines, static l => l.Contains("last token was removed", StringComparison.Ordinal));
        await SaveAsync(service, files with { Tokens = ["y"] });
        Assert.Equal(HttpStatusCode.OK, await service.StatusOfAsync(HttpMethod.Get, "/v1/nodes", "y"));
    }

    [Long]
    [Fact]
    public async Task Random_edits_apply_only_revocations_and_the_last_valid_configuration_file()
    {
        const int Seed = 72;
        Random random = Seeds.Create(Seed);
        Files valid = new(s_nodes, [Operator, .. s_tokens]);
        await using RunningService service = await StartAsync(valid);
        await FillAsync(service);
        string[] nodes = valid.Nodes;
        string[] tokens = valid.Tokens;
        HashSet<string> paused = ["a", "b"];   // 'a' is in every valid file; 'b' must be paused again whenever it returns
        foreach (string node in paused) await PauseAsync(service, node);
        List<string> history = [Seeds.Describe(Seed)];
        for (int edit = 0; edit < Rounds.Of(30, 500); edit++)
        {
            string holder = tokens[random.Next(tokens.Length)];
            using ClientWebSocket socket = await ConnectAsync(service, holder);
            Files next = new(
                ["a", .. s_nodes[1..].Where(_ => random.Next(2) == 0)], [Operator, .. s_tokens.Where(_ => random.Next(2) == 0)])
            {
                Keep = random.GetItems<string>(["all", "30d", "720h", Few, "1MB"], 1)[0],
                OpenRead = random.Next(3) == 0,
                IsOtherChain = random.Next(4) == 0,
                Error = random.Next(3) == 0 ? random.Next(1, 7) : 0,
            };
            history.Add($"{next} nodes {string.Join(',', next.Nodes)} tokens {string.Join(',', next.Tokens)}");
            await SaveAsync(service, next);
            if (next.Error == 0) (valid, nodes) = (next, next.IsOtherChain ? nodes : next.Nodes);
            bool isJson = next.Error is not (1 or 2 or 4);
            if (isJson) tokens = [.. valid.Tokens.Intersect(next.Tokens)];

            if (valid is { Keep: Few, IsOtherChain: false }) await UntilDecidedAsync(service);
            string expected = Describe(
                nodes.Select(n => paused.Contains(n) ? $"{n} paused" : n), s_tokens.Where(tokens.Contains), valid.OpenRead,
                tokens.Contains(holder), Blocks);
            List<string> accepted = [];
            foreach (string token in s_tokens)
            {
                if (await service.StatusOfAsync(HttpMethod.Get, "/v1/nodes", token) == HttpStatusCode.OK) accepted.Add(token);
            }

            string actual = Describe(
                await NodesAsync(service), accepted,
                await service.StatusOfAsync(HttpMethod.Get, "/v1/nodes", null) == HttpStatusCode.OK, await RespondsAsync(socket),
                (int)(await service.GetAsync(StorePath, Operator))["blocks"]!);
            Assert.True(expected == actual, $"Expected {expected}\nbut found {actual}\nafter {string.Join('\n', history)}");
        }

        static string Describe(IEnumerable<string> nodes, IEnumerable<string> tokens, bool openRead, bool socket, int blocks) =>
            $"nodes [{string.Join(", ", nodes)}], tokens [{string.Join(", ", tokens)}], open read {openRead}, "
            + $"socket open {socket}, {blocks} blocks";
    }

    private Task<RunningService> StartAsync(Files files)
    {
        Write(files);
        return RunningService.StartAsync(_temp["opsync.json"]);
    }

    private Task SaveAsync(RunningService service, Files files)
    {
        Write(files);
        return service.ReloadAsync();
    }

    private void Write(Files files)
    {
        JsonNode rollup = JsonNode.Parse(File.ReadAllText(DevnetBlocks.Rollup))!;
        if (files.IsOtherChain) rollup["l2_chain_id"] = 902;
        rollup.AsObject().Remove("interop_time");   // the previous key of Lagoon
        rollup[RollupConfig.KeyOf(Fork.Lagoon)] = files.LagoonTime;
        IEnumerable<string> nodes = files.Nodes.Select(
            n => $$"""{ "name": "{{n}}", "opNode": "http://{{_clients.LocalEndpoint}}/{{n}}" }""");
        IEnumerable<string> tokens = files.Tokens.Select(static t => $$"""
            { "name": "{{t}}", "hash": "{{Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(t)))}}",
              "scopes": "read,admin" }
            """);
        string text = $$"""
            { "dataDir": "data", "p2p": { "listen": "none" }, "nodes": [ {{string.Join(", ", nodes)}} ],
              "chains": [ { "rollup": "rollup-{{rollup["l2_chain_id"]}}.json", "keep": "{{files.Keep}}",
                            "receipts": "{{files.Receipts}}", "follow": { "depth": "none" } } ],
              "http": { "listen": "127.0.0.1:0", "openRead": "{{files.OpenRead}}", "tokens": [ {{string.Join(", ", tokens)}} ] } }
            """;

        // The service also polls the files, so each version has to appear atomically.
        Replace($"rollup-{rollup["l2_chain_id"]}.json", rollup.ToJsonString());
        Replace("opsync.json", files.Error switch
        {
            1 => text[..(text.Length / 2)],
            2 => "",
            3 => text.Replace("\"nodes\"", "\"node\"", StringComparison.Ordinal),
            4 => text.Replace("\"data\",", "\"data\"", StringComparison.Ordinal),
            5 => text.Replace("read,admin", "read,root", StringComparison.Ordinal),
            6 => text.Replace("\"data\"", "\"${UNSET_IN_RELOAD_TESTS}\"", StringComparison.Ordinal),
            _ => text,
        });

        void Replace(string name, string content)
        {
            File.WriteAllText(_temp["next"], content);
            File.Move(_temp["next"], _temp[name], overwrite: true);
        }
    }

    private static async Task PauseAsync(RunningService service, string node) =>
        Assert.Equal(HttpStatusCode.OK, await service.StatusOfAsync(HttpMethod.Post, $"/v1/nodes/{node}/pause", Operator));

    private static async Task<string[]> NodesAsync(RunningService service) =>
    [
        .. (await service.GetAsync("/v1/nodes", Operator))["items"]!.AsArray()
            .Select(static n => (string)n!["state"]! == "paused" ? $"{n["name"]} paused" : $"{n["name"]}").Order(),
    ];

    /// <summary>Waits until the pruner has either deleted blocks or announced a deletion.</summary>
    private static Task<JsonNode> UntilDecidedAsync(RunningService service) => TestTime.UntilAsync(
        () => service.GetAsync(StorePath, Operator), static s => s["pendingPruning"] is not null || (int)s["blocks"]! < Blocks);

    private static Task<string> UntilIncidentAsync(RunningService service, string code) => TestTime.UntilAsync(
        async () => (await service.GetAsync("/v1/incidents", Operator)).ToJsonString(),
        text => text.Contains($"\"{code}\"", StringComparison.Ordinal), static text => text);

    private static async Task<ClientWebSocket> ConnectAsync(RunningService service, string? token)
    {
        ClientWebSocket socket = new();
        if (token is not null) socket.Options.SetRequestHeader("Authorization", $"Bearer {token}");
        await socket.ConnectAsync(new Uri($"ws://{service.Address.Authority}/rpc/901"), Token);
        Assert.True(await RespondsAsync(socket));
        return socket;
    }

    private static async Task<bool> RespondsAsync(ClientWebSocket socket)
    {
        try
        {
            await socket.SendAsync(
                """{"jsonrpc":"2.0","id":1,"method":"eth_chainId"}"""u8.ToArray(), WebSocketMessageType.Text, true, Token);
            return (await socket.ReceiveAsync(new byte[1_024], Token)).MessageType == WebSocketMessageType.Text;
        }
        catch (WebSocketException)
        {
            return false;
        }
    }

    private static async Task FillAsync(RunningService service)
    {
        IBlockStore store = service.Services.GetRequiredService<ChainRegistry>().Get(901).Store;
        foreach (int[] numbers in Enumerable.Range(1, Blocks).Chunk(500))
        {
            await store.AppendAsync(
                numbers.Select(static n => new AppendItem(
                    new StoredBlock((ulong)n, HashOf(n), HashOf(n - 1), (ulong)n, new byte[500]), TrustRank.Safe)).ToArray(),
                Token);
        }

        static Hash32 HashOf(int number) => new(SHA256.HashData(BitConverter.GetBytes(number)));
    }

    private sealed record Files(string[] Nodes, string[] Tokens)
    {
        public string Keep { get; init; } = "all";

        public string Receipts { get; init; } = "all";

        public bool OpenRead { get; init; }

        public bool IsOtherChain { get; init; }

        public ulong? LagoonTime { get; init; }

        /// <summary>Selects a way to make the file invalid; 0 for none.</summary>
        public int Error { get; init; }
    }
}
