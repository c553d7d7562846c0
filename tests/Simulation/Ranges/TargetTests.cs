using OpSync.Contracts.Heads;
using OpSync.Contracts.Ranges;
using OpSync.Sync.Chains;
using static OpSync.Model.TrustRank;
using static OpSync.Simulation.Service;

namespace OpSync.Simulation.Ranges;

/// <summary>Tests syncing a chain up to one trusted block. Block 400 is stored.</summary>
public sealed class TargetTests
{
    private readonly GrainWorld _world = new(Plan with { Following = new FollowOptions() });

    public TargetTests() => _world.Store().Import(400, 400, Configured);

    private ISyncManagerGrain Manager => _world.Grains.GetSyncManager(Scenario.ChainId);

    private Head? Head => _world.Wait(_world.Grains.GetHeads(Scenario.ChainId).GetReport()).Unsafe;

    [Fact]
    public void Near_target_is_fetched_by_hash_with_its_ancestors_and_becomes_the_head()
    {
        Add(Giving("a"), Giving("b"));

        TargetReport target = Reach(To(410) with { Source = "b" });

        Assert.Equal((TargetState.Complete, 410UL, null, 0), (target.State, target.Number, target.RangeId, _world.Requests));
        Assert.Equal(["b"], target.Asked);
        Assert.Equal(Enumerable.Range(400, 11), _world.Store().Appended.Select(static n => (int)n));   // a crash leaves no gap
        Assert.Equal((Id(410), HeadSource.Administrator), (Head?.Id, Head?.By));

        // The block is already stored, so no peer is queried.
        TargetReport again = Reach(To(408));
        Assert.Equal((TargetState.Complete, 0), (again.State, again.Asked.Length));
        _world.IsClean();
    }

    [Fact]
    public void Targets_with_common_ancestors_fetch_those_once()
    {
        Add(Giving("a"));
        foreach (ulong number in (ulong[])[415, 412, 420]) Post(To(number));
        UntilAllAreComplete();
        _world.Holds(400, 420);
        Assert.Equal(20, _world.Record("a").Questions.Sum(static q => ((OpSync.Contracts.Fetching.GetAncestorsRequest)q).Count));
    }

    [Fact]
    public void Unavailable_target_is_requested_from_each_peer_in_sequence_and_the_head_is_unchanged()
    {
        Reach(To(400));
        string[] sources = ["a", "b", "c", "d", "e", "f"];
        Add([.. sources.Select(static s => Forked(s) with { GivesByHash = s != "a" })]);

        TargetReport target = Reach(To(410) with { Number = null, Source = "d" });

        Assert.Equal((TargetState.SourcesFailed, "d", Id(400)), (target.State, target.Asked[0], Head?.Id));
        Assert.Equal(sources, target.Asked.Order());
        Assert.Equal([1, 2, 4, 8, 16, 16], target.Asked.Select(s => _world.Record(s).Questions.Single().TimeLimit.TotalSeconds));
    }

    [Fact]
    public void Killed_service_resumes_persisted_targets()
    {
        Add(Giving("silent") with { Manner = PeerBehavior.Silent });
        Post(To(430));
        Post(To(900));
        _world.Restart();
        Add(Giving("honest"));
        _world.Until(() => _world.Store().Appended.Count == 501);   // only the reminder reactivates the grain
        UntilAllAreComplete();
        _world.Holds(400, 900);
    }

    [Theory]
    [InlineData(700UL, null, false, 401UL)]   // far above what is stored
    [InlineData(410UL, 350UL, false, 350UL)]   // more than the missing blocks is requested
    [InlineData(410UL, null, true, 401UL)]   // gossip stored it above a gap
    public void Target_that_is_far_ahead_above_a_gap_or_has_a_first_height_is_synced_by_a_range(
        ulong number, ulong? first, bool isStored, ulong lowest)
    {
        if (isStored) _world.Store().Import(number, number, Configured);
        Add(Giving("a"));

        TargetReport target = Reach(To(number) with { Number = null, First = first });

        Assert.Equal((TargetState.Complete, number, lowest), (target.State, target.Number, _world.Range(target.RangeId!).First));
        _world.Holds(lowest, number);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]   // a first range fetches the target itself
    public void Hash_below_all_stored_blocks_completes_with_the_blocks_between_them(bool isServedByHash)
    {
        Add(Honest() with { GivesByHash = isServedByHash });

        Assert.Equal(TargetState.Complete, Reach(To(200)).State);

        _world.Holds(200, 400);
        Assert.Null(_world.Store().At(199));
    }

    [Fact]
    public void Hash_below_all_stored_blocks_fails_with_the_reason_if_they_do_not_descend_from_it()
    {
        _world.Store().Import(350, 350, Configured, Other);
        Add(Honest());

        TargetReport target = Reach(new TargetPost(Id(350, Other).Hash, 350, Configured));

        Assert.Equal(TargetState.Contradicted, target.State);
        Assert.Contains($"{Id(350).Hash}", target.Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(Safe, null)]
    [InlineData(Configured, 110UL)]
    public void Head_or_target_with_a_first_height_below_all_stored_blocks_is_stored_alone(TrustRank rank, ulong? first)
    {
        Add(Giving("a"));
        Assert.Equal(TargetState.Complete, Reach(To(110) with { Rank = rank, First = first }).State);
        Assert.Equal([400UL, 110UL], _world.Store().Appended);
    }

    [Fact]
    public void Target_on_another_branch_is_fetched_by_hash_to_the_common_ancestor_and_becomes_canonical()
    {
        _world.Store().Forget();
        _world.Store().Import(290, 320, Signed);
        Add(Honest("by-number"), Forked() with { GivesByHash = true });

        TargetReport target = Reach(new TargetPost(Id(322, Other).Hash, 322, Configured, Source: "forked"));

        Assert.Equal((TargetState.Complete, null), (target.State, target.RangeId));
        Assert.Equal(["forked"], target.Asked);
        Assert.InRange(_world.Record("forked").Questions.Count, 2, 7);   // 23 blocks, a count not known in advance
        _world.Holds(290, 322, Signed, Other);
    }

    [Fact]
    public void Target_retries_an_unresponsive_peer_and_completes_once_it_responds()
    {
        Add(Giving("silent") with { Manner = PeerBehavior.Silent });
        Post(To(405) with { Number = null });
        _world.Until(() => _world.Record("silent").Questions.Count == 2);
        _world.Record("silent").Plan = Giving("silent");
        UntilAllAreComplete();
    }

    [Fact]
    public void Deadline_ends_a_target_and_the_failure_of_its_range_names_the_caller()
    {
        Add(Honest() with { Lacks = static _ => true });
        TargetPost post = To(700) with { Deadline = _world.Now.AddSeconds(20), Caller = "team" };
        Assert.Equal(TargetState.DeadlinePassed, Reach(post).State);

        _world.Until(() => _world.ChainReport.FailedRanges is [{ IsMistake: true, Owners: ["team"] }]);
    }

    [Fact]
    public void Target_ends_when_its_last_caller_cancels_the_range()
    {
        Add(Honest() with { Lacks = static _ => true });
        Post(To(700) with { Caller = "a" });
        string id = _world.Until(Find, static t => t.RangeId is not null).RangeId!;
        Post(To(700) with { Caller = "b" });
        Assert.Equal(["a", "b"], Find().PostedBy!);

        Assert.Equal(RangeCommandResult.Forbidden, Cancel("stranger"));
        Assert.Equal(RangeCommandResult.Withdrawn, Cancel("a"));
        Assert.Equal(RangeCommandResult.Done, Cancel("b"));
        Assert.Equal("Its range was canceled.", _world.Until(Find, static t => t.State != TargetState.Running).Text);

        TargetReport Find() => _world.Wait(Manager.List()).Single();

        RangeCommandResult Cancel(string caller) =>
            _world.Wait(_world.ChainGrain.ExecuteRangeCommand(new RangeCommand(id, RangeAction.Cancel, caller)));
    }

    private static PeerPlan Giving(string name) => Honest(name) with { GivesByHash = true };

    private static TargetPost To(ulong number) => new(Id(number).Hash, number, Configured);

    private void Add(params PeerPlan[] peers)
    {
        foreach (PeerPlan peer in peers) _world.Add(peer);
        _world.Pass(1);
    }

    private void Post(TargetPost post) => Assert.Null(_world.Wait(Manager.Post(post)).Refusal);

    private void UntilAllAreComplete() =>
        _world.Until(() => _world.Wait(Manager.List()).All(static t => t.State == TargetState.Complete));

    private TargetReport Reach(TargetPost post)
    {
        Post(post);
        return _world.Until(
            () => _world.Wait(Manager.List()).Single(t => t.Hash == post.Hash), static t => t.State != TargetState.Running);
    }
}
