using OpSync.Modules.Fleet.RestartRules;

namespace OpSync.Sync.Tests.Modules.Fleet.RestartRules;

public sealed class RollingRestartSetTests
{
    private const ulong WholeFleet = RollingRestartSet.WholeFleet;

    private static readonly Instant Start = default;
    private static readonly FleetNode[] Fleet = [new("a1", 1), new("a2", 1), new("b1", 2), new("b2", 2)];

    private readonly RollingRestartSet _set = new(null, null, Start);

    [Fact]
    public void Rolling_restarts_of_different_chains_run_together_and_exclude_a_fleet_wide_one()
    {
        Assert.Null(Begin(1, "first"));
        Assert.Null(Begin(2, "second"));

        Assert.Equal(["b1", "b2"], _set.Find("second")!.State!.Nodes.Select(static n => n.Name));
        Assert.NotNull(Begin(1, "third"));
        Assert.Contains("of chain 1", Begin(WholeFleet, "third", isFromStart: true), StringComparison.Ordinal);
    }

    [Fact]
    public void Unfinished_rolling_restart_of_a_chain_blocks_only_a_fleet_wide_one_that_does_not_start_over()
    {
        Assert.Null(Begin(1, "first"));
        _set.Find("first")!.Leave("first");

        Assert.Null(Begin(2, "second"));
        _set.Find("second")!.Leave("second");
        Assert.Contains("unfinished", Begin(WholeFleet, "third"), StringComparison.Ordinal);
        Assert.Null(Begin(WholeFleet, "third", isFromStart: true));
        Assert.Null(_set.Find("first"));
    }

    [Fact]
    public void Fleet_wide_command_that_timed_out_cannot_return_after_a_chain_has_started_its_own()
    {
        Assert.Null(Begin(WholeFleet, "first"));
        Assert.NotNull(Begin(1, "second"));

        Assert.Null(Begin(1, "second", after: RollingRestartController.HolderTimeout));

        Assert.Null(_set.Find("first"));
        Assert.False(_set.ByScope[WholeFleet].State!.IsHeld);
    }

    private string? Begin(ulong scope, string command, bool isFromStart = false, TimeSpan after = default) => _set.Begin(
        scope, new RollingRestartSpec(command, null, new RollingRestartOptions()) { IsFromStart = isFromStart }, Fleet,
        Start + after);
}
