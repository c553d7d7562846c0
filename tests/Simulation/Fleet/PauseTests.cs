using OpSync.Contracts.Nodes;
using static OpSync.Simulation.Service;

namespace OpSync.Simulation.Fleet;

/// <summary>Tests pausing and resuming one node and the whole fleet.</summary>
public sealed class PauseTests
{
    private readonly GrainWorld _world = Start();

    public PauseTests() => _world.AddNode("a");

    private INodeGrain Node => _world.Grains.GetNode("a");

    /// <summary>Pauses the node individually, then pauses the fleet for 10 minutes.</summary>
    /// <param name="own">Minutes of the individual pause; -1 for indefinite, null for none.</param>
    /// <param name="set">Hours by which the clock is adjusted beforehand.</param>
    [Theory]
    [InlineData(null, 0, false)]
    [InlineData(null, 8, false)]
    [InlineData(null, -8, false)]
    [InlineData(5, 0, false)]
    [InlineData(60, 0, true)]
    [InlineData(-1, 0, true)]
    public void Fleet_pause_expires_on_time_and_preserves_an_individual_pause(int? own, int set, bool stays)
    {
        _world.Time.Set = TimeSpan.FromHours(set);
        if (own < 0) _world.Pause("a", true);
        else if (own is { } minutes) _world.Wait(Node.PauseUntil(_world.Now.AddMinutes(minutes), "Its disk is moved."));
        _world.Wait(_world.FleetGrain.PauseAll(_world.Now.AddMinutes(10), "The network is rebuilt."));

        _world.Pass(590);
        Assert.True(_world.IsPaused("a"));
        _world.Pass(20);
        Assert.Equal(stays, _world.IsPaused("a"));
    }

    [Fact]
    public void Fleet_pause_covers_new_nodes_and_resuming_preserves_individual_pauses()
    {
        _world.Wait(Node.PauseUntil(DateTimeOffset.MaxValue, "Its disk is moved."));
        _world.Wait(_world.FleetGrain.PauseAll(DateTimeOffset.MaxValue, "The network is rebuilt."));
        _world.AddNode("b");
        _world.Until(() => _world.IsPaused("b") == true);

        _world.Wait(_world.FleetGrain.ResumeAll());

        Assert.Equal((true, false), (_world.IsPaused("a"), _world.IsPaused("b")));
        Assert.EndsWith("Its disk is moved.", _world.Node("a")!.Note, StringComparison.Ordinal);
    }

    [Fact]
    public void Pause_expires_unless_it_is_indefinite()
    {
        DateTimeOffset end = new(2024, 10, 4, 0, 2, 0, TimeSpan.Zero);
        NodeReport paused = _world.Wait(Node.PauseUntil(end, "The disks are moved."))!;
        Assert.Equal(
            (NodeState.Paused, "Until 2024-10-04 00:02 UTC. Reason: The disks are moved."), (paused.State, paused.Note));
        _world.Until(() => _world.IsPaused("a") == false);
        Assert.InRange(_world.Now, end, end.AddSeconds(10));

        _world.Pause("a", true);
        Assert.Null(_world.Wait(Node.PauseUntil(end, ""))!.Note);
        Assert.Null(_world.Wait(_world.Grains.GetNode("missing").PauseUntil(end, "")));
    }

    [Theory]
    [InlineData(true, 0)]
    [InlineData(true, 10)]
    [InlineData(false, 0)]
    public void Node_removed_and_added_again_keeps_the_fleet_pause(bool isConfigured, int secondsAbsent)
    {
        _world.AddNode("b", isConfigured);
        _world.Wait(_world.FleetGrain.PauseAll(DateTimeOffset.MaxValue, ""));

        _world.RemoveNode("b");
        _world.Pass(secondsAbsent);
        _world.AddNode("b", isConfigured);

        Assert.True(_world.IsPaused("b"));
    }

    [Fact]
    public void Fleet_pause_ended_while_a_node_is_removed_does_not_return_with_it()
    {
        _world.Wait(_world.FleetGrain.PauseAll(DateTimeOffset.MaxValue, ""));
        _world.RemoveNode("a");
        _world.AddNode("b");
        _world.Pass(10);
        _world.Wait(_world.FleetGrain.PauseAll(DateTimeOffset.MaxValue, "Extended."));

        _world.Wait(_world.FleetGrain.ResumeAll());
        _world.AddNode("a");

        Assert.False(_world.IsPaused("a"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Node_pause_survives_removal_from_the_config_file_but_not_removal_by_command(bool isConfigured)
    {
        _world.AddNode("b", isConfigured);
        _world.Pause("b", true);

        _world.RemoveNode("b");
        _world.AddNode("b", isConfigured);

        Assert.Equal(isConfigured, _world.IsPaused("b"));
    }

    [Fact]
    public void Abandoned_rolling_restart_expires_within_70_seconds_and_another_can_begin()
    {
        RollingRestartPost post = new() { Command = "first", Drain = 0, Settle = 0 };
        RollingRestartReport begun = _world.Wait(_world.FleetGrain.BeginRollingRestart(post));
        Assert.Equal((true, false), (begun.Restarts("a"), begun.IsOut("a")));   // not drained: it is the only node serving reads

        _world.Pass(70);

        Assert.False(_world.Wait(_world.FleetGrain.GetReport()).Restarts("a"));
        Assert.Null(_world.Wait(_world.FleetGrain.BeginRollingRestart(post with { Command = "second" })).Refusal);
    }

    [Fact]
    public void Fleet_pause_is_reported_with_its_reason_as_a_sentence()
    {
        _world.Wait(_world.FleetGrain.PauseAll(_world.Now.AddMinutes(10), "trial"));

        NodeReport node = _world.Node("a")!;

        Assert.EndsWith("UTC. Reason: trial.", node.Note, StringComparison.Ordinal);
        Assert.True(node.IsPausedWithFleet);
    }

    [Fact]
    public void New_pause_does_not_show_the_reason_of_an_earlier_one()
    {
        _world.Wait(Node.PauseUntil(_world.Now.AddMinutes(10), "trial"));
        _world.Pause("a", false);
        _world.Pause("a", true);
        Assert.Null(_world.Node("a")!.Note);
    }
}
