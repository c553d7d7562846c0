using OpSync.Sync.Fetching;

namespace OpSync.Sync.Tests.Fetching;

/// <summary>Tests the scheduler in isolation, without blocks or an anchor.</summary>
public sealed class RequestSchedulerTests
{
    private static readonly RequestOptions NoCopies = new() { HedgeShareMax = 0 };

    private readonly List<RequestBatch> _asks = [];
    private readonly List<RequestCancellation> _cancels = [];
    private TimeSpan _now = TimeSpan.FromSeconds(100);

    [Fact]
    public void Heights_are_requested_from_the_highest_down()
    {
        RequestScheduler requests = Create(new HeightOrder(1_000, 5), "a");
        Assert.Equal([1_000UL, 999, 998, 997, 996], Asked(requests).Select(a => a.Item.Number));
    }

    [Fact]
    public void Only_the_cursor_height_is_urgent()
    {
        RequestScheduler requests = Create(new HeightOrder(10, 3), "a");
        Assert.Equal([true, false, false], Asked(requests).Select(a => a.Item.Urgent));
    }

    [Fact]
    public void Height_not_found_is_requested_once_from_each_peer_and_retried_after_a_delay()
    {
        RequestScheduler requests = Create(new HeightOrder(10, 1), "a", "b");
        (PeerKey first, BlockRequest item) = Assert.Single(Asked(requests));
        Fail(requests, first, item, FetchOutcome.NotFound);
        (PeerKey second, item) = Assert.Single(Asked(requests));
        Assert.NotEqual(first, second);
        Fail(requests, second, item, FetchOutcome.NotFound);
        Assert.Empty(Asked(requests));
        Assert.Equal(StallReason.NobodyHasHeight, requests.Stalls.ExplainWait(0, _now).Reason);

        Assert.Equal(_now + NoCopies.NobodyHasRetry, requests.NextDue(_now));
        _now += NoCopies.NobodyHasRetry;
        Assert.Single(Asked(requests));
    }

    /// <summary>
    /// Guards against a peer that is missing 20,000 heights being queried 200 times a second, which leaves other ranges half its
    /// capacity.
    /// </summary>
    [Fact]
    public void Heights_missing_from_all_peers_are_probed_a_few_at_a_time_until_one_is_available()
    {
        const int heights = 2_000;
        RequestScheduler requests = Create(new HeightOrder(heights, heights), "a");
        int asked = 0;
        Run(TimeSpan.FromMinutes(10), FetchOutcome.NotFound);
        Assert.InRange(asked, 10 * 60, 10 * 60 * 2);

        asked = 0;
        Run(TimeSpan.FromMinutes(2), FetchOutcome.Good);
        Assert.Equal(heights, asked);

        void Run(TimeSpan time, FetchOutcome outcome)
        {
            for (TimeSpan end = _now + time; _now < end; _now += TimeSpan.FromMilliseconds(250))
            {
                for ((PeerKey Peer, BlockRequest Item)[] now; (now = [.. Asked(requests)]).Length > 0;)
                {
                    asked += now.Length;
                    foreach ((PeerKey peer, BlockRequest item) in now)
                    {
                        if (outcome == FetchOutcome.Good) Give(requests, peer, item, heights);
                        else Fail(requests, peer, item, outcome);
                    }
                }
            }
        }
    }

    [Fact]
    public void Received_height_is_not_requested_again_and_its_requests_are_canceled()
    {
        RequestScheduler requests = Create(new HeightOrder(10, 2), "a");
        (PeerKey peer, BlockRequest item) = Asked(requests)[1];
        requests.Window.SetNeeded(1, false);
        requests.CancelLosers(1, _now);
        RequestCancellation cancelled = Assert.Single(_cancels);
        Assert.Equal(peer, cancelled.Peer);
        Assert.Equal([item.RequestId], cancelled.RequestIds);
        Assert.Equal(1, requests.InFlight);
        Assert.Empty(Asked(requests));
    }

    [Fact]
    public void Slow_request_for_the_cursor_is_hedged_to_another_peer()
    {
        RequestScheduler requests = Create(new HeightOrder(10, 1), new RequestOptions(), "a", "b");
        (PeerKey first, _) = Assert.Single(Asked(requests));
        _now = requests.NextDue(_now);
        (PeerKey second, BlockRequest copy) = Assert.Single(Asked(requests));
        Assert.NotEqual(first, second);
        Assert.Equal(10UL, copy.Number);
        Assert.Equal(2, requests.InFlight);
    }

    [Fact]
    public void Preferred_peer_gets_the_first_heights_up_to_its_in_flight_limit()
    {
        RequestScheduler requests = Create(new HeightOrder(100, 40), "a", "b");
        AvailablePeer[] usual = [new(new PeerKey("a"), 10), new(new PeerKey("b"), 10)];
        requests.SetPeers([.. usual, new AvailablePeer(new PeerKey("first"), 10, Order: PeerPreference.First)]);
        var asked = Asked(requests);
        Assert.Equal(30, asked.Count());
        var first = asked.Where(static a => a.Peer.Value == "first").Select(static a => (int)a.Item.Number);
        Assert.Equal(Enumerable.Range(91, 10), first.Order());
    }

    [Fact]
    public void Last_resort_peer_is_queried_only_for_blocks_that_no_other_serves()
    {
        RequestScheduler requests = Create(new HeightOrder(10, 2), "a");
        requests.SetPeers(
            [new AvailablePeer(new PeerKey("a"), 1), new AvailablePeer(new PeerKey("last"), 10, Order: PeerPreference.Last)]);
        (PeerKey peer, BlockRequest item) = Assert.Single(Asked(requests));
        Assert.Equal("a", peer.Value);
        Fail(requests, peer, item, FetchOutcome.NotFound);
        Assert.Equal([("last", 10UL), ("a", 9UL)], Asked(requests).Select(static a => (a.Peer.Value, a.Item.Number)));
    }

    [Fact]
    public void Request_that_fails_locally_is_retried_on_the_same_peer_after_a_delay()
    {
        RequestScheduler requests = Create(new HeightOrder(10, 1), "a");
        (PeerKey peer, BlockRequest item) = Assert.Single(Asked(requests));
        Fail(requests, peer, item, FetchOutcome.OurFault);
        Assert.Empty(Asked(requests));
        _now = requests.NextDue(_now);
        Assert.Equal(peer, Assert.Single(Asked(requests)).Peer);
    }

    [Fact]
    public void Height_that_fails_locally_is_retried_with_backoff()
    {
        RequestScheduler requests = Create(new HeightOrder(10, 2), "a", "b");
        List<TimeSpan> askedAt = [];
        TimeSpan end = _now + TimeSpan.FromSeconds(52);
        while (_now < end)
        {
            foreach ((PeerKey peer, BlockRequest item) in Asked(requests))
            {
                if (item.Number == 10) askedAt.Add(_now);
                if (item.Number == 10) Fail(requests, peer, item, FetchOutcome.OurFault);
            }

            // New peers keep joining, but they cannot help either.
            requests.SetPeers([.. new[] { "a", "b", $"{_now}" }.Select(static p => new AvailablePeer(new PeerKey(p), 10))]);
            _now += TimeSpan.FromMilliseconds(50);
        }

        TimeSpan[] pauses = [.. askedAt.Skip(1).Zip(askedAt, static (later, earlier) => later - earlier)];
        Assert.Equal(pauses.Order(), pauses);
        Assert.InRange(askedAt.Count, 10, 18);
    }

    private RequestScheduler Create(HeightOrder order, params string[] peers) => Create(order, NoCopies, peers);

    private RequestScheduler Create(HeightOrder order, RequestOptions options, params string[] peers)
    {
        RequestScheduler requests = new(options, order, seed: 1, _asks, _cancels);
        requests.SetPeers([.. peers.Select(p => new AvailablePeer(new PeerKey(p), InFlightMax: 10))]);
        while (requests.Window.TryAdmit(out long offset)) requests.Window.SetNeeded(offset, true);
        return requests;
    }

    private void Give(RequestScheduler requests, PeerKey peer, BlockRequest item, ulong last)
    {
        BlockRecord block = new(item.Number, default, default, 0, 100);
        FetchReply reply = new(item.RequestId, peer, item.Number, FetchOutcome.Good, block);
        Assert.True(requests.TryClose(reply, _now, out _));
        requests.Window.SetNeeded((long)(last - item.Number), false);
    }

    private void Fail(RequestScheduler requests, PeerKey peer, BlockRequest item, FetchOutcome outcome)
    {
        FetchReply reply = new(item.RequestId, peer, item.Number, outcome, null);
        Assert.True(requests.TryClose(reply, _now, out InFlightRequest? flight));
        requests.OnFailure(flight, outcome, _now);
    }

    /// <summary>Runs one step and returns the requests it sends.</summary>
    private List<(PeerKey Peer, BlockRequest Item)> Asked(RequestScheduler requests)
    {
        _asks.Clear();
        requests.Expire(_now);
        requests.RefreshPeers(_now);
        requests.SendRequests(cursorOnly: false, _now);
        return [.. _asks.SelectMany(a => a.Items.Select(i => (a.Peer, i)))];
    }
}
