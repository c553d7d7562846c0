using OpSync.Sync.Peers;

namespace OpSync.Sync.Tests.Peers;

public sealed class PeerSelectorTests
{
    [Theory]
    [InlineData(true, 16, 16)]
    [InlineData(true, 20, 16)]
    [InlineData(false, 16, 0)]
    public void Up_to_16_local_peers_that_only_receive_blocks_are_kept_and_need_no_slot(bool isLocal, int count, int kept)
    {
        PeerSelector selector = new();
        Dictionary<string, PeerActivity> connected = new()
        {
            ["sequencer"] = new PeerActivity(OffersBlocks: true, TimeSpan.Zero, IsInMesh: false),
        };
        for (int i = 0; i < count; i++)
        {
            connected[$"replica-{i}"] = new PeerActivity(OffersBlocks: true, IsInMesh: true, IsLocalSubscriber: isLocal);
            selector.Adopt(new PeerCandidate($"replica-{i}", "address"), TimeSpan.Zero);
        }

        for (int second = 0; second < 60; second++) selector.Tick(connected, expectsGossip: true, TimeSpan.FromSeconds(second));
        Assert.Equal(kept, selector.Selected.Count());

        PeerCandidate candidate = new("new", "address");
        selector.Offer(candidate);
        Assert.Equal(
            (PeerSelection.Dial, candidate),
            Assert.Single(selector.Tick(connected, expectsGossip: true, TimeSpan.FromMinutes(1))));
    }

    [Fact]
    public void Idle_inbound_peers_are_kept_and_do_not_displace_a_local_subscriber()
    {
        PeerSelector selector = new();
        Dictionary<string, PeerActivity> connected = new()
        {
            ["sequencer"] = new PeerActivity(OffersBlocks: true, TimeSpan.Zero, IsInMesh: false),
        };
        for (int i = 0; i <= 16; i++)
        {
            connected[$"{i}"] = new PeerActivity(OffersBlocks: true, null, true, IsLocalSubscriber: i == 16, IsInbound: i < 16);
            selector.Adopt(new PeerCandidate($"{i}", "address"), TimeSpan.Zero);
        }

        for (int second = 0; second < 60; second++) selector.Tick(connected, expectsGossip: true, TimeSpan.FromSeconds(second));

        Assert.Equal(17, selector.Selected.Count());
    }
}
