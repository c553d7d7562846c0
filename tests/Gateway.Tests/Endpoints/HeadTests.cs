using System.Net;
using System.Text.Json.Nodes;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Ranges;
using OpSync.Gateway.Tests.Kit;
using OpSync.Gateway.Tests.Telemetry;
using OpSync.SiloKit;
using OpSync.SimulationKit;
using Xunit;

namespace OpSync.Gateway.Tests.Endpoints;

/// <summary>A chain's sync status.</summary>
[Collection(nameof(MetricsTests))]
public sealed class HeadTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Chain_status_is_reported_in_JSON_and_metrics()
    {
        FakeHeads heads = new(TestChain.Id);
        await using TestGateway gateway = await TestGateway.OpenAsync(grains: heads.Over, sharesSilo: true);
        DateTimeOffset read = new(2026, 12, 1, 0, 0, 0, TimeSpan.Zero);
        heads.Update(r => r with
        {
            State = FollowState.Behind,
            Text = "No peer has block 7.",
            From = 3,
            Missing = 12,
            Unsafe = FakeChainTip.HeadAt(TestChain.Right, 20),
            Safe = FakeChainTip.HeadAt(TestChain.Right, 11),
            Signer = "0xaaaa45d9549eda09e70937013520214382ffc4a2",
            SignerFrom = "L1",
            SignerReadAt = read,
            Source = new SourceReport(SourceKind.OpNode, "node.example:9545", null, "{}"u8.ToArray()),
            Sources = [new SourceReport(SourceKind.OpNode, "node.example:9545", null, null)],
            Reorganisations = [new Reorg(4, 9, TestChain.Right.IdAt(12), TestChain.Wrong.IdAt(10), read)],
        });

        JsonNode detail = await gateway.GetAsync("/v1/chains/samples"), chain = detail["chain"]!;

        Assert.Equal(
            ("behind", "No peer has block 7.", 3, 12),
            ((string)chain["state"]!, (string)chain["note"]!, (int)chain["from"]!, (int)chain["missing"]!));
        Assert.Equal(
            (20, TestChain.Right.HashAt(20).ToString()), ((int)chain["unsafe"]!["number"]!, (string)chain["unsafe"]!["hash"]!));
        Assert.True((long)chain["lag"]! > 0);
        Assert.Equal((11, null), ((int)chain["safe"]!["number"]!, chain["finalized"]));
        Assert.Equal(
            """{"address":"0xaaaa45d9549eda09e70937013520214382ffc4a2","from":"L1","readAt":"2026-12-01T00:00:00+00:00"}""",
            chain["signer"]!.ToJsonString().Replace("\\u002B", "+", StringComparison.Ordinal));
        Assert.Equal("""[{"kind":"opNode","host":"node.example:9545","problem":null}]""", detail["sources"]!.ToJsonString());
        JsonNode fork = Assert.Single(detail["reorganisations"]!.AsArray())!;
        Assert.Equal(("samples", 4, 9), ((string)fork["chain"]!, (int)fork["sequence"]!, (int)fork["first"]!));
        Assert.Equal((12, 10), ((int)fork["left"]!["number"]!, (int)fork["taken"]!["number"]!));

        string measures = await gateway.Client.GetStringAsync("/metrics", Token);
        (string, int)[] known = [("state", 2), ("unsafe_height", 20), ("safe_height", 11), ("missing", 12)];
        foreach ((string name, int value) in known)
            Assert.Contains($"opsync_chain_{name}{TestGateway.ChainLabels} {value}\n", measures, StringComparison.Ordinal);
        Assert.Contains($"opsync_chain_lag_seconds{TestGateway.ChainLabels} ", measures, StringComparison.Ordinal);
        Assert.DoesNotContain("opsync_chain_finalized_height{", measures, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Chain_with_an_unavailable_head_grain_still_reports_its_other_fields()
    {
        FakeHeads heads = new(TestChain.Id);
        await using TestGateway gateway = await TestGateway.OpenAsync(grains: heads.Over);
        await gateway.FillAsync(1, 3);
        heads.Failure = new IOException("State 'heads' has only 3 bytes.");
        JsonNode? chain = null;
        await SiloWorld.UntilAsync(
            async () => (chain = (await gateway.GetAsync("/v1/status"))["chains"]![0]!)["state"] is null,
            () => chain!.ToJsonString());
        Assert.Equal((3, null), ((int)chain!["blocks"]!, chain["problem"]));
        Assert.Contains("heads of this chain are unavailable", (string)chain["note"]!, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Range_posted_without_a_last_block_reaches_the_chain_grain_with_ulong_MaxValue_as_last()
    {
        RangePost? posted = null;
        await using TestGateway gateway = await TestGateway.OpenAsync(grains: inner => StubProxy.Over(inner, (method, _) =>
            method.ReturnType != typeof(IChainGrain) ? null : StubProxy.Of<IChainGrain>((_, given) =>
            {
                posted = (RangePost)given[0]!;
                return Task.FromResult(new RangePostResult(null, false, "No."));
            })));
        await gateway.PostAsync("/v1/ranges", """{"chain":"samples","first":5}""", HttpStatusCode.UnprocessableEntity);
        Assert.Equal((5UL, ulong.MaxValue, null), (posted!.First, posted.Last, posted.Anchor));
    }
}
