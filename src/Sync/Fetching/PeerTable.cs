using System.Numerics;
using static OpSync.Sync.Fetching.Monotonic;

namespace OpSync.Sync.Fetching;

/// <summary>
/// The peers available to one sync, and their statistics. Each peer has an index, so that a height can track peers in a bitset.
/// </summary>
/// <remarks>
/// A departed peer keeps its index until a new peer needs it, so a peer cannot escape its cooldown by reconnecting.
/// </remarks>
internal sealed class PeerTable
{
    /// <summary>
    /// A peer that serves less than this fraction of its requests is of little use. It is used only when no other peer is left,
    /// and occasionally for a non-urgent block.
    /// </summary>
    public const double YieldMin = 0.25;

    /// <summary>
    /// A peer that serves consecutive blocks in one response gets new requests once 1/N of its slots are free. Refilling each
    /// slot immediately would produce single-block requests.
    /// </summary>
    private const int BatchReadyDivisor = 4;

    /// <summary>
    /// How long to wait for a useful peer before using one that rarely delivers: a few tokens of a slow server.
    /// </summary>
    private static readonly TimeSpan UsefulWait = TimeSpan.FromSeconds(2);

    private readonly Dictionary<PeerKey, int> _numbers = [];
    private readonly HashSet<PeerKey> _kept = [];
    private readonly PeerEntry[] _entries;
    private readonly ulong[] _present;
    private readonly ulong[] _available;
    private readonly ulong[] _free;
    private readonly ulong[] _batchReady;
    private readonly ulong[] _first;
    private readonly ulong[] _last;
    private readonly ulong[] _saturated;
    private readonly int _presentMax;
    private readonly Random _random;
    private ResponseTimeModel _typical;
    private long _changes;
    private bool _hasSeveralSilos;   // with one silo, no other writer could take the blocks

    /// <param name="presentMax">Maximum number of present peers.</param>
    /// <param name="seed">Breaks ties between equal peers.</param>
    /// <param name="departedMin">Minimum number of departed peers to retain.</param>
    public PeerTable(int presentMax, int seed, int departedMin = 64)
    {
        _presentMax = presentMax;
        Words = (presentMax + departedMin + 63) / 64;
        _entries = new PeerEntry[Words * 64];
        _present = new ulong[Words];
        _available = new ulong[Words];
        _free = new ulong[Words];
        _batchReady = new ulong[Words];
        _first = new ulong[Words];
        _last = new ulong[Words];
        _saturated = new ulong[Words];
        _random = new Random(seed);
    }

    /// <summary>Length of a peer bitset, in 64-bit words.</summary>
    public int Words { get; }

    public int Count { get; private set; }

    /// <summary>True if some available peer has a free slot.</summary>
    public bool AnyFree => _free.AsSpan().ContainsAnyExcept(0UL);

    /// <summary>True if some peer is <see cref="BatchReady"/>.</summary>
    public bool AnyBatchReady => _batchReady.AsSpan().ContainsAnyExcept(0UL);

    /// <summary>True if some peer could take a request now or when a slot is free.</summary>
    public bool AnyAvailable => _available.AsSpan().ContainsAnyExcept(0UL);

    /// <summary>True if some peer is <see cref="Saturated"/>.</summary>
    public bool AnySaturated => _saturated.AsSpan().ContainsAnyExcept(0UL);

    /// <summary>The heights that may currently be requested.</summary>
    public BlockRange Within { get; set; }

    /// <summary>The peer at an index.</summary>
    public ref PeerEntry this[int number] => ref _entries[number];

    /// <summary>Present peers that support the protocol, including those in cooldown.</summary>
    public ReadOnlySpan<ulong> Present => _present;

    /// <summary>Present peers that support the protocol and are not in cooldown, as of the last <see cref="Refresh"/>.</summary>
    public ReadOnlySpan<ulong> Available => _available;

    /// <summary>Available peers whose silo has enough blocks to store (see <see cref="SiloLoad"/>).</summary>
    public ReadOnlySpan<ulong> Saturated => _saturated;

    /// <summary>Available peers that have a free slot and are not <see cref="Saturated"/>.</summary>
    public ReadOnlySpan<ulong> Free => _free;

    /// <summary>
    /// Available peers that had enough free slots for several blocks at the last <see cref="Refresh"/>, and still have at least
    /// one.
    /// </summary>
    public ReadOnlySpan<ulong> BatchReady => _batchReady;

    /// <summary>Present peers that are selected before the others.</summary>
    public ReadOnlySpan<ulong> First => _first;

    /// <summary>Present peers that are used only for blocks that no other peer serves.</summary>
    public ReadOnlySpan<ulong> Last => _last;

    /// <summary>Time of the last <see cref="Refresh"/>.</summary>
    public TimeSpan RefreshedAt { get; private set; }

    /// <summary>All present and departed peers, by index.</summary>
    public ReadOnlySpan<PeerEntry> Known => _entries.AsSpan(0, _numbers.Count);

    /// <summary>Finds the index of a present or departed peer.</summary>
    public bool TryFind(PeerKey peer, out int number) => _numbers.TryGetValue(peer, out number);

    /// <summary>Returns a peer's silo; null if it is unknown, and outside a cluster.</summary>
    public SiloLoad? SiloOf(PeerKey peer) => TryFind(peer, out int number) ? _entries[number].Silo : null;

    /// <summary>Records the silo that sends a peer's requests. Blocks that are already queued stay with their silo.</summary>
    public void SetSilo(PeerKey peer, string name)
    {
        if (!TryFind(peer, out int number)) return;
        SiloLoad? silo = null;
        foreach (ref readonly PeerEntry other in Known)
        {
            if (other.Silo?.Name == name) silo = other.Silo;
        }

        ref PeerEntry entry = ref _entries[number];
        entry.Silo?.AddRequested(-entry.InFlight, -entry.InFlightBytes);
        entry.Silo = silo ?? new SiloLoad(name);
        entry.Silo.AddRequested(entry.InFlight, entry.InFlightBytes);
        _hasSeveralSilos = false;
        foreach (ref readonly PeerEntry other in Known) _hasSeveralSilos |= other.Silo is not null && other.Silo != entry.Silo;
    }

    /// <summary>Step 1 of replacing the peer set: removes the peers that are not in the new set.</summary>
    /// <param name="offers">The new set. Duplicates and entries beyond the maximum are ignored.</param>
    /// <param name="gone">Receives the indexes of removed peers. Their requests must be closed before step 2.</param>
    public void RemoveDeparted(IReadOnlyList<AvailablePeer> offers, List<int> gone)
    {
        _changes++;
        _kept.Clear();
        foreach (AvailablePeer offer in offers)
        {
            if (_kept.Count < _presentMax) _kept.Add(offer.Peer);
        }

        for (int i = 0; i < _entries.Length; i++)
        {
            ref PeerEntry entry = ref _entries[i];
            if (!entry.IsPresent || _kept.Contains(entry.Key)) continue;
            entry.IsPresent = false;
            entry.LeftAt = _changes;
            gone.Add(i);
        }
    }

    /// <summary>Step 2 of replacing the peer set: adds new peers and updates existing ones.</summary>
    /// <param name="offers">The same set as in step 1.</param>
    /// <param name="reassigned">
    /// Receives the indexes that were reassigned or whose penalties were cleared. Their history no longer applies.
    /// </param>
    public void AddOrUpdate(IReadOnlyList<AvailablePeer> offers, List<int> reassigned)
    {
        foreach (AvailablePeer offer in offers)
        {
            if (!_kept.Contains(offer.Peer)) continue;
            if (!_numbers.TryGetValue(offer.Peer, out int number))
            {
                number = Number(offer.Peer, reassigned);
                _entries[number] = PeerEntry.New(offer, order: _random.Next());
            }

            ref PeerEntry entry = ref _entries[number];
            if (!entry.IsPresent)
            {
                entry.IsUnsupported = false;
                entry.MissingRange = default;
                entry.NotFoundStreak = 0;
            }

            // The peer's penalties were cleared, so end its cooldowns.
            if (offer.Pardons > entry.Pardons)
            {
                entry.CooldownUntil = entry.PenalizedUntil = entry.SuspendedUntil = TimeSpan.MinValue;
                reassigned.Add(number);
            }

            entry.Pardons = offer.Pardons;
            entry.Origin = offer.Origin;
            entry.Preference = offer.Order;
            entry.ServesRuns = offer.ServesRuns || offer.Headers;
            entry.IsPresent = true;
            entry.InFlightMax = Math.Max(1, offer.InFlightMax);
        }

        Count = _kept.Count;
    }

    /// <summary>Blocks new requests until <paramref name="until"/>. An existing cooldown that ends later is kept.</summary>
    public void StartCooldown(int number, TimeSpan until, RefusalReason reason)
    {
        ref PeerEntry entry = ref _entries[number];
        if (until <= entry.CooldownUntil) return;
        entry.CooldownUntil = until;
        entry.CooldownReason = reason;
    }

    /// <summary>Ends the cooldown of a peer that had no free slot, because it has just served a block.</summary>
    /// <remarks>
    /// Ranges that share a peer, such as a stream's chunks, are refused all the time. A peer that serves runs empties all of its
    /// slots before the shortest cooldown has passed.
    /// </remarks>
    public void OnSlotFreed(int number)
    {
        ref PeerEntry entry = ref _entries[number];
        if (entry is { ServesRuns: true, CooldownReason: RefusalReason.InFlightFull }) entry.CooldownUntil = TimeSpan.MinValue;
    }

    /// <summary>
    /// Temporarily marks a peer as not supporting the protocol. A peer that has just started may support it soon, because
    /// protocols are registered one by one.
    /// </summary>
    public void MarkUnsupported(int number, TimeSpan now)
    {
        _entries[number].IsUnsupported = true;
        _entries[number].UnsupportedUntil = After(now, RetryBackoff.Unsupported);
    }

    /// <summary>Clears expired "unsupported" marks.</summary>
    public void ExpireUnsupported(TimeSpan now)
    {
        foreach (ref PeerEntry entry in _entries.AsSpan(0, _numbers.Count))
            entry.IsUnsupported &= entry.UnsupportedUntil > now;
    }

    /// <summary>Suspends a peer that sent a block that violates the chain rules.</summary>
    public void Suspend(int number, TimeSpan until)
    {
        _entries[number].SuspendedUntil = until;
        StartCooldown(number, until, RefusalReason.Resting);
    }

    /// <summary>Resumes suspended peers if no other peer is available.</summary>
    /// <param name="except">Returns true for a peer that must stay suspended.</param>
    public void ResumeSuspended(TimeSpan now, Func<PeerKey, bool> except)
    {
        foreach (ref readonly PeerEntry entry in Known)
        {
            if (entry.IsPresent && !entry.IsUnsupported && entry.SuspendedUntil <= now) return;
        }

        foreach (ref PeerEntry entry in _entries.AsSpan(0, _numbers.Count))
        {
            if (entry.IsPresent && entry.SuspendedUntil > now && !except(entry.Key))
                entry.CooldownUntil = entry.SuspendedUntil = TimeSpan.MinValue;
        }
    }

    /// <summary>Recomputes which peers are available.</summary>
    /// <returns>True if a peer has become available.</returns>
    public bool Refresh(TimeSpan now)
    {
        RefreshedAt = now;
        ExpireUnsupported(now);
        bool gained = false;
        for (int word = 0; word << 6 < _numbers.Count; word++)
        {
            ulong present = 0;
            ulong available = 0;
            ulong free = 0;
            ulong batchReady = 0;
            ulong first = 0;
            ulong last = 0;
            for (int bit = 0; bit < 64; bit++)
            {
                ref PeerEntry entry = ref _entries[(word << 6) + bit];
                entry.Overdue = TimeSpan.Zero;
                if (!entry.IsPresent || entry.IsUnsupported) continue;
                present |= 1UL << bit;
                if (entry.Preference == PeerPreference.First) first |= 1UL << bit;
                if (entry.Preference == PeerPreference.Last) last |= 1UL << bit;
                if (entry.CooldownUntil > now) continue;
                available |= 1UL << bit;
                int slots = entry.InFlightMax - entry.InFlight;
                if (slots > 0) free |= 1UL << bit;
                if (slots > 0 && (!entry.ServesRuns || slots >= entry.InFlightMax / BatchReadyDivisor)) batchReady |= 1UL << bit;
            }

            gained |= (available & ~_available[word]) != 0;
            _present[word] = present;
            _available[word] = available;
            _free[word] = free;
            _batchReady[word] = batchReady;
            _first[word] = first;
            _last[word] = last;
        }

        MarkSaturated();
        return gained;
    }

    /// <summary>Returns false if the peer has rarely delivered recently.</summary>
    public bool IsUseful(int number) => _entries[number].Yield >= YieldMin;

    /// <summary>Returns the expected response time, from the peer's history, or from that of all peers if it has none.</summary>
    public TimeSpan EstimateResponseTime(int number, long bytes)
    {
        ref readonly ResponseTimeModel replies = ref _entries[number].Replies;
        return replies.IsKnown ? replies.For(bytes) : _typical.For(bytes);
    }

    /// <summary>Returns the ratio of the response time for this size to that of an empty response; at least 1.</summary>
    public double Weight(int bytes) => _typical.Weight(bytes);

    /// <summary>Records a response time.</summary>
    /// <param name="shared">Total bytes of the peer's responses during that time, which share its bandwidth.</param>
    /// <param name="taken">Time from the request to the end of the response.</param>
    public void RecordResponse(int number, int bytes, long shared, TimeSpan taken)
    {
        _entries[number].Replies.AddSample(shared, taken);
        _typical.AddSample(bytes, taken);
    }

    /// <summary>Records a lower bound for a response time, if it exceeds the current estimate.</summary>
    public void RecordSlowResponse(int number, int bytes, TimeSpan waited)
    {
        if (waited > EstimateResponseTime(number, bytes)) _entries[number].Replies.AddSample(bytes, waited);
    }

    /// <summary>Records whether the peer served a request.</summary>
    /// <param name="weight">Weight of this request in the moving average, between 0 and 1, exclusive.</param>
    public void RecordYield(int number, bool served, double weight)
    {
        ref double yield = ref _entries[number].Yield;
        yield += ((served ? 1 : 0) - yield) * weight;
    }

    /// <summary>Records how long a request has been in flight.</summary>
    public void RecordWait(int number, int bytes, TimeSpan waited)
    {
        TimeSpan overdue = waited - EstimateResponseTime(number, bytes);
        if (overdue > _entries[number].Overdue) _entries[number].Overdue = overdue;
    }

    /// <summary>Returns true if a useful peer other than the given ones is available or will be soon.</summary>
    public bool AnyUseful(ReadOnlySpan<ulong> except)
    {
        for (int word = 0; word < Words; word++)
        {
            for (ulong bits = _present[word] & ~except[word]; bits != 0; bits &= bits - 1)
            {
                int number = (word << 6) + BitOperations.TrailingZeroCount(bits);
                if (IsUseful(number) && _entries[number].CooldownUntil <= RefreshedAt + UsefulWait) return true;
            }
        }

        return false;
    }

    /// <summary>Returns true if any peer other than the given ones is present, even in cooldown.</summary>
    public bool AnyPresent(ReadOnlySpan<ulong> except)
    {
        for (int word = 0; word < Words; word++)
        {
            if ((_present[word] & ~except[word]) != 0) return true;
        }

        return false;
    }

    /// <summary>Returns true if any present peer, even in cooldown, may have the height.</summary>
    /// <param name="lacking">Peers that reported the height as not found.</param>
    public bool AnyMayHold(ulong height, ReadOnlySpan<ulong> lacking)
    {
        for (int word = 0; word < Words; word++)
        {
            if ((Holding(word, height, ignoresGuesses: false) & ~lacking[word]) != 0) return true;
        }

        return false;
    }

    /// <summary>Counts a started request.</summary>
    public void OnRequestStarted(int number, int bytes)
    {
        ref PeerEntry entry = ref _entries[number];
        entry.InFlightBytes += bytes;
        entry.Silo?.AddRequested(1, bytes);
        if (IsSaturated(entry.Silo)) MarkSaturated();
        if (++entry.InFlight < entry.InFlightMax) return;
        _free[number >> 6] &= ~(1UL << (number & 63));
        _batchReady[number >> 6] &= ~(1UL << (number & 63));
    }

    /// <summary>Counts a closed request.</summary>
    public void OnRequestEnded(int number, int bytes)
    {
        _entries[number].InFlight--;
        _entries[number].InFlightBytes -= bytes;
        _entries[number].Silo?.AddRequested(-1, -bytes);
    }

    /// <summary>Returns when the next cooldown ends; <see cref="TimeSpan.MaxValue"/> if no peer is in cooldown.</summary>
    public TimeSpan NextCooldownEnd(TimeSpan now)
    {
        TimeSpan end = TimeSpan.MaxValue;
        foreach (ref readonly PeerEntry entry in Known)
        {
            TimeSpan until = entry.IsUnsupported ? entry.UnsupportedUntil : entry.CooldownUntil;
            if (entry.IsPresent && until > now && until < end) end = until;
        }

        return end;
    }

    /// <summary>Returns the distinct reasons why present peers are unavailable.</summary>
    public SortedSet<RefusalReason> CooldownReasons(TimeSpan now)
    {
        SortedSet<RefusalReason> reasons = [];
        foreach (ref readonly PeerEntry entry in Known)
        {
            if (!entry.IsPresent) continue;
            if (entry.IsUnsupported) reasons.Add(RefusalReason.Unsupported);
            else if (entry.CooldownUntil > now) reasons.Add(entry.CooldownReason);
        }

        return reasons;
    }

    /// <summary>
    /// Returns one 64-bit word of the bitset of present peers, including those in cooldown, that are estimated to have a height.
    /// </summary>
    /// <param name="ignoresGuesses">True to include all present peers, because the likely ones did not serve the block.</param>
    public ulong Holding(int word, ulong height, bool ignoresGuesses)
    {
        ulong holding = _present[word];
        for (ulong bits = ignoresGuesses ? 0 : holding; bits != 0; bits &= bits - 1)
        {
            int bit = BitOperations.TrailingZeroCount(bits);
            ref readonly PeerEntry entry = ref _entries[(word << 6) + bit];
            if (entry.MissingRange.Covers(height, Within)) holding &= ~(1UL << bit);
        }

        return holding;
    }

    private bool IsSaturated(SiloLoad? silo) => silo is not null && (_hasSeveralSilos ? silo.IsSaturated : silo.IsFull);

    private void MarkSaturated()
    {
        Array.Clear(_saturated);
        for (int number = 0; number < _numbers.Count; number++)
        {
            if (!IsSaturated(_entries[number].Silo)) continue;
            int word = number >> 6;
            ulong bit = 1UL << (number & 63);
            _saturated[word] |= _available[word] & bit;
            _free[word] &= ~bit;
            _batchReady[word] &= ~bit;
        }
    }

    private int Number(PeerKey peer, List<int> renumbered)
    {
        int number = _numbers.Count;
        if (number == _entries.Length)
        {
            long earliest = long.MaxValue;
            for (int i = 0; i < _entries.Length; i++)
            {
                if (_entries[i].IsPresent || _entries[i].LeftAt >= earliest) continue;
                earliest = _entries[i].LeftAt;
                number = i;
            }

            _numbers.Remove(_entries[number].Key);
            renumbered.Add(number);
        }

        _numbers.Add(peer, number);
        return number;
    }
}
