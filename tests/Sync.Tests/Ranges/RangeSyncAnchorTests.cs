using OpSync.Sync.Ranges;

namespace OpSync.Sync.Tests.Ranges;

public sealed class RangeSyncAnchorTests
{
    private static readonly TimeSpan GracePeriod = new RangeSyncOptions().AnchorMismatchGracePeriod;
    private static readonly TimeSpan Silence = RangeSyncOptions.AnchorSilenceGracePeriod;

    [Fact]
    public void Range_fails_after_the_grace_period_if_its_sole_peer_conflicts_with_the_anchor()
    {
        Script script = new Script(10, 12).Peers("a").Good(12, fork: 1);
        Assert.Equal(RangeResult.None, script.Core.Result);
        Assert.Equal(StallReason.HashMismatch, script.Status.Stall);

        RunUntil(script, GracePeriod, script => script.Good(12, fork: 1));
        Assert.Equal(RangeResult.AnchorMismatch, script.Core.Result);
        Assert.Equal(new HashConflict(12, TestChain.Hash(12), TestChain.Hash(12, 1), "a"), Assert.Single(script.Contradictions));
        Assert.Empty(script.Charges);
        Assert.Contains(TestChain.Hash(12, 1).ToString(), script.Status.StallText);
    }

    [Fact]
    public void Blocks_below_an_anchor_that_no_peer_has_are_not_requested()
    {
        Script script = new Script(1, 500).Peers("a").Good(500, fork: 1);
        int before = script.Asked.Count;
        for (int i = 0; i < 100; i++)
        {
            foreach (ulong height in script.Open.Values.Select(o => o.Item.Number).ToArray()) script.Good(height, fork: 1);
            script.Wait(GracePeriod / 200);
        }

        Assert.NotEmpty(script.Asked.Skip(before));
        Assert.All(script.Asked.Skip(before), a => Assert.Equal(500UL, a.Item.Number));

        // A new peer has the anchor block.
        script.Peers("a", "b").Good(500, peer: "b");
        Assert.Contains(script.Asked, a => a.Peer.Value == "b" && a.Item.Number == 400);
    }

    [Fact]
    public void Two_peers_that_agree_against_the_anchor_fail_the_range_once_all_were_queried()
    {
        Script script = new Script(10, 12).Peers("a", "b").Good(12, fork: 1);
        Assert.Equal(RangeResult.None, script.Core.Result);
        script.Good(12, fork: 1);
        Assert.Equal(RangeResult.AnchorMismatch, script.Core.Result);
        Assert.Equal(RangeResult.AnchorMismatch, script.Last.Finished);
        Assert.Empty(script.Charges);
    }

    [Fact]
    public void Two_colluding_peers_are_penalized_when_an_honest_peer_serves_the_anchor()
    {
        Script script = new Script(10, 12).Peers("a", "b", "c");
        script.Good(12, fork: 1);
        Assert.Equal(2, script.Open.Values.Count(o => o.Item.Number == 12));
        script.Good(12, fork: 1);
        Assert.Equal(RangeResult.None, script.Core.Result);

        string honest = script.FindOpen(12)!.Value.Peer.Value;
        script.Good(12);
        Assert.Equal(["a", "b", "c"], script.Charges.Select(c => c.Peer.Value).Append(honest).Order());
        Assert.Equal([12], script.Promoted.Select(b => b.Number));
        Assert.Empty(script.Contradictions);
    }

    [Fact]
    public void Anchor_block_from_a_peer_joining_in_the_grace_period_is_promoted_and_the_other_penalized()
    {
        Script script = new Script(10, 12).Peers("a").Good(12, fork: 1);
        script.Wait(GracePeriod / 2);
        script.Peers("a", "late").Good(12, peer: "late");
        Assert.Equal([12], script.Promoted.Select(b => b.Number));
        Assert.Equal("a", Assert.Single(script.Charges).Peer.Value);
    }

    [Fact]
    public void Two_peers_against_the_anchor_fail_the_range_once_a_silent_third_exceeds_its_grace_period()
    {
        Script script = new Script(10, 12).Peers("a", "b", "c").Good(12, fork: 1).Good(12, fork: 1);
        RunUntil(script, Silence - TimeSpan.FromMilliseconds(1), _ => { });
        Assert.Equal(RangeResult.None, script.Core.Result);
        Assert.Equal(StallReason.HashMismatch, script.Status.Stall);
        Assert.True(script.WakeAt <= script.Now + TimeSpan.FromMilliseconds(1));
        script.Wait(TimeSpan.FromMilliseconds(1));
        Assert.Equal(RangeResult.AnchorMismatch, script.Core.Result);
        Assert.Empty(script.Charges);
    }

    [Fact]
    public void Two_peers_against_the_anchor_do_not_fail_the_range_while_a_third_is_being_dialed()
    {
        Script script = new(10, 12);
        script.Step(
            new RangeEvent.PeersChanged([new(new PeerKey("a"), 9), new(new PeerKey("b"), 9)], Awaited: [new PeerKey("c")]));
        script.Good(12, fork: 1).Good(12, fork: 1);
        script.Wait(Silence / 2);
        Assert.Equal(RangeResult.None, script.Core.Result);
        script.Peers("a", "b", "c").Good(12, peer: "c");
        Assert.Equal([12], script.Promoted.Select(p => p.Number));
        Assert.Equal(["a", "b"], script.Charges.Select(c => c.Peer.Value).Order());
    }

    [Fact]
    public void Two_peers_against_the_anchor_fail_the_range_after_the_grace_period_if_a_third_lacks_it()
    {
        Script script = new Script(10, 12).Peers("a", "b", "c").Good(12, fork: 1).Good(12, fork: 1);
        RunUntil(script, GracePeriod + TimeSpan.FromSeconds(8), s => s.Fail(12, FetchOutcome.NotFound));
        Assert.Equal(RangeResult.AnchorMismatch, script.Core.Result);
    }

    [Fact]
    public void One_conflicting_peer_does_not_fail_the_range_while_another_has_not_responded()
    {
        Script script = new Script(10, 12).Peers("a", "b").Good(12, fork: 1);
        script.Wait(GracePeriod * 2);
        Assert.Equal(RangeResult.None, script.Core.Result);
        script.Good(12);
        Assert.Single(script.Charges);
    }

    [Fact]
    public void Peers_that_report_different_hashes_do_not_count_as_agreeing()
    {
        Script script = new Script(10, 12).Peers("a", "b").Good(12, fork: 1).Good(12, fork: 2);
        script.Wait(GracePeriod * 2);
        Assert.Equal(RangeResult.None, script.Core.Result);
        Assert.Equal(StallReason.HashMismatch, script.Status.Stall);
        Assert.Empty(script.Charges);
    }

    [Fact]
    public void Same_peer_reporting_a_hash_twice_does_not_count_as_agreement()
    {
        Script script = new Script(10, 12).Peers("a", "b");
        FetchReply lie = script.Take(12, FetchOutcome.Good, TestChain.Block(12, 1));
        script.Reply(lie).Reply(lie, lie);
        script.Wait(GracePeriod);
        Assert.Equal(RangeResult.None, script.Core.Result);
    }

    [Fact]
    public void Peer_that_conflicts_with_a_caller_anchor_is_not_penalized_even_once_it_is_confirmed()
    {
        Script script = new Script(10, 12, TrustRank.Caller).Peers("a", "b").Good(12, fork: 1).Good(12);
        Assert.Equal([12], script.Promoted.Select(b => b.Number));
        Assert.Empty(script.Charges);
    }

    [Fact]
    public void Range_fails_after_the_grace_period_if_one_peer_lacks_the_anchor_and_the_other_conflicts()
    {
        Script script = new Script(10, 12).Peers("a", "b");
        script.Fail(12, FetchOutcome.NotFound);
        script.Good(12, fork: 1);
        Assert.Equal(RangeResult.None, script.Core.Result);
        RunUntil(script, GracePeriod + TimeSpan.FromSeconds(8), Answer);
        Assert.Equal(RangeResult.AnchorMismatch, script.Core.Result);

        void Answer(Script s)
        {
            string peer = s.FindOpen(12)!.Value.Peer.Value;
            if (s.Asked.First(a => a.Item.Number == 12).Peer.Value == peer) s.Fail(12, FetchOutcome.NotFound, peer);
            else s.Good(12, fork: 1, peer);
        }
    }

    [Fact]
    public void Stored_anchor_block_penalizes_the_peer_that_sent_a_different_one()
    {
        Script script = new Script(10, 12).Peers("a", "b").Good(12, fork: 1);
        script.Step(new RangeEvent.RunStored(TestChain.Island(12, 12)));
        Assert.Single(script.Charges);
        Assert.Equal(11UL, script.Status.Cursor);
    }

    [Fact]
    public void Many_forged_hashes_do_not_hide_the_agreement_of_other_peers()
    {
        string[] maliciousPeers = ["1", "2", "3", "4", "5", "6"];
        Script script = new Script(10, 12).Peers(maliciousPeers);
        foreach (string _ in maliciousPeers) AnswerAs(script, honestFork: 0);
        script.Peers([.. maliciousPeers, "a", "b"]).Good(12, fork: 9, peer: "a").Good(12, fork: 9, peer: "b");

        RunUntil(script, Silence, s => AnswerAs(s, honestFork: 9));
        Assert.Equal(RangeResult.AnchorMismatch, script.Core.Result);
        Assert.Equal(TestChain.Hash(12, 9), Assert.Single(script.Contradictions).Found);
    }

    [Fact]
    public void Six_peers_with_different_forged_anchor_blocks_are_all_penalized_once_the_real_one_arrives()
    {
        string[] maliciousPeers = ["1", "2", "3", "4", "5", "6"];
        Script script = new Script(10, 12).Peers(maliciousPeers);
        foreach (string _ in maliciousPeers) AnswerAs(script, honestFork: 0);
        script.Peers([.. maliciousPeers, "a"]).Good(12, peer: "a");
        Assert.Equal(maliciousPeers, script.Charges.Select(c => c.Peer.Value).Order());
    }

    [Fact]
    public void Peer_that_reports_a_different_hash_each_time_has_one_vote()
    {
        AnchorMismatchVotes evidence = new();
        for (ulong fork = 1; fork <= 1_000; fork++) evidence.Add(TestChain.Hash(12, fork), new PeerKey("lying"), TimeSpan.Zero);
        evidence.Add(TestChain.Hash(12, 1), new PeerKey("a"), TimeSpan.Zero);
        Assert.Equal([TestChain.Hash(12, 1_000), TestChain.Hash(12, 1)], evidence.Votes.Select(a => a.Hash));
        Assert.All(evidence.Votes, a => Assert.Single(a.Senders));
    }

    private static void AnswerAs(Script script, ulong honestFork)
    {
        string peer = script.FindOpen(12)!.Value.Peer.Value;
        script.Good(12, ulong.TryParse(peer, out ulong fork) ? fork : honestFork, peer);
    }

    private static void RunUntil(Script script, TimeSpan time, Action<Script> answer)
    {
        TimeSpan end = script.Now + time;
        while (script.Now < end && script.Core.Result == RangeResult.None)
        {
            TimeSpan wake = script.WakeAt < end ? script.WakeAt : end;
            script.Wait(wake - script.Now);
            for (int i = 0; i < 4 && script.Core.Result == RangeResult.None && script.FindOpen(12) is not null; i++)
                answer(script);
        }
    }
}
