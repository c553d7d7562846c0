using OpSync.Sync.Fetching;
using static OpSync.Sync.Fetching.Monotonic;

namespace OpSync.Modules.State.Tries;

/// <summary>An in-flight request for a batch of keys.</summary>
/// <param name="source">Index of the data source that received the request.</param>
/// <param name="size">Expected response size in bytes.</param>
/// <param name="lostAt">If there is no outcome by this time, a message was lost.</param>
internal sealed class KeyRequest(
    ulong id, PeerKey peer, int source, StateKeys keys, int size, TimeSpan requestedAt, TimeSpan lostAt)
{
    public ulong Id => id;

    public PeerKey Peer => peer;

    public int Source => source;

    public StateKeys Keys => keys;

    public int Size => size;

    public TimeSpan RequestedAt => requestedAt;

    public TimeSpan LostAt => lostAt;

    /// <summary>
    /// The other in-flight request of a hedged pair. While it exists, the keys need no retry if this request fails.
    /// </summary>
    public KeyRequest? Duplicate { get; set; }
}

/// <summary>Tracks the in-flight requests of a fetch that requests keys in batches.</summary>
/// <remarks>
/// <code>
/// keys ──► a free source ──► in flight ──► response ──► cooldown, or the next request
///   ▲        the fastest       │ late: hedged to another source (<see cref="HedgingPolicy"/>)
///   └──── keys not received ◄──┘ lost: no outcome at all
/// </code>
/// The owner decides which keys a data source gets, and how many. Block heights have a separate scheduler
/// (<see cref="RequestScheduler"/>), because they have a window and an order of urgency.
/// </remarks>
internal sealed class KeyRequests(int seed)
{
    /// <summary>Hedged keys as a fraction of the keys in first requests.</summary>
    private const double HedgeShare = 1.0 / 64;

    /// <summary>
    /// A request with at most this many keys is always hedged: one key at an unresponsive source can block the entire fetch.
    /// </summary>
    private const int FewKeys = 16;

    private static readonly TimeSpan HedgeDelayMin = TimeSpan.FromMilliseconds(100);

    private readonly Dictionary<ulong, KeyRequest> _inFlight = [];
    private readonly HedgingPolicy _hedging = new(HedgeShare, HedgeDelayMin, StateFetchOptions.HedgeDelayMax);
    private ulong _lastId;
    private TimeSpan _pausedUntil = TimeSpan.MinValue;
    private int _localFaults;   // consecutive
    private TimeSpan _hedgeDue = TimeSpan.MaxValue;

    /// <summary>All current and departed data sources.</summary>
    public PeerTable Sources { get; } = new(StateFetchOptions.SourcesMax, seed, departedMin: 3 * StateFetchOptions.SourcesMax);

    public int Count => _inFlight.Count;

    /// <summary>Replaces the set of data sources.</summary>
    /// <param name="reassigned">Receives the indexes that were reassigned, or whose penalties were cleared.</param>
    /// <param name="gained">True if a source was added.</param>
    /// <returns>The closed requests of the sources that were removed.</returns>
    public IReadOnlyList<KeyRequest> SetSources(IReadOnlyList<AvailablePeer> offers, List<int> reassigned, out bool gained)
    {
        int before = Sources.Count;
        List<int> gone = [];
        Sources.RemoveDeparted(offers, gone);
        KeyRequest[] ended = CloseAll(r => gone.Contains(r.Source));
        Sources.AddOrUpdate(offers, reassigned);
        gained = Sources.Count > before - gone.Count;
        return ended;
    }

    /// <summary>Returns the data sources that can accept a request, the fastest first.</summary>
    /// <param name="size">Typical response size in bytes.</param>
    public List<int> GetFreeSources(int size, TimeSpan now)
    {
        _hedgeDue = TimeSpan.MaxValue;
        List<int> free = [];
        if (now < _pausedUntil) return free;
        Sources.ExpireUnsupported(now);
        for (int i = 0; i < Sources.Known.Length; i++)
        {
            ref readonly PeerEntry source = ref Sources[i];
            if (source is { IsPresent: true, IsUnsupported: false, HasFreeSlot: true } && source.CooldownUntil <= now)
                free.Add(i);
        }

        free.Sort((a, b) => Rank(a).CompareTo(Rank(b)));
        return free;

        (int, TimeSpan, int) Rank(int source)
        {
            int preference = Sources[source].Preference switch { PeerPreference.First => 0, PeerPreference.Usual => 1, _ => 2 };
            return (preference, Sources.EstimateResponseTime(source, size), Sources[source].Order);
        }
    }

    /// <summary>Starts tracking a new request.</summary>
    /// <param name="count">Number of keys.</param>
    /// <param name="size">Expected response size in bytes.</param>
    /// <param name="lostAfter">If there is no outcome within this time, a message was lost.</param>
    /// <param name="late">The late request that this one hedges, or null.</param>
    public KeyRequest Begin(
        int source, StateKeys keys, int count, int size, TimeSpan lostAfter, KeyRequest? late, TimeSpan now)
    {
        PeerKey peer = Sources[source].Key;
        KeyRequest request = new(++_lastId, peer, source, keys, size, now, After(now, lostAfter)) { Duplicate = late };
        if (late is not null) late.Duplicate = request;
        _inFlight.Add(request.Id, request);
        _hedging.Count(count, isHedge: late is not null);
        Sources.OnRequestStarted(source, size);
        return request;
    }

    /// <summary>
    /// Finds a late request that can be hedged to this data source. Call it only if the source has no equally urgent work.
    /// </summary>
    /// <param name="countNeeded">Returns how many keys of a request are still needed and may come from this source.</param>
    public KeyRequest? FindLate(int source, Func<KeyRequest, int> countNeeded, TimeSpan now)
    {
        foreach (KeyRequest request in _inFlight.Values)
        {
            if (request.Duplicate is not null || request.Source == source) continue;
            TimeSpan due = After(request.RequestedAt, _hedging.HedgeDelay(Sources.Weight(request.Size)));
            if (due > now) _hedgeDue = Min(_hedgeDue, due);
            else if (countNeeded(request) is > 0 and var count && (count <= FewKeys || _hedging.Allows(count, isIdle: true)))
                return request;
        }

        return null;
    }

    /// <summary>Closes the request that a reply belongs to; null if it is not open.</summary>
    public KeyRequest? Close(ulong id, PeerKey peer) =>
        _inFlight.TryGetValue(id, out KeyRequest? request) && request.Peer == peer ? Close(request) : null;

    /// <summary>Records a response time.</summary>
    /// <param name="size">Response size in bytes.</param>
    public void RecordResponse(int source, int size, TimeSpan taken)
    {
        Sources.RecordResponse(source, size, size, taken);
        _hedging.AddSample(taken / Sources.Weight(size));
        _localFaults = 0;
    }

    /// <summary>Applies the cooldown that the outcome requires to the data source.</summary>
    /// <param name="retryAfter">The retry delay that the source requested; zero if none.</param>
    /// <returns>False if the source had no chance to respond.</returns>
    public bool ApplyOutcome(KeyRequest request, FetchOutcome outcome, TimeSpan retryAfter, TimeSpan now)
    {
        TimeSpan cooldown = outcome switch
        {
            FetchOutcome.Timeout or FetchOutcome.Failed => StateFetchOptions.FailureCooldown,
            FetchOutcome.Malformed or FetchOutcome.HashMismatch => StateFetchOptions.MisbehaviorCooldown,
            FetchOutcome.NotAsked => RetryBackoff.NotConnected,
            FetchOutcome.RateLimited when retryAfter == TimeSpan.Zero => RetryBackoff.RateLimited,
            _ => retryAfter > TimeSpan.Zero ? RetryBackoff.AfterRefusal(retryAfter) : TimeSpan.Zero,
        };
        RefusalReason reason = outcome switch
        {
            FetchOutcome.RateLimited => RefusalReason.RateLimited,
            FetchOutcome.NotAsked => RefusalReason.NotConnected,
            _ => RefusalReason.Resting,
        };
        if (cooldown > TimeSpan.Zero) Sources.StartCooldown(request.Source, After(now, cooldown), reason);
        if (outcome == FetchOutcome.Timeout) Sources.RecordSlowResponse(request.Source, request.Size, now - request.RequestedAt);
        if (outcome == FetchOutcome.Unsupported) Sources.MarkUnsupported(request.Source, now);
        if (outcome == FetchOutcome.OurFault)
        {
            // Requests that failed together count as one.
            if (now >= _pausedUntil) _pausedUntil = After(now, RetryBackoff.AfterLocalFault(_localFaults++));
        }
        else
        {
            _localFaults = 0;
        }

        return outcome is not (FetchOutcome.RateLimited or FetchOutcome.OurFault or FetchOutcome.NotAsked);
    }

    /// <summary>
    /// Closes the requests whose responses were lost. Their sources get the same cooldown as for any other failure.
    /// </summary>
    public IReadOnlyList<KeyRequest> Expire(TimeSpan now)
    {
        KeyRequest[] lost = CloseAll(r => r.LostAt <= now);
        foreach (KeyRequest request in lost) ApplyOutcome(request, FetchOutcome.Timeout, TimeSpan.Zero, now);
        return lost;
    }

    /// <summary>Discards all requests, because no more keys are needed.</summary>
    public void Clear() => _inFlight.Clear();

    /// <summary>Returns the time of the next scheduled work, if no event arrives first.</summary>
    public TimeSpan NextDue(TimeSpan now)
    {
        TimeSpan due = Min(_hedgeDue, Sources.NextCooldownEnd(now));
        foreach (KeyRequest request in _inFlight.Values) due = Min(due, request.LostAt);
        return _pausedUntil > now ? Min(due, _pausedUntil) : due;
    }

    private KeyRequest[] CloseAll(Func<KeyRequest, bool> which)
    {
        KeyRequest[] all = [.. _inFlight.Values.Where(which)];
        foreach (KeyRequest request in all) Close(request);
        return all;
    }

    private KeyRequest Close(KeyRequest request)
    {
        _inFlight.Remove(request.Id);
        Sources.OnRequestEnded(request.Source, request.Size);
        if (request.Duplicate is { } duplicate) duplicate.Duplicate = null;
        return request;
    }
}
