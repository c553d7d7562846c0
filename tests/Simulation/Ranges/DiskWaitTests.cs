using OpSync.Contracts.Ranges;
using OpSync.Sync.Peers;
using static OpSync.Simulation.Service;

namespace OpSync.Simulation.Ranges;

/// <summary>Callers' fetches wait while the remaining disk space is reserved for the tip.</summary>
public sealed class DiskWaitTests
{
    private const string Reason = "The disk is nearly full.";

    [Fact]
    public void Running_range_stops_with_the_reason_also_across_a_restart_and_continues_when_space_is_free()
    {
        PeerPolicyOptions slow = new() { Rate = 5, Burst = 5, LearnsRate = false };
        GrainWorld world = new(Plan with { Peers = [Honest()], PeerOptions = slow });
        string id = world.Post(NewRangePost(1, 100));
        world.Until(id, static r => r.Stored > 0);

        world.Store().DiskWait = Reason;
        world.Pass(10);
        world.Restart();
        world.Pass(120);

        RangeReport waiting = world.Range(id);
        Assert.Equal((RangeState.Running, StallReason.StoreStalled, Reason), (waiting.State, waiting.Stall, waiting.StallText));
        Assert.Null(world.Store().At(1));
        world.Store().DiskWait = null;
        world.Completes(id);
    }

    [Fact]
    public void Backfill_of_the_head_fetches_the_heights_of_a_waiting_range()
    {
        GrainWorld world = Start(Honest());
        world.Store().DiskWait = Reason;
        world.Post(NewRangePost(1, 100) with { Priority = 1 });
        world.Pass(10);
        Assert.Equal(0, world.Requests);

        world.Post(NewRangePost(91, 100) with { Purpose = "head/test" });
        world.Pass(10);

        world.Holds(91, 100);
        Assert.Null(world.Store().At(90));
    }

    [Fact]
    public void Stream_waits_with_the_reason_and_continues_when_space_is_free()
    {
        StreamWorld world = new();
        world.World.Store().DiskWait = Reason;
        StreamCaller caller = world.Open(1_001, 1_010);

        world.Pass(60);

        Assert.Contains(Reason, caller.WaitsFor, StringComparison.Ordinal);
        Assert.Equal(0, world.World.Requests);
        world.World.Store().DiskWait = null;
        world.Complete(caller);
    }
}
