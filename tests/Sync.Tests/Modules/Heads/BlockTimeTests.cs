using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Modules.Heads.ForkChoice;
using OpSync.Modules.Heads.GossipRules;
using OpSync.Sync.Tests.Ranges;

namespace OpSync.Sync.Tests.Modules.Heads;

/// <summary>Checks that time-based limits do not depend on the chain's block time.</summary>
public sealed class BlockTimeTests
{
    private const ulong Genesis = 1_800_000_000;

    [Theory]
    [InlineData(200, 10_000)]
    [InlineData(2_000, 11_999)]
    [InlineData(12_000, 71_999)]   // five blocks late, and the sixth is not due
    public void Chain_is_live_until_its_latest_block_exceeds_the_age_threshold(int blockTime, int age)
    {
        ChainSpec chain = Chain(blockTime);
        BlockId head = new(7, TestChain.Hash(7));
        L2BlockRef block = new(head, TestChain.Hash(6), chain.TimestampOf(7), null, 0);
        ChainHeads heads = new() { Unsafe = new Head(block, HeadSource.Signature, default), ContiguousHead = head };

        Assert.Equal(FollowState.Live, StateAfter(age));
        Assert.NotEqual(FollowState.Live, StateAfter(age + 1));

        FollowState StateAfter(int milliseconds)
        {
            DateTimeOffset now = chain.TimeOf(7).AddMilliseconds(milliseconds);
            return FollowStatus.Evaluate(chain, heads, new CatchUpDetector(TimeSpan.FromSeconds(30)), true, false, now).State;
        }
    }

    /// <summary>The gossip timestamp rule admits a 65 s window of blocks, and none of them may be accepted twice.</summary>
    [Theory]
    [InlineData(2_000)]
    [InlineData(200)]
    [InlineData(10)]
    public void Seen_cache_covers_every_height_in_the_gossip_time_window(int blockTime)
    {
        SeenBlocks seen = SeenBlocks.Of(Chain(blockTime));
        ulong count = (ulong)(65_000 / blockTime);
        for (ulong number = 1; number <= count; number++) Assert.Equal(GossipRule.None, seen.Validate(Block(number)));
        Assert.Equal(GossipRule.Seen, seen.Validate(Block(1)));

        static BlockId Block(ulong number) => new(number, TestChain.Hash(number));
    }

    private static ChainSpec Chain(int blockTime) => new(
        1, new BlockId(0, TestChain.Hash(0)), Genesis, default, ForkSchedule.FromGenesis(Fork.Jovian),
        new BlockTime(0, (ulong)blockTime));
}
