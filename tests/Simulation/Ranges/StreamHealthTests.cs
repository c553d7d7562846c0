using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Ranges;
using OpSync.Sync.Peers;
using static OpSync.Simulation.Service;

namespace OpSync.Simulation.Ranges;

/// <summary>Checks how the work of streams appears in incidents, rates and the history.</summary>
public sealed class StreamHealthTests
{
    private readonly HealthWatcher _health = new();

    private Incident[] Stalls => [.. _health.Find(Conditions.StreamStalled)];

    [Fact]
    public void Streams_that_no_peer_serves_open_one_warning_that_names_the_lowest_block_until_it_arrives()
    {
        StreamWorld world = Start(static plan => plan with { Peers = [Honest() with { Lacks = static n => n is 500 or 900 }] });
        StreamCaller[] callers =
            [world.Open(490, 510, name: "a"), world.Open(490, 510, name: "b"), world.Open(890, 910, name: "b")];
        world.Open(StreamWorld.Tip + 100, name: "ahead");

        world.Until(() => Stalls is not [], minutes: 2);

        Incident incident = Assert.Single(Stalls);
        Assert.Equal((Severity.Warning, Scenario.ChainId), (incident.Level, incident.ChainId));
        Assert.Matches("^3 streams are waiting for block 500 and higher ones. No peer served .* a and b.$", incident.Text);
        Assert.Empty(_health.Find(Conditions.RangeStalled));

        world.World.Add(Honest("complete"));
        world.Complete(callers);
        world.Until(() => Stalls is [], minutes: 2);
    }

    [Fact]
    public void Stream_without_an_anchor_opens_the_warning()
    {
        StreamWorld world = Start(static plan => plan);
        world.IsSourceDiverged = true;
        world.Restart();
        world.Open(401, 420);

        world.Until(() => Stalls is not [], minutes: 2);

        Assert.Contains("block 401. No anchor", Assert.Single(Stalls).Text, StringComparison.Ordinal);
    }

    /// <summary>Most blocks belong to chunks that have ended between two looks.</summary>
    [Fact]
    public void Rate_and_history_count_the_blocks_of_streams()
    {
        PeerPolicyOptions limit = new() { Rate = 100, Burst = 10, LearnsRate = false };
        StreamWorld world = Start(plan => plan with { PeerOptions = limit });
        StreamCaller caller = world.Open(1_025, 3_584);

        world.Pass(20);

        ChainReport chain = world.World.ChainReport;
        Assert.InRange(chain.StreamBlocksPerSecond, 70, 130);
        Assert.Contains(chain.Ranges, static r => r is { Kind: RangeKind.Chunk, IsStalled: false });
        Assert.Empty(chain.RangeIds);
        HistoryReport history = world.World.Wait(world.World.Grains.GetHistory(Scenario.ChainId).Get(hours: 1));
        Assert.InRange(history.BlocksPerSecond[^1] ?? 0, 20, 130);

        world.Complete(caller);
        world.Pass(15);
        Assert.Equal(0, world.World.ChainReport.StreamBlocksPerSecond);
    }

    private StreamWorld Start(Func<WorldPlan, WorldPlan> change) => new(plan => change(_health.AddTo(plan)));
}
