using OpSync.Contracts.Heads;
using OpSync.Contracts.Ranges;
using OpSync.Grains.Peers;
using OpSync.Grains.Ranges;
using OpSync.Modules.Health.Rules;
using OpSync.SiloKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Ranges;

/// <summary>What a chain reports about a peer that only gossips, and about the fleet's nodes.</summary>
public sealed class ChainPeersTests
{
    private readonly ChainPeers _peers = new(new ChainDocument(), TimeProvider.System);

    public ChainPeersTests() =>
        _peers.Apply(new PeerAvailabilityUpdate("op-node", Usable: false, 1, IsOperators: true) { IsGossipOnly = true });

    [Fact]
    public void Range_without_a_source_advises_an_endpoint_and_does_not_blame_the_rollup_config()
    {
        _peers.Apply(new PeerAvailabilityUpdate("other", Usable: false, 1, Problem: PeerAvailabilityUpdate.OtherChain));
        string text = _peers.DescribeProblems(TestChain.Id, network: null);
        Assert.Contains("chains[].endpoints", text, StringComparison.Ordinal);
        Assert.DoesNotContain("rollup.json", text, StringComparison.Ordinal);
    }

    [Fact]
    public void Updates_from_a_silo_whose_clock_is_behind_are_dropped_only_for_seconds()
    {
        FakeTime time = new();
        ChainPeers peers = new(new ChainDocument(), time);
        peers.Apply(new PeerAvailabilityUpdate("moved", Usable: false, 1, Sequence: 1_000_000));

        peers.Apply(new PeerAvailabilityUpdate("moved", Usable: true, 1, Sequence: 993_000));
        Assert.Empty(peers.Available);

        time.Advance(PeerStatusPublisher.Interval);
        peers.Apply(new PeerAvailabilityUpdate("moved", Usable: true, 1, Sequence: 993_001));
        Assert.Single(peers.Available);
    }

    [Theory]
    [InlineData(StallReason.None, null)]
    [InlineData(StallReason.NobodyHasHeight, "noPeers")]
    public void Backfill_from_nodes_is_a_problem_only_if_none_has_the_block(StallReason stall, string? code)
    {
        _peers.Apply(new PeerAvailabilityUpdate("node:a", Usable: true, 1));
        ChainReport chain = new(TestChain.Id, [], [], ["op-node"], [], [], [])
        {
            AvailablePeers = _peers.Available,
            PeerProblems = [.. _peers.Problems],
            GossipOnlyPeerIds = [.. _peers.GossipOnly],
        };
        ChainSnapshot snapshot = new(TestChain.Right.Spec)
        {
            Chain = chain,
            Heads = HeadsReport.Of(TestChain.Id, 1, FollowState.Live),
            Ranges = [new RangeReport { ChainId = TestChain.Id, First = 1, Last = 9, State = RangeState.Running, Stall = stall }],
        };
        Assert.Equal(code, ChainHealthRules.Evaluate(snapshot, DateTimeOffset.UnixEpoch).SingleOrDefault()?.Code);
    }
}
