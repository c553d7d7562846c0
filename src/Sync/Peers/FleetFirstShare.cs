namespace OpSync.Sync.Peers;

/// <summary>
/// Gives the fleet's gaps 15 of 16 contested requests to a peer, and all other claimants the rest. Not thread-safe.
/// </summary>
/// <remarks>
/// Each side divides its part with its own <see cref="FairShare"/>, and uses whatever the other side does not want. A gap
/// whose blocks the peer lacks is unproductive, and so is not on the fleet's side. It could otherwise starve all callers.
/// </remarks>
internal sealed class FleetFirstShare
{
    /// <summary>Number of the fleet's contested requests that earn the others one request.</summary>
    private const int TurnCost = 15;

    /// <summary>Limits the requests that the others can save up, and so the delay of the fleet's next gap.</summary>
    private const int CreditMax = 4 * TurnCost;

    private readonly FairShare _fleet = new();
    private readonly FairShare _others = new();
    private int _credit;   // contested requests of the fleet that the others have not yet matched

    private int Turns => _credit / TurnCost;

    /// <inheritdoc cref="FairShare.Grant"/>
    public int Grant(in PeerRequester requester, int wanted, int tokens, int freeSlots, TimeSpan now) => requester.IsFleet
        ? GrantToFleet(requester, wanted, tokens, freeSlots, now)
        : GrantToOther(requester, wanted, tokens, freeSlots, now);

    /// <inheritdoc cref="FairShare.AllowsAuxiliary"/>
    public bool AllowsAuxiliary(string requester, bool isSpare, TimeSpan now)
    {
        if (_fleet.Contains(requester)) return isSpare;
        bool isContested = _fleet.HasWaiting(now);
        if ((isContested && Turns == 0) || !_others.AllowsAuxiliary(requester, isSpare, now)) return false;
        if (isContested) _credit -= TurnCost;
        return true;
    }

    /// <inheritdoc cref="FairShare.CountWaiting"/>
    public int CountWaiting(in PeerRequester requester, TimeSpan now) => SideOf(requester).CountWaiting(requester, now);

    /// <inheritdoc cref="FairShare.RecordShortfall"/>
    public void RecordShortfall(in PeerRequester requester, int shortfall, TimeSpan retryAfter, TimeSpan now) =>
        SideOf(requester).RecordShortfall(requester, shortfall, retryAfter, now);

    private FairShare SideOf(in PeerRequester requester) => requester.IsFleet ? _fleet : _others;

    private int GrantToFleet(in PeerRequester requester, int wanted, int tokens, int freeSlots, TimeSpan now)
    {
        _others.Remove(requester.Id);
        bool isContested = _others.HasWaiting(now);
        int available = Math.Min(tokens, freeSlots);

        // Only one request is reserved, so that a caller that is slow to retry cannot leave the peer idle.
        if (isContested && available > 0 && _credit + available > TurnCost) available--;
        int granted = _fleet.Grant(requester, wanted, available, freeSlots, now);
        if (isContested) _credit = Math.Min(CreditMax, _credit + granted);
        return granted;
    }

    private int GrantToOther(in PeerRequester requester, int wanted, int tokens, int freeSlots, TimeSpan now)
    {
        _fleet.Remove(requester.Id);
        int needed = _fleet.SumWanted(now);
        if (needed == 0) return _others.Grant(requester, wanted, tokens, freeSlots, now);

        int spare = Math.Max(0, Math.Min(tokens, freeSlots) - needed);
        int allowed = spare + Turns;
        int granted = _others.Grant(requester, wanted, Math.Min(tokens, allowed), Math.Min(freeSlots, allowed), now);
        _credit -= TurnCost * Math.Max(0, granted - spare);
        return granted;
    }
}
