using OpSync.Sync.Chains;

namespace OpSync.Sync.Tests.Chains;

public sealed class RangeFailureListTests
{
    private readonly ChainRig _rig = new();

    private List<RangeFailure> Failures => _rig.Core.State.Failures;

    [Theory]
    [InlineData(RangeResult.AnchorMismatch, TrustRank.Caller, false, true)]
    [InlineData(RangeResult.AnchorMismatch, TrustRank.Configured, false, true)]
    [InlineData(RangeResult.AnchorMismatch, TrustRank.Caller, true, false)]
    [InlineData(RangeResult.AnchorMismatch, TrustRank.Finalized, false, false)]
    [InlineData(RangeResult.DoesNotAttach, TrustRank.Finalized, true, true)]
    [InlineData(RangeResult.DeadlinePassed, TrustRank.Finalized, true, true)]
    public void Failure_is_a_mistake_unless_peers_contradict_an_anchor_of_the_service(
        RangeResult result, TrustRank rank, bool isConfirmed, bool isMistake)
    {
        OpenRange range = _rig.Post("a");
        range.Target = range.Target with { Anchor = new Anchor(9, default, rank) };
        range.IsConfirmed = isConfirmed;

        End(range, result);

        Assert.Equal(isMistake, Assert.Single(Failures).IsMistake);
    }

    [Fact]
    public void Failure_of_a_shared_range_ends_when_its_last_owner_withdraws()
    {
        OpenRange range = _rig.Post("a");
        _rig.Core.Join(range, ChainRig.Request(1, 9) with { Caller = "b" }, _rig.Now, new ChainDecision());
        End(range, RangeResult.DeadlinePassed);

        Assert.Equal(RangeCommandResult.Ended, Cancel(range, "stranger"));
        Assert.Equal(RangeCommandResult.Withdrawn, Cancel(range, "a"));
        Assert.Equal(RangeCommandResult.Ended, Cancel(range, "a"));
        Assert.Equal(["b"], Assert.Single(Failures).Owners);

        Assert.Equal(RangeCommandResult.Withdrawn, Cancel(range, "b"));
        Assert.Empty(Failures);
    }

    [Fact]
    public void Administrator_ends_the_failure_of_another_caller()
    {
        OpenRange range = _rig.Post("a");
        End(range, RangeResult.DeadlinePassed);

        Assert.Equal(RangeCommandResult.Withdrawn, Cancel(range, "operator", isAdministrator: true));
        Assert.Empty(Failures);
    }

    [Fact]
    public void Wrong_lower_link_is_reported_until_a_range_completes_all_its_blocks()
    {
        End(_rig.Post("a"), RangeResult.DoesNotAttach);
        Assert.Null(_rig.Core.Failures.TakeNextToCheck());
        End(_rig.Open(2, 9), RangeResult.Complete);
        Assert.Single(Failures);

        End(_rig.Open(1, 20), RangeResult.Complete);

        Assert.Empty(Failures);
    }

    [Fact]
    public void Failures_of_one_caller_are_bounded_and_expire_after_an_hour()
    {
        for (int i = 0; i < 100; i++) End(_rig.Post("a"), RangeResult.DeadlinePassed);
        _rig.Pass(1);
        End(_rig.Post("b"), RangeResult.DeadlinePassed);
        Assert.Equal(9, Failures.Count);

        _rig.Pass(59);
        _rig.Core.Review(_rig.Now, new ChainDecision());

        Assert.Equal(["b"], Assert.Single(Failures).Owners);
    }

    private void End(OpenRange range, RangeResult result) =>
        _rig.Core.Close(range.Id, new RangeProgress { Result = result }, _rig.Now, new ChainDecision());

    private RangeCommandResult Cancel(OpenRange range, string caller, bool isAdministrator = false) =>
        _rig.Core.Execute(range.Id, new CallerCommand(RangeAction.Cancel, caller, isAdministrator), new ChainDecision());
}
