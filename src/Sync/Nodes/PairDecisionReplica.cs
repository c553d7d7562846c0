namespace OpSync.Sync.Nodes;

/// <summary>What operators have decided, of two services for one fleet: what one of them hears holds at both.</summary>
/// <remarks>
/// Each decision has two counts: how often either service has changed it. Whoever has seen all changes of the other is right,
/// whatever the clocks say. So a pause that was taken back while the two could not reach each other stays taken back.
/// <code>
///            here    there
/// paused     1 0     1 0     both know it, and the link is cut
/// resumed    2 0     1 0     2 0 has seen all that 1 0 has: it counts
/// </code>
/// Only if both have changed the same thing meanwhile, the later one counts. Its time crosses the link as an age, since the
/// clocks may differ.
/// </remarks>
public sealed class PairDecisionReplica(IEnumerable<PairDecision> known)
{
    /// <summary>Beyond this, decisions are forgotten: first those that leave things as they begin, the oldest first.</summary>
    public const int DecisionsMax = 4_096;

    /// <summary>Ages are known to within a message and its answer. What is closer was decided at the same time.</summary>
    private static readonly TimeSpan SameTime = TimeSpan.FromSeconds(10);

    /// <summary>An end that was written down is read again to within this time.</summary>
    private static readonly TimeSpan SameEnd = TimeSpan.FromSeconds(2);

    private readonly Dictionary<string, PairDecision> _all = known.ToDictionary(static d => d.Key);

    /// <summary>All decisions.</summary>
    public IReadOnlyCollection<PairDecision> All => _all.Values;

    /// <summary>Rises with each change, which is to be written down.</summary>
    public long Changes { get; private set; }

    /// <summary>A decision, or null.</summary>
    public PairDecision? Find(string key) => _all.GetValueOrDefault(key);

    /// <summary>Takes how something stands here. If the last decision did not leave it so, somebody has decided here.</summary>
    /// <param name="mark">Changes with each decision that is carried out here.</param>
    /// <param name="value">What was decided; empty for how all begins.</param>
    public void RecordLocal(string key, string mark, string value, Instant? end, Instant now)
    {
        PairDecision? last = Find(key);
        if (last is null ? value.Length == 0 : last.Mark is null || last.Mark == mark) return;

        // A pause that runs out is nobody's decision. As the later one, it would end a pause that the other got meanwhile.
        if (value.Length == 0 && last?.End <= now + SameEnd) MarkApplied(key, mark);
        else Set(new PairDecision(key, value, (last?.Own ?? 0) + 1, last?.Others ?? 0, now) { End = end, Mark = mark });
    }

    /// <summary>Takes a decision of the other service, with the counts as they are seen from here.</summary>
    /// <returns>True if it has to be carried out here.</returns>
    public bool Merge(PairDecision theirs)
    {
        if (Find(theirs.Key) is not { } ours)
        {
            Set(theirs with { Mark = null });
            return true;
        }

        bool isNewer = theirs.Own >= ours.Own && theirs.Others >= ours.Others;
        bool isOlder = theirs.Own <= ours.Own && theirs.Others <= ours.Others;
        PairDecision winner = isNewer == isOlder ? Later(ours, theirs) : isNewer ? theirs : ours;
        bool isAgain = isNewer && !isOlder;   // somebody has decided it once more, and things may have moved meanwhile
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

    /// <summary>A decision was carried out here.</summary>
    public void MarkApplied(string key, string mark) => Set(_all[key] with { Mark = mark });

    /// <summary>Of two decisions at the same time, both services have to choose the same one: that with more to say. So who is
    /// paused at one of them stays so.</summary>
    private static PairDecision Later(PairDecision one, PairDecision other)
    {
        TimeSpan later = one.At - other.At;
        bool isFirst = later.Duration() > SameTime ? later > TimeSpan.Zero : string.CompareOrdinal(one.Value, other.Value) >= 0;
        return isFirst ? one : other;
    }

    private static bool IsSame(PairDecision one, PairDecision other) => one.Value == other.Value
        && (one.End, other.End) switch
        {
            ({ } a, { } b) => (a - b).Duration() <= SameTime,
            (null, null) => true,
            _ => false,
        };

    private void Set(PairDecision decision)
    {
        if (_all.Count >= DecisionsMax && !_all.ContainsKey(decision.Key))
        {
            _all.Remove(_all.Values.MinBy(static d => (d.Value.Length > 0, d.At))!.Key);
        }

        _all[decision.Key] = decision;
        Changes++;
    }
}

/// <summary>Something that an operator has decided.</summary>
/// <param name="Key">What it is about.</param>
/// <param name="Value">What was decided; empty for how all begins.</param>
/// <param name="Own">How often it was changed here, as far as the service knows from which it is.</param>
/// <param name="Others">How often it was changed at the other service, likewise.</param>
/// <param name="At">When it was changed last.</param>
public sealed record PairDecision(string Key, string Value, long Own, long Others, Instant At)
{
    /// <summary>When it ends by itself; null for never.</summary>
    public Instant? End { get; init; }

    /// <summary>How things stood here after it was carried out; null if it was not yet.</summary>
    public string? Mark { get; init; }
}
