using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Sync.Peers;
using OpSync.Sync.Tests.Ranges;

namespace OpSync.Sync.Tests.Peers;

/// <summary>Tests deferred penalties, and penalties that are cleared when the chain rules change.</summary>
public sealed class PeerPolicyRulesTests
{
    private const ulong Chain = 10, OtherChain = 20;

    private static readonly DateTimeOffset Wall = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);

    [Fact]
    public void Penalty_for_a_block_that_violates_the_chain_rules_is_deferred()
    {
        PeerPolicy policy = New();
        for (ulong number = 1; number <= 40; number++) Assert.Equal(PeerSanction.None, Break(policy, number, fork: 1));
        PeerSnapshot snapshot = policy.Snapshot(default, Wall);
        Assert.Equal((0, null, null), (snapshot.Score, snapshot.CooldownUntil, snapshot.BannedUntil));
        Assert.Equal(PeerPolicy.PendingPenaltiesMax, policy.PendingPenalties.Count);
        Assert.Equal(40ul, policy.PendingPenalties[^1].Number);
    }

    [Fact]
    public void Deferred_penalty_applies_once_a_different_block_is_verified_and_three_cause_a_ban()
    {
        PeerPolicy policy = New();
        for (ulong number = 1; number <= 3; number++) Break(policy, number, fork: 1);
        policy = New(policy.Persist());   // deferred penalties survive a restart
        Assert.Equal(PeerSanction.None, Accept(policy, 4));
        Assert.Equal(PeerSanction.CooledDown, Accept(policy, 1));
        Assert.Equal(PeerSanction.None, Accept(policy, 2));
        Assert.Equal(PeerSanction.Banned, Accept(policy, 3));
        Assert.Empty(policy.PendingPenalties);
        Assert.Equal(
            "sent a payload of a newer fork than the local chain rules expect at block 3",
            policy.Snapshot(default, Wall).Offense);
    }

    [Fact]
    public void Identical_verified_block_clears_a_deferred_penalty()
    {
        PeerPolicy policy = New();
        Break(policy, 1, fork: 0);
        Assert.Equal(PeerSanction.None, Accept(policy, 1));
        Assert.Empty(policy.PendingPenalties);
        Assert.Equal(0, policy.Snapshot(default, Wall).Score);
    }

    [Fact]
    public void Rules_change_clears_penalties_under_the_old_rules_but_keeps_an_operator_block()
    {
        PeerPolicy policy = New();
        Assert.False(policy.SetRules(Chain, "old", Wall));
        for (ulong number = 1; number <= 3; number++) policy.Penalize(FetchOutcome.Malformed, default, Wall, Chain, number);
        Break(policy, 9, fork: 1);
        policy.Block(Wall.AddDays(1), Wall);
        policy = New(policy.Persist());
        Assert.False(policy.SetRules(Chain, "old", Wall));
        Assert.True(policy.Snapshot(default, Wall).Score < -50);

        Assert.True(policy.SetRules(Chain, "new", Wall));
        PeerSnapshot snapshot = policy.Snapshot(default, Wall);
        Assert.Equal(
            (0, null, true, Wall.AddDays(1), 0),
            (snapshot.Score, snapshot.CooldownUntil, snapshot.Blocked, snapshot.BannedUntil, snapshot.Bans));
        Assert.Equal("RulesChanged", snapshot.Ledger[0].Reason);
        Assert.Empty(policy.PendingPenalties);
    }

    [Fact]
    public void Rules_change_on_one_chain_keeps_penalties_from_another()
    {
        PeerPolicy policy = New();
        policy.SetRules(Chain, "old", Wall);
        policy.SetRules(OtherChain, "old", Wall);
        policy.Penalize(FetchOutcome.Malformed, default, Wall, Chain, 1);
        for (ulong number = 1; number <= 2; number++)
            policy.Penalize(FetchOutcome.HashMismatch, default, Wall, OtherChain, number);
        Assert.NotNull(policy.Snapshot(default, Wall).BannedUntil);

        policy.SetRules(Chain, "new", Wall);
        PeerSnapshot snapshot = policy.Snapshot(default, Wall);
        Assert.Equal(-40, snapshot.Score);
        Assert.NotNull(snapshot.BannedUntil);
    }

    [Fact]
    public void Penalties_without_recorded_rules_are_attributed_to_the_first_rules_recorded()
    {
        PeerPolicy policy = New();
        for (ulong number = 1; number <= 3; number++) policy.Penalize(FetchOutcome.Malformed, default, Wall);
        PeerState old = policy.Persist() with { Held = null, Rules = null };

        policy = New(old);
        Assert.True(policy.SetRules(Chain, "first", Wall));   // needs to be persisted
        Assert.NotNull(policy.Snapshot(default, Wall).BannedUntil);
        policy = New(policy.Persist());
        Assert.True(policy.SetRules(Chain, "second", Wall));
        Assert.Null(policy.Snapshot(default, Wall).BannedUntil);
    }

    private static PeerPolicy New(PeerState? state = null) => new(new PeerPolicyOptions(), state, Wall, default);

    private static PeerSanction Break(PeerPolicy policy, ulong number, ulong fork) => policy.Report(
        new(FetchOutcome.Malformed, 100, default, ChainId: Chain, Number: number,
        RulesMismatch: new ChainRulesMismatch(
            ChainRulesMismatchKind.NewerFork, number, TestChain.Hash(number, fork), Fork.Isthmus, false, 1_000, 1_000, 0)),
            default, Wall);

    private static PeerSanction Accept(PeerPolicy policy, ulong number) =>
        policy.ResolvePending(Chain, new BlockId(number, TestChain.Hash(number)), default, Wall);
}
