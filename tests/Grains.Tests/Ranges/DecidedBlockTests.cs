using OpSync.Contracts.Ranges;
using OpSync.Silo.Fetching;
using OpSync.Silo.Storing;
using OpSync.SiloKit;
using Xunit;

namespace OpSync.Grains.Tests.Ranges;

/// <summary>A block whose hash is already known on arrival goes directly to the store; other blocks wait in quarantine.</summary>
public sealed class DecidedBlockTests
{
    private const ulong First = 1, Last = 300;

    [Fact]
    public async Task Blocks_with_linked_headers_skip_the_quarantine()
    {
        await using SiloWorld world = await SiloWorld.StartAsync();
        ScriptedPeer headers = ScriptedPeer.Lacking("headers", static _ => true);
        headers.Headers = TestChain.Right;
        await world.AddAsync(headers);
        string range = await world.PostAsync(First, Last);
        await world.UntilAsync(range, r => r.HeadersLinked == (long)(Last - First));

        await world.AddAsync(ScriptedPeer.Honest("honest"));
        Assert.Equal(RangeState.Complete, (await world.EndAsync(range)).State);

        await world.AssertHoldsAsync(First, Last);
        VerifierStats figures = world.Service<VerifierStats>();
        // the anchor's own block has no header above it
        Assert.Equal((1, (long)Last - 1), (figures.Quarantined, figures.Decided));
        Assert.Equal((long)Last, world.Service<StoreWriterStats>().Blocks);
        await world.BudgetReturnsAsync();
    }

    [Fact]
    public async Task Without_headers_all_blocks_wait_in_quarantine()
    {
        await using SiloWorld world = await SiloWorld.StartAsync();
        await world.AddAsync(ScriptedPeer.Honest("honest"));
        Assert.Equal(RangeState.Complete, (await world.EndAsync(await world.PostAsync(First, Last))).State);

        await world.AssertHoldsAsync(First, Last);
        VerifierStats figures = world.Service<VerifierStats>();
        Assert.Equal(((long)Last, 0), (figures.Quarantined, figures.Decided));
        await world.BudgetReturnsAsync();
    }

    [Fact]
    public async Task Wrong_block_at_a_known_height_is_not_stored_and_its_sender_is_penalized()
    {
        await using SiloWorld world = await SiloWorld.StartAsync();
        ScriptedPeer headers = ScriptedPeer.Lacking("headers", static _ => true);
        headers.Headers = TestChain.Right;
        await world.AddAsync(headers);
        string range = await world.PostAsync(First, Last, TrustRank.Finalized);
        await world.UntilAsync(range, r => r.HeadersLinked == (long)(Last - First));

        // Enters a cooldown after its first request.
        await world.IntroduceAsync(ScriptedPeer.Following("lying", TestChain.Wrong));

        await SiloWorld.UntilAsync(async () => (await world.Peer("lying").GetReport()).Rejected > 0, "No penalty was recorded.");
        Assert.Equal((0, 0), (world.Service<VerifierStats>().Decided, world.Service<StoreWriterStats>().Blocks));
        await world.BudgetReturnsAsync();
    }

    /// <summary>A block must not count as stored before it is durable, even after a full disk or a kill.</summary>
    [Fact]
    public async Task Range_counts_no_blocks_as_stored_while_the_disk_is_full_and_completes_afterwards()
    {
        await using SiloWorld world = await SiloWorld.StartAsync();
        ScriptedPeer peer = ScriptedPeer.Honest("honest");
        peer.Headers = TestChain.Right;
        world.Store.Full = "the disk is full";
        await world.AddAsync(peer);
        string range = await world.PostAsync(First, Last);

        RangeReport stalled = await world.UntilAsync(
            range, r => r.StallText.Contains("the disk is full", StringComparison.Ordinal));
        Assert.Equal(0UL, stalled.Stored);

        world.Store.Full = null;
        Assert.Equal((RangeState.Complete, Last), await EndAsync(world, range));
        await world.AssertHoldsAsync(First, Last);
        await world.BudgetReturnsAsync();
    }

    private static async Task<(RangeState, ulong)> EndAsync(SiloWorld world, string range)
    {
        RangeReport ended = await world.EndAsync(range);
        return (ended.State, ended.Stored);
    }
}
