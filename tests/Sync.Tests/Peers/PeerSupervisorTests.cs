using OpSync.Sync.Peers;

namespace OpSync.Sync.Tests.Peers;

public sealed class PeerSupervisorTests
{
    private static readonly DateTimeOffset Start = DateTimeOffset.UnixEpoch.AddYears(56);
    private static readonly PeerEvent Activated = new PeerEvent.Activated([], HasBlockedAddresses: false);
    private static readonly PeerEvent Tick = new PeerEvent.Tick(IsStatusDue: false);
    private static readonly PeerFacts Unwritten = new(HasAddress: true, PeerEpochStatus.Unwritten);
    private static readonly PeerFacts Held = new(HasAddress: true, PeerEpochStatus.Held);

    private PeerSupervisor _peer = new(new PeerPolicyOptions(), null, TimeSpan.Zero, Start);
    private TimeSpan _now;

    [Fact]
    public void New_activation_dials_only_after_it_has_stored_its_epoch()
    {
        Assert.Equal(new(PeerBlockChange.None, PeerWrite.Attempt, true, PeerPublication.None), Step(Activated, Unwritten));
        Assert.False(_peer.TryDial(Unwritten, isStoreFull: false));

        Assert.Equal(new(PeerBlockChange.None, PeerWrite.Attempt, true, PeerPublication.IfChanged), Step(Tick, Unwritten));
        Assert.True(_peer.TryDial(Held, isStoreFull: false));
        Assert.Equal(new(PeerBlockChange.None, PeerWrite.None, false, PeerPublication.IfChanged), Step(Tick, Held));
    }

    [Fact]
    public void Peer_without_an_address_is_neither_written_nor_dialed() =>
        Assert.Equal(default, Step(Activated, Unwritten with { HasAddress = false }));

    [Fact]
    public void Peer_is_dialed_once_while_the_store_is_full_and_again_with_its_stored_epoch()
    {
        Step(Activated, Unwritten);
        Assert.True(_peer.TryDial(Unwritten, isStoreFull: true));

        _now += PeerSupervisor.WritePeriod;
        Assert.Equal(new(PeerBlockChange.None, PeerWrite.Attempt, true, PeerPublication.IfChanged), Step(Tick, Unwritten));
        Assert.False(_peer.TryDial(Unwritten, isStoreFull: true));
        Assert.True(_peer.TryDial(Held, isStoreFull: false));
    }

    [Fact]
    public void Activation_that_may_have_been_replaced_does_not_dial_even_if_the_store_is_full() =>
        Assert.False(_peer.TryDial(Held with { Epoch = PeerEpochStatus.InDoubt }, isStoreFull: true));

    [Fact]
    public void Changed_score_is_written_once_the_period_has_passed()
    {
        Connect();
        Assert.Equal(default, Step(new PeerEvent.Verified(1), Held));
        Assert.Equal(PeerWrite.None, Step(Tick, Held).Write);

        _now += PeerSupervisor.WritePeriod;
        Assert.Equal(PeerWrite.Attempt, Step(Tick, Held).Write);
        _peer.OnWritten();
        Assert.Equal(PeerWrite.None, Step(Tick, Held).Write);
    }

    [Fact]
    public void Blocked_peer_keeps_its_grain_active_and_is_unblocked_and_dialed_at_the_end()
    {
        Connect();

        PeerCommands blocked = Step(new PeerEvent.Blocked(Start.AddHours(1)), Held);

        Assert.Equal(
            new(PeerBlockChange.Block, PeerWrite.Required, false, PeerPublication.Always), blocked with { StayActiveFor = null });
        Assert.True(blocked.StayActiveFor > TimeSpan.FromHours(1));
        _now += TimeSpan.FromHours(2);
        Assert.Equal(new(PeerBlockChange.Unblock, PeerWrite.Attempt, true, PeerPublication.IfChanged), Step(Tick, Held));
    }

    [Fact]
    public void Ban_is_enforced_and_published_even_if_its_write_fails()
    {
        Connect();

        PeerCommands ban = Enumerable.Range(1, 100)
            .Select(n => Step(new PeerEvent.Misbehaved(FetchOutcome.HashMismatch, 10, (ulong)n), Held))
            .First(static commands => commands.IsNewlyBanned);

        Assert.Equal(
            (PeerBlockChange.Block, PeerWrite.Attempt, false, PeerPublication.Always),
            (ban.Block, ban.Write, ban.Dial, ban.Publish));
    }

    [Fact]
    public void Restored_block_is_enforced_on_activation_and_survives_the_removal_of_the_peer()
    {
        Step(new PeerEvent.Blocked(null), Held);
        _peer = new PeerSupervisor(new PeerPolicyOptions(), _peer.BeginWrite(_now), _now, Start);

        PeerCommands activated = Step(Activated, Unwritten);

        Assert.Equal((PeerBlockChange.Block, PeerWrite.None, false), (activated.Block, activated.Write, activated.Dial));
        Assert.True(_peer.HasRecord);
        Assert.Equal(PeerBlockChange.None, Step(new PeerEvent.Forgotten(IsDeleted: false), Held).Block);
    }

    [Fact]
    public void Deleted_peer_is_disconnected_and_not_written_again()
    {
        Connect();
        Step(new PeerEvent.Verified(1), Held);

        PeerCommands forgotten = Step(new PeerEvent.Forgotten(IsDeleted: true), Held with { HasAddress = false });

        Assert.Equal(new(PeerBlockChange.Disconnect, PeerWrite.None, false, PeerPublication.None), forgotten);
        Assert.Equal(default, Step(new PeerEvent.Deactivating(), Held));
    }

    [Fact]
    public void Last_write_of_an_activation_causes_no_dial()
    {
        Step(new PeerEvent.Verified(1), Unwritten);

        Assert.Equal(PeerWrite.Attempt, Step(new PeerEvent.Deactivating(), Unwritten).Write);
        Assert.False(_peer.TryDial(Held, isStoreFull: false));
    }

    private PeerCommands Step(PeerEvent e, PeerFacts facts) => _peer.Step(e, facts, _now, Start + _now);

    private void Connect()
    {
        Step(Activated, Unwritten);
        Assert.True(_peer.TryDial(Held, isStoreFull: false));
    }
}
