using OpSync.Modules.Fleet.Driving;
using OpSync.Modules.Fleet.Engine;
using OpSync.SimulationKit.Fleet;

namespace OpSync.Sync.Tests.Modules.Fleet.Driving;

/// <summary>Payloads and forkchoice updates that get no response while the client responds to queries.</summary>
public sealed class WriteRetryTests
{
    private static readonly NodeRpcResponse Unanswered = new(NodeStatusCode.Timeout) { IsUnanswered = true };

    private readonly EngineWorld _world = new(kind: ClientKind.Reth) { Top = 400 };
    private readonly List<double> _timeouts = [];

    public WriteRetryTests() => _world.RunUntilTip();

    [Fact]
    public void Slow_block_succeeds_after_a_few_calls_with_growing_waits()
    {
        ExecuteUntil(_world.Now + TimeSpan.FromSeconds(100));
        _world.Top = 401;
        _world.RunUntilTip();
        _world.Top = 402;
        _world.RunUntilTip();

        Assert.Equal([8, 16, 32, 64, 8], _timeouts);
    }

    [Fact]
    public void Client_that_hangs_on_a_block_is_unreachable_between_the_retries_and_later_stuck()
    {
        ExecuteUntil(_world.Now + TimeSpan.FromDays(1));
        _world.Top = 401;

        _world.RunUntil(() => _timeouts.Count == 1);
        Assert.Equal(NodeState.Syncing, _world.Driver.Status.State);
        _world.RunUntil(() => _timeouts.Count == 3);
        Assert.Equal(NodeState.Unreachable, _world.Driver.Status.State);
        Assert.False(PendingCallStatus.IsStuck(_world.Steps[^1], TimeSpan.Zero));
        _world.RunUntil(() => _timeouts.Count == 7);
        TimeSpan earlierCalls = TimeSpan.FromSeconds(_timeouts.SkipLast(1).Sum());
        Assert.True(PendingCallStatus.IsStuck(_world.Steps[^1], TimeSpan.FromMinutes(10) - earlierCalls));
    }

    [Fact]
    public void Forkchoice_update_that_took_effect_is_not_repeated()
    {
        _world.Intercept = step =>
        {
            if (step is not NodeStep.UpdateForkchoice update) return null;
            _world.Engine.Choose(update.Head, update.Safe, update.Finalized);
            return new NodeStepResult.Failed(Unanswered);
        };
        _world.Steps.Clear();
        _world.Top = 401;
        _world.RunUntilTip();

        Assert.Single(_world.Choices);
    }

    [Fact]
    public void First_wait_allows_for_the_depth_of_a_reorg()
    {
        _world.SafeLag = 150;
        _world.Steps.Clear();
        _world.Reorganise(361);
        _world.RunUntilTip();

        Assert.Equal(TimeSpan.FromSeconds(28), _world.Choices.First().Attempt.Timeout);
    }

    [Theory]
    [InlineData(101UL, 1)]
    [InlineData(400UL, 0)]
    public void New_head_resets_the_retries_only_if_it_has_reached_the_unanswered_block(ulong head, int retries)
    {
        WriteRetryTracker writes = new();
        NodeStep.Push push = new(400, 400, null);
        writes.Begin(push, _world.At(100), 0, _world.Now);
        writes.OnUnanswered(_world.At(400), _world.Now);

        Assert.Equal(retries, writes.Begin(push, _world.At(head), 0, _world.Now).Attempt.Retries);
    }

    [Theory]
    [InlineData(1, 1)]
    [InlineData(600, 0)]
    public void Time_without_writes_resets_the_retries_unless_it_is_one_jump_of_the_clock(int polls, int retries)
    {
        WriteRetryTracker writes = new();
        NodeStep.Push push = new(400, 400, null);
        writes.Begin(push, _world.At(399), 0, _world.Now);
        writes.OnUnanswered(_world.At(400), _world.Now);
        for (int i = 0; i < polls; i++)
        {
            _world.Freeze(TimeSpan.FromMinutes(10) / polls);
            writes.Begin(new NodeStep.GetHeads(), _world.At(399), 0, _world.Now);
        }

        Assert.Equal(retries, writes.Begin(push, _world.At(399), 0, _world.Now).Attempt.Retries);
    }

    [Fact]
    public void Cached_rejection_is_no_verdict_on_a_block_whose_first_response_was_lost()
    {
        DatabaseFaultDetector faults = new();
        NodeRpcResponse cached = new(NodeStatusCode.Invalid, "links to previously rejected block");

        Assert.Null(faults.Explain(Unanswered, _world.At(399), mayLackState: false));

        Assert.NotNull(faults.Explain(cached, _world.At(399), mayLackState: false));
        Assert.Null(faults.Explain(cached, _world.At(400), mayLackState: false));
    }

    private void ExecuteUntil(Instant doneAt) => _world.Intercept = step =>
    {
        if (step is not NodeStep.Push push) return null;
        _timeouts.Add(push.Attempt.Timeout.TotalSeconds);
        if (_world.Now + push.Attempt.Timeout >= doneAt) return null;
        _world.Freeze(push.Attempt.Timeout);
        return new NodeStepResult.Pushed(null, 0, PushStopReason.Refused, Unanswered, _world.At(push.First));
    };
}
