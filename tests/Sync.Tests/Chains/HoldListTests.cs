using OpSync.Sync.Chains;
using OpSync.Sync.Holds;

namespace OpSync.Sync.Tests.Chains;

public sealed class HoldListTests
{
    private readonly ChainRig _rig = new();

    public HoldListTests() => Core.Holds.OnRetention(keptFrom: 100_000, []);

    private ChainCore Core => _rig.Core;

    [Fact]
    public void Full_disk_respects_only_nodes_and_manual_pruning_also_open_work()
    {
        HoldKind[] all = Enum.GetValues<HoldKind>();

        Assert.Equal(all, all.Where(static k => PruningMode.Automatic.Respects(k)));
        Assert.Equal(
            [HoldKind.Node, HoldKind.StateSync, HoldKind.OwnRange, HoldKind.PostedRange],
            all.Where(static k => PruningMode.Manual.Respects(k)));
        Assert.Equal([HoldKind.Node], all.Where(static k => PruningMode.FullDisk.Respects(k)));
    }

    [Fact]
    public void Pruning_stops_at_the_lowest_hold_of_any_kind()
    {
        Assert.Equal(100_000UL, _rig.Prune());
        _rig.Open(900, 909);
        Assert.Equal(900UL, _rig.Prune());
        _rig.OpenChunk(513);
        Assert.Equal(513UL, _rig.Prune());
        _rig.Open(100, 109, "node/a");
        Assert.Equal(100UL, _rig.Prune());
    }

    [Fact]
    public void Chunks_that_delay_pruning_for_10_minutes_make_new_ones_below_the_retention_wait()
    {
        _rig.OpenChunk(1);
        for (int minute = 0; minute < 10; minute++)
        {
            _rig.Prune();
            Assert.Null(Admit(1_025));
            _rig.Pass(1);
        }

        Assert.Equal((StreamWaitCause.Pruning, null), (Admit(1_025), Admit(100_001)));
    }

    [Fact]
    public void Range_posted_below_a_reservation_waits_and_holds_nothing_until_pruning_ends()
    {
        Core.Holds.Reserve(new BlockRange(1, 499), _rig.Now, new ChainDecision());
        OpenRange range = _rig.Open(101, 200);
        Assert.Empty(Core.Holds.All);

        Core.Holds.OnPruning(isRunning: false, _rig.Now, new ChainDecision());
        Core.Review(_rig.Now, new ChainDecision());

        Assert.Equal(range.Id, Assert.Single(Core.Holds.All).RangeId);
    }

    [Theory]
    [InlineData(true, 0UL, null, true)]
    [InlineData(false, 0UL, null, false)]
    [InlineData(true, 1UL, null, false)]
    [InlineData(true, 0UL, 101UL, false)]
    [InlineData(true, 0UL, 102UL, true)]
    public void Idle_range_yields_only_while_streams_wait_and_no_node_holds_its_blocks(
        bool streamsWait, ulong stored, ulong? node, bool yields)
    {
        OpenRange range = _rig.Open(101, 200);
        Poll(range, new RangeProgress());
        _rig.Pass(2);
        Poll(range, new RangeProgress { Stored = stored });
        if (streamsWait) AwaitPruning();
        if (node is { } head) Core.Holds.OnReported(new Hold(head, HoldKind.Node, "node a"), _rig.Now);

        Core.Review(_rig.Now, new ChainDecision());

        Assert.Equal(yields, range.IsYielding);
        Assert.Equal(101UL, Core.Holds.FindBlocker()?.First);
    }

    [Fact]
    public void Yielding_range_holds_its_blocks_until_it_has_stopped_and_again_after_one_pruning_pass()
    {
        OpenRange range = _rig.Open(101, 200);
        Poll(range, new RangeProgress());
        _rig.Pass(2);
        AwaitPruning();
        Core.Review(_rig.Now, new ChainDecision());
        Assert.Equal(101UL, _rig.Prune());

        Poll(range, new RangeProgress { Stall = StallReason.WaitingForPruning });
        Core.Review(_rig.Now, new ChainDecision());
        Assert.Equal(100_000UL, _rig.Prune());

        Core.Review(_rig.Now, new ChainDecision());
        Assert.Equal((101UL, false), (_rig.Prune(), range.IsYielding));
    }

    [Fact]
    public void Wait_names_the_node_that_the_pruner_reports_until_pruning_passes_it()
    {
        Hold node = new(50, HoldKind.Node, "node a");
        _rig.Open(101, 200);
        Core.Holds.OnReported(node, _rig.Now);
        Assert.Equal(node, Core.Holds.FindBlocker());

        _rig.Prune();

        Assert.Equal(HoldKind.PostedRange, Core.Holds.FindBlocker()?.Kind);
    }

    private void Poll(OpenRange range, RangeProgress progress) =>
        Core.OnPolled(range.Id, progress, _rig.Now, new ChainDecision());

    private void AwaitPruning() =>
        Core.Streams.Demand("s", "b", [ChainRig.Key(1_025)], _rig.Now.Steady).Wait = StreamWaitCause.Pruning;

    private StreamWaitCause? Admit(ulong first) =>
        Core.Chunks.CheckAdmission(ChainRig.Key(first), "b", isLookAhead: false, _rig.Now);
}
