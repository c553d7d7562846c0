namespace OpSync.Sync.Peers;

/// <summary>Shares what a peer can take between those who want it, by weight. Not thread-safe.</summary>
/// <remarks>
/// Stride scheduling: a claimant that is given n requests moves ahead by n / weight, and the next request goes to the one
/// furthest behind. Nobody waits in a queue. A claimant that got less than it wanted is remembered for a while, and its share is
/// kept until it asks again. So an urgent claim overtakes at once, and each claim gets its share however many others ask.
///
/// Of a crowd, most ask in vain (<see cref="PeerRequester.IsUnproductive"/>). So whoever gets something goes first:
/// <code>
/// gets something       by weight, as above
/// is new               unless it is urgent: beside those, one request after three of theirs, for all newcomers together
/// asks in vain         beside any others, one after sixteen of theirs: enough to notice once there is something
/// </code>
/// </remarks>
internal sealed class FairShare
{
    /// <summary>Claimants remembered. The one that asked longest ago is forgotten first, which costs it nothing but its
    /// place.</summary>
    public const int ClaimantsMax = 256;

    /// <summary>Priorities beyond this, up or down, count as this: so a claim gets at least 1/256 of what another gets.</summary>
    public const int PriorityMax = 2;

    /// <summary>Those who ask in vain get one request after so many of the others.</summary>
    private const int LastOneIn = 16;

    /// <summary>Newcomers get one request after so many of those who get something.</summary>
    private const int NewOneIn = 3;

    /// <summary>Turns that newcomers save up: so many get their first request at once.</summary>
    private const int NewTurnsMax = 8;

    /// <summary>Where others want something too, a newcomer gets no more at first: what comes of it shows whether there is
    /// anything for it.</summary>
    private const int FirstMax = 1;

    /// <summary>The share of a claimant is kept this much longer than it was told to wait. One who asked so lately is still
    /// there.</summary>
    private static readonly TimeSpan Grace = TimeSpan.FromMilliseconds(250);

    private readonly Dictionary<string, Claimant> _claimants = [];
    private readonly List<Claimant> _competitors = [];
    private double _pass;
    private int _sinceLast;   // requests of others since one who asks in vain got one
    private int _forNew = NewTurnsMax * NewOneIn;   // requests of those who get something, less those that newcomers' turns took

    /// <summary>Who goes first; see the remarks of the class.</summary>
    private enum Rank
    {
        Served,
        New,
        InVain,
    }

    /// <summary>How many requests the claimant may make now.</summary>
    /// <param name="wanted">How many it wants.</param>
    /// <param name="tokens">How many the rate allows.</param>
    /// <param name="freeSlots">How many may be open besides those that are.</param>
    /// <returns>Never more than wanted, or than there is room for. One more than the rate allows, at most.</returns>
    public int Grant(in PeerRequester requester, int wanted, int tokens, int freeSlots, TimeSpan now)
    {
        int available = Math.Min(tokens, freeSlots);
        Claimant self = Find(requester, now);
        self.RequestedAt = now;
        _competitors.Clear();
        bool isOutranked = false;
        foreach (Claimant other in _claimants.Values)
        {
            if (ReferenceEquals(other, self) || !other.IsActive(now)) continue;
            isOutranked |= other.Rank < self.Rank;
            if (!other.IsWaiting(now) || other.Rank != self.Rank) continue;
            _competitors.Add(other);
            other.Simulated = (other.Pass, other.Shortfall);
        }

        // To keep a token for a newcomer until it comes would hold the others up. So it gets one in advance.
        bool isPossible = wanted > 0 && (self.Rank == Rank.New ? freeSlots : available) > 0;
        if (isOutranked) return isPossible && TryTakeTurn(self) ? Count(1) : 0;

        // A pause saves nothing up, and requests that nobody else wanted cost nothing.
        if (self.Pass < _pass) self.Pass = _pass;
        if (_competitors.Count == 0)
        {
            _pass = self.Pass;
            return Count(Math.Min(wanted, available));
        }

        int granted = 0, most = self.IsNew ? Math.Min(wanted, FirstMax) : wanted;
        double pass = self.Pass;
        for (int left = available; left > 0 && granted < most; left--)
        {
            if (Next(pass + self.Stride) is { } competitor)
            {
                competitor.Simulated = (competitor.Simulated.Pass + competitor.Stride, competitor.Simulated.Lacks - 1);
                continue;
            }

            granted++;
            pass += self.Stride;
        }

        self.Pass = pass;
        _pass = _competitors.Min(r => r.Pass);
        if (pass < _pass) _pass = pass;
        return Count(granted);

        int Count(int granted)
        {
            if (self.Rank != Rank.InVain) _sinceLast = Math.Min(LastOneIn, _sinceLast + granted);
            if (self.Rank == Rank.Served) _forNew = Math.Min(NewTurnsMax * NewOneIn, _forNew + granted);
            if (granted == 0) return 0;
            if (self.Rank == Rank.New) self.Rank = Rank.InVain;   // until something comes of it
            self.IsNew = false;
            return granted;
        }
    }

    /// <summary>Whether a claimant may ask for something small besides its requests. No share is kept for that.</summary>
    /// <param name="isSpare">True if what it takes is there.</param>
    public bool AllowsAuxiliary(string requester, bool isSpare, TimeSpan now)
    {
        if (!isSpare) return false;
        if (_claimants.GetValueOrDefault(requester) is { IsNew: false, Rank: Rank.Served }) return true;
        bool isOutranked = _claimants.Any(c => c.Key != requester && c.Value.Rank != Rank.InVain && c.Value.IsActive(now));
        return !isOutranked || TryTakeLowestTurn();
    }

    /// <summary>How many others like it wait, if the claimant is new or asks in vain. Of a crowd nobody needs to come back
    /// soon.</summary>
    public int CountWaiting(in PeerRequester requester, TimeSpan now)
    {
        Claimant self = Find(requester, now);
        return self.Rank == Rank.Served ? 0 : _claimants.Values.Count(c => c != self && c.Rank == self.Rank && c.IsWaiting(now));
    }

    /// <summary>Remembers what the claimant did not get, and until when that is kept.</summary>
    public void RecordShortfall(in PeerRequester requester, int shortfall, TimeSpan retryAfter, TimeSpan now)
    {
        Claimant self = Find(requester, now);
        self.Shortfall = shortfall;
        self.Until = now + retryAfter + Grace;
    }

    /// <summary>Whether it is the turn of one who stands back.</summary>
    private bool TryTakeTurn(Claimant self)
    {
        if (self.Rank == Rank.InVain) return TryTakeLowestTurn();
        if (_forNew < NewOneIn) return false;
        _forNew -= NewOneIn;
        return true;
    }

    private bool TryTakeLowestTurn()
    {
        if (_sinceLast < LastOneIn) return false;
        _sinceLast = 0;
        return true;
    }

    /// <summary>The rival whose next request would end first, if that is before <paramref name="finish"/>.</summary>
    private Claimant? Next(double finish)
    {
        Claimant? first = null;
        foreach (Claimant competitor in _competitors)
        {
            if (competitor.Simulated.Lacks == 0) continue;
            double done = competitor.Simulated.Pass + competitor.Stride;
            if (done >= finish) continue;
            finish = done;
            first = competitor;
        }

        return first;
    }

    private Claimant Find(in PeerRequester requester, TimeSpan now)
    {
        if (!_claimants.TryGetValue(requester.Id, out Claimant? claimant))
        {
            if (_claimants.Count >= ClaimantsMax) _claimants.Remove(_claimants.MinBy(c => c.Value.RequestedAt).Key);
            _claimants.Add(requester.Id, claimant = new Claimant { RequestedAt = now, Pass = _pass });
        }

        int priority = requester.IsUnproductive ? requester.Priority - PeerRequester.LowestPriority + PriorityMax : requester.Priority;
        claimant.Rank = !requester.IsUnproductive || (claimant.IsNew && priority > 0) ? Rank.Served
            : claimant.IsNew ? Rank.New : Rank.InVain;
        claimant.Stride = Math.Pow(4, -Math.Clamp(priority, -PriorityMax, PriorityMax));
        return claimant;
    }

    private sealed class Claimant
    {
        /// <summary>Weight, inverted: how far one request moves it ahead.</summary>
        public double Stride;

        /// <summary>True until it has got a request.</summary>
        public bool IsNew = true;

        public Rank Rank;
        public double Pass;
        public int Shortfall;
        public TimeSpan Until;
        public TimeSpan RequestedAt;
        public (double Pass, int Lacks) Simulated;

        /// <summary>True if it got less than it wanted, and may come back.</summary>
        public bool IsWaiting(TimeSpan now) => Shortfall > 0 && Until > now;

        /// <summary>True if it waits, or asked a moment ago.</summary>
        public bool IsActive(TimeSpan now) => IsWaiting(now) || now - RequestedAt < Grace;
    }
}
