using OpSync.Codec.Primitives;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.Serving;
using OpSync.Sync.Fetching;
using static OpSync.Model.TrustRank;
using static OpSync.Simulation.Service;

namespace OpSync.Simulation.Ranges;

/// <summary>
/// Tests the per-height grain: what it quarantines, what it passes to the store, and that it always releases its memory.
/// </summary>
public sealed class QuarantineTests
{
    private const ulong Number = 400;

    private readonly GrainWorld _world = new(Plan with { WriterQueueMax = 2 });

    private IBlockGrain Block => _world.Grains.GetBlock(Scenario.ChainId, Number);

    private long Held => _world.Budget.Used / BlockSize;

    [Theory]
    [InlineData(new ulong[] { 0 }, HoldVerdict.HeldBefore, 1)]
    [InlineData(new ulong[] { 1, 2, 3 }, HoldVerdict.KeptHere, 4)]
    [InlineData(new ulong[] { 0, 1, 2, 3 }, HoldVerdict.HeldBefore, 4)]
    [InlineData(new ulong[] { 0, 1, 2, 3, 4 }, HoldVerdict.KeptHere, 4)]   // the fifth evicted the oldest
    public void Quarantine_keeps_the_last_four_distinct_blocks_of_a_height(ulong[] before, HoldVerdict verdict, long held)
    {
        foreach (ulong fork in before) Assert.Equal(HoldVerdict.KeptHere, Hold(fork));
        Assert.Equal((verdict, held), (Hold(0), Held));
    }

    [Fact]
    public void Promoted_block_is_stored_and_other_candidates_are_dropped()
    {
        foreach (ulong fork in (ulong[])[1, 0, 2]) Hold(fork);

        Assert.Equal(
            [PromoteVerdict.Queued, PromoteVerdict.Queued, PromoteVerdict.Missing], [Promote(0), Promote(0), Promote(1)]);
        _world.Pass(1);

        Assert.Equal((0, false), (Held, _world.IsActive(Block)));
        Assert.Equal([PromoteVerdict.Stored, PromoteVerdict.Missing], [Promote(0), Promote(1)]);
        _world.Holds(Number, Number);
    }

    [Fact]
    public void Promote_returns_Busy_while_the_write_queue_is_full_and_a_retry_stores_the_block()
    {
        FillWriter();
        Hold(0);
        Assert.Equal((PromoteVerdict.Busy, 3), (Promote(0), Held));
        _world.Pass(1);
        Assert.Equal(PromoteVerdict.Queued, Promote(0));
        _world.Pass(1);
        _world.Holds(Number, Number);
        Assert.Equal(0, Held);
    }

    [Fact]
    public void Block_promoted_by_two_ranges_is_queued_once()
    {
        for (int range = 0; range < 2; range++)
        {
            Hold(0);
            Assert.Equal((PromoteVerdict.Queued, 1), (Promote(0), Held));
        }
    }

    [Fact]
    public void Silo_without_the_store_reports_held_and_queued_blocks_as_missing()
    {
        _world.IsDiskFull = true;
        Hold(0);
        Assert.Equal(PromoteVerdict.Queued, Promote(0));
        Hold(1);

        _world.Writer.IsEvacuating = true;

        Assert.Equal((PromoteVerdict.Missing, PromoteVerdict.Missing, 1), (Promote(1), Promote(0), Held));
    }

    [Fact]
    public void Rejected_candidate_releases_its_memory_and_the_others_remain()
    {
        foreach (ulong fork in (ulong[])[0, 1, 2]) Hold(fork);
        Assert.Equal([2, 2, 1, 0], ((ulong[])[1, 1, 0, 2]).Select(fork =>
        {
            _world.Wait(Block.Reject(Id(Number, fork).Hash));
            return Held;
        }));
    }

    [Fact]
    public void Idle_quarantine_releases_all_memory()
    {
        foreach (ulong fork in (ulong[])[0, 1, 2]) Hold(fork);
        _world.Pass(6 * 60);
        Assert.Equal((0, PromoteVerdict.Missing), (Held, Promote(0)));
    }

    [Theory]
    [InlineData(BlockSize, HoldVerdict.KeptElsewhere, PromoteVerdict.Queued)]
    [InlineData(BlockSize - 1, HoldVerdict.Refused, PromoteVerdict.Missing)]
    public void Payload_from_another_silo_needs_local_memory_budget(int room, HoldVerdict verdict, PromoteVerdict then)
    {
        long taken = _world.Budget.Capacity - ByteBudget.Reserve - room;
        Assert.True(_world.Budget.TryTake(taken, urgent: false));
        Assert.Equal((verdict, then), (_world.Wait(Block.Hold(Payload(0))), Promote(0)));
        _world.Pass(1);
        Assert.Equal(taken, _world.Budget.Used);
    }

    /// <summary>The sender stops waiting for the response, either before or after the call arrives.</summary>
    [Theory]
    [InlineData(true, HoldVerdict.Refused, 0)]
    [InlineData(false, HoldVerdict.KeptHere, 1)]
    public void Quarantine_takes_over_a_payloads_memory_lease_or_rejects_it_if_the_sender_released_it(
        bool givesUpBefore, HoldVerdict verdict, long held)
    {
        BudgetLease paid = BudgetLease.TryTake(_world.Budget, BlockSize, urgent: false)!;
        if (givesUpBefore) paid.Dispose();
        Assert.Equal(verdict, _world.Wait(Block.Hold(Payload(0) with { Lease = paid })));
        Assert.Equal((false, held), (paid.TryReturn(), Held));
    }

    [Fact]
    public void Block_delivered_after_its_range_ended_and_a_restart_is_released_from_quarantine()
    {
        string range = _world.Post(NewRangePost(390, 410));
        _world.Wait(_world.ChainGrain.CancelRange(range));
        _world.Pass(1);
        _world.Restart();
        Hold(0);

        FetchReply late = new(1, new PeerKey("late"), Number, FetchOutcome.Good, Chain.Block(Number));
        _world.Wait(_world.Grains.GetRange(Scenario.ChainId, range).Deliver(new ReplyBatch(1, [late])));

        _world.Until(() => Held == 0);
    }

    /// <summary>
    /// An external block is posted while the chain has a block at the same height, or directly below or above it.
    /// </summary>
    /// <param name="rankAfter">The posted block's rank in the store afterwards.</param>
    [Theory]
    [InlineData(null, None, 0UL, Configured, BlockPostOutcome.Queued, Configured)]
    [InlineData(null, None, 0UL, None, BlockPostOutcome.Quarantined, null)]
    [InlineData(Number, Configured, 0UL, Configured, BlockPostOutcome.Stored, Configured)]
    [InlineData(Number, Configured, Other, Configured, BlockPostOutcome.Contradicted, null)]
    [InlineData(Number + 1, Safe, 0UL, None, BlockPostOutcome.Queued, Safe)]   // trust passes from child to parent
    [InlineData(Number + 1, Safe, Other, None, BlockPostOutcome.Contradicted, null)]
    [InlineData(Number + 1, Safe, Other, Configured, BlockPostOutcome.Contradicted, null)]
    [InlineData(Number - 1, Safe, 0UL, None, BlockPostOutcome.Quarantined, null)]   // and not upwards
    [InlineData(Number - 1, Configured, Other, Configured, BlockPostOutcome.Contradicted, null)]
    public void Outcome_of_a_posted_block_depends_on_its_rank_and_stored_neighbors(
        ulong? stored, TrustRank itsRank, ulong fork, TrustRank rank, BlockPostOutcome verdict, TrustRank? rankAfter)
    {
        if (stored is { } number) _world.Store().Import(number, number, itsRank);

        BlockPostResult answer = Post(fork, rank);
        _world.Pass(1);

        BlockId? stands = verdict == BlockPostOutcome.Contradicted ? Id(Math.Min(Number, stored!.Value)) : null;
        Assert.Equal(new BlockPostResult(verdict, stands), answer);
        Assert.Equal((byte?)rankAfter, _world.Wait(_world.Grains.GetReader(Scenario.ChainId).GetRank(Id(Number, fork))));
        Assert.Equal(verdict == BlockPostOutcome.Quarantined ? 1 : 0, Held);
        Assert.Equal(verdict == BlockPostOutcome.Quarantined, _world.IsActive(Block));
    }

    /// <summary>
    /// The requester already has the block by then. Keeping it would let op-nodes that request old blocks fill the memory.
    /// </summary>
    [Fact]
    public void Pass_through_block_is_stored_if_trusted_and_never_quarantined()
    {
        Assert.Equal((BlockPostOutcome.NoRoom, 0), (Post(0, None, isPassing: true).Outcome, Held));
        _world.Store().Import(Number + 1, Number + 1, Signed);
        Assert.Equal(BlockPostOutcome.Queued, Post(0, None, isPassing: true).Outcome);
    }

    [Fact]
    public void Posted_block_gets_NoRoom_and_evicts_nothing_when_the_quarantine_or_write_queue_is_full()
    {
        foreach (ulong fork in (ulong[])[1, 2, 3, 4, 4]) Assert.Equal(BlockPostOutcome.Quarantined, Post(fork, None).Outcome);
        Assert.Equal((BlockPostOutcome.NoRoom, 4), (Post(0, None).Outcome, Held));
        FillWriter();
        Assert.Equal((BlockPostOutcome.NoRoom, 6), (Post(0, Configured).Outcome, Held));
    }

    private static HeldPayload Payload(ulong fork) =>
        new(Id(Number, fork).Hash, Chain.Parent(Number, fork), 0, new byte[BlockSize]);

    /// <summary>
    /// Submits a payload as the verifier does: its bytes are reserved, and released unless ownership is transferred.
    /// </summary>
    private HoldVerdict Hold(ulong fork)
    {
        using BudgetLease paid = BudgetLease.TryTake(_world.Budget, BlockSize, urgent: false)!;
        return _world.Wait(Block.Hold(Payload(fork) with { Lease = paid }));
    }

    private PromoteVerdict Promote(ulong fork) => _world.Wait(
        Block.Promote(new PromoteRequest(Id(Number, fork).Hash, Configured, new RangeKey(Scenario.ChainId, "test", 1))));

    private BlockPostResult Post(ulong fork, TrustRank rank, bool isPassing = false, ulong number = Number) => _world.Wait(
        _world.Grains.GetBlock(Scenario.ChainId, number).Post(
            new PostedBlock(Id(number, fork).Hash, Chain.Parent(number, fork), 0, new byte[BlockSize], rank, isPassing)));

    private void FillWriter()
    {
        foreach (ulong number in (ulong[])[1, 3])
            Assert.Equal(BlockPostOutcome.Queued, Post(0, Configured, number: number).Outcome);
    }
}
