using OpSync.Contracts.Nodes;
using OpSync.Modules.Fleet.Nodes;
using OpSync.Modules.Fleet.Pair;
using OpSync.Modules.Fleet.PairRules;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Modules.Fleet.Pair;

/// <summary>Late, reordered and missing heartbeats.</summary>
public sealed class PairHeartbeatsTests
{
    private readonly FakeTime _time = new();
    private readonly PairHeartbeats _own, _other;

    public PairHeartbeatsTests()
    {
        _own = new PairHeartbeats(_time, new BackgroundScheduler());
        _other = new PairHeartbeats(_time, new BackgroundScheduler());
        _other.OnResult(new HeartbeatResult(_own.Build()));
    }

    [Fact]
    public void Heartbeat_that_a_later_one_has_overtaken_is_ignored()
    {
        PairHeartbeat earlier = Claim(_other, term: 1);

        _own.Respond(Claim(_other, term: 2));
        _own.Respond(earlier);

        Assert.Equal(2, Find()?.State?.Term);
    }

    [Theory]
    [InlineData(1, true)]
    [InlineData(30, false)]
    public void Heartbeat_that_waited_through_a_freeze_acknowledges_nothing(int delaySeconds, bool acknowledges)
    {
        PairHeartbeat heartbeat = Claim(_other, term: 1);

        _time.Advance(TimeSpan.FromSeconds(delaySeconds));
        _own.Respond(heartbeat);

        Assert.Equal(acknowledges, Find()?.ReceivesHeartbeats);
    }

    [Fact]
    public void Announced_stop_releases_only_the_clients_of_that_run()
    {
        _own.Respond(Claim(_other, term: 1));
        _own.OnOtherStopping();
        _own.Respond(Claim(_other, term: 1));
        Assert.False(Find(isStopped: true)?.State?.IsOwner);

        _own.Respond(Claim(new PairHeartbeats(_time, new BackgroundScheduler()), term: 0));
        Assert.True(Find(isStopped: true)?.State?.IsOwner);
    }

    [Fact]
    public void Instance_that_was_rolled_back_is_left_to_its_node_list()
    {
        _own.Respond(Claim(_other, term: 1));

        _own.OnResult(new HeartbeatResult(null, IsUnsupported: true));

        Assert.Null(Find());
    }

    private PairHeartbeat Claim(PairHeartbeats sender, long term)
    {
        OwnershipState state = new() { Term = term, IsOwner = true };
        sender.Publish(PairStateMapper.ToMessage("a", state, new SteadyTime(_time)), isCalling: false);
        return sender.Build();
    }

    private OtherInstance? Find(bool isStopped = false) => _own.Find("a", isStopped, new SteadyTime(_time));
}
