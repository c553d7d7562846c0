using OpSync.Contracts.Nodes;
using OpSync.GrainSimulationKit.Hosting;
using static OpSync.Simulation.Service;

namespace OpSync.Simulation.Nodes;

/// <summary>Two services for one fleet.</summary>
public sealed class PairTests
{
    private readonly PairLine _there = new(), _back = new();
    private readonly World _one, _other;

    public PairTests()
    {
        _back.To = _one = new World(Plan with { Pair = _there });
        _there.To = _other = new World(Plan with { Pair = _back }, beside: _one);

        // Each would draw its name by chance, and the names say which one is the first.
        _one.Disk.Put(SimSilo.IdOf(_one.Grains.GetPair()), 1, """{"Id":"1","Decisions":[]}"""u8.ToArray());
        _other.Disk.Put(SimSilo.IdOf(_other.Grains.GetPair()), 1, """{"Id":"2","Decisions":[]}"""u8.ToArray());
        // as the watch does
        foreach (World world in Both) world.Wait(world.Grains.GetPair().ExchangeStatus("All is well.", []));
    }

    private World[] Both => [_one, _other];

    private bool IsCut
    {
        set => _there.IsCut = _back.IsCut = value;
    }

    [Fact]
    public void What_one_service_is_told_holds_at_both_also_after_the_link_was_cut()
    {
        _one.AddNode("a");
        AreAtBoth(false, null);
        Assert.Equal(Fleet.Secret, _other.Wait(_other.Grains.GetNode("a").GetOverrides())!.Setup.JwtSecret);
        _other.Pause("a", true);
        AreAtBoth(true, null);

        // While nobody hears of it, one of them takes the pause back, and gets another node.
        IsCut = true;
        _one.Pause("a", false);
        _one.AddNode("b");
        _one.Pass(10);
        Assert.Equal(("cut", true), (_one.Wait(_one.Grains.GetPair().ExchangeStatus("", []))!.Problem, _other.IsPaused("a")));
        IsCut = false;
        AreAtBoth(false, false);

        _one.Wait(_one.Turn.PauseAll(DateTimeOffset.MaxValue, "The network is rebuilt."));
        AreAtBoth(true, true);
        Assert.EndsWith("The network is rebuilt.", _other.Node("b")!.Note, StringComparison.Ordinal);
        _one.Pause("a", false);   // by name, while all are paused
        AreAtBoth(false, true);
        _other.Wait(_other.Turn.ResumeAll());
        AreAtBoth(false, false);

        _other.RemoveNode("b");
        AreAtBoth(false, null);
    }

    /// <summary>A configured node keeps its pause if it is taken out of one configuration for a while. One that a command removed
    /// is gone with its pause.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Node_that_comes_back_decides_nothing(bool isConfigured)
    {
        _one.AddNode("a", isConfigured);
        if (isConfigured) _other.AddNode("a", isConfigured);
        AreAtBoth(false, null);
        _one.Pause("a", true);
        AreAtBoth(true, null);

        _one.RemoveNode("a");
        _one.AddNode("a", isConfigured);

        AreAtBoth(isConfigured, null);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void Node_that_one_service_restarts_in_turn_is_known_as_that_to_the_other(int which)
    {
        (World one, World other) = (Both[which], Both[1 - which]);
        one.AddNode("a");
        AreAtBoth(false, null);
        RollingRestartPost post = new() { Command = "first", Drain = 0, Settle = 0 };
        Assert.Null(one.Wait(one.Turn.BeginRollingRestart(post)).Refusal);

        one.Until(() =>
        {
            one.Wait(one.Turn.StepRollingRestart(new RollingRestartStepPost { Command = "first" }));
            return other.Wait(other.Turn.GetReport()).Restarts("a");
        });

        Assert.NotNull(other.Wait(other.Turn.BeginRollingRestart(post with { Command = "second" })).Refusal);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(600)]
    public void Of_two_turns_that_begin_together_one_gives_way(int drain)
    {
        IsCut = true;
        foreach (World world in Both)
        {
            world.AddNode("a");
            Assert.Null(
                world.Wait(world.Turn.BeginRollingRestart(new RollingRestartPost { Command = "x", Drain = drain })).Refusal);
        }

        IsCut = false;
        RollingRestartReport[] turns = [];
        for (int second = 0; second < 20; second++)
        {
            _one.Pass(1);
            turns = [.. Both.Select(static w => w.Wait(w.Turn.StepRollingRestart(new RollingRestartStepPost { Command = "x" })))];
            Assert.InRange(turns.Count(static t => t.Nodes.Any(static n => n.Stage == RollingRestartStage.Away)), 0, 1);
        }

        Assert.Single(turns.SelectMany(static t => t.Nodes), static n => n.IsOut);
    }

    /// <summary>Else, after a crash, it would count as a decision of this service, later than all of the other one.</summary>
    [Fact]
    public void What_cannot_be_written_down_is_not_done()
    {
        IsCut = true;
        _one.AddNode("a");
        PairEntry pause = new() { Key = "pause/a", Value = "paused ", Own = 1, Others = 0 };
        PairSyncMessage news = new() { Run = "1", Decisions = [pause] };

        _one.Disk.Unwritable.Add("pair");
        Assert.ThrowsAny<Exception>(() => _one.Wait(_one.Grains.GetPair().Exchange(news)));
        Assert.False(_one.IsPaused("a"));
        _one.Disk.Unwritable.Clear();
        _one.Wait(_one.Grains.GetPair().Exchange(news));
        Assert.True(_one.IsPaused("a"));
    }

    [Fact]
    public void Without_the_setting_nobody_is_heard()
    {
        World alone = Start();
        Assert.Null(alone.Wait(alone.Grains.GetPair().Exchange(new PairSyncMessage { Run = "1" })));
        Assert.Null(alone.Wait(alone.Grains.GetPair().ExchangeStatus("", [])));
    }

    /// <summary>After a while, both say of the nodes a and b whether they are paused, or that there is none.</summary>
    private void AreAtBoth(bool? a, bool? b)
    {
        _one.Pass(10);
        Assert.All(Both, world => Assert.Equal((a, b), (world.IsPaused("a"), world.IsPaused("b"))));
    }
}
