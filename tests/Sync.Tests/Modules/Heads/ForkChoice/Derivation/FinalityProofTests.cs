using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Modules.Heads.ForkChoice;
using OpSync.Modules.Heads.SourceReports;
using OpSync.SimulationKit.Following;
using OpSync.Sync.Chains;
using OpSync.Sync.Tests.Ranges;

namespace OpSync.Sync.Tests.Modules.Heads.ForkChoice.Derivation;

/// <summary>The finality modes, and the cost of the proof with a block every 2 s and a poll every 4 s.</summary>
public sealed class FinalityProofTests
{
    private const int Hour = 1_800;

    private static readonly ChainSpec Chain = new(
        1, new BlockId(0, TestChain.Hash(0)),
        1_700_000_000, default, ForkSchedule.FromGenesis(Fork.Lagoon), new BlockTime(0, 2_000));

    private readonly BlockTree _tree = new(Chain);
    private readonly List<L2BlockRef> _blocks = [new(Chain.Genesis, default, Chain.GenesisTime, null, 0)];
    private readonly Follower _follower;
    private bool _hasGossip;
    private ulong _lowestServed;
    private int _now = 200;

    public FinalityProofTests()
    {
        _follower = new Follower(_tree, hash => _tree.Find(hash) is { } block && block.Id.Number >= _lowestServed ? block : null);
    }

    private Instant Now => (Instant)Chain.TimeOf((ulong)_now);

    private (ulong? Height,
        FinalityWait Wait) Finality => (_follower.Heads.Finalized?.Id.Number, _follower.Heads.ForkChoice!.FinalityWait);

    [Theory]
    [InlineData(true, 4)]
    [InlineData(false, 8)]
    public void Claim_is_finalized_after_two_blocks_or_polls(bool hasGossip, int seconds)
    {
        Start(hasGossip);
        Run(20, () => Live(150, 100));
        Run(seconds / 2, () => Live(150, 120));
        Assert.Equal((100UL, FinalityWait.Growth), Finality);
        Run(1, () => Live(150, 120));
        Assert.Equal((120UL, FinalityWait.None), Finality);
    }

    [Fact]
    public void Backfill_for_the_proof_holds_up_no_client()
    {
        _lowestServed = 130;
        Start(hasGossip: true);
        Run(20, () => Live(150, 100));
        Assert.Equal((null, FinalityWait.Link), Finality);
        Assert.Equal((Block(_now - 1).Id, 0UL), (_follower.Heads.ContiguousHead, _follower.Heads.Missing));
        Assert.Equal((Block(150).Id, Block(100).Id), _follower.Heads.ForkChoice!.Claimed);

        _lowestServed = 0;
        Run(10, () => Live(150, 100));
        Assert.Equal((TrustRank.Finalized, null), (_follower.Rows.Find(100)?.Rank, _follower.Rows.Find(99)));
        Assert.Equal((200UL, 0), (_follower.Persisted.From, _follower.Persisted.Backfills.Count));
    }

    [Theory]
    [InlineData(null, null, FinalityWait.RecentBatch)]
    [InlineData(FinalityMode.Source, 100UL, FinalityWait.None)]
    [InlineData(FinalityMode.Proven, null, FinalityWait.RecentBatch)]
    internal void Static_chain_is_finalized_only_in_the_source_mode(FinalityMode? mode, ulong? height, FinalityWait wait)
    {
        _now = 1_000_000;
        Start(hasGossip: false, mode);
        Run(4, () => new SourceHeads(Block(200),
            Block(150), Block(100))
        { L1Time = Block(200).Timestamp, L1FinalizedTime = Block(120).Timestamp });
        Assert.Equal((height, wait), Finality);
    }

    [Theory]
    [InlineData(false, FinalityMode.Source, 206UL)]
    [InlineData(true, null, 202UL)]
    public void Growing_mock_that_reports_safe_as_finalized_is_finalized(bool hasGossip, FinalityMode? mode, ulong expected)
    {
        Start(hasGossip, mode);
        Run(19, () => new SourceHeads(Block(_now), Block(_now - 10), Block(_now - 10)) { L1Time = 1, L1FinalizedTime = 1 });
        Assert.Equal(expected, Finality.Height);
    }

    [Fact]
    public void Two_nodes_behind_one_URL_that_used_execution_layer_sync_finalize_nothing()
    {
        Start(hasGossip: true);
        Run(40, () => _now % 4 == 0 ? Live(100, 100) : Live(120, 120));
        Assert.Equal((null, FinalityWait.LaterBatch), Finality);
    }

    [Fact]
    public void Source_that_has_just_used_execution_layer_sync_waits_for_a_batch()
    {
        Start(hasGossip: true);
        Run(40, () => Live(190, 190) with { L1FinalizedTime = Block(100).Timestamp });
        Assert.Equal((null, FinalityWait.LaterBatch), Finality);
    }

    [Theory]
    [InlineData(2, false, 100UL)]    // one poll during the forkchoice update that ends execution-layer sync
    [InlineData(6, false, 100UL)]
    [InlineData(18, false, 100UL)]
    [InlineData(2, true, 220UL)]     // a node without P2P has derived a batch
    [InlineData(18, true, 220UL)]
    public void Tip_that_is_reported_as_safe_and_then_as_finalized_is_claimed_only_if_it_was_derived(
        int blocks, bool isDerived, ulong expected)
    {
        Start(hasGossip: true);
        Run(20, () => Live(150, 100));
        Run(blocks, () => Live(220, 100) with
        {
            Unsafe = Block(220),
            L1FinalizedTime = Block(150).Timestamp,
            HasDerivedSafe = isDerived,
        });
        Run(20, () => Live(220, 220) with { L1FinalizedTime = Block(150).Timestamp });
        Run(20, () => Live(220, 220));
        Assert.Equal(expected, Finality.Height);
    }

    [Fact]
    public void Derivation_that_is_rewound_below_the_safe_head_confirms_no_block()
    {
        Start(hasGossip: true);
        Run(20, () => Live(150, 100) with { L1DerivedTime = Block(90).Timestamp, L1FinalizedTime = Block(110).Timestamp });
        Assert.Equal((null, FinalityWait.Confirmation), Finality);
    }

    [Fact]
    public void Finality_resumes_as_soon_as_a_clock_that_was_ahead_is_corrected()
    {
        Start(hasGossip: false, FinalityMode.Proven);
        _follower.Reconciler.ClockAdjustment = TimeSpan.FromHours(1);
        Run(20, () => Live(150, 100));
        Assert.Null(Finality.Height);
        _follower.Reconciler.ClockAdjustment = TimeSpan.Zero;
        Run(6, () => Live(150, 100));
        Assert.Equal(100UL, Finality.Height);
    }

    [Fact]
    public void Interop_limit_below_the_stored_blocks_is_backfilled_and_finalized()
    {
        _now = (15 * Hour) + 600;
        _follower.Ranges.PageLength = Hour;
        Start(hasGossip: true);
        Run(160, () => Live(15 * Hour, 14 * Hour) with { HasInterop = true });
        Assert.Equal((739UL, FinalityWait.Supernode), Finality);   // a sequencing window and 3 hours before the head's minute
    }

    [Fact]
    public void Late_batch_without_a_supernode_waits_3_hours_from_its_claim_across_restarts()
    {
        _now = 5 * Hour;
        _follower.Ranges.PageLength = Hour;
        foreach (int downtime in (int[])[0, Hour, (2 * Hour) - 100])
        {
            _now += downtime;
            Start(hasGossip: true);
            Run(30, Poll);
            Assert.Equal((null, FinalityWait.Supernode), Finality);
        }

        Run(30, Poll);
        Assert.Equal((4UL * Hour, FinalityWait.None), Finality);

        SourceHeads Poll() => Live((5 * Hour) - 10, 4 * Hour) with { HasInterop = true };
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Batch_that_L1_finalizes_before_the_next_one_is_finalized_and_a_restart_waits_for_nothing(bool hasGossip)
    {
        Start(hasGossip);
        Run(20, () => Live(150, 100));
        Run(6, () => Live(150, 150));
        Assert.Equal((150UL, FinalityWait.None), Finality);

        Start(hasGossip);
        Run(6, () => Live(150, 150));
        Assert.Equal((150UL, FinalityWait.None), Finality);
    }

    [Theory]
    [InlineData(150, true)]    // the safe head may have come from a second node, after its execution-layer sync
    [InlineData(160, false)]
    public void Finalized_block_that_was_not_seen_to_be_derived_waits_for_the_next_batch(int finalized, bool mayMixNodes)
    {
        Start(hasGossip: true);
        Run(20, () => mayMixNodes ? Execution(150, 100) : Live(150, 100));
        Run(40, () => mayMixNodes ? Execution(finalized, finalized) : Live(finalized, finalized));
        Assert.Equal((100UL, FinalityWait.LaterBatch), Finality);
    }

    [Theory]
    [InlineData(7, true, 100UL, FinalityWait.None)]
    [InlineData(30, true, 100UL, FinalityWait.None)]
    [InlineData(7, false, null, FinalityWait.RecentBatch)]
    internal void Source_that_is_hours_behind_is_finalized_only_while_the_sequencer_signs(
        int hours, bool hasGossip, ulong? height, FinalityWait wait)
    {
        _now += hours * Hour;
        _follower.Ranges.PageLength = 10 * Hour;
        Start(hasGossip);
        Run(20, () => Live(150, 100));
        Assert.Equal(Block(150).Id, _follower.Heads.Safe?.Id);
        Assert.Equal((height, wait), Finality);
    }

    [Theory]
    [InlineData(150, 100UL)]   // it has only aged
    [InlineData(160, null)]
    public void Growth_starts_again_after_a_new_safe_block_that_may_be_forced(int oldSafe, ulong? expected)
    {
        _follower.Ranges.PageLength = 10 * Hour;
        Start(hasGossip: false);
        Run(4, () => Live(150, 100));
        Assert.Equal((null, FinalityWait.Growth), Finality);

        _now += 7 * Hour;
        Run(20, () => Live(oldSafe, 100));
        Assert.Equal((null, FinalityWait.RecentBatch), Finality);

        Run(4, () => Live(_now - 10, 100));
        Assert.Equal(expected, Finality.Height);
    }

    [Fact]
    public void Source_that_is_more_than_a_week_behind_starts_no_backfill()
    {
        _now += 169 * Hour;
        Start(hasGossip: true);
        Run(20, () => Live(150, 100));
        Assert.Equal((null, FinalityWait.RecentBatch), Finality);
        Assert.Equal(0, _follower.Ranges.Fetched);
    }

    [Fact]
    public void Source_that_is_always_ahead_of_its_finalized_L1_block_is_finalized_up_to_that_block()
    {
        Start(hasGossip: true);
        Run(100, () => Live(_now - 6, _now - 10) with { L1FinalizedTime = Block(_now - 50).Timestamp });
        Assert.InRange(Finality.Height ?? 0, 244UL, 249UL);
    }

    [Fact]
    public void Execution_client_that_finalizes_within_10_minutes_is_finalized_after_10_minutes()
    {
        _now = 400;
        Start(hasGossip: true);
        Run(400, Poll);
        Assert.InRange(Finality.Height ?? 0, 484UL, 494UL);   // counted from the report of the next safe head

        SourceHeads Poll() =>
            SourceHeads.FromExecution(Block(_now), Block(_now - 5), Block(_now - 10), Block(_now - 300).Timestamp, Chain);
    }

    [Fact]
    public void Batch_that_is_claimed_before_it_is_backfilled_does_not_restart_the_proof()
    {
        Start(hasGossip: false);
        for (int batch = 200; batch <= 400; batch += 100)
        {
            _lowestServed = (ulong)batch - 10;
            Run(18, () => Live(batch, batch - 100) with { Unsafe = Block(batch) });
            Run(20, () => Live(batch, batch) with { Unsafe = Block(batch) });
            _lowestServed = 0;
            Run(62, () => Live(batch, batch) with { Unsafe = Block(batch) });
        }

        Assert.Equal(200UL, Finality.Height);
    }

    [Fact]
    public void Execution_client_with_slow_batches_waits_for_the_next_batch_after_several_batches()
    {
        Start(hasGossip: true);
        foreach (int batch in (int[])[120, 140, 160])
        {
            Run(20, () => Execution(batch, batch - 20));
            Run(20, () => Execution(batch, batch));
        }

        Assert.Equal((140UL, FinalityWait.LaterBatch), Finality);
    }

    [Fact]
    public void Block_that_execution_layer_sync_marked_as_finalized_is_not_kept_as_an_early_claim()
    {
        Start(hasGossip: true);
        Run(10, () => Live(150, 150) with { L1FinalizedTime = Block(100).Timestamp });
        Run(20, () => Live(190, 180) with { L1FinalizedTime = Block(160).Timestamp });
        Assert.Equal((null, FinalityWait.L1Finality), Finality);
    }

    [Fact]
    public void Canonical_branch_that_was_recorded_as_outdated_is_released_by_the_source_mode()
    {
        Start(hasGossip: false);
        Run(4, () => Live(150, 100) with { SkipsParentCheck = true, TrustedBefore = Block(90).Timestamp });
        Run(30, () => Live(150, 110) with { HasUnknownImplementation = true });
        Assert.Equal((null, FinalityWait.Resync), Finality);

        Start(hasGossip: false, FinalityMode.Source);
        Run(4, () => Live(150, 110) with { HasUnknownImplementation = true });
        Start(hasGossip: false);
        Run(10, () => Live(150, 120) with { HasUnknownImplementation = true });
        Assert.Equal((120UL, FinalityWait.None), Finality);
    }

    private L2BlockRef Block(int number)
    {
        while (_blocks.Count <= number) _blocks.Add(_tree.Extend(_blocks[^1].Id));
        return _blocks[number];
    }

    private SourceHeads Live(int safe, int finalized) => new(Block(_now), Block(safe), Block(finalized), (ulong)_now)
    {
        L1Time = Block(_now).Timestamp,
        L1DerivedTime = Block(safe).Timestamp,
        L1FinalizedTime = Block(safe).Timestamp,
        HasDerivedSafe = true,
    };

    /// <summary>An execution client on an L1 that finalizes within 30 s.</summary>
    private SourceHeads Execution(int safe, int finalized) =>
        SourceHeads.FromExecution(Block(_now), Block(safe), Block(finalized), Block(_now - 15).Timestamp, Chain);

    private void Start(bool hasGossip, FinalityMode? mode = null)
    {
        _hasGossip = hasGossip;
        _follower.Start(new FollowOptions { Signer = hasGossip ? default(Address) : null, Finality = mode }, Now, "source");
    }

    private void Run(int blocks, Func<SourceHeads> poll)
    {
        for (; blocks > 0; blocks--, _now++)
        {
            if (_hasGossip) _follower.ReceiveGossip(Block(_now), Now);
            if (_now % 2 == 0) _follower.Reconciler.Sources.OnResponse("source", poll(), Now);
            _follower.Tick(Now);
        }
    }
}
