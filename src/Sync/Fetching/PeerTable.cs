using System.Numerics;
using static OpSync.Sync.Fetching.Monotonic;

namespace OpSync.Sync.Fetching;

/// <summary>The peers that one sync may ask, and what it knows of them. They are numbered, so that a height can remember them in
/// a row of bits.</summary>
/// <remarks>A peer that left keeps its number until a newcomer needs it. So a peer cannot end its rest by leaving and
/// returning.</remarks>
internal sealed class PeerTable
{
    /// <summary>A peer that gives less than this share of what it is asked for is of little use: it is asked when nobody else is
    /// left, and now and then for a block that is needed late.</summary>
    public const double YieldMin = 0.25;

    /// <summary>A peer that gives consecutive blocks in one answer is asked for more once this part of its slots is free. Each
    /// slot by itself would bring it single requests.</summary>
    private const int BatchReadyDivisor = 4;

    /// <summary>Wait this long for a useful peer before asking one that rarely delivers: some tokens of a slow server.</summary>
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
    private readonly int _presentMax;
    private readonly Random _random;
    private ResponseTimeModel _typical;
    private long _changes;

    /// <param name="presentMax">Peers present at most.</param>
    /// <param name="seed">Decides among equal peers.</param>
    /// <param name="departedMin">Peers remembered beyond those present, at least.</param>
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
        _random = new Random(seed);
    }

    /// <summary>64-bit words in a row of peers.</summary>
    public int Words { get; }

    public int Count { get; private set; }

    /// <summary>True if some available peer has a free slot.</summary>
    public bool AnyFree => _free.AsSpan().ContainsAnyExcept(0UL);

    /// <summary>True if some peer is <see cref="BatchReady"/>.</summary>
    public bool AnyBatchReady => _batchReady.AsSpan().ContainsAnyExcept(0UL);

    /// <summary>True if some peer could take a request now or when a slot is free.</summary>
    public bool AnyAvailable => _available.AsSpan().ContainsAnyExcept(0UL);

    /// <summary>Heights that may be asked for now.</summary>
    public BlockRange Within { get; set; }

    /// <summary>The peer with a number.</summary>
    public ref PeerEntry this[int number] => ref _entries[number];

    /// <summary>Peers present and speaking the protocol, resting or not.</summary>
    public ReadOnlySpan<ulong> Present => _present;

    /// <summary>Peers present, speaking the protocol and not resting, as of the last <see cref="Refresh"/>.</summary>
    public ReadOnlySpan<ulong> Available => _available;

    /// <summary>Those of them that have a free slot.</summary>
    public ReadOnlySpan<ulong> Free => _free;

    /// <summary>Those of them that had enough free slots for several blocks at the last <see cref="Refresh"/>, and have one
    /// still.</summary>
    public ReadOnlySpan<ulong> BatchReady => _batchReady;

    /// <summary>Those present that are asked before the others.</summary>
    public ReadOnlySpan<ulong> First => _first;

    /// <summary>Those present that are asked only for what no other gives.</summary>
    public ReadOnlySpan<ulong> Last => _last;

    /// <summary>Time of the last <see cref="Refresh"/>.</summary>
    public TimeSpan RefreshedAt { get; private set; }

    /// <summary>The peers that are or were present, by number.</summary>
    public ReadOnlySpan<PeerEntry> Known => _entries.AsSpan(0, _numbers.Count);

    /// <summary>The number of a peer that is or was present.</summary>
    public bool TryFind(PeerKey peer, out int number) => _numbers.TryGetValue(peer, out number);

    /// <summary>First half of replacing the set: lets peers go that are not offered any more.</summary>
    /// <param name="offers">The new set; what exceeds the maximum, and repetitions, are left out.</param>
    /// <param name="gone">Receives the numbers of peers that left; their requests must be closed before the second half.</param>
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

    /// <summary>Second half of replacing the set: lets newcomers in and takes over what changed.</summary>
    /// <param name="offers">As given to the first half.</param>
    /// <param name="reassigned">Receives numbers that now mean another peer, or one that was pardoned: nothing is known of them any
    /// more.</param>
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
            if (!entry.IsPresent) (entry.IsUnsupported, entry.MissingRange, entry.NotFoundStreak) = (false, default, 0);

            // Its lies were forgiven since: what was held against it is over.
            if (offer.Pardons > entry.Pardons)
            {
                entry.CooldownUntil = entry.PenalizedUntil = entry.SuspendedUntil = TimeSpan.MinValue;
                reassigned.Add(number);
            }

            entry.Pardons = offer.Pardons;
            entry.Origin = offer.Origin;
            entry.Preference = offer.Order;
            entry.ServesRuns = offer.Headers;
            entry.IsPresent = true;
            entry.InFlightMax = Math.Max(1, offer.InFlightMax);
        }

        Count = _kept.Count;
    }

    /// <summary>No new request before <paramref name="until"/>. A rest that ends later stays.</summary>
    public void StartCooldown(int number, TimeSpan until, RefusalReason reason)
    {
        ref PeerEntry entry = ref _entries[number];
        if (until <= entry.CooldownUntil) return;
        entry.CooldownUntil = until;
        entry.CooldownReason = reason;
    }

    /// <summary>A peer does not speak the protocol now. One that has just started may do so soon: its programs register their
    /// protocols one after the other.</summary>
    public void MarkUnsupported(int number, TimeSpan now)
    {
        _entries[number].IsUnsupported = true;
        _entries[number].UnsupportedUntil = After(now, RetryBackoff.Unsupported);
    }

    /// <summary>Lets peers be asked again that did not speak the protocol a while ago.</summary>
    public void ExpireUnsupported(TimeSpan now)
    {
        foreach (ref PeerEntry entry in _entries.AsSpan(0, _numbers.Count))
            entry.IsUnsupported &= entry.UnsupportedUntil > now;
    }

    /// <summary>Puts a peer aside that sent a block which does not fit the rules of the chain.</summary>
    public void Suspend(int number, TimeSpan until)
    {
        _entries[number].SuspendedUntil = until;
        StartCooldown(number, until, RefusalReason.Resting);
    }

    /// <summary>Lets peers that were put aside as doubtful be asked again, if there is nobody else.</summary>
    /// <param name="except">True for a peer that stays aside all the same.</param>
    public void ResumeSuspended(TimeSpan now, Func<PeerKey, bool> except)
    {
        foreach (ref readonly PeerEntry entry in Known)
        {
            if (entry.IsPresent && !entry.IsUnsupported && entry.SuspendedUntil <= now) return;
        }

        foreach (ref PeerEntry entry in _entries.AsSpan(0, _numbers.Count))
        {
            if (entry.IsPresent && entry.SuspendedUntil > now && !except(entry.Key)) entry.CooldownUntil = entry.SuspendedUntil = TimeSpan.MinValue;
        }
    }

    /// <summary>Works out who can be asked now.</summary>
    /// <returns>True if somebody can who could not before.</returns>
    public bool Refresh(TimeSpan now)
    {
        RefreshedAt = now;
        ExpireUnsupported(now);
        bool gained = false;
        for (int word = 0; word << 6 < _numbers.Count; word++)
        {
            ulong present = 0, available = 0, free = 0, batchReady = 0, first = 0, last = 0;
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

        return gained;
    }

    /// <summary>False if the peer rarely delivered of late.</summary>
    public bool IsUseful(int number) => _entries[number].Yield >= YieldMin;

    /// <summary>The time to expect of an answer: as the peer's other answers took, or as is typical if it has given
    /// none.</summary>
    public TimeSpan EstimateResponseTime(int number, long bytes)
    {
        ref readonly ResponseTimeModel replies = ref _entries[number].Replies;
        return replies.IsKnown ? replies.For(bytes) : _typical.For(bytes);
    }

    /// <summary>How much longer an answer of this size takes than an empty one; 1 or more.</summary>
    public double Weight(int bytes) => _typical.Weight(bytes);

    /// <summary>Learns from an answer.</summary>
    /// <param name="shared">Bytes of all its answers in that time: they share its line.</param>
    /// <param name="taken">From asking to its end.</param>
    public void RecordResponse(int number, int bytes, long shared, TimeSpan taken)
    {
        _entries[number].Replies.AddSample(shared, taken);
        _typical.AddSample(bytes, taken);
    }

    /// <summary>Learns that an answer takes longer than this, if the peer was thought to be faster.</summary>
    public void RecordSlowResponse(int number, int bytes, TimeSpan waited)
    {
        if (waited > EstimateResponseTime(number, bytes)) _entries[number].Replies.AddSample(bytes, waited);
    }

    /// <summary>Learns that it gave what it was asked for, or not.</summary>
    /// <param name="weight">Weight of this request in the average, above 0 and less than 1.</param>
    public void RecordYield(int number, bool served, double weight)
    {
        ref double yield = ref _entries[number].Yield;
        yield += ((served ? 1 : 0) - yield) * weight;
    }

    /// <summary>Notes that a request has been open for so long.</summary>
    public void RecordWait(int number, int bytes, TimeSpan waited)
    {
        TimeSpan overdue = waited - EstimateResponseTime(number, bytes);
        if (overdue > _entries[number].Overdue) _entries[number].Overdue = overdue;
    }

    /// <summary>True if there is a useful peer besides these that can be asked now or soon.</summary>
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

    /// <summary>True if somebody present, resting or not, is none of these.</summary>
    public bool AnyPresent(ReadOnlySpan<ulong> except)
    {
        for (int word = 0; word < Words; word++)
        {
            if ((_present[word] & ~except[word]) != 0) return true;
        }

        return false;
    }

    /// <summary>True if somebody present, resting or not, may hold a height.</summary>
    /// <param name="lacking">Those that said they do not.</param>
    public bool AnyMayHold(ulong height, ReadOnlySpan<ulong> lacking)
    {
        for (int word = 0; word < Words; word++)
        {
            if ((Holding(word, height, ignoresGuesses: false) & ~lacking[word]) != 0) return true;
        }

        return false;
    }

    /// <summary>Counts a request made.</summary>
    public void OnRequestStarted(int number, int bytes)
    {
        ref PeerEntry entry = ref _entries[number];
        entry.InFlightBytes += bytes;
        if (++entry.InFlight < entry.InFlightMax) return;
        _free[number >> 6] &= ~(1UL << (number & 63));
        _batchReady[number >> 6] &= ~(1UL << (number & 63));
    }

    /// <summary>Counts a request closed.</summary>
    public void OnRequestEnded(int number, int bytes)
    {
        _entries[number].InFlight--;
        _entries[number].InFlightBytes -= bytes;
    }

    /// <summary>When the first resting peer may be asked again; <see cref="TimeSpan.MaxValue"/> if none rests.</summary>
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

    /// <summary>Why peers that are present cannot be asked, each reason once.</summary>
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

    /// <summary>Those present, resting or not, that may hold a height, by what they lacked so far: 64 of them, as a word of
    /// a row.</summary>
    /// <param name="ignoresGuesses">Take all that are present: the others did not help.</param>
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
