namespace OpSync.Sync.Peers;

/// <summary>State machine for the connection to one peer. A dialed link reconnects by itself.</summary>
/// <remarks>
/// <code>
/// Undialed ── has an address, and the grain is not deactivating ──► Dialed ── forgotten ──► Undialed
/// any state ── banned, or blocked by an operator ──► Banned ── the ban expires or is lifted ──► Undialed
/// </code>
/// </remarks>
public sealed class PeerConnection
{
    private State _state = new State.Undialed();
    private bool _mayDial = true;

    public bool IsDialed => _state is State.Dialed;

    public bool IsBanned => _state is State.Banned;

    public DateTimeOffset? BannedUntil => (_state as State.Banned)?.Until;

    /// <summary>True if a tick must evaluate the ban and dial: a ban can expire, and the write before a dial can fail.</summary>
    public bool NeedsCheck(bool hasAddress) => IsBanned || (!IsDialed && hasAddress);

    /// <summary>Follows the policy's ban. Returns true if it has changed, so the caller must block or unblock the link.</summary>
    /// <param name="until">Null if the peer is not banned.</param>
    public bool SetBan(DateTimeOffset? until)
    {
        if (until == BannedUntil) return false;
        _state = until is { } end ? new State.Banned(end) : new State.Undialed();
        return true;
    }

    /// <summary>Returns true if the caller must dial. A dialed peer is dialed again, because its addresses may be new.</summary>
    public bool TryDial(bool hasAddress)
    {
        if (!IsBanned) _state = hasAddress && _mayDial ? new State.Dialed() : new State.Undialed();
        return IsDialed;
    }

    /// <summary>Returns true if the caller must close the link of a forgotten peer. A ban stays in effect.</summary>
    public bool TryDisconnect()
    {
        if (!IsBanned) _state = new State.Undialed();
        return !IsBanned;
    }

    /// <summary>Prevents further dials, which the grain's last write would otherwise trigger.</summary>
    public void OnDeactivating() => _mayDial = false;

    private closed record State
    {
        public sealed record Undialed : State;

        public sealed record Dialed : State;

        public sealed record Banned(DateTimeOffset Until) : State;
    }
}
