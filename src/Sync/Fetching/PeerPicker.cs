using System.Numerics;

namespace OpSync.Sync.Fetching;

/// <summary>The urgency of a request, which determines how its peer is selected.</summary>
internal enum RequestUrgency
{
    /// <summary>The cursor's height: the fastest peer, which may exceed its in-flight limit by one.</summary>
    Cursor,

    /// <summary>One of the next heights, or a hedged request: the fastest peer with a free slot.</summary>
    Near,

    /// <summary>
    /// A height that is needed soon: the fastest peer with many free slots. The following heights go to the same peer, so that
    /// one response can carry them all.
    /// </summary>
    Soon,

    /// <summary>
    /// A height that is needed later, and those following it: the least loaded peer that is fast enough. This keeps the fastest
    /// peers free.
    /// </summary>
    Far,
}

/// <summary>Selects the peer for a height: by measured speed if the block is needed soon, otherwise by load.</summary>
/// <param name="seed">Seeds the random exploration of peers.</param>
internal sealed class PeerPicker(HeightOrder order, RequestWindow window, PeerTable peers, WindowBudget bytes, int seed)
{
    /// <summary>
    /// One in this many selections explores a peer of unknown speed, or a random peer, so that changes in speed are detected.
    /// </summary>
    private const int ExploreOneIn = 32;

    /// <summary>
    /// Hysteresis: another peer replaces the favorite only if its cost is below this fraction of the favorite's.
    /// </summary>
    private const double StickyShare = 0.8;

    /// <summary>To replace the favorite, another peer must also be better by this many milliseconds.</summary>
    private const double StickyMargin = 2;

    /// <summary>
    /// A fast peer is worth waiting for if it becomes free within this time, which equals a few tokens of an op-node server.
    /// </summary>
    private static readonly TimeSpan Soon = TimeSpan.FromMilliseconds(500);

    /// <summary>Maximum number of consecutive heights assigned to one peer.</summary>
    private const int RunMax = 32;

    private readonly Random _random = new(seed);
    private readonly ulong[] _eligible = new ulong[peers.Words];   // peers eligible for the height, busy or not
    private readonly ulong[] _subset = new ulong[peers.Words];
    private int _favorite = -1;
    private (int Peer, ulong Last, int Length) _run = (-1, 0, 0);   // consecutive heights assigned to one peer
    private ulong _height;

    /// <summary>The peer to use first whenever possible, or null.</summary>
    public PeerKey? Preferred { get; set; }

    private bool IsNextOfRun => _height + 1 == _run.Last || _height == _run.Last + 1;

    /// <summary>Selects a peer: the preferred one, otherwise by measured speed or load.</summary>
    /// <param name="excluded">Peers to exclude.</param>
    /// <param name="within">Time until the block is needed. Slower peers are used only if there are no others.</param>
    /// <returns>The peer's index, or -1 if no peer is available or it is better to wait for a busy one.</returns>
    public int Pick(long offset, ReadOnlySpan<ulong> excluded, RequestUrgency urgency, TimeSpan within)
    {
        _height = order.At(offset);
        bool isRetry = IsRetryRound(offset);
        for (int word = 0; word < _eligible.Length; word++)
            _eligible[word] = peers.Holding(word, _height, isRetry) & ~excluded[word];
        if (FindFreePreferred() is { } preferred)
        {
            return urgency is RequestUrgency.Cursor or RequestUrgency.Near || Has(peers.BatchReady, preferred) ? preferred : -1;
        }

        if (peers.First.ContainsAnyExcept(0UL))
        {
            for (int word = 0; word < _eligible.Length; word++) _subset[word] = _eligible[word] & peers.First[word];
            if (BestFree(_subset, urgency, within, PeerTable.YieldMin) is var early and >= 0) return early;
        }

        ExcludeLastResort();
        if (urgency != RequestUrgency.Cursor) ExcludeSaturated();
        if (urgency != RequestUrgency.Cursor && _random.Next(ExploreOneIn) == 0 && Explore(urgency) is var any and >= 0)
        {
            if (IsNextOfRun) _run.Last = _height;   // the run continues after this height
            return any;
        }

        int best = PickUseful(urgency, within, PeerTable.YieldMin);
        if (best < 0 && MayUseUnreliable(offset) && !AnySoon(TimeSpan.MaxValue)) best = PickUseful(urgency, within, yieldMin: 0);
        if (best >= 0 && urgency != RequestUrgency.Far) _favorite = best;
        return best;
    }

    /// <summary>Returns true if an eligible peer, busy or not, has not been tried yet.</summary>
    public bool AnyLeft(long offset, ReadOnlySpan<ulong> tried)
    {
        bool mayUseUnreliable = MayUseUnreliable(offset);
        for (int word = 0; word < tried.Length; word++)
        {
            ulong left = peers.Holding(word, order.At(offset), IsRetryRound(offset)) & peers.Available[word] & ~tried[word];
            if (mayUseUnreliable && left != 0) return true;
            for (; left != 0; left &= left - 1)
            {
                if (peers.IsUseful((word << 6) + BitOperations.TrailingZeroCount(left))) return true;
            }
        }

        return false;
    }

    private int? FindFreePreferred() =>
        Preferred is { } key && peers.TryFind(key, out int peer) && Has(peers.Free, peer) && Has(_eligible, peer) ? peer : null;

    /// <summary>From the second round on, peers also receive requests for heights that they appear to lack.</summary>
    private bool IsRetryRound(long offset) => window[offset].Rounds > 0;

    /// <summary>
    /// A peer that rarely delivers is used only if all others lack the block or have failed. Until then, retrying the others
    /// after a backoff is more promising.
    /// </summary>
    private bool MayUseUnreliable(long offset) => IsRetryRound(offset) || !peers.AnyUseful(window.Lacking(offset));

    /// <summary>Excludes last-resort peers while any other peer may serve the block.</summary>
    private void ExcludeLastResort()
    {
        if (!peers.Last.ContainsAnyExcept(0UL)) return;
        for (int word = 0; word < _eligible.Length; word++) _subset[word] = ~_eligible[word] | peers.Last[word];
        if (!peers.AnyUseful(_subset)) return;
        for (int word = 0; word < _eligible.Length; word++) _eligible[word] &= ~peers.Last[word];
    }

    /// <summary>Excludes saturated peers, so that no height waits for one while a slower peer has an idle writer.</summary>
    private void ExcludeSaturated()
    {
        for (int word = 0; word < _eligible.Length; word++) _eligible[word] &= ~peers.Saturated[word];
    }

    /// <summary>Returns true if the height can join the current run, if that run's peer is still eligible.</summary>
    private bool ContinuesRun(RequestUrgency urgency) =>
        urgency is RequestUrgency.Soon or RequestUrgency.Far && _run.Peer >= 0 && _run.Length < RunMax && IsNextOfRun
        && peers[_run.Peer].ServesRuns;

    private int PickUseful(RequestUrgency urgency, TimeSpan within, double yieldMin)
    {
        int best = BestFree(_eligible, urgency, within, yieldMin);
        if (best >= 0) return best;
        if (urgency == RequestUrgency.Cursor)
            best = Best(peers.Available, _eligible, urgency, TimeSpan.MaxValue, yieldMin, reserve: true);
        if (best >= 0 || within == TimeSpan.MaxValue) return best;

        // No free peer is fast enough. If a fast peer is merely busy, wait for it.
        bool isWorthWaiting = urgency == RequestUrgency.Far
            ? Best(peers.Available, _eligible, urgency, within, yieldMin) >= 0
            : AnySoon(within);
        if (isWorthWaiting) return -1;
        return BestFree(_eligible, urgency == RequestUrgency.Far ? RequestUrgency.Soon : urgency, TimeSpan.MaxValue, yieldMin);
    }

    /// <summary>Returns the best free peer. Non-urgent heights go in runs to peers with many free slots.</summary>
    private int BestFree(ReadOnlySpan<ulong> eligible, RequestUrgency urgency, TimeSpan within, double yieldMin)
    {
        if (urgency is RequestUrgency.Cursor or RequestUrgency.Near) return Best(peers.Free, eligible, urgency, within, yieldMin);
        int best = Best(peers.BatchReady, eligible, urgency, within, yieldMin);
        if (best >= 0) _run = (best, _height, best == _run.Peer && IsNextOfRun ? _run.Length + 1 : 1);
        return best;
    }

    private int Best(
        ReadOnlySpan<ulong> among, ReadOnlySpan<ulong> eligible,
        RequestUrgency urgency, TimeSpan within, double yieldMin, bool reserve = false)
    {
        int best = -1;
        double bestCost = 0;
        bool isRunning = ContinuesRun(urgency);
        for (int word = 0; word < among.Length; word++)
        {
            for (ulong bits = among[word] & eligible[word]; bits != 0; bits &= bits - 1)
            {
                int number = (word << 6) + BitOperations.TrailingZeroCount(bits);
                ref readonly PeerEntry entry = ref peers[number];
                if (entry.Yield < yieldMin || !IsQuick(in entry, within, ifUnknown: true)) continue;
                if (reserve && entry.InFlight > entry.InFlightMax) continue;
                if (isRunning && number == _run.Peer) return number;
                double cost = urgency == RequestUrgency.Far ? 0 : Cost(number);
                if (best >= 0 && (cost > bestCost || (cost == bestCost && !IsLessLoaded(in entry, in peers[best])))) continue;
                best = number;
                bestCost = cost;
            }
        }

        return best;
    }

    /// <summary>Returns true if a peer that is fast enough becomes available shortly.</summary>
    private bool AnySoon(TimeSpan within)
    {
        TimeSpan soon = peers.RefreshedAt + Soon;
        for (int word = 0; word < _eligible.Length; word++)
        {
            for (ulong bits = _eligible[word]; bits != 0; bits &= bits - 1)
            {
                int number = (word << 6) + BitOperations.TrailingZeroCount(bits);
                ref readonly PeerEntry entry = ref peers[number];
                if (peers.IsUseful(number) && entry.CooldownUntil <= soon && IsQuick(in entry, within, ifUnknown: false))
                    return true;
            }
        }

        return false;
    }

    /// <summary>Returns true if the peer is expected to serve the block before it is needed.</summary>
    private bool IsQuick(in PeerEntry entry, TimeSpan within, bool ifUnknown)
    {
        if (within == TimeSpan.MaxValue) return true;
        return entry.Replies.IsKnown ? entry.Replies.For(bytes.SizeExpected + entry.InFlightBytes) <= within : ifUnknown;
    }

    /// <summary>Returns the peer's expected response time, scaled up if the peer is busy or often fails to deliver.</summary>
    private double Cost(int number)
    {
        ref readonly PeerEntry entry = ref peers[number];
        double busy = 1 + ((double)entry.InFlight / entry.InFlightMax);
        TimeSpan time = peers.EstimateResponseTime(number, bytes.SizeExpected + entry.InFlightBytes) + entry.Overdue;
        double cost = time.TotalMilliseconds * busy / Math.Max(PeerTable.YieldMin, entry.Yield);
        return number == _favorite ? Math.Max(0, (cost * StickyShare) - StickyMargin) : cost;
    }

    /// <summary>Picks a peer uniformly at random, preferring peers of unknown speed.</summary>
    /// <remarks>
    /// Taking a height out of a run turns one exchange into three. That is done only for a peer that may get no other request.
    /// </remarks>
    private int Explore(RequestUrgency urgency)
    {
        int chosen = -1;
        int seen = 0;
        bool isUnknown = false;
        bool splitsRun = ContinuesRun(urgency);
        for (int word = 0; word < _eligible.Length; word++)
        {
            for (ulong bits = peers.Free[word] & _eligible[word]; bits != 0; bits &= bits - 1)
            {
                int number = (word << 6) + BitOperations.TrailingZeroCount(bits);
                ref readonly PeerEntry entry = ref peers[number];
                bool unknown = !entry.Replies.IsKnown;
                if (isUnknown && !unknown) continue;
                if (!MayExplore(number, urgency, splitsRun)) continue;
                if (unknown && !isUnknown)
                {
                    isUnknown = true;
                    seen = 0;
                }

                if (_random.Next(++seen) == 0) chosen = number;
            }
        }

        return chosen;
    }

    private bool MayExplore(int number, RequestUrgency urgency, bool splitsRun)
    {
        ref readonly PeerEntry entry = ref peers[number];
        if (peers.IsUseful(number)) return !splitsRun || (!entry.Replies.IsKnown && entry.InFlight == 0);
        return entry.InFlight == 0 && (urgency == RequestUrgency.Far || entry.Blocks > 0);
    }

    private static bool Has(ReadOnlySpan<ulong> row, int number) => (row[number >> 6] >> (number & 63) & 1) != 0;

    private static bool IsLessLoaded(in PeerEntry a, in PeerEntry b)
    {
        long mine = (long)a.InFlight * b.InFlightMax;
        long other = (long)b.InFlight * a.InFlightMax;
        return mine != other ? mine < other : a.Order < b.Order;
    }
}
