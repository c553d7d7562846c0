using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using OpSync.Codec.OpStack;
using OpSync.Gateway.Tests.Kit;
using OpSync.SiloKit;
using Xunit;

namespace OpSync.Gateway.Tests.Endpoints;

/// <summary>Ranges over HTTP.</summary>
public sealed class RangeTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Posted_range_is_accepted_with_an_id_and_synced()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync();
        await gateway.World.AddAsync(ScriptedPeer.Honest("honest"));
        using HttpResponseMessage response = await gateway.Client.PostAsync(
            "/v1/ranges", Json(TestGateway.RangeBody(10, 200)), Token);

        Assert.Equal(HttpStatusCode.Accepted, response.StatusCode);
        string id = (string)(await TestGateway.ReadAsync(response, HttpStatusCode.Accepted))["id"]!;
        Assert.Equal($"/v1/ranges/{id}", response.Headers.Location?.ToString());
        JsonNode range = await gateway.CompleteAsync(id);
        Assert.Equal(191UL, (ulong)range["stored"]!);
        Assert.Equal((10UL, 200UL, 191UL), ((ulong)range["first"]!, (ulong)range["last"]!, (ulong)range["total"]!));
        await gateway.World.AssertHoldsAsync(10, 200);
    }

    [Fact]
    public async Task A_range_may_begin_at_the_genesis_block()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync();
        await gateway.World.AddAsync(ScriptedPeer.Honest("honest"));
        Assert.Equal(TestChain.Right.IdAt(0), TestChain.Right.Spec.Genesis);

        Assert.Equal(21UL, (ulong)(await gateway.CompleteAsync(await gateway.PostRangeAsync(0, 20)))["stored"]!);
        await gateway.World.AssertHoldsAsync(0, 20);
    }

    [Fact]
    public async Task Reposting_an_open_range_returns_the_same_id_and_can_raise_its_priority()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync();

        string first = await gateway.PostRangeAsync(1, 50),
            second = await gateway.PostRangeAsync(1, 50), other = await gateway.PostRangeAsync(1, 51);

        Assert.Equal(first, second);
        Assert.NotEqual(first, other);
        Assert.Equal(2, (await gateway.GetAsync("/v1/ranges"))["items"]!.AsArray().Count);
        string urgent = TestGateway.RangeBody(1, 50)[..^1] + ",\"priority\":7}";
        Assert.Equal(7, (int)(await gateway.PostAsync("/v1/ranges", urgent, HttpStatusCode.Accepted))["priority"]!);
        Assert.Equal(
            7, (int)(await gateway.PostAsync("/v1/ranges", TestGateway.RangeBody(1, 50), HttpStatusCode.Accepted))["priority"]!);
    }

    [Fact]
    public async Task Reused_idempotency_key_returns_the_first_range_id_and_is_rejected_with_another_body()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync();
        (string, string) key = ("Idempotency-Key", "one");
        string first = (string)(await gateway.PostAsync(
            "/v1/ranges", TestGateway.RangeBody(1, 50), HttpStatusCode.Accepted, key))["id"]!;
        await gateway.SendAsync(HttpMethod.Delete, $"/v1/ranges/{first}", null, HttpStatusCode.OK);

        // Without the key this would be a new range, since the first one has ended.
        Assert.Equal(
            first,
            (string)(await gateway.PostAsync("/v1/ranges", TestGateway.RangeBody(1, 50), HttpStatusCode.Accepted, key))["id"]!);
        Assert.NotEqual(first, await gateway.PostRangeAsync(1, 50));
        await gateway.PostAsync("/v1/ranges", TestGateway.RangeBody(1, 51), HttpStatusCode.UnprocessableEntity, key);
        await gateway.PostAsync(
            "/v1/ranges", TestGateway.RangeBody(1, 50), HttpStatusCode.BadRequest, ("Idempotency-Key", new string('k', 129)));
    }

    [Fact]
    public async Task Failed_request_can_be_retried_with_the_same_idempotency_key()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync();
        (string, string) key = ("Idempotency-Key", "again");
        const string body = """{"chain":"samples","first":1,"last":50}""";
        await gateway.PostAsync("/v1/ranges", body, HttpStatusCode.UnprocessableEntity, key);
        await gateway.PostAsync(
            $"/v1/chains/{TestGateway.ChainName}/anchors",
            $$"""{"number":50,"hash":"{{TestChain.Right.HashAt(50)}}"}""", HttpStatusCode.Created);

        await gateway.PostAsync("/v1/ranges", body, HttpStatusCode.Accepted, key);
    }

    [Fact]
    public async Task A_range_can_be_paused_resumed_and_cancelled()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync();
        string id = await gateway.PostRangeAsync(1, 50);

        Assert.Equal("paused", (string)(await gateway.PostAsync($"/v1/ranges/{id}/pause", "", HttpStatusCode.OK))["state"]!);
        Assert.Equal("running", (string)(await gateway.PostAsync($"/v1/ranges/{id}/resume", "", HttpStatusCode.OK))["state"]!);
        Assert.Equal(
            "cancelled",
            (string)(await gateway.SendAsync(HttpMethod.Delete, $"/v1/ranges/{id}", null, HttpStatusCode.OK))["state"]!);
        Assert.Equal(
            "range-ended", (string)(await gateway.PostAsync($"/v1/ranges/{id}/pause", "", HttpStatusCode.Conflict))["code"]!);
        Assert.Equal("cancelled", (string)(await gateway.GetAsync($"/v1/ranges/{id}"))["state"]!);
        Assert.Equal(id, (string)(await gateway.GetAsync("/v1/ranges?state=ended"))["items"]!.AsArray().Single()!["id"]!);
        Assert.Empty((await gateway.GetAsync("/v1/ranges?state=open"))["items"]!.AsArray());
    }

    [Fact]
    public async Task Canceled_range_keeps_its_progress_after_a_restart()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync();
        await gateway.World.AddAsync(ScriptedPeer.Lacking("lacking", static number => number < 11));
        string id = await gateway.PostRangeAsync(1, 50);
        await SiloWorld.UntilAsync(
            async () => (ulong)(await gateway.GetAsync($"/v1/ranges/{id}"))["stored"]! == 40, "It does not come so far.");
        await gateway.SendAsync(HttpMethod.Delete, $"/v1/ranges/{id}", null, HttpStatusCode.OK);
        JsonNode range = null!;
        await SiloWorld.UntilAsync(
            async () => (string)(range = await gateway.GetAsync($"/v1/ranges/{id}"))["state"]! == "cancelled",
            () => range.ToJsonString());

        await gateway.World.KillAsync();
        await gateway.World.StartSiloAsync();

        Assert.Equal(40UL, (ulong)(await gateway.GetAsync($"/v1/ranges/{id}"))["stored"]!);
    }

    [Fact]
    public async Task Range_reports_its_start_and_end_times()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync();
        DateTimeOffset before = TimeProvider.System.GetUtcNow();
        string id = await gateway.PostRangeAsync(1, 50);

        JsonNode open = await gateway.GetAsync($"/v1/ranges/{id}"),
            ended = await gateway.SendAsync(HttpMethod.Delete, $"/v1/ranges/{id}", null, HttpStatusCode.OK);
        await SiloWorld.UntilAsync(
            async () => (string)(ended = await gateway.GetAsync($"/v1/ranges/{id}"))["state"]! == "cancelled",
            () => ended.ToJsonString());

        DateTimeOffset began = (DateTimeOffset)open["began"]!, end = (DateTimeOffset)ended["ended"]!;
        Assert.True(before <= began && began <= end && end <= TimeProvider.System.GetUtcNow(), $"{before:O} {began:O} {end:O}");
        Assert.Null(open["ended"]);
        Assert.Equal(began, (DateTimeOffset)ended["began"]!);
    }

    [Fact]
    public async Task Range_without_peers_reports_its_stall_reason()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync();
        string id = await gateway.PostRangeAsync(1, 50);
        JsonNode? stall = null;
        await SiloWorld.UntilAsync(
            async () => (stall = (await gateway.GetAsync($"/v1/ranges/{id}"))["stall"]) is not null, "It does not stall.");

        Assert.Equal("noPeers", (string)stall!["code"]!);
        Assert.NotEmpty((string)stall["text"]!);
    }

    [Fact]
    public async Task Range_stalled_by_a_wrong_rollup_config_names_the_missing_hardfork_time()
    {
        ChainSpec right = TestChain.Right.Spec;
        ChainSpec wrong = new(
            right.ChainId, right.Genesis, right.GenesisTime, right.L1Genesis,
            ForkSchedule.FromGenesis(Fork.Holocene), right.BlockTimes);
        await using TestGateway gateway = await TestGateway.OpenAsync(world: new WorldOptions { Rules = wrong });
        await gateway.World.AddAsync(ScriptedPeer.Honest("peer"));
        string id = await gateway.PostRangeAsync(1, 50);
        JsonNode? stall = null;
        await SiloWorld.UntilAsync(
            async () => (string?)(stall = (await gateway.GetAsync($"/v1/ranges/{id}"))["stall"])?["code"] == "rulesMismatch",
            () => $"{stall}");

        Assert.Contains("Is `isthmus_time` missing?", (string)stall!["text"]!, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Range_list_is_paginated_by_cursor_and_rejects_an_invalid_limit_or_state()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync();
        List<string> posted = [];
        for (ulong last = 10; last < 17; last++) posted.Add(await gateway.PostRangeAsync(1, last));
        List<string> seen = [];
        string? cursor = null;
        do
        {
            JsonNode page = await gateway.GetAsync(
                $"/v1/ranges?limit=3&chain={TestGateway.ChainName}{(cursor is null ? "" : "&cursor=" + cursor)}");
            Assert.InRange(page["items"]!.AsArray().Count, 1, 3);
            seen.AddRange(page["items"]!.AsArray().Select(r => (string)r!["id"]!));
            cursor = (string?)page["next"];
        }
        while (cursor is not null);

        Assert.Equal(posted.Order(StringComparer.Ordinal), seen.Order(StringComparer.Ordinal));
        await gateway.GetAsync("/v1/ranges?limit=0", HttpStatusCode.BadRequest);
        await gateway.GetAsync("/v1/ranges?limit=201", HttpStatusCode.BadRequest);
        await gateway.GetAsync("/v1/ranges?limit=x", HttpStatusCode.BadRequest);
        await gateway.GetAsync("/v1/ranges?state=x", HttpStatusCode.BadRequest);
    }

    [Theory]
    [InlineData("", 400)]
    [InlineData("{", 400)]
    [InlineData("null", 400)]
    [InlineData("[]", 400)]
    [InlineData("{}", 400)]
    [InlineData("""{"chain":"samples","first":1,"last":2,"frist":1}""", 400)]
    [InlineData("""{"chain":"samples","first":"one","last":2}""", 400)]
    [InlineData("""{"chain":"samples","first":-1,"last":2}""", 400)]
    [InlineData("""{"chain":"samples","first":1,"last":18446744073709551616}""", 400)]
    [InlineData("""{"chain":"samples","first":1,"last":18446744073709551615}""", 400)]
    [InlineData("""{"chain":"samples","first":3,"last":2}""", 400)]
    [InlineData("""{"chain":null,"first":1,"last":2}""", 400)]
    [InlineData("""{"chain":"samples","first":1,"last":2,"anchor":{"number":2,"hash":null}}""", 400)]
    [InlineData("""{"chain":"samples","Chain":"samples","first":1,"last":2}""", 400)]
    [InlineData("""{"chain":"samples","first":1,"last":2,"priority":101}""", 400)]
    [InlineData("""{"chain":"samples","first":1,"last":2,"anchor":{"number":2,"hash":"0x12"}}""", 400)]
    [InlineData("""{"chain":"samples","first":1,"last":2,"anchor":{"number":2}}""", 400)]
    [InlineData("""{"chain":"samples","first":1,"last":2,"anchor":[[[[[[[[[[[[[[[[[[[[]]]]]]]]]]]]]]]]]]]]}""", 400)]
    [InlineData("""{"chain":"nowhere","first":1,"last":2}""", 404)]
    [InlineData("""{"chain":"samples","first":1,"last":2}""", 422)]
    public async Task Invalid_body_returns_problem_details(string body, int status)
    {
        TestGateway gateway = await SharedTestGateway.GetAsync();
        JsonNode problem = await gateway.PostAsync("/v1/ranges", body, (HttpStatusCode)status);

        Assert.Equal(status, (int)problem["status"]!);
        Assert.NotEmpty((string)problem["code"]!);
        Assert.NotEmpty((string)problem["detail"]!);
    }

    [Theory]
    [InlineData("{", "The body is invalid")]
    [InlineData("", "body")]
    [InlineData("null", "body is missing")]
    [InlineData("{}", "missing required fields: 'chain', 'first'")]
    [InlineData("""{"chain":"samples","first":1,"last":2,"frist":1}""", "'frist'")]
    [InlineData("""{"chain":"samples","first":-1,"last":2}""", "at $.first")]
    [InlineData("""{"chain":"samples","first":1,"last":2,"anchor":{"number":"x","hash":"0x"}}""", "at $.anchor.number")]
    public async Task Invalid_body_is_explained_without_internal_type_names(string body, string words)
    {
        TestGateway gateway = await SharedTestGateway.GetAsync();
        string detail = (string)(await gateway.PostAsync("/v1/ranges", body, HttpStatusCode.BadRequest))["detail"]!;

        Assert.Contains(words, detail, StringComparison.Ordinal);
        Assert.DoesNotContain("System.", detail, StringComparison.Ordinal);
        Assert.DoesNotContain("Json.", detail, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("/v1/ranges?limit=x", "limit must be a whole number from 1 to 200, not 'x'.")]
    [InlineData("/v1/chains/samples/blocks", "The parameter 'from' is missing.")]
    [InlineData(
        "/v1/chains/samples/blocks?from=x",
        "from must be a height such as 1200, 1,200 or 0x4b0, or latest, unsafe, safe or finalized, not 'x'.")]
    public async Task Invalid_parameter_is_reported_by_name(string path, string detail)
    {
        TestGateway gateway = await SharedTestGateway.GetAsync();
        Assert.Equal(detail, (string)(await gateway.GetAsync(path, HttpStatusCode.BadRequest))["detail"]!);
    }

    [Fact]
    public async Task Problem_details_JSON_does_not_escape_apostrophes()
    {
        TestGateway gateway = await SharedTestGateway.GetAsync();
        using HttpResponseMessage response = await gateway.Client.GetAsync("/v1/ranges/x", Token);
        Assert.Contains("Range 'x' not found.", await response.Content.ReadAsStringAsync(Token), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Unknown_resource_returns_404_a_wrong_method_405_and_a_wrong_media_type_415()
    {
        TestGateway gateway = await SharedTestGateway.GetAsync();
        foreach (string path in new[]
        {
            "/v1/ranges/x", "/v1/ranges/7735701-0192f0c0aaaabbbbccccddddeeeeffff",
            "/v1/ranges/7-0192f0c0aaaabbbbccccddddeeeeffff", "/v1/ranges/7735701-../../x",
            "/v1/chains/7", "/v1/chains/nowhere", "/v1/peers/nobody",
            "/v1/peers/16Uiu2HAmBKi9hSYuxivxXuH5uevR33a273SPSwKqf1Wkcz3wPv4a", "/v1/nothing", "/page/nothing",
            "/v1/chains/samples/blocks/3", "/v1/ranges/x/events", "/v1/chains/x/events",
        })
        {
            await gateway.GetAsync(path, HttpStatusCode.NotFound);
        }

        await gateway.SendAsync(HttpMethod.Put, "/v1/ranges", "{}", HttpStatusCode.MethodNotAllowed);
        using HttpResponseMessage form = await gateway.Client.PostAsync(
            "/v1/ranges", new StringContent("a=b", Encoding.UTF8, "text/plain"), Token);
        await TestGateway.ReadAsync(form, HttpStatusCode.UnsupportedMediaType);
    }

    private static StringContent Json(string text) => new(text, Encoding.UTF8, "application/json");
}
