using OpSync.Codec.OpStack;
using OpSync.Sync.Ranges;

namespace OpSync.Sync.Tests.Ranges;

/// <summary>
/// Tests blocks that violate the locally configured chain rules: which side is at fault, and what the operator sees.
/// </summary>
public sealed class RangeSyncRulesTests
{
    [Fact]
    public void Newer_hardfork_from_all_peers_stalls_the_range_with_the_height_and_the_missing_setting()
    {
        Script script = new Script(10, 12).Peers("a", "b", "c");
        for (int i = 0; i < 3; i++) Break(script, 12);

        Assert.Equal(StallReason.RulesMismatch, script.Status.Stall);
        Assert.Equal(
            "From block 12 on, all 3 peers send payloads of a newer fork than rollup.json knows. Is `isthmus_time` missing?",
            script.Status.StallText);
        Assert.Empty(script.Charges);
        Assert.Equal(RangeResult.None, script.Core.Result);
    }

    [Theory]
    [InlineData(
        ChainRulesMismatchKind.NewerFork, true, 0,
        "payloads of a newer fork than rollup.json knows. Is `isthmus_time` too late?")]
    [InlineData(
        ChainRulesMismatchKind.OlderFork, true, 0,
        "payloads of an older fork than rollup.json has there. Is `isthmus_time` too early?")]
    [InlineData(
        ChainRulesMismatchKind.OtherTime, false, 1_000,
        "blocks with other timestamps than rollup.json gives them (1012 and not 1024 for block 12). "
            + "Is `block_time` wrong? 1 s would fit.")]
    [InlineData(
        ChainRulesMismatchKind.OtherTime, false, 0,
        "blocks with other timestamps than rollup.json gives them (1012 and not 1024 for block 12). "
            + "Is `block_time` or `genesis.l2_time` wrong, or is it the file of another chain?")]
    public void Stall_message_names_the_setting_that_explains_the_responses(
        ChainRulesMismatchKind kind, bool isSet, ulong blockTime, string expected)
    {
        Script script = new Script(10, 12).Peers("a", "b");
        for (int i = 0; i < 2; i++)
            Break(script, 12, new ChainRulesMismatch(kind, 12, TestChain.Hash(12), Fork.Isthmus, isSet, 1_012, 1_024, blockTime));
        Assert.Equal($"From block 12 on, all 2 peers send {expected}", script.Status.StallText);
    }

    [Theory]
    [InlineData(ChainRulesMismatchKind.NewerFork, "payloads of a newer fork than ", " know. The fork is Isthmus: pass")]
    [InlineData(ChainRulesMismatchKind.OlderFork, "payloads of an older fork than ", " have there. The fork is Isthmus: pass")]
    [InlineData(
        ChainRulesMismatchKind.OtherTime, "blocks with other timestamps than ",
        " give them (1012 and not 1024 for block 12). Pass")]
    public void Stall_message_refers_to_built_in_rules_when_no_rollup_file_was_given(
        ChainRulesMismatchKind kind, string sent, string advice)
    {
        Script script = new Script(Script.Target(10, 12), null, "x-mainnet", []).Peers("a", "b");
        ChainRulesMismatch gap = new(kind, 12, TestChain.Hash(12), Fork.Isthmus, false, 1_012, 1_024, 0);
        for (int i = 0; i < 2; i++) Break(script, 12, gap);
        Assert.Equal(
            $"From block 12 on, all 2 peers send {sent}the built-in times of x-mainnet{advice} --rollup FILE from a synced node.",
            script.Status.StallText);
    }

    [Fact]
    public void Stall_message_names_the_sole_peer_as_not_at_fault_if_its_block_has_the_expected_hash()
    {
        Script script = new Script(10, 12).Peers("a");
        Break(script, 12);
        Assert.StartsWith(
            "From block 12 on, the only peer, a, sends payloads of a newer fork than rollup.json knows. "
                + "Is `isthmus_time` missing?",
            script.Status.StallText, StringComparison.Ordinal);
        Assert.EndsWith(
            "The peer is not at fault: its block has the expected hash.", script.Status.StallText, StringComparison.Ordinal);
    }

    [Fact]
    public void Unknown_hardfork_from_the_only_peer_suggests_an_upgrade_or_a_malicious_peer()
    {
        Script script = new Script(10, 12).Peers("a");
        Break(script, 12, Unknown(12));
        Assert.Equal(
            "From block 12 on, the only peer, a, sends payloads of a fork that this OpSync does not know. "
                + "Is there a newer version of OpSync? Otherwise the peer is faulty: try another one.",
            script.Status.StallText);
    }

    [Theory]
    [InlineData("192.0.2.0", "192.0.2.0", false, true)]
    [InlineData("192.0.2.0", "198.51.100.0", false, false)]
    [InlineData("192.0.2.0", "192.0.2.0", true, false)]
    public void Stall_message_suspects_peers_that_share_a_subnet_unless_the_operator_configured_them(
        string first, string second, bool isOperators, bool areSuspects)
    {
        Script script = new Script(10, 12)
            .Step(Offers(("a", first, isOperators), ("b", second, isOperators), ("c", second, isOperators)));
        for (int i = 0; i < 3; i++) Break(script, 12, Unknown(12));
        Assert.StartsWith(
            "From block 12 on, all 3 peers send payloads of a fork that this OpSync does not know.",
            script.Status.StallText, StringComparison.Ordinal);
        Assert.Equal(
            areSuspects,
            script.Status.StallText.Contains("Otherwise the peers are faulty: they share a subnet", StringComparison.Ordinal));
    }

    [Fact]
    public void Three_peers_in_one_subnet_cannot_immediately_fail_a_range_with_a_conflicting_block()
    {
        Script script = new Script(10, 12)
            .Step(Offers(("a", "192.0.2.0", false), ("b", "192.0.2.0", false), ("c", "192.0.2.0", false)));
        for (int i = 0; i < 3; i++) script.Good(12, fork: 1);
        Assert.Equal(RangeResult.None, script.Core.Result);

        script.Step(Offers(
            ("a", "192.0.2.0", false), ("b", "192.0.2.0", false), ("c", "192.0.2.0", false), ("d", "198.51.100.0", false)));
        script.Good(12, fork: 1, peer: "d");
        Assert.Equal(RangeResult.AnchorMismatch, script.Core.Result);
        Assert.EndsWith(
            "Is the anchor wrong, or is rollup.json for another chain?", script.Status.StallText, StringComparison.Ordinal);
        Assert.Empty(script.Charges);
    }

    [Fact]
    public void Rule_violating_non_anchor_block_from_two_peers_fails_the_range_without_a_penalty()
    {
        Script script = new Script(10, 12).Peers("a", "b");
        Break(script, 12, Newer(12) with { Hash = TestChain.Hash(12, fork: 1) });
        Assert.Equal(StallReason.HashMismatch, script.Status.Stall);
        Break(script, 12, Newer(12) with { Hash = TestChain.Hash(12, fork: 1) });
        Assert.Equal(RangeResult.AnchorMismatch, script.Core.Result);
        Assert.EndsWith(
            "Is the anchor wrong, or is rollup.json for another chain?", script.Status.StallText, StringComparison.Ordinal);
        Assert.Empty(script.Charges);
    }

    [Fact]
    public void Penalty_for_a_rule_violating_block_at_the_anchor_height_is_left_to_the_peer_policy()
    {
        Script script = new Script(10, 12).Peers("a", "b", "c");
        Break(script, 12, Newer(12) with { Hash = TestChain.Hash(12, fork: 1) });
        script.Good(12, fork: 2);
        script.Good(12);
        Assert.Single(script.Charges);
    }

    [Fact]
    public void Only_the_cursor_is_requested_during_a_rules_mismatch_until_a_valid_block_arrives()
    {
        Script script = new Script(10, 200).Peers(1, "a", "b");
        while (script.FindOpen(200) is not null) Break(script, 200);
        while (script.Open.Count > 0) Break(script, script.Open.Values.First().Item.Number);
        int asked = script.Asked.Count;
        for (int i = 0; i < 600; i++)
        {
            script.Wait(TimeSpan.FromSeconds(1));
            while (script.Open.Count > 0) Break(script, script.Open.Values.First().Item.Number);
        }

        Assert.All(script.Asked.Skip(asked), a => Assert.Equal(200ul, a.Item.Number));
        Assert.InRange(script.Asked.Count - asked, 10, 22);   // one per peer per minute

        for (int i = 0; i < 90 && script.Open.Count == 0; i++) script.Wait(TimeSpan.FromSeconds(1));
        script.Good(200);
        Assert.Equal([200], script.Promoted.Select(b => b.Number));
        Assert.Equal(StallReason.None, script.Status.Stall);
        Assert.Contains(script.Asked, a => a.Item.Number == 199);
    }

    [Fact]
    public void Peer_that_violates_the_rules_below_the_cursor_is_retried_once_the_hash_is_known()
    {
        Script script = new Script(10, 14).Peers(1, "a");
        script.Good(14);
        Assert.Equal(13ul, script.Status.Cursor);
        script.Peers(2, "a");
        Break(script, 12);
        script.Good(13);
        Assert.NotNull(script.FindOpen(12, "a"));
        Assert.Empty(script.Charges);
        Break(script, 12);
        Assert.Equal(StallReason.RulesMismatch, script.Status.Stall);
    }

    [Fact]
    public void Peer_whose_penalties_were_cleared_is_queried_immediately()
    {
        Script script = new Script(10, 12).Peers("a");
        ulong[] open = [.. script.Open.Keys];
        script.Open.Clear();
        script.Step(new RangeEvent.Refused(new PeerKey("a"), open, TimeSpan.FromHours(1), RefusalReason.Banned));
        script.Peers();
        script.Wait(TimeSpan.FromMinutes(1));
        script.Peers("a");
        Assert.Empty(script.Open);

        script.Step(new RangeEvent.PeersChanged([new AvailablePeer(new PeerKey("a"), 16, Pardons: 1)]));
        Assert.NotNull(script.FindOpen(12, "a"));
    }

    private static RangeEvent.PeersChanged Offers(params (string Name, string Site, bool IsOperators)[] peers) =>
        new([.. peers.Select(p => new AvailablePeer(new PeerKey(p.Name), 16, Origin: new PeerOrigin(p.Site, p.IsOperators)))]);

    private static ChainRulesMismatch Newer(ulong number) =>
        new(ChainRulesMismatchKind.NewerFork, number, TestChain.Hash(number), Fork.Isthmus, false, 1_000, 1_000, 0);

    private static ChainRulesMismatch Unknown(ulong number) =>
        new(ChainRulesMismatchKind.UnknownFork, number, default, default, false, 0, 1_000, 0);

    private static void Break(Script script, ulong number, ChainRulesMismatch? gap = null) =>
        script.Reply(script.Take(number, FetchOutcome.Malformed, null) with { RulesMismatch = gap ?? Newer(number) });
}
