using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Driving;

namespace OpSync.Modules.Fleet.PairRules;

/// <summary>The shortfall of a client under its present owner, as the standby's polls have confirmed it.</summary>
/// <param name="StalledFor">Time for which its head has not moved, although the standby had blocks for it.</param>
/// <param name="SafeStalledFor">The same for its safe head.</param>
/// <param name="IsFallingBehind">True if its lag keeps growing.</param>
internal readonly record struct ClientNeed(
    TimeSpan StalledFor = default, TimeSpan SafeStalledFor = default, bool IsFallingBehind = false)
{
    /// <summary>True if the standby has driven the client during this episode of lag.</summary>
    public bool WasDriven { get; init; }

    /// <summary>True during the backoff since then.</summary>
    public bool IsTrialDelayed { get; init; }
}

/// <summary>Measures the <see cref="ClientNeed"/> of one client.</summary>
/// <remarks>A duration ends when the last poll was sent, so a late response or a frozen standby is no stall.</remarks>
internal sealed class ClientNeedTracker(TimeSpan blockTime)
{
    /// <summary>The lag must grow in this many consecutive intervals, because one burst of blocks is no trend.</summary>
    private const int GrowthIntervalsMin = 2;

    private static readonly TimeSpan GrowthInterval = TimeSpan.FromSeconds(6);

    /// <summary>A client that lags by less than this is following the chain.</summary>
    private static readonly TimeSpan UsualLag = TimeSpan.FromSeconds(5);

    /// <summary>A longer lag counts as a new episode, because its cause may have changed.</summary>
    private static readonly TimeSpan EpisodeMax = TimeSpan.FromMinutes(10);

    /// <summary>A trial can move a client to a worse link, so it must be reversible. Each further one waits longer.</summary>
    private static readonly TimeSpan[] TrialBackoff =
        [TimeSpan.Zero, TimeSpan.FromMinutes(1), TimeSpan.FromMinutes(4), EpisodeMax];

    private (BlockId Head, string? Progress)? _position;
    private BlockId? _safe;
    private Instant? _stalledSince;
    private Instant? _safeStalledSince;
    private Instant? _ownedAt;
    private (TimeSpan Lag, Instant At)? _sample;
    private int _growthIntervals;
    private int _trials;   // claims of this instance during the episode

    /// <summary>True if the client was near the tip when its head last moved, and has responded ever since.</summary>
    public bool WasFollowing { get; private set; }

    /// <summary>Begins all durations again, because the owner has only now become able to advance the client.</summary>
    public void Restart()
    {
        _stalledSince = null;
        _safeStalledSince = null;
        _sample = null;
        _growthIntervals = 0;
    }

    /// <summary>Begins the stall again, because the owner has only now received the blocks that the client needs.</summary>
    public void RestartStall() => _stalledSince = null;

    /// <summary>Records that this instance drives the client.</summary>
    public void OnDriving(Instant now) => _ownedAt = now;

    /// <summary>Records that this instance has taken the client from an owner that was driving it.</summary>
    public void OnClaimed() => _trials = Math.Min(_trials + 1, TrialBackoff.Length - 1);

    /// <summary>Ends the episode of lag.</summary>
    public void OnAtTip()
    {
        _ownedAt = null;
        _trials = 0;
    }

    /// <param name="client">Null if the client is unreachable, or this instance owns it.</param>
    public ClientNeed Measure(ClientSituation? client, Instant now)
    {
        if (client is not { } seen)
        {
            Restart();
            _position = null;
            WasFollowing = false;
            return default;
        }

        TimeSpan lag = seen.Lag * blockTime;
        RecordMovement(seen.Heads, isNearTip: lag < UsualLag || seen.Lag <= 1);
        RecordLag(lag, now);
        _stalledSince = seen.Supply == BlockSupply.None ? null : _stalledSince ?? now;
        _safeStalledSince = seen.CanRaiseSafe ? _safeStalledSince ?? now : null;

        // In EL sync, the head stays behind until the last stage.
        bool isFallingBehind = _growthIntervals >= GrowthIntervalsMin && lag >= UsualLag && seen.Heads.Progress is null;
        return new ClientNeed(
            seen.PolledAt - _stalledSince ?? default, seen.PolledAt - _safeStalledSince ?? default, isFallingBehind)
        {
            WasDriven = now - _ownedAt < EpisodeMax,
            IsTrialDelayed = now - _ownedAt < TrialBackoff[_trials],
        };
    }

    private void RecordMovement(NodeHeads heads, bool isNearTip)
    {
        if (heads.Safe != _safe) _safeStalledSince = null;
        _safe = heads.Safe;
        if (_position == (heads.Unsafe, heads.Progress)) return;

        WasFollowing = heads.Unsafe.Number > _position?.Head.Number && isNearTip;
        if (WasFollowing) OnAtTip();
        _position = (heads.Unsafe, heads.Progress);
        _stalledSince = null;
    }

    private void RecordLag(TimeSpan lag, Instant now)
    {
        if (now - _sample?.At < GrowthInterval) return;

        if (lag > _sample?.Lag) _growthIntervals++;
        else if (lag < _sample?.Lag) _growthIntervals = 0;
        _sample = (lag, now);
    }
}
