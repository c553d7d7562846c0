using OpSync.Sync.Fetching;
using static OpSync.Sync.Fetching.Monotonic;

namespace OpSync.Sync.StateSync;

/// <summary>An open request for a group of keys.</summary>
/// <param name="source">Number of the source that was asked.</param>
/// <param name="size">Bytes expected.</param>
/// <param name="lostAt">Without any outcome until then, a message was lost.</param>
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

    /// <summary>A request for the same keys that was open when this one was made, or ended. Then they are not lost with
    /// it.</summary>
    public KeyRequest? Duplicate { get; set; }
}

/// <summary>The open requests of a fetch that asks for keys in groups.</summary>
/// <remarks>
/// <code>
/// keys ──► a free source ──► open ──► answer ──► the source rests, or is asked again
///   ▲        the fastest       │ late: another source gets the same keys as well (<see cref="HedgingPolicy"/>)
///   └──── what did not come ◄──┘ lost: no outcome at all
/// </code>
/// Which keys a source gets, and how many, is the owner's to say. Heights have a scheduler of their own
/// (<see cref="RequestScheduler"/>), since they have a window and an order of urgency.
/// </remarks>
internal sealed class KeyRequests(int seed)
{
    /// <summary>Copies of keys as a share of those asked for once.</summary>
    private const double HedgeShare = 1.0 / 64;

    /// <summary>So few keys are always copied: everything may wait for one of them, and for a silent source.</summary>
    private const int FewKeys = 16;

    private static readonly TimeSpan HedgeDelayMin = TimeSpan.FromMilliseconds(100);

    private readonly Dictionary<ulong, KeyRequest> _inFlight = [];
    private readonly HedgingPolicy _hedging = new(HedgeShare, HedgeDelayMin, StateFetchOptions.HedgeDelayMax);
    private ulong _lastId;
    private TimeSpan _pausedUntil = TimeSpan.MinValue;
    private int _localFaults;   // in a row
    private TimeSpan _hedgeDue = TimeSpan.MaxValue;

    /// <summary>All sources that are or were there.</summary>
    public PeerTable Sources { get; } = new(StateFetchOptions.SourcesMax, seed, departedMin: 3 * StateFetchOptions.SourcesMax);

    public int Count => _inFlight.Count;

    /// <summary>Replaces the set of sources.</summary>
    /// <param name="reassigned">Receives the numbers that mean somebody else now, or somebody forgiven.</param>
    /// <param name="gained">True if somebody came.</param>
    /// <returns>The requests to those that left, closed.</returns>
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

    /// <summary>The sources that can be asked now, the fastest first.</summary>
    /// <param name="size">Bytes of a usual answer.</param>
    public List<int> GetFreeSources(int size, TimeSpan now)
    {
        _hedgeDue = TimeSpan.MaxValue;
        List<int> free = [];
        if (now < _pausedUntil) return free;
        Sources.ExpireUnsupported(now);
        for (int i = 0; i < Sources.Known.Length; i++)
        {
            ref readonly PeerEntry source = ref Sources[i];
            if (source is { IsPresent: true, IsUnsupported: false, HasFreeSlot: true } && source.CooldownUntil <= now) free.Add(i);
        }

        free.Sort((a, b) => Rank(a).CompareTo(Rank(b)));
        return free;

        (int, TimeSpan, int) Rank(int source)
        {
            int preference = Sources[source].Preference switch { PeerPreference.First => 0, PeerPreference.Usual => 1, _ => 2 };
            return (preference, Sources.EstimateResponseTime(source, size), Sources[source].Order);
        }
    }

    /// <summary>Makes a request.</summary>
    /// <param name="count">Keys in it.</param>
    /// <param name="size">Bytes expected.</param>
    /// <param name="lostAfter">Without any outcome for so long, a message was lost.</param>
    /// <param name="late">The late request of which this is a copy, or null.</param>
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

    /// <summary>Finds a late request whose keys another source may be asked for as well. To be called when there is nothing else,
    /// or nothing as urgent, to ask this source for.</summary>
    /// <param name="countNeeded">How many keys of a request are still needed, and may come from this source.</param>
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

    /// <summary>Learns how long an answer took.</summary>
    /// <param name="size">Its bytes.</param>
    public void RecordResponse(int source, int size, TimeSpan taken)
    {
        Sources.RecordResponse(source, size, size, taken);
        _hedging.AddSample(taken / Sources.Weight(size));
        _localFaults = 0;
    }

    /// <summary>Lets a source rest as its answer deserves.</summary>
    /// <param name="retryAfter">For how long it said that it should not be asked; zero if it did not.</param>
    /// <returns>False if it had no chance to answer.</returns>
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

    /// <summary>Closes the requests whose answers were lost. Their sources rest as after any other failure.</summary>
    public IReadOnlyList<KeyRequest> Expire(TimeSpan now)
    {
        KeyRequest[] lost = CloseAll(r => r.LostAt <= now);
        foreach (KeyRequest request in lost) ApplyOutcome(request, FetchOutcome.Timeout, TimeSpan.Zero, now);
        return lost;
    }

    /// <summary>Forgets all requests: no keys are needed any more.</summary>
    public void Clear() => _inFlight.Clear();

    /// <summary>When there will be something to do, if nothing else happens.</summary>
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
