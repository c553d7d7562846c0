using OpSync.SimulationKit;
using OpSync.TestKit;

namespace OpSync.Simulation.Ranges;

/// <summary>Runs the seeds of <see cref="CallerRun"/>, <see cref="StreamRun"/> and <see cref="ContentionRun"/>.</summary>
public sealed class CallersTests
{
    [Fact]
    public void Accepted_ranges_complete_and_stay_readable_among_other_callers_pruning_and_lost_silos()
    {
        string faults = SeedRun.Play(usual: 4, FindFault);
        Assert.True(faults.Length == 0, faults);
    }

    [Fact]
    public void Check_detects_pruning_that_ignores_deadlines()
    {
        CallerRun run = new(seed: 0);
        run.World.Store().Problem = "No room.";

        Assert.Contains("before its deadline", Assert.Throws<SimulationException>(run.Run).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Check_detects_ranges_that_a_backfill_starves()
    {
        CallerRun run = new(seed: 2, backfillPriority: 100);

        Assert.Contains("is still Running", Assert.Throws<SimulationException>(run.Run).Message, StringComparison.Ordinal);
    }

    [Long]
    [Fact]
    public void Streams_end_on_the_true_chain_through_reorgs_pruning_reconnects_a_diverged_source_and_lost_silos()
    {
        string faults = SeedRun.Play(usual: 2, FindStreamFault);
        Assert.True(faults.Length == 0, faults);
    }

    [Fact]
    public void Check_detects_a_stream_that_resumes_without_its_parent()
    {
        StreamWorld world = new();
        StreamCaller caller = world.Open(StreamWorld.Tip - 10);
        caller.SendsParent = false;
        world.Until(() => caller.Next > StreamWorld.Tip);
        caller.Disconnect();

        world.Reorg(depth: 3);
        world.Grow(5);
        world.Pass(30);
        caller.Connect();

        SimulationException fault = Assert.Throws<SimulationException>(() => world.Pass(30));
        Assert.Contains("is not the child", fault.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Streams_advance_or_have_an_incident_beside_stuck_ranges_a_slow_store_and_a_silo_without_its_database()
    {
        string faults = SeedRun.Play(usual: 2, FindContentionFault);
        Assert.True(faults.Length == 0, faults);
    }

    private static string? FindContentionFault(int seed)
    {
        ContentionRun run = new(seed);
        try
        {
            run.Run();
            return null;
        }
        catch (Exception e)
        {
            return SeedRun.Describe(seed, nameof(CallersTests), e, run.World.Trace);
        }
    }

    private static string? FindStreamFault(int seed)
    {
        StreamRun run = new(seed);
        try
        {
            run.Run();
            return null;
        }
        catch (Exception e)
        {
            return SeedRun.Describe(seed, nameof(CallersTests), e, run.World.Trace);
        }
    }

    private static string? FindFault(int seed)
    {
        CallerRun run = new(seed);
        try
        {
            run.Run();
            return null;
        }
        catch (Exception e)
        {
            return SeedRun.Describe(seed, nameof(CallersTests), e, run.World.Trace);
        }
    }
}
