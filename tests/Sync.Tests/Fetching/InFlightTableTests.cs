using OpSync.Sync.Fetching;

namespace OpSync.Sync.Tests.Fetching;

public sealed class InFlightTableTests
{
    private static readonly PeerKey s_peer = new("a");

    [Fact]
    public void Requests_are_found_by_id_and_peer_and_listed_in_insertion_order()
    {
        InFlightTable flights = new(3);
        for (ulong id = 1; id <= 3; id++) flights.Add(Request(id));
        Assert.True(flights.IsFull);
        Assert.False(flights.TryFind(2, new PeerKey("b"), out _));
        Assert.True(flights.TryFind(2, s_peer, out InFlightRequest? second));

        flights.Remove(second);
        flights.Remove(second);
        Assert.False(flights.TryFind(2, s_peer, out _));
        flights.Add(Request(4));

        LinkedListNode<InFlightRequest> oldest = flights.Oldest!;
        Assert.Equal((3, 1UL, 3UL, 4UL), (flights.Count, oldest.Value.Id, oldest.Next!.Value.Id, flights.Newest!.Value.Id));
    }

    private static InFlightRequest Request(ulong id) => new()
    {
        Id = id,
        Peer = s_peer,
        PeerIndex = 0,
        Offset = 0,
        Expected = 0,
        RequestedAt = default,
        BytesBefore = 0,
        IsHedge = false,
    };
}
