namespace OpSync.Modules.Fleet.PairRules;

/// <summary>
/// Replicates operator decisions between the two instances of an HA pair, so that a decision made on one applies to both.
/// </summary>
/// <remarks>
/// Each decision has a version vector: the number of changes made by each instance. A version that includes all changes of the
/// other wins, regardless of clock skew. A node that was resumed during a network partition therefore stays resumed.
/// <code>
///            local   remote
/// paused     1 0     1 0     both have the pause, then the connection is lost
/// resumed    2 0     1 0     2 0 includes all changes of 1 0, so it wins
/// </code>
/// If both instances changed the same decision concurrently, the later change wins. Its time is transmitted as an age, because
/// the clocks may differ. A delayed message makes a change look later, never earlier. For changes that are close together, only
/// the instance that made the later one can therefore prove their order.
/// </remarks>
internal sealed class PairDecisionReplica(IEnumerable<PairDecision> known)
{
    /// <summary>Maximum number of decisions. Those that restore the default are evicted first, oldest first.</summary>
    public const int DecisionsMax = 4_096;

    /// <summary>Ages are accurate to one round trip, so a received decision can look later by up to this much.</summary>
    private static readonly TimeSpan SameTime = TimeSpan.FromSeconds(10);

    /// <summary>Tolerance for an age that spans a restart, and therefore depends on the wall clock.</summary>
    private static readonly TimeSpan ClockTolerance = TimeSpan.FromSeconds(1);

    /// <summary>Tolerance for an end time that was persisted and read back.</summary>
    private static readonly TimeSpan SameEnd = TimeSpan.FromSeconds(2);

    private readonly Dictionary<string, PairDecision> _all = known.ToDictionary(static d => d.Key);

    /// <summary>The time of each key's last local command. Unlike that of a received or reloaded decision, it is exact.</summary>
    private readonly Dictionary<string, Instant> _commandTimes = [];

    /// <summary>All decisions.</summary>
    public IReadOnlyCollection<PairDecision> All => _all.Values;

    /// <summary>Incremented on each change, which the caller must persist.</summary>
    public long Changes { get; private set; }

    /// <summary>Returns the decision for a key, or null.</summary>
    public PairDecision? Find(string key) => _all.GetValueOrDefault(key);

    /// <summary>
    /// Records the local state. If it differs from the result of the last decision, it counts as a new local decision.
    /// </summary>
    /// <param name="mark">Changes whenever a decision is applied locally.</param>
    /// <param name="value">The decided value; empty for the default.</param>
    /// <param name="at">The time with which a new decision competes in a conflict; null for now.</param>
    public void RecordLocal(string key, string mark, string value, Instant? end, Instant now, Instant? at = null)
    {
        PairDecision? last = Find(key);
        if (last is null ? value.Length == 0 : last.Mark is null || last.Mark == mark) return;

        // An expired pause is not a decision. Otherwise it would win as the later change and end a newer pause on the other
        // instance.
        if (value.Length == 0 && last?.End <= now + SameEnd) MarkApplied(key, mark);
        else Set(new PairDecision(key, value, (last?.Own ?? 0) + 1, last?.Others ?? 0, at ?? now) { End = end, Mark = mark });
    }

    /// <summary>Records a command as a pending decision, which replaces every version that this instance has received.</summary>
    /// <remarks>A command counts even if it changes nothing here, because the other instance may have had its opposite.</remarks>
    public void Decide(string key, string value, Instant? end, Instant now)
    {
        PairDecision? last = Find(key);
        Set(new PairDecision(key, value, (last?.Own ?? 0) + 1, last?.Others ?? 0, now) { End = end });
    }

    /// <summary>Like <see cref="Decide"/>, for a command whose time of arrival is known, and can decide a conflict.</summary>
    public void DecideCommand(string key, string value, Instant? end, Instant arrivedAt)
    {
        Decide(key, value, end, arrivedAt);
        _commandTimes[key] = arrivedAt;
    }

    /// <summary>Undoes <see cref="Decide"/>. The decision must not have been applied or sent.</summary>
    public void Revert(string key, PairDecision? previous)
    {
        _all.Remove(key);
        _commandTimes.Remove(key);
        Changes++;
        if (previous is not null) Set(previous);
    }

    /// <summary>Merges a decision of the other instance, whose counters are given from this instance's perspective.</summary>
    /// <returns>True if the decision must be applied locally.</returns>
    public bool Merge(PairDecision theirs)
    {
        if (Find(theirs.Key) is not { } ours)
        {
            Set(theirs with { Mark = null });
            return true;
        }

        bool isNewer = theirs.Own >= ours.Own && theirs.Others >= ours.Others;
        bool isOlder = theirs.Own <= ours.Own && theirs.Others <= ours.Others;
        bool isConflict = !isNewer && !isOlder && ours.Value != theirs.Value;

        // The other instance resolves this conflict when it receives the unmerged local version.
        if (isConflict && IsLaterButLosesTie(theirs, ours)) return ours.Mark is null;

        bool isTimeExact = _commandTimes.TryGetValue(ours.Key, out Instant commandTime) && commandTime == ours.At;
        bool isProvenLater = isConflict && isTimeExact && IsLaterButLosesTie(ours, theirs);
        PairDecision winner = (isNewer, isOlder) switch
        {
            (true, false) => theirs,
            (false, true) => ours,
            _ => isProvenLater ? ours : Later(ours, theirs),
        };
        bool isAgain = isNewer && !isOlder;   // the decision was repeated, and the local state may have changed since
        bool isApplied = ours.Mark is not null && !isAgain && IsSame(ours, winner);
        PairDecision next = (isApplied ? ours : winner) with
        {
            Own = Math.Max(ours.Own, theirs.Own),
            Others = Math.Max(ours.Others, theirs.Others),
            Mark = isApplied ? ours.Mark : null,
        };
        if (next != ours) Set(next);
        return !isApplied;
    }

    /// <summary>Records that a decision was applied locally.</summary>
    public void MarkApplied(string key, string mark) => SetMark(key, mark);

    /// <summary>Records that a decision must be applied again.</summary>
    public void MarkPending(string key) => SetMark(key, mark: null);

    /// <summary>
    /// Returns the later decision. For simultaneous decisions both instances must choose the same one, so the greater value wins.
    /// A node that is paused on either instance therefore stays paused.
    /// </summary>
    private static PairDecision Later(PairDecision one, PairDecision other)
    {
        TimeSpan later = one.At - other.At;
        bool isFirst = later.Duration() > SameTime ? later > TimeSpan.Zero : string.CompareOrdinal(one.Value, other.Value) >= 0;
        return isFirst ? one : other;
    }

    private static bool IsLaterButLosesTie(PairDecision one, PairDecision other) =>
        one.At - other.At > ClockTolerance && Later(one, other) == other;

    private static bool IsSame(PairDecision one, PairDecision other) => one.Value == other.Value
        && (one.End, other.End) switch
        {
            ({ } a, { } b) => (a - b).Duration() <= SameTime,
            (null, null) => true,
            _ => false,
        };

    private void SetMark(string key, string? mark)
    {
        if (Find(key) is { } decision && decision.Mark != mark) Set(decision with { Mark = mark });
    }

    private void Set(PairDecision decision)
    {
        if (_all.Count >= DecisionsMax && !_all.ContainsKey(decision.Key))
        {
            string evicted = _all.Values.MinBy(static d => (d.Value.Length > 0, d.At))!.Key;
            _all.Remove(evicted);
            _commandTimes.Remove(evicted);
        }

        _all[decision.Key] = decision;
        Changes++;
    }
}

/// <summary>An operator decision.</summary>
/// <param name="Key">The subject of the decision.</param>
/// <param name="Value">The decided value; empty for the default.</param>
/// <param name="Own">Number of changes made on this instance, as known to the instance that supplied the record.</param>
/// <param name="Others">Number of changes made on the other instance, likewise.</param>
/// <param name="At">Time of the last change.</param>
internal sealed record PairDecision(string Key, string Value, long Own, long Others, Instant At)
{
    /// <summary>Expiry time, or null if the decision does not expire.</summary>
    public Instant? End { get; init; }

    /// <summary>Marker of the local state after the decision was applied; null if it has not been applied yet.</summary>
    public string? Mark { get; init; }
}
