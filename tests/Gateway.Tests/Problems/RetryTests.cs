using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Ranges;
using OpSync.Gateway.Tests.Kit;
using OpSync.SiloKit;
using OpSync.SimulationKit;
using Xunit;

namespace OpSync.Gateway.Tests.Problems;

/// <summary>A refusal with a temporary cause is a 503, and its problem document asks for a retry.</summary>
public sealed class RetryTests
{
    private const string Chain = $"/v1/chains/{TestGateway.ChainName}";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Read_of_a_range_can_be_retried_while_it_runs_but_not_while_it_is_paused()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync();
        string id = await gateway.PostRangeAsync(1, 10), path = $"{Chain}/blocks/7?range={id}";
        await AssertDeferredAsync(await gateway.Client.GetAsync(path, Token), "range-not-complete");

        await gateway.PostAsync($"/v1/ranges/{id}/pause", "", HttpStatusCode.OK);

        Assert.False((bool)(await gateway.GetAsync(path, HttpStatusCode.Conflict))["retry"]!);
    }

    [Theory]
    [InlineData("/v1/ranges", """{"chain":"samples","first":5}""", "range-refused")]
    [InlineData($"{Chain}/targets", """{"to":"unsafe"}""", "no-head")]
    [InlineData($"{Chain}/targets", """{"to":"safe"}""", "no-head")]
    [InlineData($"{Chain}/states", """{"block":"safe"}""", "state-refused")]
    public async Task Request_for_an_unknown_head_can_be_retried_only_if_the_chain_has_a_source(
        string path, string body, string code)
    {
        HeadsReport heads = HeadsReport.Of(TestChain.Id, 1, FollowState.Off);
        await using TestGateway gateway = await TestGateway.OpenAsync(grains: inner => StubProxy.Over(inner, (method, _) =>
            method.ReturnType != typeof(IHeadGrain) ? null : StubProxy.Over(
                inner.GetHeads(TestChain.Id),
                (call, _) => call.Name == nameof(IHeadGrain.FindAnchor) ? null : Task.FromResult(heads))));
        JsonNode permanent = await gateway.PostAsync(path, body, HttpStatusCode.UnprocessableEntity);
        Assert.Equal((code, false), ((string)permanent["code"]!, (bool)permanent["retry"]!));

        heads = heads with { State = FollowState.Waiting, Source = new SourceReport(SourceKind.OpNode, "a:9545", null, null) };

        await AssertDeferredAsync(await PostAsync(gateway, path, body), code);
    }

    [Fact]
    public async Task Range_beyond_the_limit_of_open_ranges_can_be_retried()
    {
        RangePostResult full = new(null, false, "Full.") { IsTemporary = true };
        await using TestGateway gateway = await TestGateway.OpenAsync(grains: inner => StubProxy.Over(inner, (method, _) =>
            method.ReturnType != typeof(IChainGrain) ? null : StubProxy.Of<IChainGrain>((_, _) => Task.FromResult(full))));

        await AssertDeferredAsync(await PostAsync(gateway, "/v1/ranges", TestGateway.RangeBody(1, 10)), "range-refused");
    }

    [Fact]
    public async Task State_below_one_that_is_being_fetched_can_be_retried()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync();
        await gateway.FillAsync(1, 3);
        await gateway.PostAsync($"{Chain}/states", BodyOf(3), HttpStatusCode.Accepted);

        await AssertDeferredAsync(await PostAsync(gateway, $"{Chain}/states", BodyOf(2)), "state-refused");

        static string BodyOf(ulong number) => $$"""{"block":"{{number}}:{{TestChain.Right.HashAt(number)}}"}""";
    }

    private static async Task<HttpResponseMessage> PostAsync(TestGateway gateway, string path, string json)
    {
        using StringContent body = new(json, Encoding.UTF8, "application/json");
        return await gateway.Client.PostAsync(path, body, Token);
    }

    private static async Task AssertDeferredAsync(HttpResponseMessage response, string code)
    {
        Assert.NotNull(response.Headers.RetryAfter);
        JsonNode problem = await TestGateway.ReadAsync(response, HttpStatusCode.ServiceUnavailable);
        Assert.Equal((code, true), ((string)problem["code"]!, (bool)problem["retry"]!));
    }
}
