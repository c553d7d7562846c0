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

    private StreamWaitCause? Admit(ulong first) =>
        Core.Chunks.CheckAdmission(ChainRig.Key(first), "b", isLookAhead: false, _rig.Now);
}
