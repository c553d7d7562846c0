using System.Net;
using System.Text.Json.Nodes;
using OpSync.Gateway.Tests.Kit;
using OpSync.SiloKit;
using Xunit;

namespace OpSync.Gateway.Tests.Endpoints;

/// <summary>Chains, anchors, peers, health and the API document.</summary>
public sealed class ChainAndPeerTests
{
    private const string PeerId = "16Uiu2HAmBKi9hSYuxivxXuH5uevR33a273SPSwKqf1Wkcz3wPv4a";
    private const string Address = "/ip4/192.0.2.1/tcp/9222/p2p/" + PeerId;

    [Fact]
    public async Task Chain_reports_its_stored_blocks_and_usable_peers()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync();
        await gateway.FillAsync(1, 20);
        await gateway.CompleteAsync(await gateway.PostRangeAsync(100, 120));

        JsonNode shown = null!;
        await SiloWorld.UntilAsync(
            async () => (shown = await gateway.GetAsync("/v1/chains/7735701"))["islandCount"]!.GetValue<int>() == 2,
            () => shown.ToJsonString());

        Assert.Equal(41UL, (ulong)shown["chain"]!["blocks"]!);
        Assert.Equal(120UL, (ulong)shown["chain"]!["stored"]!["number"]!);
        Assert.Equal(TestChain.Right.HashAt(120).ToString(), (string)shown["chain"]!["stored"]!["hash"]!);
        Assert.Null(shown["chain"]!["safe"]);
        Assert.Equal(["honest"], shown["usablePeers"]!.AsArray().Select(p => (string)p!));
        Assert.Equal((1UL, 20UL), ((ulong)shown["islands"]![0]!["first"]!, (ulong)shown["islands"]![0]!["last"]!));
        Assert.Equal(TestGateway.ChainName, (string)(await gateway.GetAsync("/v1/chains"))["items"]![0]!["name"]!);
        Assert.Equal(TestGateway.ChainName, (string)(await gateway.GetAsync("/v1/status"))["chains"]![0]!["name"]!);
    }

    [Fact]
    public async Task Anchors_are_posted_listed_and_withdrawn_and_a_contradicting_or_early_one_is_refused()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync();
        const string path = "/v1/chains/samples/anchors";
        await gateway.PostAsync(path, Anchor(50, "configured", TestChain.Right), HttpStatusCode.Created);
        await gateway.PostAsync(path, Anchor(60, "finalized", TestChain.Right), HttpStatusCode.Created);

        JsonNode conflict = await gateway.PostAsync(path, Anchor(50, "configured", TestChain.Wrong), HttpStatusCode.Conflict);
        Assert.Contains(TestChain.Right.HashAt(50).ToString(), (string)conflict["detail"]!, StringComparison.Ordinal);
        await gateway.PostAsync(path, Anchor(50, "caller", TestChain.Right), HttpStatusCode.BadRequest);
        await gateway.PostAsync(path, Anchor(50, "best", TestChain.Right), HttpStatusCode.BadRequest);
        await gateway.PostAsync(path, """{"number":50,"hash":"0x"}""", HttpStatusCode.BadRequest);

        JsonArray listed = (await gateway.GetAsync(path))["items"]!.AsArray();
        Assert.Equal([(60UL, "finalized"), (50UL, "configured")], listed.Select(a => ((ulong)a!["number"]!, (string)a["rank"]!)));
        Assert.Equal(60UL, (ulong)(await gateway.GetAsync("/v1/chains/samples"))["chain"]!["finalized"]!["number"]!);

        await gateway.SendAsync(HttpMethod.Delete, $"{path}/60", null, HttpStatusCode.NoContent);
        Assert.Equal(50UL, (ulong)Assert.Single((await gateway.GetAsync(path))["items"]!.AsArray())!["number"]!);
        await gateway.SendAsync(HttpMethod.Delete, $"{path}/61", null, HttpStatusCode.NotFound);
        await gateway.SendAsync(HttpMethod.Delete, $"{path}/latest", null, HttpStatusCode.BadRequest);

        JsonNode early = await gateway.PostAsync(
            path, $$"""{"number":1000000000000,"hash":"{{TestChain.Right.HashAt(50)}}"}""", HttpStatusCode.UnprocessableEntity);
        Assert.Equal("anchor-refused", (string)early["code"]!);
    }

    [Theory]
    [InlineData(long.MaxValue)]
    [InlineData(ulong.MaxValue)]
    public async Task Anchor_with_an_impossible_height_is_rejected(ulong number)
    {
        TestGateway gateway = await SharedTestGateway.GetAsync();
        JsonNode problem = await gateway.PostAsync(
            "/v1/chains/samples/anchors",
            $$"""{"number":{{number}},"hash":"{{TestChain.Right.HashAt(50)}}","rank":"finalized"}""", HttpStatusCode.BadRequest);
        Assert.Equal("bad-number", (string)problem["code"]!);
    }

    [Fact]
    public async Task A_peer_is_added_listed_and_removed()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync();

        Assert.Equal(PeerId, (string)(await gateway.PostAsync("/v1/peers", Peer(Address), HttpStatusCode.Created))["peerId"]!);

        await SiloWorld.UntilAsync(
            async () =>
                (await gateway.GetAsync("/v1/peers"))["items"]!.AsArray() is [{ } only] && (string)only["peerId"]! == PeerId,
            "It is not listed.");
        Assert.Equal([Address], (await gateway.GetAsync($"/v1/peers/{PeerId}"))["addresses"]!.AsArray().Select(a => (string)a!));
        await gateway.SendAsync(HttpMethod.Delete, $"/v1/peers/{PeerId}", null, HttpStatusCode.NoContent);
        await gateway.SendAsync(
            HttpMethod.Delete, "/v1/peers/16Uiu2HAmSomebodyE1seWhomNobodyKnowsAtA11Here123456", null, HttpStatusCode.NotFound);
    }

    [Fact]
    public async Task A_peer_is_blocked_unblocked_and_protected()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync();
        await gateway.World.AddAsync(ScriptedPeer.Honest(PeerId));

        JsonNode blocked = await gateway.PostAsync($"/v1/peers/{PeerId}/block?seconds=60", "", HttpStatusCode.OK);
        Assert.Equal("blocked", (string)blocked["state"]!);
        Assert.NotNull(blocked["bannedUntil"]);
        Assert.NotEqual(
            "blocked", (string)(await gateway.PostAsync($"/v1/peers/{PeerId}/unblock", "", HttpStatusCode.OK))["state"]!);
        Assert.True((bool)(await gateway.PostAsync($"/v1/peers/{PeerId}/protect", "", HttpStatusCode.OK))["protected"]!);
        Assert.False((bool)(await gateway.PostAsync($"/v1/peers/{PeerId}/unprotect", "", HttpStatusCode.OK))["protected"]!);
        await gateway.PostAsync($"/v1/peers/{PeerId}/block?seconds=0", "", HttpStatusCode.BadRequest);
        await gateway.PostAsync("/v1/peers/nobody/unblock", "", HttpStatusCode.NotFound);
    }

    /// <summary>A chunked body has no Content-Length. Ignoring it would block the peer permanently.</summary>
    [Fact]
    public async Task Blocking_a_peer_rejects_a_duration_in_a_chunked_body_and_accepts_an_empty_object()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync();
        using HttpRequestMessage request = new(HttpMethod.Post, $"/v1/peers/{PeerId}/block");
        request.Content = new StringContent("""{"seconds":60}""", System.Text.Encoding.UTF8, "application/json");
        request.Headers.TransferEncodingChunked = true;
        HttpResponseMessage response = await gateway.Client.SendAsync(request, TestContext.Current.CancellationToken);
        Assert.Equal("bad-body", (string)(await TestGateway.ReadAsync(response, HttpStatusCode.BadRequest))["code"]!);

        // Some clients send an empty object with every POST.
        using HttpRequestMessage empty = new(HttpMethod.Post, $"/v1/peers/{PeerId}/block") { Content = new StringContent("{}") };
        empty.Headers.TransferEncodingChunked = true;
        await TestGateway.ReadAsync(
            await gateway.Client.SendAsync(empty, TestContext.Current.CancellationToken), HttpStatusCode.OK);
    }

    [Fact]
    public async Task Addresses_and_subnets_are_blocked_listed_and_unblocked()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync();
        JsonNode blocked = await gateway.PostAsync(
            "/v1/blocked", """{"network":"198.51.100.9/24","seconds":60}""", HttpStatusCode.OK);
        Assert.Equal(
            ("198.51.100.0/24", "subnet", true),
            ((string)blocked["subject"]!, (string)blocked["kind"]!, (bool)blocked["byOperator"]!));
        Assert.NotNull(blocked["until"]);
        Assert.Null((await gateway.PostAsync("/v1/blocked", """{"network":"2001:db8::7"}""", HttpStatusCode.OK))["until"]);
        await gateway.PostAsync($"/v1/peers/{PeerId}/block", "", HttpStatusCode.OK);

        JsonArray listed = [];
        await SiloWorld.UntilAsync(
            async () => (listed = (await gateway.GetAsync("/v1/blocked"))["items"]!.AsArray()).Count == 3,
            () => listed.ToJsonString());
        Assert.Equal(["address", "subnet", "peer"], listed.Select(b => (string)b!["kind"]!));

        Assert.Equal(
            "bad-network",
            (string)(await gateway.PostAsync("/v1/blocked", """{"network":"198.51.100"}""", HttpStatusCode.BadRequest))["code"]!);
        Assert.Equal("bad-seconds", (string)(await gateway.PostAsync(
            "/v1/blocked", """{"network":"198.51.100.1","seconds":0}""", HttpStatusCode.BadRequest))["code"]!);
        await gateway.SendAsync(HttpMethod.Delete, "/v1/blocked?network=198.51.100.0/24", null, HttpStatusCode.NoContent);
        await gateway.SendAsync(HttpMethod.Delete, "/v1/blocked?network=2001:db8::7", null, HttpStatusCode.NoContent);
        Assert.Equal("not-blocked", (string)(await gateway.SendAsync(
            HttpMethod.Delete, "/v1/blocked?network=2001:db8::7", null, HttpStatusCode.NotFound))["code"]!);
        await gateway.SendAsync(HttpMethod.Delete, "/v1/blocked?network=nowhere", null, HttpStatusCode.BadRequest);
        await gateway.SendAsync(HttpMethod.Delete, "/v1/blocked", null, HttpStatusCode.BadRequest);
    }

    [Fact]
    public async Task Blocked_unknown_peer_stays_blocked_after_a_restart_and_can_be_unblocked()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync();
        await gateway.PostAsync($"/v1/peers/{PeerId}/unblock", "", HttpStatusCode.NotFound);
        await gateway.PostAsync($"/v1/peers/{PeerId}/block", "", HttpStatusCode.OK);
        await SiloWorld.UntilAsync(async () => await CountAsync() == 1, "It is not blocked.");
        await gateway.World.KillAsync();
        await gateway.World.StartSiloAsync();

        Assert.Equal("blocked", (string)(await gateway.GetAsync($"/v1/peers/{PeerId}"))["state"]!);
        Assert.NotEqual(
            "blocked", (string)(await gateway.PostAsync($"/v1/peers/{PeerId}/unblock", "", HttpStatusCode.OK))["state"]!);
        await SiloWorld.UntilAsync(async () => await CountAsync() == 0, "It is still blocked.");

        async Task<int> CountAsync() => (await gateway.GetAsync("/v1/blocked"))["items"]!.AsArray().Count;
    }

    [Fact]
    public async Task Full_blocklist_returns_a_conflict()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync(
            world: new WorldOptions { Access = new() { BlockedNetworksMax = 1 } });
        await gateway.PostAsync("/v1/blocked", """{"network":"198.51.100.1"}""", HttpStatusCode.OK);
        Assert.Equal(
            "blocked-full",
            (string)(await gateway.PostAsync("/v1/blocked", """{"network":"198.51.100.2"}""", HttpStatusCode.Conflict))["code"]!);
    }

    [Theory]
    [InlineData("")]
    [InlineData("/ip4/192.0.2.1/tcp/9222")]
    [InlineData("/ip4/192.0.2.1/tcp/0/p2p/" + PeerId)]
    [InlineData("/ip4/192.0.2.1/tcp/99999/p2p/" + PeerId)]
    [InlineData("/ip4/192.0.2.1/udp/9222/quic-v1/p2p/" + PeerId)]
    [InlineData("/ip4/192.0.2.1/tcp/9222/p2p/0OIl")]
    [InlineData("enode://x@192.0.2.1:30303")]
    public async Task Invalid_peer_address_is_rejected(string address)
    {
        TestGateway gateway = await SharedTestGateway.GetAsync();
        await gateway.PostAsync("/v1/peers", Peer(address), HttpStatusCode.BadRequest);
    }

    [Fact]
    public async Task Configured_peer_cannot_be_removed()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync();
        await gateway.World.IntroduceAsync(ScriptedPeer.Honest(PeerId), configured: true);
        await SiloWorld.UntilAsync(
            async () => (await gateway.World.Chain.GetReport()).PeerIds.Contains(PeerId), "The chain lacks the peer.");

        Assert.Equal(
            "peer-configured",
            (string)(await gateway.SendAsync(HttpMethod.Delete, $"/v1/peers/{PeerId}", null, HttpStatusCode.Conflict))["code"]!);
    }

    [Fact]
    public async Task Health_probes_return_503_while_the_silo_is_down_and_readyz_passes_after_it_restarts()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync();
        await gateway.GetAsync("/readyz");
        await gateway.GetAsync("/readyz/reads");
        await gateway.GetAsync("/healthz");

        await gateway.World.KillAsync();
        JsonNode ready = await gateway.GetAsync("/readyz", HttpStatusCode.ServiceUnavailable);
        Assert.Equal(2, ready["problems"]!.AsArray().Count);
        await gateway.GetAsync("/readyz/reads", HttpStatusCode.ServiceUnavailable);
        await gateway.GetAsync("/healthz", HttpStatusCode.ServiceUnavailable);
        Assert.Equal(
            "unavailable",
            (string)(await gateway.GetAsync("/v1/chains/7735701/anchors", HttpStatusCode.ServiceUnavailable))["code"]!);

        await gateway.World.StartSiloAsync();
        await gateway.GetAsync("/readyz");
    }

    [Fact]
    public async Task OpenAPI_document_lists_the_main_routes_and_the_scope_for_posting_a_range()
    {
        TestGateway gateway = await SharedTestGateway.GetAsync();
        JsonNode document = await gateway.GetAsync("/openapi/v1.json");

        Assert.StartsWith("3.1", (string)document["openapi"]!, StringComparison.Ordinal);
        Dictionary<string, JsonNode> operations = document["paths"]!.AsObject()
            .SelectMany(p => p.Value!.AsObject().Select(m => (Name: $"{m.Key} {p.Key}", m.Value)))
            .ToDictionary(p => p.Name, p => p.Value!);
        foreach (string name in new[]
        {
            "get /v1/chains", "get /v1/chains/{chain}", "post /v1/chains/{chain}/anchors",
            "post /v1/ranges", "delete /v1/ranges/{id}",
            "get /v1/blocked", "post /v1/blocked", "delete /v1/blocked", "get /v1/chains/{chain}/blocks/{block}",
            "get /v1/chains/{chain}/blocks", "get /v1/events", "post /v1/peers", "get /readyz",
        })
        {
            Assert.Contains(name, operations.Keys);
        }

        Assert.Contains("scope sync", (string)operations["post /v1/ranges"]["description"]!, StringComparison.Ordinal);
        Assert.NotNull(operations["post /v1/ranges"]["security"]);
        Assert.Null(operations["get /readyz"]["security"]);
        Assert.NotNull(document["components"]!["schemas"]!["RangeJson"]);
    }

    private static string Anchor(ulong number, string rank, TestChain chain) =>
        $$"""{"number":{{number}},"hash":"{{chain.HashAt(number)}}","rank":"{{rank}}"}""";

    private static string Peer(string address) => $$"""{"chain":"7735701","address":"{{address}}"}""";
}
