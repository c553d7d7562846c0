namespace OpSync.Sync.Peers;

/// <summary>How long a peer is kept away: by its lies, or by an operator's word.</summary>
/// <remarks>A lie always costs a rest, and enough of them a ban. Both are kept as time left, so that a jump of the wall clock
/// cannot stretch them.</remarks>
internal sealed class PeerBans(PeerPolicyOptions options)
{
    private DateTimeOffset _wall;
    private TimeSpan _banLeft;
    private TimeSpan _sinceBan = TimeSpan.MaxValue;
    private DateTimeOffset _blockedUntil = DateTimeOffset.MinValue;

    /// <summary>Bans so far. Each is twice as long as the one before, while that is remembered.</summary>
    public int Bans { get; private set; }

    /// <summary>Time left of the rest after a lie.</summary>
    public TimeSpan CooldownLeft { get; private set; }

    /// <summary>The lie that the rest or the ban is for; null if that is not known.</summary>
    public ProvenMisbehavior? Offense { get; private set; }

    /// <summary>An operator protects the peer from bans.</summary>
    public bool IsProtected { get; private set; }

    /// <summary>An operator blocks the peer.</summary>
    public bool IsBlocked => _blockedUntil > _wall;

    /// <summary>True if the peer may not be asked at all.</summary>
    public bool IsExcluded => _banLeft > TimeSpan.Zero || IsBlocked;

    /// <summary>True if it rests or is banned for a lie.</summary>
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
    public DateTimeOffset? ExcludedUntil => !IsExcluded ? null : _blockedUntil > _wall + _banLeft ? _blockedUntil : _wall + _banLeft;

    /// <summary>The peer lied.</summary>
    /// <param name="misbehavior">How; null if that is not known.</param>
    /// <param name="isBanned">Whether it lied often enough for a ban.</param>
    public PeerSanction OnMisbehavior(ProvenMisbehavior? misbehavior, bool isBanned)
    {
        Offense = misbehavior;
        bool wasCoolingDown = CooldownLeft > TimeSpan.Zero;
        CooldownLeft = PeerPolicyOptions.MisbehaviorCooldown;
        if (_banLeft > TimeSpan.Zero) return PeerSanction.None;
        if (!isBanned || options.Configured || IsProtected) return wasCoolingDown ? PeerSanction.None : PeerSanction.CooledDown;

        if (_sinceBan > PeerPolicyOptions.BanHistoryRetention) Bans = 0;
        double factor = Math.Pow(2, Math.Min(Bans, 30));
        TimeSpan ban = PeerPolicyOptions.BanFirst * factor;
        _banLeft = ban < PeerPolicyOptions.BanMax ? ban : PeerPolicyOptions.BanMax;
        _sinceBan = TimeSpan.Zero;
        Bans++;
        return PeerSanction.Banned;
    }

    /// <summary>An operator blocks the peer until a time.</summary>
    public void Block(DateTimeOffset until) => _blockedUntil = until;

    /// <summary>An operator ends the block, the ban and the rest after a lie.</summary>
    public void Unblock()
    {
        _blockedUntil = DateTimeOffset.MinValue;
        if (_banLeft > TimeSpan.Zero) _sinceBan = TimeSpan.Zero;
        (_banLeft, CooldownLeft, Offense) = (TimeSpan.Zero, TimeSpan.Zero, null);
    }

    /// <summary>An operator protects the peer, or not any more.</summary>
    /// <returns>True if that is a change.</returns>
    public bool SetProtected(bool on)
    {
        if (on == IsProtected) return false;
        IsProtected = on;
        return true;
    }

    /// <summary>The lies were none: it is as if there had been no rest and no ban for them.</summary>
    public void RevertPenalties()
    {
        if (_banLeft > TimeSpan.Zero) Bans--;
        (_banLeft, CooldownLeft, Offense) = (TimeSpan.Zero, TimeSpan.Zero, null);
    }

    /// <summary>Lets wall time pass.</summary>
    /// <param name="passed">Time since the last call; zero or less if the clock went back.</param>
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

    /// <summary>Takes over what was persisted, as of the time when that was written.</summary>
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

    /// <summary>Adds what must outlive the process.</summary>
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
