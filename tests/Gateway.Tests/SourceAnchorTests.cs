using System.Net;
using System.Text.Json.Nodes;
using OpSync.Contracts.Heads;
using OpSync.Gateway.Tests.Kit;
using OpSync.SiloKit;
using OpSync.SimulationKit;
using Xunit;

namespace OpSync.Gateway.Tests;

/// <summary>Ranges that are posted without an anchor, and that the chain has none for.</summary>
public sealed class SourceAnchorTests
{
    private const string Body = """{"chain":"samples","first":101,"last":200}""";

    [Fact]
    public async Task Anchor_from_a_source_has_the_rank_of_a_caller_even_for_an_administrator()
    {
        ISourceAnchorGrain source = StubProxy.Of<ISourceAnchorGrain>(static (_, arguments) =>
            Task.FromResult(new SourceAnchorResult(TestChain.Right.IdAt((ulong)arguments[0]!), null)));
        await using TestGateway gateway = await TestGateway.OpenAsync(grains: inner => StubProxy.Over(
            inner, (method, _) => method.ReturnType == typeof(ISourceAnchorGrain) ? source : null));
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
    public async Task Range_without_a_source_is_rejected_with_the_anchor_to_pass()
    {
        TestGateway gateway = await SharedTestGateway.GetAsync();

        JsonNode problem = await gateway.PostAsync("/v1/ranges", Body, HttpStatusCode.UnprocessableEntity);

        Assert.Contains("no trusted source", (string)problem["detail"]!, StringComparison.Ordinal);
        Assert.Contains("\"anchor\": {\"number\": 200, ", (string)problem["detail"]!, StringComparison.Ordinal);
    }
}
