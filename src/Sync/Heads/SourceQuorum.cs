using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;

namespace OpSync.Sync.Heads;

/// <summary>Makes one word of those of all trusted sources of a chain.</summary>
/// <remarks>
/// <code>
/// A  ====|====|====S       S: safe heads. Most sources have reached height h, and most have the same block there:
/// B  ====|====S            that one is safe. C is elsewhere, and costs nothing.
/// C  ====\----|----S
///             h
/// </code>
/// The heads of two sources are seldom the same block, so all are asked for their block at <see cref="QueryHeight"/>. Where two
/// sides are equally strong, the sequencer decides: the block that it signed, or built on, wins.
/// Sources with one voice, such as two names of one op-node, stand in for each other and share one vote.
/// </remarks>
public sealed class SourceQuorum
{
    /// <summary>A source that has said nothing new for so long is named.</summary>
    public static readonly TimeSpan UnresponsiveAfter = TimeSpan.FromSeconds(30);

    /// <summary>One that sees no new block of L1 for so long has lost it: three in a row are seldom missing. It may hear the
    /// newest blocks of the chain all the same.</summary>
    private static readonly TimeSpan L1GracePeriod = TimeSpan.FromSeconds(40);

    /// <summary>A word counts beside others for so long: a few rounds of questions.</summary>
    private static readonly TimeSpan ReportAgeMax = TimeSpan.FromSeconds(15);

    /// <summary>A source that has not come up to where another one was this long ago is not waited for. Some wait for ten blocks
    /// of L1 before they believe in them.</summary>
    private static readonly TimeSpan LaggingAfter = TimeSpan.FromMinutes(3);

    /// <summary>Who disagrees with others and falls silent may have been right all the same.</summary>
    private static readonly TimeSpan SplitAge = TimeSpan.FromHours(1);

    /// <summary>Some name a block of long ago as final for a moment after a restart. If so many blocks are taken back, it has to
    /// last for a while.</summary>
    private const ulong FinalBackMax = 1_000;

    private static readonly TimeSpan RegressionGracePeriod = TimeSpan.FromSeconds(30);

    /// <summary>Parts of a vote. Up to 16 sources can share it evenly.</summary>
    private const int Vote = 720_720;

    private readonly Dictionary<string, Source> _sources = new(StringComparer.Ordinal);
    private readonly TimeSpan _began;
    private TimeSpan _chainAdvancedAt;

    /// <param name="now">Times are of a clock that only goes forward.</param>
    public SourceQuorum(TimeSpan now) => _began = _chainAdvancedAt = now;

    /// <summary>Height at which the sources are to be compared; null if what they say is enough.</summary>
    public ulong? QueryHeight { get; private set; }

    /// <summary>Heights of which <see cref="ComputeQuorum"/> may want to know the sequencer's block.</summary>
    public IEnumerable<ulong> Heights => _sources.Values
        .SelectMany(static s => (L2BlockRef?[])[s.Heads?.Safe, s.Heads?.At]).OfType<L2BlockRef>()
        .Select(static b => b.Id.Number).Distinct();

    /// <summary>Says who the sources are.</summary>
    /// <param name="groupOf">Whose voice a source has; null if each has its own.</param>
    public void SetSources(IReadOnlyCollection<string> names, Func<string, string>? groupOf = null)
    {
        foreach (string gone in _sources.Keys.Except(names).ToArray()) _sources.Remove(gone);
        foreach (string name in names)
        {
            _sources.TryAdd(name, new Source { MovedAt = _began });
            _sources[name].Group = groupOf?.Invoke(name) ?? name;
        }
    }

    /// <summary>Takes the answer of a source; null if it gave none.</summary>
    public void OnResponse(string name, SourceHeads? heads, TimeSpan now)
    {
        if (!_sources.TryGetValue(name, out Source? source)) return;
        source.IsPolled = true;
        if (heads is null) return;

        if (source.IsFinalityRegression(heads, now)) heads = heads with { Safe = null, Finalized = null };
        if (source.Heads is not { } before || (before.Unsafe, before.Safe, before.L1) != (heads.Unsafe, heads.Safe, heads.L1))
            source.MovedAt = _chainAdvancedAt = now;
        if ((source.Heads?.Safe, source.Heads?.L1) != (heads.Safe, heads.L1)) source.DerivedAt = now;
        (source.Heads, source.At) = (heads, now);
        if (heads.Safe is { } safe) source.RecordSafe(safe.Id.Number, now);
    }

    /// <summary>The chain has a newer block, whoever says so.</summary>
    public void OnChainAdvanced(TimeSpan now) => _chainAdvancedAt = now;

    /// <summary>How a source stands.</summary>
    public SourceHealth HealthOf(string name, TimeSpan now) =>
        !_sources.TryGetValue(name, out Source? source) || now - (source.At ?? _began) >= UnresponsiveAfter
            ? SourceHealth.Unresponsive
        : source.IsDiverged ? SourceHealth.Diverged
        : IsStalled(source, now) ? SourceHealth.Stopped
        : IsLagging(source, now) ? SourceHealth.Lagging : SourceHealth.Healthy;

    /// <summary>What the sources say together now.</summary>
    /// <param name="signedAt">The block of a height that the sequencer signed, or built on; null if unknown.</param>
    public QuorumHeads ComputeQuorum(Func<ulong, Hash32?> signedAt, TimeSpan now)
    {
        QueryHeight = null;
        if (_sources.Count == 1) return FromSingleSource(_sources.Values.Single());

        // At the start the first to answer may be the one that is wrong.
        bool isEarly = now - _began < ReportAgeMax && _sources.Values.Any(static s => !s.IsPolled);
        KeyValuePair<string, Source>[] responding = [.. _sources.Where(
            s => s.Value.At is { } at && now - at < (s.Value.IsSplit ? SplitAge : ReportAgeMax))];
        KeyValuePair<string, Source>[] voters = [.. responding.Where(
            s => s.Value.Heads!.Safe is not null && (!s.Value.IsInMajority || HealthOf(s.Key, now) == SourceHealth.Healthy))];
        if (isEarly || voters.Length == 0) return default;

        foreach (var group in voters.GroupBy(static v => v.Value.Group))
            foreach ((_, Source source) in group) source.Share = Vote / group.Count();
        int all = CountVotes(voters), majority = (all / 2) + 1;
        ulong reached = Enough(
            voters.Select(static v => v.Value).OrderByDescending(static s => s.SafeNumber), majority)!.SafeNumber;
        SourceSplit? split = null;
        foreach (ulong height in voters.Select(static v => v.Value.Heads!.At?.Id.Number).OfType<ulong>()
            .Append(reached).Where(h => h <= reached).Distinct().OrderDescending())
        {
            var sides = voters.Where(v => v.Value.SafeNumber >= height && v.Value.Heads!.BlockAt(height) is not null)
                .GroupBy(v => v.Value.Heads!.BlockAt(height)!.Value.Id.Hash).OrderByDescending(CountVotes).ToArray();
            int known = sides.Sum(CountVotes);
            bool isTie = known == all && sides.Length > 1 && 2 * CountVotes(sides[0]) == known;
            var winner = sides.FirstOrDefault(s => CountVotes(s) >= majority)
                ?? (isTie ? sides.FirstOrDefault(s => 2 * CountVotes(s) == known && s.Key == signedAt(height)) : null);
            if (winner is not null)
            {
                if (height < reached) QueryHeight = reached;
                return Decide(
                    height, [.. winner.Select(static w => w.Value)], Math.Min(majority, CountVotes(winner)),
                    responding.Select(static a => a.Value));
            }

            if (known < all) continue;
            split ??= new SourceSplit(height, [.. sides.Select(static s => (string[])[.. s.Select(static v => v.Key)])]);
            foreach ((_, Source source) in voters) (source.IsInMajority, source.IsSplit) = (false, true);
        }

        QueryHeight = reached;
        return new QuorumHeads(null, null, null, Split: split);
    }

    private static int CountVotes(IEnumerable<KeyValuePair<string, Source>> voters) => voters.Sum(static v => v.Value.Share);

    /// <summary>The first one, in their order, with whom they have so many votes together; null if all have fewer.</summary>
    private static Source? Enough(IEnumerable<Source> ordered, int votes) =>
        ordered.FirstOrDefault(s => (votes -= s.Share) <= 0);

    private static QuorumHeads FromSingleSource(Source source)
    {
        source.IsDiverged = false;
        return source.Heads is { } heads ? new QuorumHeads(heads.Unsafe, heads.Safe, heads.Finalized, heads.At) : default;
    }

    /// <summary>These sources have one chain up to a height. Most call it safe there.</summary>
    /// <param name="votes">What a final block needs.</param>
    private static QuorumHeads Decide(ulong height, Source[] side, int votes, IEnumerable<Source> responding)
    {
        L2BlockRef safe = side[0].Heads!.BlockAt(height)!.Value;
        foreach (Source source in responding)
        {
            if (source.Heads!.BlockAt(height) is not { } own) continue;
            (source.IsInMajority, source.IsDiverged, source.IsSplit) = (own.Id == safe.Id, own.Id != safe.Id, false);
        }

        IEnumerable<Source> final = side.Where(s => s.Heads!.Finalized?.Id.Number <= height)
            .OrderByDescending(static s => s.Heads!.Finalized!.Value.Id.Number);

        // A block below the safe one shows where they and the sequencer part, so it needs the votes too.
        L2BlockRef? at = side.Select(static s => s.Heads!.At).Where(a => a?.Id.Number > height).MaxBy(static b => b?.Id.Number)
            ?? side.GroupBy(static s => s.Heads!.At).FirstOrDefault(g => g.Sum(static s => s.Share) >= votes)?.Key;
        return new QuorumHeads(
            side.Select(static s => s.Heads!.Unsafe).MaxBy(static b => b?.Id.Number), safe,
            Enough(final, votes)?.Heads!.Finalized, at);
    }

    /// <summary>True if the chain has gone on without it.</summary>
    private bool IsStalled(Source source, TimeSpan now)
    {
        bool hasLostL1 = source.Heads?.L1 > 0 && now - source.DerivedAt >= L1GracePeriod;
        TimeSpan since = hasLostL1 ? source.DerivedAt : source.MovedAt;
        return now - since >= UnresponsiveAfter && _chainAdvancedAt - since >= UnresponsiveAfter / 2;
    }

    private bool IsLagging(Source source, TimeSpan now) => source.IsInMajority && _sources.Values.Any(
        s => s.IsInMajority && now - s.At < ReportAgeMax && s.SafeNumberAt(now - LaggingAfter) > source.SafeNumber);

    private sealed class Source
    {
        private readonly Queue<(TimeSpan At, ulong Number)> _safe = [];
        private ulong _final;
        private TimeSpan? _regressedAt;

        /// <summary>Sources with the same one have one vote together.</summary>
        public string Group { get; set; } = "";

        /// <summary>Its part of that vote.</summary>
        public int Share { get; set; }

        public SourceHeads? Heads { get; set; }

        /// <summary>When it answered last.</summary>
        public TimeSpan? At { get; set; }

        /// <summary>When it last said anything new.</summary>
        public TimeSpan MovedAt { get; set; }

        /// <summary>When it last had a new block of L1, or a new safe one.</summary>
        public TimeSpan DerivedAt { get; set; }

        /// <summary>True once it has answered, or failed to.</summary>
        public bool IsPolled { get; set; }

        public bool IsDiverged { get; set; }

        /// <summary>True if it was on the chain of most when they were compared last. Only such a one is left out while it is
        /// behind: another may be right.</summary>
        public bool IsInMajority { get; set; }

        public ulong SafeNumber => Heads?.Safe?.Id.Number ?? 0;

        /// <summary>True while it disagrees with others, and nobody decides between them.</summary>
        public bool IsSplit { get; set; }

        /// <summary>True if a word takes back what was final long ago.</summary>
        public bool IsFinalityRegression(SourceHeads heads, TimeSpan now)
        {
            if (heads.Finalized is not { } final) return false;
            if (final.Id.Number + FinalBackMax >= _final || now - _regressedAt >= RegressionGracePeriod)
            {
                (_final, _regressedAt) = (final.Id.Number, null);
                return false;
            }

            _regressedAt ??= now;
            return true;
        }

        public void RecordSafe(ulong safe, TimeSpan now)
        {
            _safe.Enqueue((now, safe));
            while (_safe.Count > 2 && _safe.ElementAt(1).At <= now - LaggingAfter) _safe.Dequeue();
        }

        /// <summary>Height of its safe head at a time; 0 if unknown.</summary>
        public ulong SafeNumberAt(TimeSpan time) => _safe.TryPeek(out (TimeSpan At, ulong Number) first) && first.At <= time
            ? first.Number : 0;
    }
}
