using System.Net;
using System.Text.Json.Nodes;
using OpSync.Contracts.Ranges;
using OpSync.Gateway.Tests.Kit;
using OpSync.SiloKit;
using OpSync.Sync.Storing;
using Xunit;

namespace OpSync.Gateway.Tests.Endpoints;

/// <summary>The status and the stream of a completed range whose blocks are pruned.</summary>
public sealed class PrunedRangeTests
{
    private const string Blocks = "/v1/chains/samples/blocks";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Pruned_range_says_so_in_its_status_and_never_streams_a_gap_as_success()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync();
        await gateway.World.AddAsync(ScriptedPeer.Honest("honest"));
        string id = await gateway.PostRangeAsync(1, 10);
        JsonNode range = await gateway.CompleteAsync(id);
        Assert.True((DateTimeOffset)range["readableUntil"]! >= (DateTimeOffset)range["ended"]! + ReadHoldPolicy.Duration);

        await gateway.PostAsync("/v1/chains/samples/prune", """{"below":8}""", HttpStatusCode.Accepted);

        await SiloWorld.UntilAsync(
            async () => (ulong)(range = await gateway.GetAsync($"/v1/ranges/{id}"))["stored"]! == 3, () => range.ToJsonString());
        Assert.Equal(("complete", "pruned"), ((string)range["state"]!, (string)range["stall"]!["code"]!));
        string stream = $"{Blocks}?range={id}&format=header";
        Assert.Equal("range-pruned", (string)(await gateway.GetAsync($"{stream}&from=1", HttpStatusCode.Gone))["code"]!);
        await gateway.GetAsync($"{stream}&from=12", HttpStatusCode.BadRequest);
        Assert.Empty(await gateway.Client.GetStringAsync($"{stream}&from=11", Token));
        Assert.Equal(3, (await gateway.Client.GetStringAsync($"{stream}&from=8", Token)).Count('\n'));

        // The stream now starts, and then reaches a pruned block.
        await gateway.CompleteAsync(await gateway.PostRangeAsync(1, 3));
        await Assert.ThrowsAsync<HttpRequestException>(() => gateway.Client.GetStringAsync($"{stream}&from=1", Token));
    }

    /// <summary>The branches share the blocks up to 299.</summary>
    [Theory]
    [InlineData(TrustRank.Caller, 305UL)]
    [InlineData(TrustRank.Caller, 308UL)]
    [InlineData(TrustRank.Configured, 305UL)]
    public async Task Pruned_range_does_not_serve_the_branch_that_another_caller_stored_at_its_heights(
        TrustRank rank, ulong anchor)
    {
        await using TestGateway gateway = await TestGateway.OpenAsync();
        SiloWorld world = gateway.World;
        await world.AddAsync(ScriptedPeer.Honest("honest"));
        RangeReport range = await world.EndAsync(await world.PostAsync(295, 305, rank, TestChain.Right.IdAt(anchor)));
        string stream = $"{Blocks}?range={range.Id}&format=header&from=295";
        Assert.Equal(11, (await gateway.Client.GetStringAsync(stream, Token)).Count('\n'));

        await world.Store.PruneBelowAsync(400, Token);
        await world.Store.AppendAsync(TestChain.Fork.ItemsOf(295, 308, TrustRank.Caller), Token);

        await gateway.GetAsync(stream, HttpStatusCode.Gone);
        await gateway.GetAsync($"{Blocks}/302?range={range.Id}", HttpStatusCode.NotFound);
        await gateway.GetAsync($"{Blocks}/305?range={range.Id}", HttpStatusCode.NotFound);
        await world.UntilAsync(range.RangeId, static r => r is { IsPruned: true, Stored: 0 });
    }
}
