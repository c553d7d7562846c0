using System.Net;
using System.Text.Json.Nodes;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Peers;
using OpSync.Gateway.Tests.Kit;
using OpSync.SiloKit;
using OpSync.SimulationKit;
using Xunit;

namespace OpSync.Gateway.Tests.Streaming;

/// <summary>Ranges that are posted without an anchor, and that the chain has none for.</summary>
public sealed class SourceAnchorTests
{
    private const string Body = """{"chain":"samples","first":101,"last":200}""";

    [Fact]
    public async Task Anchor_from_a_source_has_the_rank_of_a_caller_even_for_an_administrator()
    {
        await using TestGateway gateway = await OpenWithSourceAsync(TestChain.Right);
        await gateway.World.AddAsync(ScriptedPeer.Honest("honest"));

        string id = (string)(await gateway.PostAsync("/v1/ranges", Body, HttpStatusCode.Accepted))["id"]!;
        await gateway.CompleteAsync(id);

        Assert.InRange((await gateway.World.Range(id.Split('-')[1]).GetReport()).Requests, 100, 110);
        await gateway.GetAsync("/v1/chains/samples/blocks/200", HttpStatusCode.NotFound);
        string lines = await gateway.Client.GetStringAsync(
            $"/v1/chains/samples/blocks?from=101&range={id}&format=header", TestContext.Current.CancellationToken);
        Assert.Equal(100, lines.Count('\n'));
    }

    [Fact]
    public async Task Report_and_404_say_how_to_read_the_blocks_and_how_to_make_them_visible_to_all()
    {
        await using TestGateway gateway = await OpenWithSourceAsync(TestChain.Right);
        await gateway.World.AddAsync(ScriptedPeer.Honest("honest"));
        JsonNode posted = await gateway.PostAsync("/v1/ranges", Body, HttpStatusCode.Accepted);
        JsonNode range = await gateway.CompleteAsync((string)posted["id"]!);

        Assert.False((bool)range["visibleToAll"]!);
        string advice = (string)range["advice"]!;
        string path = advice.Split(' ').Single(static word => word.StartsWith('/')).TrimEnd('.');
        string lines = await gateway.Client.GetStringAsync($"{path}&format=header", TestContext.Current.CancellationToken);
        Assert.Equal(100, lines.Count('\n'));
        Assert.Contains("--anchor 200:HASH", advice, StringComparison.Ordinal);
        JsonNode missing = await gateway.GetAsync("/v1/chains/samples/blocks/101", HttpStatusCode.NotFound);
        Assert.Contains("range=ID", (string)missing["detail"]!, StringComparison.Ordinal);

        range = await gateway.CompleteAsync(await gateway.PostRangeAsync(101, 200));

        Assert.True((bool)range["visibleToAll"]!);
        Assert.Null(range["advice"]);
        await gateway.GetAsync("/v1/chains/samples/blocks/101?format=header");
    }

    [Fact]
    public async Task Range_without_a_source_is_rejected_with_the_anchor_to_pass()
    {
        TestGateway gateway = await SharedTestGateway.GetAsync();

        JsonNode problem = await gateway.PostAsync("/v1/ranges", Body, HttpStatusCode.UnprocessableEntity);

        Assert.Contains("no trusted source", (string)problem["detail"]!, StringComparison.Ordinal);
        Assert.Contains("\"anchor\": {\"number\": 200, ", (string)problem["detail"]!, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Range_whose_anchor_is_not_known_yet_gets_503_with_a_retry_delay()
    {
        await using TestGateway gateway = await OpenAsync(static _ => new(null, "Not yet.") { IsTemporary = true });
        using StringContent body = new(Body, System.Text.Encoding.UTF8, "application/json");

        HttpResponseMessage response = await gateway.Client.PostAsync("/v1/ranges", body, TestContext.Current.CancellationToken);

        Assert.NotNull(response.Headers.RetryAfter);
        JsonNode problem = await TestGateway.ReadAsync(response, HttpStatusCode.ServiceUnavailable);
        Assert.Equal("no-anchor-yet", (string)problem["code"]!);
    }

    /// <summary>One peer confirms the wrong anchor, which would prove the other one faulty if the chain trusted it.</summary>
    [Fact]
    public async Task Wrong_anchor_from_a_source_penalizes_no_peer()
    {
        await using TestGateway gateway = await OpenWithSourceAsync(TestChain.Wrong);
        await gateway.World.AddAsync(ScriptedPeer.Honest("honest"), ScriptedPeer.Following("forked", TestChain.Wrong));

        string id = (string)(await gateway.PostAsync("/v1/ranges", Body, HttpStatusCode.Accepted))["id"]!;
        await gateway.CompleteAsync(id);

        PeerReport honest = await gateway.World.Peer("honest").GetReport();
        Assert.NotEqual(0, honest.Requests);
        Assert.Equal((0L, null), (honest.Rejected, honest.BannedUntil));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Anchor_that_a_source_confirms_replaces_the_dead_branch_of_another_caller(bool passesAnchor)
    {
        await using TestGateway gateway = await OpenWithSourceAsync(TestChain.Right);
        await gateway.World.AddAsync(ScriptedPeer.Honest("honest"), ScriptedPeer.Following("forked", TestChain.Wrong));
        using HttpClient syncer = gateway.NewClient(TestGateway.Syncer);
        string dead = TestGateway.RangeBody(101, 200).Replace(
            $"{TestChain.Right.HashAt(200)}", $"{TestChain.Wrong.HashAt(200)}", StringComparison.Ordinal);
        Assert.Null((await FetchAsync(dead))["stall"]);

        JsonNode range = await FetchAsync(passesAnchor ? TestGateway.RangeBody(101, 200) : Body);

        Assert.Null(range["stall"]);
        Assert.Equal("contradicted", (string?)(await FetchAsync(dead))["stall"]?["code"]);
        JsonNode header = await gateway.GetAsync($"/v1/chains/samples/blocks/101?format=header&range={range["id"]}");
        Assert.Equal($"{TestChain.Right.HashAt(101)}", (string?)header["hash"]);
        await gateway.GetAsync("/v1/chains/samples/blocks/101", HttpStatusCode.NotFound);

        async Task<JsonNode> FetchAsync(string json)
        {
            using StringContent body = new(json, System.Text.Encoding.UTF8, "application/json");
            HttpResponseMessage posted = await syncer.PostAsync("/v1/ranges", body, TestContext.Current.CancellationToken);
            return await gateway.CompleteAsync((string)(await TestGateway.ReadAsync(posted, HttpStatusCode.Accepted))["id"]!);
        }
    }

    private static Task<TestGateway> OpenWithSourceAsync(TestChain chain) =>
        OpenAsync(number => new SourceAnchorResult(chain.IdAt(number), null));

    private static Task<TestGateway> OpenAsync(Func<ulong, SourceAnchorResult> find)
    {
        return TestGateway.OpenAsync(grains: inner => StubProxy.Over(
            inner, (method, _) => method.ReturnType == typeof(IHeadGrain) ? WithSource(inner.GetHeads(TestChain.Id)) : null));

        IHeadGrain WithSource(IHeadGrain heads) => StubProxy.Over(heads, (method, arguments) =>
            method.Name == nameof(IHeadGrain.FindAnchor) ? Task.FromResult(find((ulong)arguments[0]!)) : null);
    }
}
