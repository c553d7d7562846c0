using OpSync.Gateway.Payloads;
using OpSync.Gateway.Streaming;
using OpSync.SiloKit;
using Xunit;

namespace OpSync.Gateway.Tests;

/// <summary>The check of links after a following stream has rewound. The branches share the blocks up to 299.</summary>
public sealed class StreamCursorTests
{
    private readonly StreamCursor _cursor = new(1, canRewind: true);

    public StreamCursorTests()
    {
        for (ulong number = 1; number <= 305; number++) _cursor.Advance(BlockOf(TestChain.Right, number));
    }

    [Theory]
    [InlineData(300UL, true)]
    [InlineData(302UL, false)]   // a second, deeper reorg has not been reported yet
    public void First_block_after_a_reorg_must_link_to_the_one_sent_below_it(ulong height, bool isAccepted)
    {
        Assert.True(_cursor.Rewind(height));
        Assert.Equal(isAccepted, _cursor.Accepts(BlockOf(TestChain.Fork, height)));
    }

    [Theory]
    [InlineData(10UL, false)]
    [InlineData(0UL, true)]
    public void Link_below_the_kept_hashes_is_unknown_unless_the_stream_starts_again(ulong height, bool isKnown) =>
        Assert.Equal(isKnown, _cursor.Rewind(height));

    private static ServedBlock BlockOf(TestChain chain, ulong number) =>
        new(chain.IdAt(number), chain[number].ParentHash, chain[number].Timestamp, default, null);
}
