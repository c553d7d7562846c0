using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Sync.Peers;
using OpSync.Sync.Tests.Ranges;

namespace OpSync.Sync.Tests.Peers;

/// <summary>Charges that are held back, and those that end with the rules by which they were made.</summary>
public sealed class PeerPolicyRulesTests
{
    private const ulong Chain = 10, OtherChain = 20;

    private static readonly DateTimeOffset s_wall = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);

    [Fact]
    public void Block_that_the_rules_do_not_admit_costs_nothing_until_it_is_decided()
    {
        PeerPolicy policy = New();
        for (ulong number = 1; number <= 40; number++) Assert.Equal(PeerSanction.None, Break(policy, number, fork: 1));
        PeerSnapshot snapshot = policy.Snapshot(default, s_wall);
        Assert.Equal((0, null, null), (snapshot.Score, snapshot.CooldownUntil, snapshot.BannedUntil));
        Assert.Equal(PeerPolicy.PendingPenaltiesMax, policy.PendingPenalties.Count);
        Assert.Equal(40ul, policy.PendingPenalties[^1].Number);
    }

    [Fact]
    public void Other_block_at_the_height_proves_the_lie_and_the_third_one_bans()
    {
        PeerPolicy policy = New();
        for (ulong number = 1; number <= 3; number++) Break(policy, number, fork: 1);
        policy = New(policy.Persist());   // held charges outlive the process
        Assert.Equal(PeerSanction.None, Accept(policy, 4));
        Assert.Equal(PeerSanction.CooledDown, Accept(policy, 1));
        Assert.Equal(PeerSanction.None, Accept(policy, 2));
        Assert.Equal(PeerSanction.Banned, Accept(policy, 3));
        Assert.Empty(policy.PendingPenalties);
        Assert.Equal(
            "sent a payload of a newer fork than the local chain rules expect at block 3",
            policy.Snapshot(default, s_wall).Offense);
    }

    [Fact]
    public void Same_block_at_the_height_clears_its_sender()
    {
        PeerPolicy policy = New();
        Break(policy, 1, fork: 0);
        Assert.Equal(PeerSanction.None, Accept(policy, 1));
        Assert.Empty(policy.PendingPenalties);
        Assert.Equal(0, policy.Snapshot(default, s_wall).Score);
    }

    [Fact]
    public void Changed_rules_clear_what_was_charged_by_the_old_ones_and_leave_an_operators_block()
    {
        PeerPolicy policy = New();
        Assert.False(policy.SetRules(Chain, "old", s_wall));
        for (ulong number = 1; number <= 3; number++) policy.Penalize(FetchOutcome.Malformed, default, s_wall, Chain, number);
        Break(policy, 9, fork: 1);
        policy.Block(s_wall.AddDays(1), s_wall);
        policy = New(policy.Persist());
        Assert.False(policy.SetRules(Chain, "old", s_wall));
        Assert.True(policy.Snapshot(default, s_wall).Score < -50);

        Assert.True(policy.SetRules(Chain, "new", s_wall));
        PeerSnapshot snapshot = policy.Snapshot(default, s_wall);
        Assert.Equal(
            (0, null, true, s_wall.AddDays(1), 0),
            (snapshot.Score, snapshot.CooldownUntil, snapshot.Blocked, snapshot.BannedUntil, snapshot.Bans));
        Assert.Equal("RulesChanged", snapshot.Ledger[0].Reason);
        Assert.Empty(policy.PendingPenalties);
    }

    [Fact]
    public void Changed_rules_of_one_chain_leave_what_was_charged_on_another()
    {
        PeerPolicy policy = New();
        policy.SetRules(Chain, "old", s_wall);
        policy.SetRules(OtherChain, "old", s_wall);
        policy.Penalize(FetchOutcome.Malformed, default, s_wall, Chain, 1);
        for (ulong number = 1; number <= 2; number++)
            policy.Penalize(FetchOutcome.HashMismatch, default, s_wall, OtherChain, number);
        Assert.NotNull(policy.Snapshot(default, s_wall).BannedUntil);

        policy.SetRules(Chain, "new", s_wall);
        PeerSnapshot snapshot = policy.Snapshot(default, s_wall);
        Assert.Equal(-40, snapshot.Score);
        Assert.NotNull(snapshot.BannedUntil);
    }

    [Fact]
    public void What_was_charged_before_rules_were_noted_counts_for_the_first_ones_noted()
    {
        PeerPolicy policy = New();
        for (ulong number = 1; number <= 3; number++) policy.Penalize(FetchOutcome.Malformed, default, s_wall);
        PeerState old = policy.Persist() with { Held = null, Rules = null };

        policy = New(old);
        Assert.True(policy.SetRules(Chain, "first", s_wall));   // to be written down
        Assert.NotNull(policy.Snapshot(default, s_wall).BannedUntil);
        policy = New(policy.Persist());
        Assert.True(policy.SetRules(Chain, "second", s_wall));
        Assert.Null(policy.Snapshot(default, s_wall).BannedUntil);
    }

    private static PeerPolicy New(PeerState? state = null) => new(new PeerPolicyOptions(), state, s_wall, default);

    private static PeerSanction Break(PeerPolicy policy, ulong number, ulong fork) => policy.Report(
        FetchOutcome.Malformed, 100, default, default, s_wall, chainId: Chain, number: number,
        gap: new ChainRulesMismatch(
            ChainRulesMismatchKind.NewerFork, number, TestChain.Hash(number, fork), Fork.Isthmus, false, 1_000, 1_000, 0));

    private static PeerSanction Accept(PeerPolicy policy, ulong number) =>
        policy.ResolvePending(Chain, new BlockId(number, TestChain.Hash(number)), default, s_wall);
}
