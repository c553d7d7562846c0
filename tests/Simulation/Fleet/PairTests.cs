using OpSync.Contracts.Nodes;
using OpSync.GrainSimulationKit.Hosting;
using static OpSync.Simulation.Service;

namespace OpSync.Simulation.Fleet;

/// <summary>Tests a high-availability pair.</summary>
public sealed class PairTests
{
    private static readonly NodeSetup Setup = new() { ChainId = Scenario.ChainId, Kind = NodeKind.Engine, Url = "http://node/" };

    private readonly PairLine _there = new(), _back = new();
    private readonly GrainWorld _one, _other;

    public PairTests()
    {
        _back.To = _one = new GrainWorld(Plan with { Pair = _there });
        _there.To = _other = new GrainWorld(Plan with { Pair = _back }, beside: _one);

        // Instance IDs are normally random and determine which instance is first, so fix them.
        _one.Disk.Put(SimSilo.IdOf(_one.Grains.GetPair()), 1, """{"Id":"1","Decisions":[]}"""u8.ToArray());
        _other.Disk.Put(SimSilo.IdOf(_other.Grains.GetPair()), 1, """{"Id":"2","Decisions":[]}"""u8.ToArray());
        // as the health monitor does
        foreach (GrainWorld world in Both) world.Wait(world.Grains.GetPair().ExchangeStatus("Healthy.", []));
    }

    private GrainWorld[] Both => [_one, _other];

    private bool IsCut
    {
        set => _there.IsCut = _back.IsCut = value;
    }

    [Fact]
    public void Operator_commands_replicate_to_both_instances_even_after_a_partition()
    {
        _one.AddNode("a");
        AreAtBoth(false, null);
        Assert.Equal(Fleet.Secret, _other.Wait(_other.Grains.GetNode("a").GetOverrides())!.Setup.JwtSecret);
        _other.Pause("a", true);
        AreAtBoth(true, null);

        // During the partition, one instance resumes the node and adds another.
        IsCut = true;
        _one.Pause("a", false);
        _one.AddNode("b");
        _one.Pass(10);
        Assert.Equal(("cut", true), (_one.Wait(_one.Grains.GetPair().ExchangeStatus("", []))!.Problem, _other.IsPaused("a")));
        IsCut = false;
        AreAtBoth(false, false);

        _one.PauseFleet("The network is rebuilt.");
        AreAtBoth(true, true);
        Assert.EndsWith("The network is rebuilt.", _other.Node("b")!.Note, StringComparison.Ordinal);
        _one.Pause("a", false);   // by name, while all are paused
        AreAtBoth(false, true);
        _other.Decide(PairCommandKind.ResumeFleet);
        AreAtBoth(false, false);

        _other.RemoveNode("b");
        AreAtBoth(false, null);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(10)]
    public void Fleet_pause_replicated_together_with_an_earlier_resume_pauses_the_node_on_both_instances(int secondsBetween)
    {
        _one.AddNode("a");
        _one.Pause("a", true);
        AreAtBoth(true, null);

        IsCut = true;
        _one.Pause("a", false);
        if (secondsBetween > 0) _one.Pass(secondsBetween);
        _one.PauseFleet("");
        _one.Pass(10);
        IsCut = false;

        AreAtBoth(true, null);
    }

    /// <summary>A resume ends only a fleet-wide pause that its instance already had.</summary>
    [Theory]
    [InlineData(-20)]
    [InlineData(0)]
    [InlineData(20)]
    public void Resume_concurrent_with_a_fleet_pause_on_the_other_instance_leaves_the_node_paused_on_both(int secondsLater)
    {
        _one.AddNode("a");
        AreAtBoth(false, null);

        IsCut = true;
        if (secondsLater < 0) _other.Pause("a", false);
        _one.Pass(Math.Max(0, -secondsLater));
        _one.PauseFleet("");
        _one.Pass(Math.Max(0, secondsLater));
        if (secondsLater >= 0) _other.Pause("a", false);
        IsCut = false;

        AreAtBoth(true, null);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void Random_pauses_resumes_and_partitions_leave_both_instances_in_the_same_state(int seed)
    {
        Random random = new(seed);
        _one.AddNode("a");
        _one.AddNode("b");
        AreAtBoth(false, false);
        List<string> history = [];
        for (int round = 0; round < 100; round++)
        {
            bool isCut = random.Next(2) == 0;
            IsCut = isCut;
            history.Add(isCut ? "partitioned" : "connected");
            for (int commands = random.Next(1, 6); commands > 0; commands--)
            {
                (int instance, int command, string node) = (random.Next(2), random.Next(6), random.Next(2) == 0 ? "a" : "b");
                int seconds = random.GetItems([0, 0, 1, 3, 15], 1)[0];
                GrainWorld world = Both[instance];
                if (command < 2) world.PauseFleet($"{command}");
                else if (command == 2) world.Decide(PairCommandKind.ResumeFleet);
                else world.Pause(node, command == 3);
                history.Add($"instance {instance}, command {command}, node {node}, then {seconds} s");
                _one.Pass(seconds);
            }

            IsCut = false;
            _one.Pass(12);
            Assert.True(
                (_one.IsPaused("a"), _one.IsPaused("b")) == (_other.IsPaused("a"), _other.IsPaused("b")),
                string.Join('\n', history.TakeLast(20)));
        }
    }

    /// <summary>A command adds the node, then both configuration files define it, as with <c>nodes add --save</c>.</summary>
    /// <param name="secondsUnsaved">Time between the command and the first file entry.</param>
    /// <param name="remover">The instance whose entry is deleted first.</param>
    [Theory]
    [InlineData(0, 0)]
    [InlineData(0, 1)]
    [InlineData(10, 0)]
    [InlineData(10, 1)]
    public void Removed_node_does_not_return_when_the_other_instance_drops_its_file_entry(int secondsUnsaved, int remover)
    {
        (GrainWorld one, GrainWorld other) = (Both[remover], Both[1 - remover]);
        _one.Command(static c => c.PutAsync("a", static _ => Setup));
        _one.Pass(secondsUnsaved);
        _one.AddNode("a", isConfigured: true);
        if (secondsUnsaved == 0) _other.AddNode("a");
        _other.AddNode("a", isConfigured: true);
        AreAtBoth(false, null);

        one.RemoveNode("a");
        _one.Pass(10);
        Assert.Equal((null, false), (one.IsPaused("a"), other.IsPaused("a")));
        other.RemoveNode("a");
        AreAtBoth(null, null);

        other.AddNode("a");
        AreAtBoth(false, null);
    }

    [Fact]
    public void Node_saved_in_one_file_stays_on_the_other_instance_until_its_entry_is_deleted()
    {
        _one.Command(static c => c.PutAsync("a", static _ => Setup));
        _one.AddNode("a", isConfigured: true);
        AreAtBoth(false, null);
        foreach (GrainWorld world in Both) world.Deactivate(world.Grains.GetPair());
        foreach (GrainWorld world in Both) world.Wait(world.Grains.GetPair().ExchangeStatus("", []));
        AreAtBoth(false, null);
        Assert.False(_other.Node("a")!.IsConfigured);

        _one.RemoveNode("a");
        AreAtBoth(null, null);
    }

    /// <summary>
    /// A configured node stays paused if it is temporarily removed from one configuration. Removing a node by command also
    /// removes its pause.
    /// </summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Re_added_node_stays_paused_on_both_instances_only_if_it_comes_from_the_configuration(bool isConfigured)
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
    public void Rolling_restart_on_one_instance_is_visible_to_the_other(int which)
    {
        (GrainWorld one, GrainWorld other) = (Both[which], Both[1 - which]);
        one.AddNode("a");
        AreAtBoth(false, null);
        RollingRestartPost post = new() { Command = "first", Drain = 0, Settle = 0 };
        Assert.Null(one.Wait(one.FleetGrain.BeginRollingRestart(post)).Refusal);

        one.Until(() =>
        {
            one.Wait(one.FleetGrain.StepRollingRestart(new RollingRestartStepPost { Command = "first" }));
            return other.Wait(other.FleetGrain.GetReport()).Restarts("a");
        });

        Assert.NotNull(other.Wait(other.FleetGrain.BeginRollingRestart(post with { Command = "second" })).Refusal);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(600)]
    public void Rolling_restarts_begun_on_both_instances_during_a_partition_take_out_only_one_node(int drain)
    {
        IsCut = true;
        foreach (GrainWorld world in Both)
        {
            world.AddNode("a");
            Assert.Null(
                world.Wait(world.FleetGrain.BeginRollingRestart(new() { Command = "x", Drain = drain })).Refusal);
        }

        IsCut = false;
        RollingRestartReport[] restarts = [];
        for (int second = 0; second < 20; second++)
        {
            _one.Pass(1);
            RollingRestartStepPost step = new() { Command = "x" };
            restarts = [.. Both.Select(w => w.Wait(w.FleetGrain.StepRollingRestart(step)))];
            Assert.InRange(restarts.Count(static t => t.Nodes.Any(static n => n.Stage == RollingRestartStage.Away)), 0, 1);
        }

        Assert.Single(restarts.SelectMany(static t => t.Nodes), static n => n.IsOut);
    }

    /// <summary>
    /// Otherwise, after a crash, it would count as a local decision that is newer than all of the other instance's.
    /// </summary>
    [Fact]
    public void Replicated_decision_is_not_applied_if_it_cannot_be_persisted()
    {
        IsCut = true;
        _one.AddNode("a");
        PairEntry pause = new() { Key = "pause/a", Value = "paused ", Own = 1, Others = 0 };
        PairSyncMessage message = new() { Run = "1", Decisions = [pause] };

        _one.Disk.Unwritable.Add("pair");
        Assert.ThrowsAny<Exception>(() => _one.Wait(_one.Grains.GetPair().Exchange(message)));
        Assert.False(_one.IsPaused("a"));
        _one.Disk.Unwritable.Clear();
        _one.Wait(_one.Grains.GetPair().Exchange(message));
        Assert.True(_one.IsPaused("a"));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void Node_that_the_other_instance_restarts_stays_out_without_interruption(int delay)
    {
        // The instances normally start at different times, and so send their messages alternately.
        _one.Pass(1);
        _other.Deactivate(_other.Grains.GetPair());
        _other.Wait(_other.Grains.GetPair().ExchangeStatus("", []));
        _one.AddNode("a");
        _one.Pass(10 + delay);
        _one.Wait(_one.FleetGrain.BeginRollingRestart(new RollingRestartPost { Command = "x", Drain = 600 }));

        List<bool> isOut = [];
        for (int poll = 0; poll < 40; poll++)
        {
            _one.Wait(_one.FleetGrain.StepRollingRestart(new RollingRestartStepPost { Command = "x" }));
            _one.RunOn(TimeSpan.FromMilliseconds(250));
            isOut.Add(_other.Wait(_other.FleetGrain.GetReport()).Restarts("a"));
        }

        Assert.Equal([true], isOut.SkipWhile(static wasOut => !wasOut).Distinct());
    }

    [Fact]
    public void Pair_messages_are_ignored_when_no_pair_is_configured()
    {
        GrainWorld alone = Start();
        Assert.Null(alone.Wait(alone.Grains.GetPair().Exchange(new PairSyncMessage { Run = "1" })));
        Assert.Null(alone.Wait(alone.Grains.GetPair().ExchangeStatus("", [])));
    }

    [Fact]
    public void Drain_replicates_and_an_undrain_during_a_partition_wins()
    {
        _one.AddNode("a");
        _one.Decide(PairCommandKind.Drain, "a");
        _one.Pass(10);
        Assert.All(Both, static world => Assert.True(world.Wait(world.FleetGrain.GetReport()).IsDrained("a")));
        AreAtBoth(false, null);

        IsCut = true;
        _other.Decide(PairCommandKind.Undrain, "a");
        _one.Pass(10);
        IsCut = false;
        _one.Pass(10);
        Assert.All(Both, static world => Assert.False(world.Wait(world.FleetGrain.GetReport()).IsDrained("a")));
    }

    /// <summary>Waits, then asserts on both instances whether nodes a and b are paused (null: the node does not exist).</summary>
    private void AreAtBoth(bool? a, bool? b)
    {
        _one.Pass(10);
        Assert.All(Both, world => Assert.Equal((a, b), (world.IsPaused("a"), world.IsPaused("b"))));
    }
}
