namespace OpSync.Sync.Peers;

/// <summary>Divides a peer's requests among callers, and each caller's part among its claimants. Not thread-safe.</summary>
/// <remarks>
/// A claimant's weight follows its priority. A caller has the highest weight of its claimants, so more ranges gain it nothing.
/// There is no queue. A claimant that got less than it wanted has its share reserved for a while, until it tries again. An urgent
/// claim therefore overtakes immediately, and no claim starves.
/// When there are many claimants, most receive no blocks from the peer (<see cref="PeerRequester.IsUnproductive"/>), so
/// productive ones go first:
/// <code>
/// productive     by weight, as above
/// new            unless urgent: all together get 1 request per 3 of the productive claimants
/// unproductive   1 request per 16 of the others: enough to detect when blocks become available
/// </code>
/// </remarks>
internal sealed class FairShare
{
    /// <summary>
    /// Maximum number of claimants tracked. The least recently active one is evicted, and loses only its position.
    /// </summary>
    public const int ClaimantsMax = 256;

    /// <summary>
    /// Priorities are clamped to plus or minus this value, so a claim gets at least 1/256 of what any other gets.
    /// </summary>
    public const int PriorityMax = 2;

    /// <summary>Unproductive claimants get one request per this many requests of the others.</summary>
    private const int LastOneIn = 16;

    /// <summary>New claimants get one request per this many requests of productive claimants.</summary>
    private const int NewOneIn = 3;

    /// <summary>Burst allowance for new claimants: this many can get their first request immediately.</summary>
    private const int NewTurnsMax = 8;

    /// <summary>
    /// Maximum initial grant for a new claimant under contention. The outcome shows whether the peer has blocks for it.
    /// </summary>
    private const int FirstMax = 1;

    /// <summary>
    /// A claimant's share stays reserved for this long beyond its retry delay. A claimant that made a request within this time
    /// counts as active.
    /// </summary>
    private static readonly TimeSpan Grace = TimeSpan.FromMilliseconds(250);

    /// <summary>A claimant that got all it wanted returns with the responses, which even a distant peer sends by then.</summary>
    private static readonly TimeSpan RoundTripMax = TimeSpan.FromMilliseconds(500);

    private readonly Dictionary<string, Claimant> _claimants = [];
    private readonly Dictionary<string, Caller> _callers = [];
    private readonly StrideScheduler _scheduler = new();
    private int _sinceLast;   // requests of others since an unproductive claimant last got one
    private int _forNew = NewTurnsMax * NewOneIn;   // credit earned by productive claimants' requests and spent by new claimants

    /// <summary>Scheduling class, in order of precedence; see the class remarks.</summary>
    private enum Rank
    {
        Served,
        New,
        Unproductive,
    }

    /// <summary>Returns how many requests the claimant may send immediately.</summary>
    /// <param name="wanted">Number of requests wanted.</param>
    /// <param name="tokens">Number that the rate limit allows.</param>
    /// <param name="freeSlots">Number of free in-flight slots.</param>
    /// <returns>At most the wanted number and the free slots, and at most one more than the rate limit allows.</returns>
    public int Grant(in PeerRequester requester, int wanted, int tokens, int freeSlots, TimeSpan now)
    {
        int available = Math.Min(tokens, freeSlots);
        Claimant self = Find(requester, now);
        self.RequestedAt = now;
        self.Wanted = wanted;
        bool isOutranked = CollectCompetitors(self, now);

        // Reserving a token for a new claimant would delay the others, so it borrows one in advance.
        bool isPossible = wanted > 0 && (self.Rank == Rank.New ? freeSlots : available) > 0;
        if (isOutranked) return isPossible && TryTakeTurn(self) ? Count(1) : 0;

        Caller caller = self.Caller;
        bool isContested = _scheduler.Competitors.Count > 0 || caller.Claimants.Competitors.Count > 0;
        int most = self.IsNew && isContested ? Math.Min(wanted, FirstMax) : wanted;
        int callersPart = _scheduler.Divide(caller, most + caller.Shortfall, available);
        int ownPart = caller.Claimants.Divide(self, most, callersPart);
        _scheduler.Charge(caller, ownPart);
        caller.Claimants.Charge(self, ownPart);
        return Count(ownPart);

        int Count(int granted)
        {
            if (self.Rank != Rank.Unproductive) _sinceLast = Math.Min(LastOneIn, _sinceLast + granted);
            if (self.Rank == Rank.Served) _forNew = Math.Min(NewTurnsMax * NewOneIn, _forNew + granted);
            if (granted == 0) return 0;
            if (self.Rank == Rank.New) self.Rank = Rank.Unproductive;   // until it receives a block
            self.IsNew = false;
            return granted;
        }
    }

    /// <summary>Returns true if a claimant may send a small auxiliary request. No share is reserved for these.</summary>
    /// <param name="isSpare">True if a token is available.</param>
    public bool AllowsAuxiliary(string requester, bool isSpare, TimeSpan now)
    {
        if (!isSpare) return false;
        if (_claimants.GetValueOrDefault(requester) is { IsNew: false, Rank: Rank.Served }) return true;
        bool isOutranked = _claimants.Any(c => c.Key != requester && c.Value.Rank != Rank.Unproductive && c.Value.IsActive(now));
        return !isOutranked || TryTakeLowestTurn();
    }

    /// <summary>
    /// For a new or unproductive claimant, returns how many others of its class are waiting. The more there are, the longer its
    /// retry delay can be.
    /// </summary>
    public int CountWaiting(in PeerRequester requester, TimeSpan now)
    {
        Claimant self = Find(requester, now);
        return self.Rank == Rank.Served ? 0 : _claimants.Values.Count(c => c != self && c.Rank == self.Rank && c.IsWaiting(now));
    }

    /// <summary>Records the claimant's unmet demand and how long it stays reserved.</summary>
    public void RecordShortfall(in PeerRequester requester, int shortfall, TimeSpan retryAfter, TimeSpan now)
    {
        Claimant self = Find(requester, now);
        self.Shortfall = shortfall;
        self.Until = now + retryAfter + Grace;
    }

    public bool HasWaiting(TimeSpan now) => _claimants.Values.Any(c => c.IsWaiting(now));

    /// <summary>Returns the number of requests that recent claimants last wanted, and will probably want again.</summary>
    public int SumWanted(TimeSpan now) =>
        _claimants.Values.Sum(c => c.IsWaiting(now) || now - c.RequestedAt < RoundTripMax ? c.Wanted : 0);

    public bool Contains(string requester) => _claimants.ContainsKey(requester);

    /// <summary>Removes a claimant, and releases what is reserved for it.</summary>
    public void Remove(string requester)
    {
        if (_claimants.Remove(requester, out Claimant? claimant) && --claimant.Caller.Count == 0)
            _callers.Remove(claimant.Caller.Name);
    }

    /// <summary>Takes a turn for a lower-class claimant, if one is due.</summary>
    private bool TryTakeTurn(Claimant self)
    {
        if (self.Rank == Rank.Unproductive) return TryTakeLowestTurn();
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

    private Claimant Find(in PeerRequester requester, TimeSpan now)
    {
        // A shared range is charged to another owner when the owners change.
        if (!_claimants.TryGetValue(requester.Id, out Claimant? claimant) || claimant.Caller.Name != requester.Caller)
            claimant = Add(requester, now);

        int priority = requester.Priority;
        if (!requester.IsUnproductive || (claimant.IsNew && priority > 0)) claimant.Rank = Rank.Served;
        else claimant.Rank = claimant.IsNew ? Rank.New : Rank.Unproductive;
        int steps = requester.IsFleet ? priority - RangePriority.Fleet : priority;
        claimant.Stride = Math.Pow(4, -Math.Clamp(steps, -PriorityMax, PriorityMax));
        return claimant;
    }

    private Claimant Add(in PeerRequester requester, TimeSpan now)
    {
        Remove(requester.Id);
        if (_claimants.Count >= ClaimantsMax) Remove(_claimants.MinBy(c => c.Value.RequestedAt).Key);
        if (!_callers.TryGetValue(requester.Caller, out Caller? caller))
            _callers.Add(requester.Caller, caller = new Caller(requester.Caller));
        caller.Count++;
        return _claimants[requester.Id] = new Claimant(caller) { RequestedAt = now };
    }

    /// <summary>Collects the waiting claimants of the same rank: those of the same caller, and the callers of the rest.</summary>
    /// <returns>True if an active claimant has a better rank.</returns>
    private bool CollectCompetitors(Claimant self, TimeSpan now)
    {
        _scheduler.Competitors.Clear();
        self.Caller.Claimants.Competitors.Clear();
        foreach (Caller caller in _callers.Values)
        {
            caller.Shortfall = 0;
            caller.Stride = caller == self.Caller ? self.Stride : double.MaxValue;
        }

        bool isOutranked = false;
        foreach (Claimant other in _claimants.Values)
        {
            if (ReferenceEquals(other, self) || !other.IsActive(now)) continue;
            isOutranked |= other.Rank < self.Rank;
            other.Caller.Stride = Math.Min(other.Caller.Stride, other.Stride);
            if (!other.IsWaiting(now) || other.Rank != self.Rank) continue;
            if (other.Caller == self.Caller) self.Caller.Claimants.Competitors.Add(other);
            else if (other.Caller.Shortfall == 0) _scheduler.Competitors.Add(other.Caller);
            other.Caller.Shortfall += other.Shortfall;
        }

        return isOutranked;
    }

    /// <remarks>Its stride and its shortfall are computed from its claimants for each grant.</remarks>
    private sealed class Caller(string name) : StrideAccount
    {
        /// <summary>Number of its claimants.</summary>
        public int Count;

        public string Name => name;

        public StrideScheduler Claimants { get; } = new();
    }

    private sealed class Claimant(Caller caller) : StrideAccount
    {
        /// <summary>True until its first request is granted.</summary>
        public bool IsNew = true;

        public Rank Rank;
        public int Wanted;
        public TimeSpan Until;
        public TimeSpan RequestedAt;

        public Caller Caller => caller;

        /// <summary>Returns true if it has unmet demand and may still retry.</summary>
        public bool IsWaiting(TimeSpan now) => Shortfall > 0 && Until > now;

        /// <summary>Returns true if it is waiting or made a request very recently.</summary>
        public bool IsActive(TimeSpan now) => IsWaiting(now) || now - RequestedAt < Grace;
    }
}
