using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Demo.Samples;
using OpSync.Modules.Heads.Tip;
using OpSync.Sync.Storing;
using Xunit;

namespace OpSync.Silo.Tests.Modules.Heads.Tip;

/// <summary>The tip buffers of all chains share one limit.</summary>
public sealed class TipBufferRegistryTests
{
    private const int Mebibyte = 1 << 20;

    private static readonly byte[] Bytes = new byte[Mebibyte];

    [Fact]
    public void Single_chain_keeps_32_mebibytes_with_the_smallest_budget()
    {
        TipBufferRegistry tips = new(TipBufferRegistry.LimitFor(32 * Mebibyte));
        ChainSpec chain = Chain(1);
        for (ulong number = 1; number <= 40; number++) tips.OnSignedBlock(chain, Block(chain, number, Mebibyte));
        Assert.Equal(TipBuffer.BytesMax, tips.Bytes);
    }

    [Fact]
    public void Largest_buffer_evicts_its_oldest_blocks_and_a_small_one_keeps_all()
    {
        TipBufferRegistry tips = new(4 * Mebibyte);
        ChainSpec small = Chain(1), large = Chain(2);
        for (ulong number = 1; number <= 20; number++)
        {
            tips.OnSignedBlock(small, Block(small, number, 1_000));
            tips.OnSignedBlock(large, Block(large, number, Mebibyte));
            Assert.InRange(tips.Bytes, 1, 4 * Mebibyte);
        }

        Assert.Equal(20_000, tips.GetTip(1).Bytes);
        Assert.Equal([18, 19, 20], Enumerable.Range(1, 20).Where(n => tips.GetTip(2).Find(Id((ulong)n)) is not null));
    }

    [Fact]
    public void Every_chain_keeps_its_latest_block_even_above_the_limit()
    {
        TipBufferRegistry tips = new(Mebibyte);
        ChainSpec[] chains = [Chain(1), Chain(2), Chain(3)];
        for (ulong number = 1; number <= 3; number++)
        {
            foreach (ChainSpec chain in chains) tips.OnSignedBlock(chain, Block(chain, number, Mebibyte));
        }

        Assert.Equal(3 * Mebibyte, tips.Bytes);
        Assert.All(chains, chain => Assert.NotNull(tips.GetTip(chain.ChainId).Find(Id(3))));
    }

    private static ChainSpec Chain(ulong id) => new SampleChain(new SampleChainOptions { ChainId = id }).Spec;

    private static BlockId Id(ulong number) => new(number, new Hash32([.. BitConverter.GetBytes(number), .. new byte[24]]));

    private static StoredBlock Block(ChainSpec chain, ulong number, int size) =>
        new(number, Id(number).Hash, Id(number - 1).Hash, chain.TimestampOf(number), Bytes.AsMemory(0, size));
}
