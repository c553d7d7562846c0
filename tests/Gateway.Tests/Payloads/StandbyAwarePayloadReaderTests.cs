using System.Text.Json.Nodes;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Serving;
using OpSync.Gateway.Payloads;
using OpSync.Gateway.Tests.Kit;
using OpSync.Hosting.Stores;
using Xunit;

namespace OpSync.Gateway.Tests.Payloads;

/// <summary>Which results a gateway takes from a standby server, which may be behind the primary.</summary>
public sealed class StandbyAwarePayloadReaderTests
{
    private static readonly ServedBlock OfDatabase = new(new BlockId(5, default), default, 1, default, null);
    private static readonly ServedBlock OfSilos = OfDatabase with { Timestamp = 2 };
    private static readonly BlockPageQuery Query = new(5, 5, 1, 1);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Canonical_blocks_come_from_the_silos_only_if_a_standby_has_responded(bool isStandby)
    {
        ServedPage page = await Create(OfDatabase, isStandby).ReadAsync(1, Query, isPooled: false, Token);

        Assert.Same(isStandby ? OfSilos : OfDatabase, Assert.Single(page.Blocks));
    }

    [Fact]
    public async Task Ancestors_are_taken_from_a_standby_and_requested_from_the_silos_if_it_lacks_them()
    {
        BlockPageQuery linked = Query with { Descendant = new BlockId(9, default) };

        ServedPage page = await Create(OfDatabase, isStandby: true).ReadAsync(1, linked, isPooled: false, Token);

        Assert.Same(OfDatabase, Assert.Single(page.Blocks));
        Assert.Empty((await Create(null, isStandby: false).ReadAsync(1, linked, isPooled: false, Token)).Blocks);
        ServedPage lacking = await Create(null, isStandby: true).ReadAsync(1, linked, isPooled: false, Token);
        Assert.Same(OfSilos, Assert.Single(lacking.Blocks));
    }

    [Fact]
    public async Task Hash_that_a_standby_lacks_is_requested_from_the_silos()
    {
        Assert.Same(OfDatabase, await Create(OfDatabase, isStandby: true).GetByHashAsync(1, default, Token));
        Assert.Same(OfSilos, await Create(null, isStandby: true).GetByHashAsync(1, default, Token));
        Assert.Null(await Create(null, isStandby: false).GetByHashAsync(1, default, Token));
    }

    /// <summary>The standby is behind at every read, as one that is a few milliseconds behind can be.</summary>
    [Fact]
    public async Task Gateway_on_a_standby_that_is_behind_fetches_and_streams_missing_blocks()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync(payloads: static grains =>
            new StandbyAwarePayloadReader(new FixedReader(null), new GrainPayloadReader(grains), static () => static () => true));
        await gateway.FillAsync(281, 290);

        string lines = await gateway.Client.GetStringAsync("/v1/chains/samples/stream?from=241&to=290&format=header", Token);

        JsonNode[] records = [.. lines.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(static l => JsonNode.Parse(l)!)];
        IEnumerable<JsonNode> blocks = records.Select(static r => r["block"]).OfType<JsonNode>();
        Assert.Equal(Enumerable.Range(241, 50), blocks.Select(static b => (int)b["number"]!));
        Assert.Equal("end", (string?)records[^1]["type"]);
    }

    private static StandbyAwarePayloadReader Create(ServedBlock? stored, bool isStandby) =>
        new(new FixedReader(stored), new FixedReader(OfSilos), () => () => isStandby);

    private sealed class FixedReader(ServedBlock? block) : IPayloadReader
    {
        public Task<ServedPage> ReadAsync(
            ulong chainId, BlockPageQuery query, bool isPooled, CancellationToken cancellationToken) =>
            Task.FromResult(block is null ? ServedPage.Empty : new ServedPage([block]));

        public Task<ServedBlock?> GetByHashAsync(ulong chainId, Hash32 hash, CancellationToken cancellationToken) =>
            Task.FromResult(block);
    }
}
