using OpSync.Codec.Keccak;
using OpSync.Codec.StateTrie;
using OpSync.Modules.State.Tries;
using OpSync.Sync.Fetching;

namespace OpSync.Sync.Tests.Modules.State.Tries;

public class RetryPoolTests
{
    private static readonly StateItemKey Item = new(Keccak256.Hash([1]), IsCode: false);
    private static readonly AvailablePeer A = new(new PeerKey("a"), 1), B = new(new PeerKey("b"), 1);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Item_is_reported_unavailable_when_its_last_untried_source_leaves_unless_it_has_arrived(bool came)
    {
        StateFetchOptions options = new() { LackingRoundsMax = 1 };
        StateSources sources = new(options, new PeerTable(8, seed: 1));
        Set(sources, A, B);
        RetryPool pool = new(options, sources);
        pool.Add(Item, Number(sources, A), isTried: true, isLacking: true, TimeSpan.Zero);
        Assert.Null(pool.UnavailableItem);
        if (came) pool.Remove(Item.Hash);
        Set(sources, A);
        pool.OnSourcesChanged([], gained: false, TimeSpan.Zero);
        Assert.Equal(came ? null : Item, pool.UnavailableItem);
    }

    [Fact]
    public void Item_added_twice_is_handed_out_once_and_only_to_a_source_not_yet_tried()
    {
        StateSources sources = new(new StateFetchOptions(), new PeerTable(8, seed: 1));
        Set(sources, A, B);
        RetryPool pool = new(new StateFetchOptions(), sources);
        for (int i = 0; i < 2; i++) pool.Add(Item, Number(sources, A), isTried: true, isLacking: false, TimeSpan.Zero);
        List<StateItemKey> items = [];
        pool.Take(Number(sources, A), 10, _ => true, items, TimeSpan.Zero);
        Assert.Empty(items);
        pool.Take(Number(sources, B), 10, _ => true, items, TimeSpan.Zero);
        Assert.Equal([Item], items);
        Assert.Equal(0, pool.Count);
    }

    private static void Set(StateSources sources, params AvailablePeer[] offers)
    {
        sources.Peers.RemoveDeparted(offers, []);
        sources.Peers.AddOrUpdate(offers, []);
        sources.RankByYield(TimeSpan.Zero);
    }

    private static int Number(StateSources sources, AvailablePeer offer) =>
        sources.Peers.TryFind(offer.Peer, out int number) ? number : -1;
}
