using OpSync.Sync.Peers;

namespace OpSync.Sync.Tests.Peers;

public sealed class PeerConnectionTests
{
    private static readonly DateTimeOffset End = DateTimeOffset.UnixEpoch.AddHours(1);

    private readonly PeerConnection _connection = new();

    [Fact]
    public void Peer_with_an_address_is_checked_until_it_is_dialed()
    {
        Assert.False(_connection.NeedsCheck(hasAddress: false));
        Assert.False(_connection.TryDial(hasAddress: false));
        Assert.True(_connection.NeedsCheck(hasAddress: true));

        Assert.True(_connection.TryDial(hasAddress: true));
        Assert.False(_connection.SetBan(null));
        Assert.False(_connection.NeedsCheck(hasAddress: true));
    }

    [Fact]
    public void Banned_peer_is_blocked_once_per_end_time_and_dialed_after_the_ban()
    {
        _connection.TryDial(hasAddress: true);
        Assert.True(_connection.SetBan(End));
        Assert.False(_connection.SetBan(End));
        Assert.True(_connection.SetBan(End.AddHours(1)));
        Assert.False(_connection.TryDial(hasAddress: true));
        Assert.True(_connection.NeedsCheck(hasAddress: false));

        Assert.True(_connection.SetBan(null));
        Assert.False(_connection.IsDialed);
        Assert.True(_connection.TryDial(hasAddress: true));
    }

    [Fact]
    public void Forgotten_peer_is_disconnected_but_keeps_a_ban()
    {
        _connection.TryDial(hasAddress: true);
        Assert.True(_connection.TryDisconnect());
        Assert.False(_connection.IsDialed);

        _connection.SetBan(End);
        Assert.False(_connection.TryDisconnect());
        Assert.True(_connection.IsBanned);
    }

    [Fact]
    public void Deactivating_grain_blocks_a_peer_but_does_not_dial_it()
    {
        _connection.OnDeactivating();
        Assert.False(_connection.TryDial(hasAddress: true));
        Assert.True(_connection.SetBan(End));
        Assert.True(_connection.SetBan(null));
        Assert.False(_connection.TryDial(hasAddress: true));
    }
}
