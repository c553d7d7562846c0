using OpSync.Contracts.Ranges;
using OpSync.Contracts.Serving;
using OpSync.SiloKit;
using Xunit;

namespace OpSync.Grains.Tests.Serving;

/// <summary>Pages of stored blocks.</summary>
public sealed class BlockReaderTests
{
    [Fact]
    public async Task Page_ends_at_the_count_limit_byte_limit_or_last_stored_block_and_has_at_least_one()
    {
        await using SiloWorld world = await FilledAsync(1, 100);
        long ten = Enumerable.Range(11, 10).Sum(n => (long)TestChain.Right.WireAt((ulong)n).Length);

        Assert.Equal(Numbers(11, 15), await ReadAsync(world, Query(11, 40, count: 5)));
        Assert.Equal(Numbers(11, 20), await ReadAsync(world, Query(11, 40, bytes: (int)ten)));
        Assert.Equal(Numbers(11, 19), await ReadAsync(world, Query(11, 40, bytes: (int)ten - 1)));
        Assert.Equal(Numbers(11, 11), await ReadAsync(world, Query(11, 40, bytes: 0)));
        Assert.Equal(Numbers(11, 11), await ReadAsync(world, Query(11, 40, count: 0)));
        Assert.Equal(Numbers(95, 100), await ReadAsync(world, Query(95, 200, count: int.MaxValue, bytes: int.MaxValue)));
        Assert.Empty(await ReadAsync(world, Query(40, 11)));
        Assert.Empty(await ReadAsync(world, Query(101, 200)));
    }

    [Fact]
    public async Task Page_contains_the_blocks_as_received()
    {
        await using SiloWorld world = await FilledAsync(1, 20);

        BlockPage page = await world.Reader.Read(Query(7, 7));

        StoredPayload block = Assert.Single(page.Blocks);
        Assert.Equal(
            (TestChain.Right.IdAt(7), TestChain.Right[7].ParentHash, TestChain.Right[7].Timestamp),
            (block.Block, block.ParentHash, block.Timestamp));
        Assert.Equal(TestChain.Right.WireAt(7), block.Wire);
        Assert.Equal(block.Wire, (await world.Reader.GetByHash(block.Block.Hash))!.Wire);
        Assert.Null(await world.Reader.GetByHash(TestChain.Wrong.HashAt(7)));
    }

    [Fact]
    public async Task Caller_rank_blocks_are_readable_only_by_hash_until_a_higher_ranked_range_covers_them()
    {
        await using SiloWorld world = await FilledAsync(41, 60, TrustRank.Caller);
        int asked = world.ScriptedPeers.Log.Length;

        Assert.Empty(await ReadAsync(world, Query(41, 60)));
        Assert.Empty((await world.Reader.GetRuns(new BlockRange(1, 100))).Runs);
        Assert.NotNull(await world.Reader.GetByHash(TestChain.Right.HashAt(50)));

        await world.EndAsync(await world.PostAsync(41, 60));
        Assert.Equal(Numbers(41, 60), await ReadAsync(world, Query(41, 60)));
        Assert.Equal(asked, world.ScriptedPeers.Log.Length);
    }

    [Fact]
    public async Task Contiguous_runs_are_clipped_to_the_requested_range()
    {
        await using SiloWorld world = await FilledAsync(1, 20);
        await world.EndAsync(await world.PostAsync(41, 60));

        BlockRunList list = await world.Reader.GetRuns(new BlockRange(11, 50));

        Assert.Equal([Island(11, 20), Island(41, 50)], list.Runs);
        Assert.Empty((await world.Reader.GetRuns(new BlockRange(21, 40))).Runs);
    }

    private static async Task<SiloWorld> FilledAsync(ulong first, ulong last, TrustRank rank = TrustRank.Configured)
    {
        SiloWorld world = await SiloWorld.StartAsync();
        await world.AddAsync(ScriptedPeer.Honest("honest"));
        Assert.Equal(RangeState.Complete, (await world.EndAsync(await world.PostAsync(first, last, rank))).State);
        return world;
    }

    private static BlockPageQuery Query(ulong first, ulong last, int count = 1_000, int bytes = 1 << 20) =>
        new(first, last, count, bytes);

    private static async Task<ulong[]> ReadAsync(SiloWorld world, BlockPageQuery query) =>
        [.. (await world.Reader.Read(query)).Blocks.Select(b => b.Block.Number)];

    private static ulong[] Numbers(int first, int last) => [.. Enumerable.Range(first, last - first + 1).Select(n => (ulong)n)];

    private static BlockRun Island(ulong first, ulong last) =>
        new(new BlockRange(first, last), TestChain.Right.HashAt(last), TestChain.Right[first].ParentHash);
}
