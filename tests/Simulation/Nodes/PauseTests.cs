using OpSync.Contracts.Nodes;
using static OpSync.Simulation.Service;

namespace OpSync.Simulation.Nodes;

/// <summary>Pauses of one node and of all, and who ends them.</summary>
public sealed class PauseTests
{
    private readonly World _world = Start();

    public PauseTests() => _world.AddNode("a");

    private INodeGrain Node => _world.Grains.GetNode("a");

    /// <summary>The node is paused in one way, and then all are, for ten minutes.</summary>
    /// <param name="own">Minutes of its own pause; -1 for one without an end, null for none.</param>
    /// <param name="set">Hours by which the clock was set just before.</param>
    [Theory]
    [InlineData(null, 0, false)]
    [InlineData(null, 8, false)]
    [InlineData(null, -8, false)]
    [InlineData(5, 0, false)]
    [InlineData(60, 0, true)]
    [InlineData(-1, 0, true)]
    public void Pause_of_all_ends_in_time_and_leaves_a_nodes_own_pause_alone(int? own, int set, bool stays)
    {
        _world.Time.Set = TimeSpan.FromHours(set);
        if (own < 0) _world.Pause("a", true);
        else if (own is { } minutes) _world.Wait(Node.PauseUntil(_world.Now.AddMinutes(minutes), "Its disk is moved."));
        _world.Wait(_world.Turn.PauseAll(_world.Now.AddMinutes(10), "The network is rebuilt."));

        _world.Pass(590);
        Assert.True(_world.IsPaused("a"));
        _world.Pass(20);
        Assert.Equal(stays, _world.IsPaused("a"));
    }

    [Fact]
    public void Pause_of_all_takes_in_who_comes_later_and_its_end_leaves_alone_who_was_paused_by_name()
    {
        _world.Wait(Node.PauseUntil(DateTimeOffset.MaxValue, "Its disk is moved."));
        _world.Wait(_world.Turn.PauseAll(DateTimeOffset.MaxValue, "The network is rebuilt."));
        _world.AddNode("b");
        _world.Until(() => _world.IsPaused("b") == true);

        _world.Wait(_world.Turn.ResumeAll());

        Assert.Equal((true, false), (_world.IsPaused("a"), _world.IsPaused("b")));
        Assert.EndsWith("Its disk is moved.", _world.Node("a")!.Note, StringComparison.Ordinal);
    }

    [Fact]
    public void Pause_ends_by_itself_unless_somebody_wants_it_without_an_end()
    {
        DateTimeOffset end = new(2024, 10, 4, 0, 2, 0, TimeSpan.Zero);
        NodeReport paused = _world.Wait(Node.PauseUntil(end, "The disks are moved."))!;
        Assert.Equal((NodeState.Paused, "Until 2024-10-04 00:02 UTC. The disks are moved."), (paused.State, paused.Note));
        _world.Until(() => _world.IsPaused("a") == false);
        Assert.InRange(_world.Now, end, end.AddSeconds(10));

        _world.Pause("a", true);
        Assert.Null(_world.Wait(Node.PauseUntil(end, ""))!.Note);
        Assert.Null(_world.Wait(_world.Grains.GetNode("nobody").PauseUntil(end, "")));
    }

    [Theory]
    [InlineData(true, 0)]
    [InlineData(true, 10)]
    [InlineData(false, 0)]
    public void Node_removed_and_added_again_keeps_the_fleet_pause(bool isConfigured, int secondsAbsent)
    {
        _world.AddNode("b", isConfigured);
        _world.Wait(_world.Turn.PauseAll(DateTimeOffset.MaxValue, ""));

        _world.RemoveNode("b");
        _world.Pass(secondsAbsent);
        _world.AddNode("b", isConfigured);

        Assert.True(_world.IsPaused("b"));
    }

    [Fact]
    public void Fleet_pause_ended_while_a_node_is_removed_does_not_return_with_it()
    {
        _world.Wait(_world.Turn.PauseAll(DateTimeOffset.MaxValue, ""));
        _world.RemoveNode("a");
        _world.AddNode("b");
        _world.Pass(10);
        _world.Wait(_world.Turn.PauseAll(DateTimeOffset.MaxValue, "Extended."));

        _world.Wait(_world.Turn.ResumeAll());
        _world.AddNode("a");

        Assert.False(_world.IsPaused("a"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Individual_pause_survives_removal_from_the_file_but_not_by_command(bool isConfigured)
    {
        _world.AddNode("b", isConfigured);
        _world.Pause("b", true);

        _world.RemoveNode("b");
        _world.AddNode("b", isConfigured);

        Assert.Equal(isConfigured, _world.IsPaused("b"));
    }

    [Fact]
    public void Killed_command_leaves_no_node_out()
    {
        RollingRestartPost post = new() { Command = "first", Drain = 0, Settle = 0 };
        RollingRestartReport begun = _world.Wait(_world.Turn.BeginRollingRestart(post));
        Assert.Equal((true, false), (begun.Restarts("a"), begun.IsOut("a")));   // readers have no other

        _world.Pass(70);

        Assert.False(_world.Wait(_world.Turn.GetReport()).Restarts("a"));
        Assert.Null(_world.Wait(_world.Turn.BeginRollingRestart(post with { Command = "second" })).Refusal);
    }
}
