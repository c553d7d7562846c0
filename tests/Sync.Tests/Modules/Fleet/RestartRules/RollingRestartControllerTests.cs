using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.RestartRules;

namespace OpSync.Sync.Tests.Modules.Fleet.RestartRules;

/// <summary>Tests rolling restarts, and when a stuck client may be restarted.</summary>
public sealed class RollingRestartControllerTests
{
    private static readonly Instant Start = (Instant)new DateTimeOffset(2027, 1, 11, 0, 0, 0, TimeSpan.Zero);
    private static readonly RollingRestartOptions Rules = new() { Drain = TimeSpan.Zero };

    private readonly Dictionary<string, FleetNode> _fleet = [];
    private readonly Dictionary<string, int?> _scripts = [];
    private RollingRestartController _turn = new(null, Start);
    private Instant _now = Start;

    [Theory]
    [InlineData(1, 1, 0)]
    [InlineData(2, 1, 1)]
    [InlineData(3, 1, 2)]
    [InlineData(3, 3, 1)]
    [InlineData(40, 1, 35)]
    [InlineData(40, 4, 32)]
    public void Default_minimum_of_available_nodes_scales_with_the_fleet(int nodes, int atOnce, int least) =>
        Assert.Equal(least, new RollingRestartOptions { AtOnce = atOnce }.MinAvailable(nodes));

    [Fact]
    public void Observed_node_is_skipped_and_cannot_be_named()
    {
        _fleet["a"] = AtTip("a") with { IsObserved = true };
        Assert.Contains("all are in observe mode", Call("one"), StringComparison.Ordinal);
        Fill("b");
        string? refusal = _turn.Begin(new RollingRestartSpec("one", ["b", "a"], Rules), [.. _fleet.Values], _now);
        Assert.StartsWith("a is in observe mode", refusal, StringComparison.Ordinal);
        Assert.Null(Call("one"));
        Assert.Equal("b", Assert.Single(_turn.State!.Nodes).Name);
    }

    [Fact]
    public void Next_node_restarts_once_the_previous_one_has_been_at_the_tip_for_the_ready_time()
    {
        Fill("a", "b");
        Assert.Null(Call("one"));
        Assert.Equal("Away Waiting", Pass(2));
        _scripts["a"] = null;
        _fleet["a"] = Behind("a", 5);
        Assert.Equal("Away Waiting", Pass(300));
        _scripts["a"] = 0;
        Assert.Equal("Returning Waiting", Pass(30));
        _fleet["a"] = AtTip("a");
        Assert.Equal("Returning Waiting", Pass(50));
        Assert.Equal(["a"], _turn.Out);
        Assert.Equal("Done Away", Pass(20));
    }

    [Fact]
    public void Fleet_without_a_node_at_the_tip_is_restarted_one_node_at_a_time()
    {
        foreach (string name in (string[])["a", "b", "c"]) _fleet[name] = Behind(name, 50);
        Assert.Null(Call("one"));
        Assert.Equal("Away Waiting Waiting", Pass(2));
        (_scripts["a"], _fleet["a"]) = (0, AtTip("a"));
        Assert.Equal("Done Away Waiting", Pass(80));
    }

    [Fact]
    public void Nodes_restart_in_the_specified_order()
    {
        Fill("a", "b", "c");
        Assert.Null(_turn.Begin(new RollingRestartSpec("one", ["c", "a", "b", "a"], Rules), [.. _fleet.Values], _now));
        Assert.Equal(["c", "a", "b"], _turn.State!.Nodes.Select(static n => n.Name));
    }

    /// <summary>Both instances started a rolling restart at the same time.</summary>
    [Fact]
    public void Drain_is_canceled_when_the_rolling_restart_yields_to_the_other_HA_instance()
    {
        Fill("a", "b");
        Assert.Null(_turn.Begin(new RollingRestartSpec("one", null, new RollingRestartOptions()), [.. _fleet.Values], _now));
        _turn.Reconcile([.. _fleet.Values], isBusy: false, _now);
        Assert.Equal(["a"], _turn.Out);
        _turn.Reconcile([.. _fleet.Values], isBusy: true, _now, yieldsToPair: true);
        Assert.Empty(_turn.Out);
    }

    /// <summary>The client never serves reads, so nothing waits for it, and it is ready once it has its blocks.</summary>
    [Fact]
    public void Delayed_client_is_restarted_too_and_is_done_without_reaching_the_tip()
    {
        Fill("a", "b");
        _fleet["late"] = new FleetNode("late", 10) { IsKeptBehind = true, IsAtTarget = true };
        Assert.Null(Call("one"));
        _scripts["a"] = 0;
        Assert.Equal("Done Away Waiting", Pass(70));
        _scripts["b"] = 0;
        Assert.Equal("Done Done Away", Pass(70));
        _scripts["late"] = 0;
        Assert.Equal("Done Done Done", Pass(70));
    }

    [Fact]
    public void Rolling_restart_stops_at_a_node_that_does_not_return_and_resumes_there()
    {
        Fill("a", "b");
        Call("one");
        Pass(2);
        _scripts["a"] = 0;
        _fleet["a"] = Behind("a", 500);
        Assert.Equal("Returning Waiting", Pass(600));
        _fleet["a"] = Behind("a", 400);   // it is making progress
        Assert.Equal("Returning Waiting", Pass(600));
        Assert.Equal("Absent Waiting", Pass(120));
        Assert.True(_turn.State!.IsOver);
        Assert.Empty(_turn.Out);

        _scripts.Clear();
        Assert.Null(Call("two"));
        Assert.Equal("Returning Waiting", Pass(2));
        _fleet["a"] = AtTip("a");
        Assert.Equal("Done Away", Pass(70));
        _scripts["b"] = 7;
        Assert.Equal("Done Failed", Pass(2));
        Assert.Null(Call("three"));
        _scripts.Clear();
        Assert.Equal("Done Away", Pass(4));   // its script runs again
        Assert.NotNull(Call("four"));         // another command is running it
        Assert.NotNull(_turn.Begin(new RollingRestartSpec("three", ["a"], Rules), [.. _fleet.Values], _now));
        Assert.Null(
            _turn.Begin(new RollingRestartSpec("three", ["a"], Rules) { IsFromStart = true }, [.. _fleet.Values], _now));
    }

    /// <summary>
    /// On Kubernetes, a client gets a new address after a restart, and its name may be derived from that address.
    /// </summary>
    [Fact]
    public void Restarted_node_that_leaves_the_fleet_is_done_and_the_next_waits_for_its_replacement()
    {
        Fill("a", "b");
        Call("one");
        Pass(2);
        _scripts["a"] = 0;
        _fleet.Remove("a");
        _fleet["c"] = Behind("c", 10);
        Assert.Equal("Done Waiting", Pass(62));
        _fleet["c"] = AtTip("c");
        Assert.Equal("Done Away", Pass(4));
    }

    [Fact]
    public void Killed_rolling_restart_command_leaves_no_node_drained()
    {
        Fill("a", "b");
        Call("one");
        Pass(2);
        Assert.Equal(["a"], _turn.Out);
        _turn = new RollingRestartController(_turn.State, _now);   // a restart of OpSync changes nothing
        Assert.Equal(["a"], _turn.Out);
        _now += TimeSpan.FromMinutes(1);
        _turn.Reconcile([.. _fleet.Values], false, _now);
        Assert.Empty(_turn.Out);

        // The command was only disconnected, and its script is still running.
        _scripts["a"] = null;
        Assert.Equal("Away Waiting", Pass(2));
        Assert.Equal(["a"], _turn.Out);
    }

    [Fact]
    public void Node_is_not_restarted_if_others_fall_behind_before_its_script_starts()
    {
        Fill("a", "b", "c");
        Assert.Null(_turn.Begin(new RollingRestartSpec("one", null, new RollingRestartOptions()), [.. _fleet.Values], _now));
        Assert.Equal("Leaving Waiting Waiting", Pass(2));
        foreach (string name in (string[])["b", "c"]) _fleet[name] = Behind(name, 100) with { MayServe = true };
        Assert.Equal("Waiting Waiting Waiting", Pass(2));
        Assert.Equal(("a", 2, 0), (_turn.Wait!.Node, _turn.Wait.Least, _turn.Wait.AtTip));
        Assert.Equal(["b", "c"], _turn.Wait.Late);

        // A node that is already behind is restarted first.
        _fleet["b"] = AtTip("b");
        Assert.Equal("Waiting Waiting Leaving", Pass(2));
    }

    [Fact]
    public void Stuck_clients_are_restarted_one_at_a_time_if_others_have_passed_them()
    {
        Fill("a", "b", "c");
        StuckClientRestartPolicy stuck = new(new Dictionary<string, Instant>());
        Instant now = _now;
        FleetNode[] all = [Stuck("a"), Stuck("b"), Stuck("c")];
        Assert.DoesNotContain(all, n => stuck.ShouldRestart(n.Name, all, true, now));   // no client is past that block

        FleetNode[] some = [Stuck("a"), Stuck("b"), AtTip("c")];
        Assert.False(stuck.ShouldRestart("a", some, isFree: false, now));
        Assert.False(stuck.ShouldRestart("c", some, true, now));
        Assert.True(stuck.ShouldRestart("a", some, true, now));
        Assert.False(stuck.ShouldRestart("b", some, true, now));
        Assert.True(stuck.ShouldRestart("a", some, true, now + TimeSpan.FromSeconds(30)));
        Assert.False(stuck.ShouldRestart("a", some, true, now + TimeSpan.FromSeconds(90)));   // grace period for startup

        FleetNode[] later = [AtTip("a"), Stuck("b"), AtTip("c")];
        Assert.True(stuck.ShouldRestart("b", later, true, now + TimeSpan.FromSeconds(120)));
        Assert.False(stuck.ShouldRestart("a", some, true, now + TimeSpan.FromMinutes(40)));   // a recent restart did not help
        Assert.True(stuck.ShouldRestart("a", some, true, now + TimeSpan.FromMinutes(61)));
    }

    [Theory]
    [InlineData(RecoveryObstacle.RpcPort)]
    [InlineData(RecoveryObstacle.Driver)]
    internal void Node_must_regain_its_RPC_port_and_driver_even_if_a_failed_attempt_broke_them(RecoveryObstacle obstacle)
    {
        Fill("a", "b");
        FleetNode intact = AtTip("a") with { IsRpcResponding = true, HasOwnDriver = true };
        _fleet["a"] = intact;
        Call("one");
        Pass(2);
        _fleet["a"] = obstacle == RecoveryObstacle.Driver
            ? intact with { HasOwnDriver = false } : intact with { IsRpcResponding = false };
        _scripts["a"] = 1;
        Assert.Equal("Failed Waiting", Pass(2));

        Call("two");
        _scripts["a"] = 0;
        Assert.Equal("Absent Waiting", Pass(700));
        Assert.Equal(obstacle, _turn.State!.Nodes[0].Obstacle);

        _fleet["a"] = intact;
        Call("three");
        Assert.Equal("Done Away", Pass(70));
    }

    [Fact]
    public void Node_that_restarts_between_polls_never_completes_its_ready_time()
    {
        Fill("a", "b");
        Call("one");
        _scripts["a"] = 0;
        for (int restarts = 0; restarts < 70; restarts++)
        {
            _fleet["a"] = AtTip("a") with { Restarts = restarts };
            Pass(10);
        }

        Assert.Equal(("Absent Waiting", RecoveryObstacle.Restarts), (Pass(0), _turn.State!.Nodes[0].Obstacle));
    }

    [Fact]
    public void Planned_restart_counts_once_and_expires_with_the_crash_loop_window()
    {
        PlannedRestartTracker planned = new();
        string[][] polls = [["a"], ["a"], ["b"], [], ["a"]];
        foreach (string[] restarting in polls) planned.Update(restarting, Start);
        Assert.Equal(["a", "b", "a"], planned.List());
        planned.Update([], Start + TimeSpan.FromMinutes(11));
        Assert.Equal(["a"], planned.List());
    }

    private static FleetNode AtTip(string name) => Behind(name, 0) with { IsAtTip = true };

    private static FleetNode Behind(string name, ulong blocks) =>
        new(name, 10) { Behind = blocks, Head = new BlockId(1_000 - blocks, default) };

    private static FleetNode Stuck(string name) => Behind(name, 100) with { IsStuck = true };

    private void Fill(params string[] names)
    {
        foreach (string name in names) _fleet[name] = AtTip(name);
    }

    private string? Call(string holder) => _turn.Begin(new RollingRestartSpec(holder, null, Rules), [.. _fleet.Values], _now);

    /// <summary>Polls every 2 seconds as the command does, and returns the nodes' stages.</summary>
    private string Pass(int seconds)
    {
        for (int i = 0; i <= seconds; i += 2, _now += TimeSpan.FromSeconds(2))
        {
            Assert.True(_turn.OnHeartbeat(_turn.State!.Holder, _scripts, _now));
            _turn.Reconcile([.. _fleet.Values], false, _now);
        }

        return string.Join(' ', _turn.State!.Nodes.Select(static n => n.Stage));
    }
}
