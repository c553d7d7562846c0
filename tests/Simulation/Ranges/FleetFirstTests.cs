using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Ranges;
using OpSync.SimulationKit;
using OpSync.Sync.Chains;
using OpSync.Sync.Peers;
using OpSync.Sync.Storing;
using static OpSync.Simulation.Service;

namespace OpSync.Simulation.Ranges;

/// <summary>Checks how the fleet and the callers share a peer that allows 20 requests per second.</summary>
public sealed class FleetFirstTests
{
    private const ulong RangeLength = 200, Tip = 10_000;

    private readonly GrainWorld _world = new(Plan with
    {
        Peers = [Honest()],
        PeerOptions = new PeerPolicyOptions { Rate = 20, LearnsRate = false },
        Following = new FollowOptions { Signer = new Address(Enumerable.Repeat((byte)1, Address.Size).ToArray()) },
    });

    private IHeadGrain Heads => _world.Grains.GetHeads(Scenario.ChainId);

    /// <summary>The gap has the blocks of 40 s, and takes 1 s at the peer's full rate.</summary>
    [Fact]
    public void Gap_after_a_restart_closes_within_3_s_beside_30_urgent_ranges()
    {
        ReceiveGossip(Tip);
        PostRanges(priority: 10);
        _world.Pass(10);
        _world.Restart();
        _world.Pass(5);

        ReceiveGossip(Tip + 21);
        _world.Pass(3);

        Assert.Equal(Id(Tip + 21), _world.Wait(Heads.GetReport()).Stored);
    }

    [Theory]
    [InlineData(0.025)]
    [InlineData(0.2)]
    public void Long_gap_gets_15_of_16_requests_beside_30_urgent_ranges_which_still_advance(double latency)
    {
        _world.Record("honest").Plan = Scenario.Open("honest", latency);
        ReceiveGossip(Tip);
        PostRanges(priority: 10);
        _world.Pass(10);
        ReceiveGossip(Tip + 2_000);
        _world.Pass(2);
        int before = _world.Requests, stored = CountStored(Tip, Tip + 2_000);

        _world.Pass(40);

        int requests = _world.Requests - before;
        Assert.InRange(requests, 760, 840);
        Assert.InRange((CountStored(Tip, Tip + 2_000) - stored) / (double)requests, 0.92, 0.955);
    }

    [Fact]
    public void Caller_with_one_range_gets_as_many_requests_as_a_caller_with_30()
    {
        PostRanges(priority: 0);
        _world.Pass(20);
        _world.Post(NewRangePost(8_001, 9_000, TrustRank.Caller) with { Caller = "explorer" });
        int before = _world.Requests;

        _world.Pass(40);

        Assert.InRange(CountStored(8_001, 9_000) / (double)(_world.Requests - before), 0.45, 0.55);
    }

    /// <summary>If the gap waited for the ranges that end within it, they would inherit its priority.</summary>
    [Fact]
    public void Ranges_that_overlap_a_gap_do_not_get_the_share_of_the_fleet()
    {
        string caller = _world.Post(NewRangePost(1, 5_000) with { Caller = "indexer" });
        _world.Pass(1);

        _world.Post(NewRangePost(4_000, 5_200, TrustRank.Signed) with { Priority = RangePriority.Fleet, Purpose = "node/a" });

        Assert.Equal(0, _world.Range(caller).Priority);
    }

    private void PostRanges(int priority)
    {
        for (ulong first = 1; first < 30 * RangeLength; first += RangeLength)
        {
            RangePost post = NewRangePost(first, first + RangeLength - 1, TrustRank.Caller);
            _world.Post(post with { Priority = priority, Caller = "indexer" });
        }
    }

    private int CountStored(ulong first, ulong last) =>
        Enumerable.Range((int)first, (int)(last - first + 1)).Count(n => _world.Store().At((ulong)n) is not null);

    private void ReceiveGossip(ulong number)
    {
        _world.Store().Append(new AppendItem(SimChain.ToStored(Chain.Block(number)), TrustRank.Signed));
        L2BlockRef block = new(Id(number), Chain.Parent(number, 0), Chain.Block(number).Timestamp, null, 0);
        _world.Wait(Heads.ReportGossip(new GossipedBlocks([new GossipedBlock(block, true, true)], 1, "silo")));
    }
}
