using System.Text.Json.Nodes;
using OpSync.Client;
using OpSync.Contracts.Heads;
using OpSync.Gateway.Heights;
using OpSync.Gateway.Rpc;
using OpSync.Gateway.Streaming.Rules;
using OpSync.Gateway.Tests.Kit;
using OpSync.SiloKit;
using OpSync.SimulationKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Gateway.Tests.Heights;

/// <summary>An export of a past period is final by default, wherever a finalized head can be expected.</summary>
public sealed class DefaultHeadTests
{
    private static readonly SourceReport Source = new(SourceKind.OpNode, "source", null, null);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>The period ends with block 8, at the time of block 9.</summary>
    [Theory]
    [InlineData("followed", 9, 5, true)]
    [InlineData("followed", 8, 7, false)]
    [InlineData("followed", 8, 8, true)]   // the gateway's clock is behind
    [InlineData("without a source", 20, 20, false)]
    [InlineData("not followed", 20, 20, false)]
    [InlineData("not loaded by the silo", 20, 20, true)]
    public async Task Head_is_finalized_if_the_period_has_passed_and_the_chain_is_followed_with_a_source(
        string setup, ulong clock, ulong unsafeHead, bool isFinalized)
    {
        FakeHeads heads = new(TestChain.Id);
        heads.Update(report => report with
        {
            State = setup.StartsWith("not", StringComparison.Ordinal) ? FollowState.Off : FollowState.Live,
            Source = setup is "followed" or "not followed" ? Source : null,
            Unsafe = FakeChainTip.HeadAt(TestChain.Right, unsafeHead),
        });
        GatewayChain chain = new(TestGateway.ChainName, TestChain.Right.Spec)
        {
            Sources = setup == "without a source" ? [] : [new TrustedSourceSettings(new Uri("http://source.invalid"), null)],
        };

        Assert.Equal(isFinalized ? HeadTag.Finalized : HeadTag.Unsafe, await FindAsync($"{TimeOf(9):O}"));
        foreach (string? to in (string?[])[null, "8", "latest"]) Assert.Equal(HeadTag.Unsafe, await FindAsync(to));

        Task<HeadTag> FindAsync(string? to) => DefaultHead.FindAsync(
            to, new StreamRange(1, 8, HasTags: true), chain, StubProxy.Of<IGrainFactory>((_, _) => heads.Grain),
            new FakeTime(TimeOf(clock)));
    }

    [Fact]
    public async Task Export_of_a_past_period_waits_for_the_finalized_head_unless_another_head_is_given()
    {
        FakeChainTip tip = new();
        tip.Grow(1, 5, isFinalized: true);
        tip.Grow(6, 10);
        tip.Heads.Update(static report => report with { Source = Source });
        await using TestGateway gateway = await TestGateway.OpenAsync(grains: tip.Over);
        using OpSyncClient client = new(gateway.Client);
        StreamOptions period = new() { From = TimeOf(3), To = TimeOf(9) };
        Assert.Equal(6, await client.StreamAsync("samples", period with { Head = ChainHead.Unsafe }).CountAsync(Token));

        using StreamReader lines =
            new(await gateway.Client.GetStreamAsync($"/v1/chains/samples/stream?from=3&to={TimeOf(9).UtcDateTime:O}", Token));
        Assert.Equal("finalized", (string?)JsonNode.Parse((await lines.ReadLineAsync(Token))!)!["head"]);
        Task<int> export = client.StreamAsync("samples", period).CountAsync(Token).AsTask();

        await TestTime.UntilAsync(
            () => gateway.GetAsync("/v1/streams"), page => export.IsCompleted || page["items"]!.AsArray().Count(IsWaiting) == 2);
        Assert.False(export.IsCompleted);
        tip.Grow(6, 10, isFinalized: true);
        Assert.Equal(6, await export);

        static bool IsWaiting(JsonNode? stream) => (string?)stream!["waitsFor"] == "The finalized head has not reached block 6.";
    }

    private static DateTimeOffset TimeOf(ulong number) => TestChain.Right.Spec.TimeOf(number);
}
