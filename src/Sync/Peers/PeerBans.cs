using OpSync.Codec.Primitives;

namespace OpSync.Sync.Peers;

/// <summary>Tracks a peer's cooldown and ban for misbehavior, and any block by an operator.</summary>
/// <remarks>
/// Each offense causes a cooldown, and repeated offenses cause a ban. Both are tracked as remaining time, so that a wall-clock
/// jump cannot extend them.
/// </remarks>
internal sealed class PeerBans(PeerPolicyOptions options)
{
    private DateTimeOffset _wall;
    private TimeSpan _banLeft;
    private TimeSpan _sinceBan = TimeSpan.MaxValue;
    private DateTimeOffset _blockedUntil = DateTimeOffset.MinValue;

    /// <summary>Number of bans so far. Each is twice as long as the previous one, until the history expires.</summary>
    public int Bans { get; private set; }

    /// <summary>Remaining cooldown after misbehavior.</summary>
    public TimeSpan CooldownLeft { get; private set; }

    /// <summary>The misbehavior that caused the cooldown or ban; null if unknown.</summary>
    public ProvenMisbehavior? Offense { get; private set; }

    /// <summary>An operator protects the peer from bans.</summary>
    public bool IsProtected { get; private set; }

    /// <summary>An operator blocks the peer.</summary>
    public bool IsBlocked => _blockedUntil > _wall;

    /// <summary>True if the peer is banned or blocked.</summary>
    public bool IsExcluded => _banLeft > TimeSpan.Zero || IsBlocked;

    /// <summary>True if the peer is in cooldown or banned for misbehavior.</summary>
    public bool IsPenalized => CooldownLeft > TimeSpan.Zero || _banLeft > TimeSpan.Zero;

    /// <summary>Time left of the ban or of the block, whichever is longer.</summary>
    public TimeSpan ExclusionLeft
    {
        get
        {
            TimeSpan blocked = IsBlocked ? _blockedUntil - _wall : TimeSpan.Zero;
            return blocked > _banLeft ? blocked : _banLeft;
        }
    }

    /// <summary>End of the ban or of the block, whichever is later; null if there is none.</summary>
    public DateTimeOffset? ExcludedUntil
    {
        get
        {
            if (!IsExcluded) return null;
            DateTimeOffset bannedUntil = _wall + _banLeft;
            return _blockedUntil > bannedUntil ? _blockedUntil : bannedUntil;
        }
    }

    /// <summary>Applies the sanction for proven misbehavior.</summary>
    /// <param name="misbehavior">The offense; null if unknown.</param>
    /// <param name="isBanned">True if the peer has reached the ban threshold.</param>
    public PeerSanction OnMisbehavior(ProvenMisbehavior? misbehavior, bool isBanned)
    {
        Offense = misbehavior;
        bool wasCoolingDown = CooldownLeft > TimeSpan.Zero;
        CooldownLeft = PeerPolicyOptions.MisbehaviorCooldown;
        if (_banLeft > TimeSpan.Zero) return PeerSanction.None;
        if (!isBanned || options.Configured || IsProtected) return wasCoolingDown ? PeerSanction.None : PeerSanction.CooledDown;

        if (_sinceBan > PeerPolicyOptions.BanHistoryRetention) Bans = 0;
        _banLeft = new Backoff(PeerPolicyOptions.BanFirst, PeerPolicyOptions.BanMax).After(Bans);
        _sinceBan = TimeSpan.Zero;
        Bans++;
        return PeerSanction.Banned;
    }

    /// <summary>An operator blocks the peer until a time.</summary>
    public void Block(DateTimeOffset until) => _blockedUntil = until;

    /// <summary>Lifts the block, the ban and the misbehavior cooldown at an operator's request.</summary>
    public void Unblock()
    {
        _blockedUntil = DateTimeOffset.MinValue;
        if (_banLeft > TimeSpan.Zero) _sinceBan = TimeSpan.Zero;
        _banLeft = TimeSpan.Zero;
        CooldownLeft = TimeSpan.Zero;
        Offense = null;
    }

    /// <summary>Sets or removes an operator's protection.</summary>
    /// <returns>True if the value changed.</returns>
    public bool SetProtected(bool on)
    {
        if (on == IsProtected) return false;
        IsProtected = on;
        return true;
    }

    /// <summary>Reverts the cooldown and ban, because the peer turned out not to have misbehaved.</summary>
    public void RevertPenalties()
    {
        if (_banLeft > TimeSpan.Zero) Bans--;
        _banLeft = TimeSpan.Zero;
        CooldownLeft = TimeSpan.Zero;
        Offense = null;
    }

    /// <summary>Advances wall-clock time.</summary>
    /// <param name="passed">Time since the last call; zero or negative if the clock was set back.</param>
    public void Advance(DateTimeOffset wall, TimeSpan passed)
    {
        _wall = wall;
        if (passed <= TimeSpan.Zero) return;
        CooldownLeft = passed < CooldownLeft ? CooldownLeft - passed : TimeSpan.Zero;
        TimeSpan afterBan = passed - _banLeft;
        _banLeft = passed < _banLeft ? _banLeft - passed : TimeSpan.Zero;
        if (afterBan <= TimeSpan.Zero || Bans == 0) return;
        _sinceBan = afterBan < TimeSpan.MaxValue - _sinceBan ? _sinceBan + afterBan : TimeSpan.MaxValue;
    }

    /// <summary>Restores the persisted state, as of the time when it was written.</summary>
    public void Restore(PeerState state)
    {
        _wall = state.UpdatedAt;
        CooldownLeft = Left(state.RestingUntil, PeerPolicyOptions.MisbehaviorCooldown);
        _banLeft = Left(state.BannedUntil, PeerPolicyOptions.BanMax);
        _blockedUntil = state.BlockedUntil ?? DateTimeOffset.MinValue;
        IsProtected = state.Protected;
        Bans = Math.Max(0, state.Bans);
        _sinceBan = state.LastBanEnd is { } end && end < _wall ? _wall - end : TimeSpan.Zero;
        Offense = state.Lie;

        TimeSpan Left(DateTimeOffset? until, TimeSpan max)
        {
            TimeSpan left = until is { } end && end > _wall ? end - _wall : TimeSpan.Zero;
            return left < max ? left : max;
        }
    }

    /// <summary>Adds the ban fields to the state to persist.</summary>
    public PeerState Persist(PeerState state) => state with
    {
        RestingUntil = CooldownLeft > TimeSpan.Zero ? _wall + CooldownLeft : null,
        BannedUntil = _banLeft > TimeSpan.Zero ? _wall + _banLeft : null,
        BlockedUntil = IsBlocked ? _blockedUntil : null,
        Protected = IsProtected,
        Bans = Bans,
        LastBanEnd = Bans > 0 && _banLeft == TimeSpan.Zero ? _wall - _sinceBan : null,
        Lie = Offense,
    };
}
