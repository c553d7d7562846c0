using System.Text.Json.Nodes;
using OpSync.Contracts.Ranges;
using OpSync.GrainSimulationKit.Hosting;
using static OpSync.Simulation.Service;

namespace OpSync.Simulation.Ranges;

/// <summary>Checks that no caller can end, pause or slow a range for another, unless it is an administrator.</summary>
public sealed class OwnerTests
{
    private readonly GrainWorld _world = Start();

    [Fact]
    public void Shared_range_is_canceled_only_by_its_last_owner_even_if_another_repeats_its_cancellation_after_a_restart()
    {
        string id = Post("a");
        Assert.Equal(id, Post("b"));

        Assert.Equal(RangeState.Running, Cancel(id, "a"));
        _world.Restart();
        Assert.Equal(RangeState.Running, Cancel(id, "a"));

        Assert.Equal(RangeState.Cancelled, Cancel(id, "b"));
    }

    [Theory]
    [InlineData("stranger")]
    [InlineData("")]
    public void Caller_that_is_no_owner_has_no_command_for_any_kind_of_range(string caller)
    {
        string[] ranges =
        [
            Post("a"),
            _world.Post(NewRangePost(51, 60) with { Purpose = "head/chain" }),
            _world.Post(NewRangePost(61, 70)),   // as for a sync target without a recorded caller
        ];
        foreach (string id in ranges)
        {
            foreach (RangeAction action in Enum.GetValues<RangeAction>())
                Assert.Equal(RangeCommandResult.Forbidden, Send(new RangeCommand(id, action, caller)));
            Assert.Equal(RangeState.Running, _world.Range(id).State);

            Assert.Equal(RangeCommandResult.Done, Send(new RangeCommand(id, RangeAction.Cancel, caller, IsAdministrator: true)));
            Assert.Equal(RangeState.Cancelled, _world.Range(id).State);
            Assert.Equal(RangeCommandResult.Ended, Send(new RangeCommand(id, RangeAction.Cancel, caller)));
        }
    }

    [Fact]
    public void Owner_that_has_withdrawn_cannot_pause_or_resume_the_range()
    {
        string id = Post("a");
        Post("b");
        Cancel(id, "a");

        Assert.Equal(RangeCommandResult.Forbidden, Send(new RangeCommand(id, RangeAction.Pause, "a")));
        Assert.Equal(RangeCommandResult.Forbidden, Send(new RangeCommand(id, RangeAction.Resume, "a")));
    }

    [Theory]
    [InlineData("operator", RangeCommandResult.Shared)]
    [InlineData("a", RangeCommandResult.Withdrawn)]
    public void Administrator_stops_a_shared_range_only_with_force(string caller, RangeCommandResult unforced)
    {
        string id = Post("a");
        Post("b");
        RangeCommand pause = new(id, RangeAction.Pause, caller, IsAdministrator: true);
        RangeCommand cancel = pause with { Action = RangeAction.Cancel };

        Assert.Equal(RangeCommandResult.Shared, Send(pause));
        Assert.Equal(RangeCommandResult.Done, Send(pause with { IsForced = true }));
        Post("c");
        Assert.Equal((unforced, unforced), (Send(cancel), Send(cancel)));
        _world.Pass(10);
        Assert.Equal(RangeState.Paused, _world.Range(id).State);

        Assert.Equal(RangeCommandResult.Forbidden, Send(new RangeCommand(id, RangeAction.Cancel, "b", IsForced: true)));
        Assert.Equal(RangeCommandResult.Done, Send(cancel with { IsForced = true }));
        Assert.Equal(RangeState.Cancelled, _world.Range(id).State);
    }

    [Fact]
    public void Shared_range_has_the_highest_priority_of_its_current_owners()
    {
        string id = Post("a", 50);
        Post("b", -100);
        Post("a");
        Assert.Equal(50, _world.Range(id).Priority);
        Post("a", 20);
        Assert.Equal(20, _world.Range(id).Priority);
        Cancel(id, "a");
        Assert.Equal(-100, _world.Range(id).Priority);
        Post("c");
        Assert.Equal(0, _world.Range(id).Priority);
    }

    [Fact]
    public void Range_that_its_only_owner_paused_resumes_when_another_joins_and_cannot_be_paused_again()
    {
        string id = Post("a");
        Assert.Equal(RangeCommandResult.Done, Send(new RangeCommand(id, RangeAction.Pause, "a")));
        Post("a");
        Assert.Equal(RangeState.Paused, _world.Range(id).State);

        Post("b");

        Assert.Equal(RangeCommandResult.Shared, Send(new RangeCommand(id, RangeAction.Pause, "a")));
        Assert.Equal(RangeState.Running, _world.Range(id).State);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Only_an_administrator_lifts_an_administrators_pause_also_after_a_restart(bool wasPausedByOwner)
    {
        string id = Post("a");
        RangeCommand own = new(id, RangeAction.Pause, "a");
        RangeCommand administrators = own with { Caller = "operator", IsAdministrator = true };
        if (wasPausedByOwner) Send(own);
        Assert.Equal(wasPausedByOwner, Text() == "Paused by its owner 'a'.");
        Send(administrators);
        _world.Restart();

        Assert.Equal(RangeCommandResult.Done, Send(own));
        Assert.Equal(RangeCommandResult.PausedByAdministrator, Send(own with { Action = RangeAction.Resume }));
        Assert.Equal(RangeCommandResult.PausedByAdministrator, Send(own with { Action = RangeAction.Cancel }));
        Assert.Equal(id, Post("a"));
        RangePost overlapping = NewRangePost(40, 60) with { Caller = "a" };
        Assert.StartsWith("An administrator has paused", _world.Offer(overlapping).Refusal, StringComparison.Ordinal);
        _world.Post(overlapping with { First = 51 });
        _world.Post(overlapping with { Caller = "b" });
        _world.Pass(10);
        Assert.Equal(new RangePause { Name = "operator", IsAdministrator = true }, _world.Range(id).PausedBy);
        Assert.StartsWith("Paused by the administrator 'operator'.", Text(), StringComparison.Ordinal);

        Assert.Equal(RangeCommandResult.Done, Send(administrators with { Action = RangeAction.Resume }));
        Assert.Null(_world.Range(id).PausedBy);
        Assert.Equal(RangeState.Cancelled, Cancel(id, "a"));

        string Text() => _world.Range(id).StallText;
    }

    [Fact]
    public void Caller_does_not_join_a_range_whose_cancellation_failed_halfway()
    {
        string first = Post("a");
        _world.Disk.Unwritable.Add("syncrange");
        Assert.ThrowsAny<OrleansException>(() => Cancel(first, "a"));
        _world.Disk.Unwritable.Clear();

        string second = Post("b");

        Assert.NotEqual(first, second);
        Assert.Equal(RangeState.Cancelled, _world.End(first).State);
        _world.Add(Honest());
        _world.Completes(second);
    }

    [Fact]
    public void Range_whose_start_failed_is_reported_as_canceled_after_its_cancellation()
    {
        _world.Disk.Unwritable.Add("syncrange");
        Assert.ThrowsAny<OrleansException>(() => Post("a"));
        _world.Disk.Unwritable.Clear();
        foreach (GrainId grain in _world.Silo.ActiveGrains.Where(static g => g.Type == GrainType.Create("syncrange")).ToArray())
            _world.Silo.Lose(grain);

        Assert.Equal(RangeState.Cancelled, Cancel(Post("a"), "a"));
    }

    [Fact]
    public void Owner_whose_first_post_failed_is_persisted_by_its_second()
    {
        string id = Post("a");
        _world.Disk.Unwritable.Add("chain");
        Assert.ThrowsAny<OrleansException>(() => Post("b"));
        _world.Disk.Unwritable.Clear();
        Post("b");
        _world.Restart();

        Assert.Equal(RangeState.Running, Cancel(id, "a"));
    }

    [Fact]
    public void Range_stored_without_owners_keeps_its_priority_and_is_not_ended_by_a_caller_that_posts_it_again()
    {
        string id = Post("a", 7);
        GrainId chain = SimSilo.IdOf(_world.ChainGrain);
        JsonNode document = JsonNode.Parse(_world.Disk.Read(chain).State.Json)!;
        Assert.True(document["Ranges"]![0]!.AsObject().Remove("Owners"));
        _world.Disk.Put(chain, 1, System.Text.Encoding.UTF8.GetBytes(document.ToJsonString()));
        _world.Restart();

        Assert.Equal(RangeCommandResult.Forbidden, Send(new RangeCommand(id, RangeAction.Cancel, "a")));
        Assert.Equal(id, Post("a"));

        _world.Pass(5);   // the range reports its priority once it runs again
        Assert.Equal(7, _world.Range(id).Priority);
        Assert.Equal(RangeState.Running, Cancel(id, "a"));
    }

    private string Post(string caller, int? priority = null) =>
        _world.Post(NewRangePost(1, 50) with { Caller = caller, Priority = priority ?? 0, AnyPriority = priority is null });

    private RangeState Cancel(string id, string caller)
    {
        RangeCommandResult result = Send(new RangeCommand(id, RangeAction.Cancel, caller));
        RangeState state = _world.Range(id).State;
        Assert.Equal(state == RangeState.Cancelled ? RangeCommandResult.Done : RangeCommandResult.Withdrawn, result);
        return state;
    }

    private RangeCommandResult Send(RangeCommand command) =>
        _world.Wait(_world.ChainGrain.ExecuteRangeCommand(command));
}
