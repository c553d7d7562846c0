using OpSync.Sync.Ranges;

namespace OpSync.Sync.Tests.Ranges;

/// <summary>Equivalents of regression scenarios from other sync engines.</summary>
public sealed class RangeSyncScenarioTests
{
    [Fact]
    public void All_silent_peers_are_each_queried_for_the_cursor_and_none_is_penalized()
    {
        Script script = new Script(10, 10).Peers([.. Enumerable.Range(0, 10).Select(i => $"p{i}")]);
        for (int i = 0; i < 10; i++) script.Wait(new RangeSyncOptions().ReplyLost);
        Assert.Equal(10, script.WhoWasAsked(10).Distinct().Count());
        Assert.Empty(script.Charges);
        Assert.Equal(StallReason.NobodyHasHeight, script.Status.Stall);
    }

    [Fact]
    public void NotFound_response_moves_the_request_to_another_peer_immediately()
    {
        Script script = new Script(10, 10).Peers("a", "b");
        string first = script.FindOpen(10)!.Value.Peer.Value;
        script.Fail(10, FetchOutcome.NotFound);
        Assert.NotEqual(first, script.FindOpen(10)!.Value.Peer.Value);
    }

    [Fact]
    public void Height_is_retried_on_a_third_peer_when_its_request_and_hedge_fail_in_one_step()
    {
        Script script = new Script(Script.Target(10, 10), new RangeSyncOptions()).Peers("a", "b", "c");
        script.Wait(new RangeSyncOptions().HedgeAfterMax);
        (PeerKey Peer, BlockRequest Item)[] open = [.. script.Open.Values];
        Assert.Equal(2, open.Length);
        script.Reply([.. open.Select(o => script.Take(10, FetchOutcome.Failed, null, o.Peer.Value))]);
        Assert.DoesNotContain(script.FindOpen(10)!.Value.Peer, open.Select(o => o.Peer));
        script.Good(10);
        Assert.Single(script.Promoted);
    }

    [Fact]
    public void Response_from_a_peer_other_than_the_one_queried_leaves_the_request_in_flight()
    {
        Script script = new Script(10, 11).Peers("a", "b");
        (ulong id, PeerKey peer, _) = script.FindOpen(10)!.Value;
        script.Reply(new FetchReply(id, new PeerKey(peer.Value == "a" ? "b" : "a"), 10, FetchOutcome.NotFound, null));
        Assert.Equal(2, script.Status.InFlight);
        Assert.Equal(["a", "b"], new HashSet<string>(script.Asked.Select(a => a.Peer.Value)).Order());
    }

    [Fact]
    public void Peer_removed_with_requests_pending_keeps_its_received_blocks_and_frees_its_heights()
    {
        Script script = new Script(1, 20).Peers(10, "goes", "stays");
        ulong[] pending = [.. script.Open.Values.Where(o => o.Peer.Value == "goes").Select(o => o.Item.Number)];
        script.Good(pending.Min(), peer: "goes");
        script.Peers(30, "stays");
        Assert.Equal(19, script.Status.InFlight);
        Assert.All(pending.Where(n => n != pending.Min()), number => Assert.NotNull(script.FindOpen(number, "stays")));
        Assert.Null(script.FindOpen(pending.Min(), "stays"));
    }

    [Fact]
    public void Fully_stored_range_completes_immediately_without_a_request()
    {
        Script script = new(Script.Target(10, 20), stored: TestChain.Island(10, 20));
        Assert.Equal(RangeResult.Complete, script.Core.Result);
        Assert.Empty(script.Asked);
    }

    [Fact]
    public void Late_responses_after_finish_are_dropped_without_a_penalty()
    {
        Script script = new Script(10, 10).Peers("a").Good(10).Ack(10);
        Assert.Equal(RangeResult.Complete, script.Core.Result);
        script.Reply(new FetchReply(77, new PeerKey("a"), 10, FetchOutcome.Good, TestChain.Block(10, 3)));
        Assert.Single(script.Rejected);
        Assert.Empty(script.Charges);
    }

    [Fact]
    public void Requests_that_fail_locally_during_a_store_stall_are_retried_without_penalizing_the_peer()
    {
        Script script = new Script(1, 50).Peers("a").Step(new RangeEvent.StoreState("disk full"));
        Assert.Equal((StallReason.StoreStalled, "disk full"), (script.Status.Stall, script.Status.StallText));
        foreach (ulong number in script.Open.Values.Select(o => o.Item.Number).ToArray())
            script.Fail(number, FetchOutcome.OurFault);
        script.Step(new RangeEvent.StoreState(null)).Wait(TimeSpan.FromSeconds(1));
        Assert.Equal(50, script.Open.Count);
        Assert.All(script.Asked.CountBy(a => a.Item.Number), c => Assert.Equal(2, c.Value));
        Assert.Empty(script.Charges);
    }

    [Fact]
    public void Of_two_peers_serving_the_same_heights_only_the_sender_of_a_wrong_block_is_penalized()
    {
        Script script = new Script(10, 12).Peers("first", "second");
        FetchReply Block(string peer, ulong number, ulong fork) =>
            new(0, new PeerKey(peer), number, FetchOutcome.Good, TestChain.Block(number, fork));
        script.Reply(Block("first", 10, 0), Block("second", 10, 0), Block("first", 11, 1), Block("second", 11, 0));
        script.Good(12);
        Assert.Equal("first", Assert.Single(script.Charges).Peer.Value);
        Assert.Equal(3, script.Promoted.Count);
    }

    [Fact]
    public void Every_height_completes_exactly_once_when_every_second_send_fails()
    {
        Script script = new Script(0 + 1, 64).Peers("a", "b", "c", "d");
        for (int i = 0; script.Core.Result == RangeResult.None && i < 10_000; i++)
        {
            if (script.Open.Count == 0) script.Wait(script.WakeAt - script.Now);
            ulong number = script.Open.Values.Max(o => o.Item.Number);
            if (i % 2 == 0) script.Fail(number, FetchOutcome.Failed);
            else script.Good(number).Ack(number);
        }

        Assert.Equal(RangeResult.Complete, script.Core.Result);
        Assert.Equal(64, script.Promoted.Distinct().Count());
        Assert.Equal(64, script.Promoted.Count);
    }

    [Fact]
    public void Heights_that_a_peer_cannot_serve_are_skipped_and_do_not_block_its_other_requests()
    {
        Script script = new(1, 100);
        script.Step(new RangeEvent.PeersChanged([new(new PeerKey("low"), 5), new(new PeerKey("high"), 1)]));
        for (int i = 0; i < 7; i++)
            script.Fail(script.Open.Values.First(o => o.Peer.Value == "low").Item.Number, FetchOutcome.NotFound, "low");
        Assert.Equal(5, script.Open.Values.Count(o => o.Peer.Value == "low"));
    }

    [Fact]
    public void Repeated_peer_list_causes_no_duplicate_requests()
    {
        Script script = new Script(10, 13).Peers("a", "b").Peers("a", "b");
        Assert.Equal(4, script.Asked.Count);
    }

    [Fact]
    public void Response_timestamped_before_its_request_is_still_accepted()
    {
        Script script = new Script(10, 13).Peers("a").Wait(TimeSpan.FromSeconds(-1)).Good(13);
        Assert.Equal(13UL, Assert.Single(script.Promoted).Number);
    }

    [Fact]
    public void Refusal_of_an_unknown_request_is_ignored()
    {
        RangeEvent refusal = new RangeEvent.Refused(
            new PeerKey("a"), [123_456_789_000], TimeSpan.FromSeconds(1), RefusalReason.RateLimited);
        Assert.Equal(4, new Script(10, 13).Peers("a").Step(refusal).Status.InFlight);
    }

    [Fact]
    public void Range_whose_peers_all_leave_stalls_with_no_peers()
    {
        Script script = new Script(10, 13).Peers("a").Peers().Peers();
        Assert.Equal((0, StallReason.NoPeers), (script.Status.InFlight, script.Status.Stall));
    }

    [Fact]
    public void Peers_that_join_after_the_range_ended_are_not_queried()
    {
        Script script = new Script(10, 13).Peers("a").Step(new RangeEvent.Cancel()).Peers("a", "b");
        Assert.Equal((4, RangeResult.Cancelled), (script.Asked.Count, script.Core.Result));
    }
}
