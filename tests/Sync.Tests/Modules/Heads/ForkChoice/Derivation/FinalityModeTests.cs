using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Modules.Heads.ForkChoice;
using OpSync.Modules.Heads.SourceReports;
using OpSync.SimulationKit.Following;
using OpSync.Sync.Chains;
using OpSync.Sync.Tests.Ranges;

namespace OpSync.Sync.Tests.Modules.Heads.ForkChoice.Derivation;

/// <summary>Compares the finality modes on a custom chain without gossip, with a block and a poll every 2 s.</summary>
public sealed class FinalityModeTests
{
    private const int Minute = 30;
    private const int SequencingWindow = 12 * 60 * Minute;

    private static readonly ChainSpec Chain = new(
        1, new BlockId(0, TestChain.Hash(0)),
        1_700_000_000, default, ForkSchedule.FromGenesis(Fork.Karst), new BlockTime(0, 2_000));

    private readonly BlockTree _tree = new(Chain);
    private readonly List<L2BlockRef> _blocks = [new(Chain.Genesis, default, Chain.GenesisTime, null, 0)];
    private int _now = 1_000;

    public enum SourceBehavior
    {
        ExecutionClientWithFastL1,
        ExecutionClientWithSlowL1,
        OpNodeWithRareBatches,
        OpNodeAheadOfItsL1,
    }

    private Instant Now => (Instant)Chain.TimeOf((ulong)_now);

    [Fact]
    public void Unset_mode_finalizes_no_forced_block_of_an_execution_client()
    {
        _now += SequencingWindow;
        Follower follower = Start(null);
        for (int end = _now + Minute; _now < end; _now++)
        {
            int forced = _now - SequencingWindow;
            Poll(follower, Execution(forced, forced, forced - 10));
        }

        Assert.Null(follower.Heads.Finalized);
        Assert.Equal(FinalityWait.RecentBatch, follower.Heads.ForkChoice!.FinalityWait);
    }

    [Theory]
    [InlineData(32, 64, 64)]   // anvil
    [InlineData(0, 0, 1)]      // a mock that returns its latest block for every tag
    public void Source_mode_follows_the_young_heads_of_an_execution_client(int safeLag, int finalizedLag, int expectedLag)
    {
        Follower follower = Start(FinalityMode.Source);
        for (int end = _now + 5; _now < end; _now++) Poll(follower, Execution(_now, _now - safeLag, _now - finalizedLag));

        Assert.Equal(Block(_now - 1 - safeLag).Id, follower.Heads.Safe?.Id);
        Assert.Equal(Block(_now - 1 - expectedLag).Id, follower.Heads.Finalized?.Id);
    }

    [Theory]
    [InlineData(SourceBehavior.ExecutionClientWithFastL1)]
    [InlineData(SourceBehavior.ExecutionClientWithSlowL1)]
    [InlineData(SourceBehavior.OpNodeWithRareBatches)]
    [InlineData(SourceBehavior.OpNodeAheadOfItsL1)]
    public void Source_mode_is_never_later_than_the_proven_mode(SourceBehavior behavior)
    {
        Follower proven = Start(FinalityMode.Proven), source = Start(FinalityMode.Source);
        for (int end = _now + (30 * Minute); _now < end; _now++)
        {
            Poll(proven, ReportOf(behavior));
            Poll(source, ReportOf(behavior));
            Assert.InRange(proven.Heads.Finalized?.Id.Number ?? 0, 0UL, source.Heads.Finalized?.Id.Number ?? 0);
        }

        Assert.NotNull(proven.Heads.Finalized);
    }

    [Theory]
    [InlineData(null, true)]
    [InlineData(FinalityMode.Proven, false)]
    [InlineData(FinalityMode.Source, false)]
    public void Wait_for_evidence_names_the_setting_only_if_it_is_unset(FinalityMode? mode, bool isNamed) => Assert.All(
        (FinalityWait[])[FinalityWait.L1Finality, FinalityWait.LaterBatch, FinalityWait.RecentBatch, FinalityWait.Growth],
        wait => Assert.Equal(
            isNamed,
            $"{ForkChoiceTexts.Describe(wait)} {ForkChoiceTexts.AdviseMode(wait, mode)}"
                .Contains("follow.finality", StringComparison.Ordinal)));

    private SourceHeads ReportOf(SourceBehavior behavior) => behavior switch
    {
        SourceBehavior.ExecutionClientWithFastL1 => Execution(_now, _now - 5, _now - Minute),
        SourceBehavior.ExecutionClientWithSlowL1 => Execution(_now, _now - 5, _now - (13 * Minute)),
        SourceBehavior.OpNodeWithRareBatches => OpNode(LastBatch(_now), LastBatch(_now - Minute), _now - Minute),
        _ => OpNode(_now - 5, _now - 10, _now - Minute) with { Finalized = null, EarlyFinalized = Block(_now - 10) },
    };

    private static int LastBatch(int time) => time - (time % (5 * Minute));

    private SourceHeads OpNode(int safe, int finalized, int finalizedL1) =>
        new(Block(_now), Block(safe), Block(finalized), (ulong)_now)
        {
            L1Time = Block(_now).Timestamp,
            L1DerivedTime = Block(_now).Timestamp,
            L1FinalizedTime = Block(finalizedL1).Timestamp,
            HasDerivedSafe = true,
        };

    /// <summary>Without an L1 endpoint, finalized L1 is estimated as 10 minutes ago.</summary>
    private SourceHeads Execution(int latest, int safe, int finalized) => SourceHeads.FromExecution(
        Block(latest), Block(safe), Block(finalized), Chain.TimestampOf((ulong)(_now - (10 * Minute))), Chain);

    private L2BlockRef Block(int number)
    {
        while (_blocks.Count <= number) _blocks.Add(_tree.Extend(_blocks[^1].Id));
        return _blocks[number];
    }

    private Follower Start(FinalityMode? mode)
    {
        Follower follower = new(_tree, hash => _tree.Find(hash));
        follower.Start(new FollowOptions { Finality = mode }, Now, "source");
        return follower;
    }

    private void Poll(Follower follower, SourceHeads heads)
    {
        follower.Reconciler.Sources.OnResponse("source", heads, Now);
        follower.Tick(Now);
    }
}
