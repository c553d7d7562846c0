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
/// The heads of two sources are seldom the same block, so all are asked for their block at <see cref="Ask"/>. Where two sides
/// are equally strong, the sequencer decides: the block that it signed, or built on, wins.
/// Sources with one voice, such as two names of one op-node, stand in for each other and share one vote.
/// </remarks>
public sealed class SourceVotes
{
    /// <summary>A source that has said nothing new for so long is named.</summary>
    public static readonly TimeSpan SilentAfter = TimeSpan.FromSeconds(30);

    /// <summary>One that sees no new block of L1 for so long has lost it: three in a row are seldom missing. It may hear the
    /// newest blocks of the chain all the same.</summary>
    private static readonly TimeSpan L1Patience = TimeSpan.FromSeconds(40);

    /// <summary>A word counts beside others for so long: a few rounds of questions.</summary>
    private static readonly TimeSpan WordAge = TimeSpan.FromSeconds(15);

    /// <summary>A source that has not come up to where another one was this long ago is not waited for. Some wait for ten blocks
    /// of L1 before they believe in them.</summary>
    private static readonly TimeSpan LateAfter = TimeSpan.FromMinutes(3);

    /// <summary>Who disagrees with others and falls silent may have been right all the same.</summary>
    private static readonly TimeSpan SplitAge = TimeSpan.FromHours(1);

    /// <summary>Some name a block of long ago as final for a moment after a restart. If so many blocks are taken back, it has to
    /// last for a while.</summary>
    private const ulong FinalBackMax = 1_000;

    private static readonly TimeSpan DoubtTime = TimeSpan.FromSeconds(30);

    /// <summary>Parts of a vote. Up to 16 sources can share it evenly.</summary>
    private const int Vote = 720_720;

    private readonly Dictionary<string, Source> _sources = new(StringComparer.Ordinal);
    private readonly TimeSpan _began;
    private TimeSpan _newsAt;

    /// <param name="now">Times are of a clock that only goes forward.</param>
    public SourceVotes(TimeSpan now) => _began = _newsAt = now;

    /// <summary>Height at which the sources are to be compared; null if what they say is enough.</summary>
    public ulong? Ask { get; private set; }

    /// <summary>Heights of which <see cref="Agree"/> may want to know the sequencer's block.</summary>
    public IEnumerable<ulong> Heights => _sources.Values
        .SelectMany(static s => (L2BlockRef?[])[s.Word?.Safe, s.Word?.At]).OfType<L2BlockRef>()
        .Select(static b => b.Id.Number).Distinct();

    /// <summary>Says who the sources are.</summary>
    /// <param name="voiceOf">Whose voice a source has; null if each has its own.</param>
    public void Name(IReadOnlyCollection<string> names, Func<string, string>? voiceOf = null)
    {
        foreach (string gone in _sources.Keys.Except(names).ToArray()) _sources.Remove(gone);
        foreach (string name in names)
        {
            _sources.TryAdd(name, new Source { MovedAt = _began });
            _sources[name].Voice = voiceOf?.Invoke(name) ?? name;
        }
    }

    /// <summary>Takes the answer of a source; null if it gave none.</summary>
    public void Take(string name, SourceWord? word, TimeSpan now)
    {
        if (!_sources.TryGetValue(name, out Source? source)) return;
        source.IsAsked = true;
        if (word is null) return;

        if (source.IsDoubtful(word, now)) word = word with { Safe = null, Finalized = null };
        if (source.Word is not { } before || (before.Unsafe, before.Safe, before.L1) != (word.Unsafe, word.Safe, word.L1))
            source.MovedAt = _newsAt = now;
        if ((source.Word?.Safe, source.Word?.L1) != (word.Safe, word.L1)) source.DerivedAt = now;
        (source.Word, source.At) = (word, now);
        if (word.Safe is { } safe) source.Note(safe.Id.Number, now);
    }

    /// <summary>The chain has a newer block, whoever says so.</summary>
    public void Move(TimeSpan now) => _newsAt = now;

    /// <summary>How a source stands.</summary>
    public SourceStanding StandingOf(string name, TimeSpan now) =>
        !_sources.TryGetValue(name, out Source? source) || now - (source.At ?? _began) >= SilentAfter ? SourceStanding.Silent
        : source.IsElsewhere ? SourceStanding.Elsewhere
        : IsStill(source, now) ? SourceStanding.Stopped
        : IsLate(source, now) ? SourceStanding.Late : SourceStanding.Well;

    /// <summary>What the sources say together now.</summary>
    /// <param name="signedAt">The block of a height that the sequencer signed, or built on; null if unknown.</param>
    public SourceAgreement Agree(Func<ulong, Hash32?> signedAt, TimeSpan now)
    {
        Ask = null;
        if (_sources.Count == 1) return AgreeAlone(_sources.Values.Single());

        // At the start the first to answer may be the one that is wrong.
        bool isEarly = now - _began < WordAge && _sources.Values.Any(static s => !s.IsAsked);
        KeyValuePair<string, Source>[] answering = [.. _sources.Where(
            s => s.Value.At is { } at && now - at < (s.Value.IsSplit ? SplitAge : WordAge))];
        KeyValuePair<string, Source>[] voters = [.. answering.Where(
            s => s.Value.Word!.Safe is not null && (!s.Value.IsTogether || StandingOf(s.Key, now) == SourceStanding.Well))];
        if (isEarly || voters.Length == 0) return default;

        foreach (var voice in voters.GroupBy(static v => v.Value.Voice))
            foreach ((_, Source source) in voice) source.Share = Vote / voice.Count();
        int all = Weigh(voters), most = (all / 2) + 1;
        ulong reached = Enough(voters.Select(static v => v.Value).OrderByDescending(static s => s.SafeNumber), most)!.SafeNumber;
        SourceSplit? split = null;
        foreach (ulong height in voters.Select(static v => v.Value.Word!.At?.Id.Number).OfType<ulong>()
            .Append(reached).Where(h => h <= reached).Distinct().OrderDescending())
        {
            var sides = voters.Where(v => v.Value.SafeNumber >= height && v.Value.Word!.BlockAt(height) is not null)
                .GroupBy(v => v.Value.Word!.BlockAt(height)!.Value.Id.Hash).OrderByDescending(Weigh).ToArray();
            int known = sides.Sum(Weigh);
            bool isTie = known == all && sides.Length > 1 && 2 * Weigh(sides[0]) == known;
            var winner = sides.FirstOrDefault(s => Weigh(s) >= most)
                ?? (isTie ? sides.FirstOrDefault(s => 2 * Weigh(s) == known && s.Key == signedAt(height)) : null);
            if (winner is not null)
            {
                if (height < reached) Ask = reached;
                return Decide(
                    height, [.. winner.Select(static w => w.Value)], Math.Min(most, Weigh(winner)),
                    answering.Select(static a => a.Value));
            }

            if (known < all) continue;
            split ??= new SourceSplit(height, [.. sides.Select(static s => (string[])[.. s.Select(static v => v.Key)])]);
            foreach ((_, Source source) in voters) (source.IsTogether, source.IsSplit) = (false, true);
        }

        Ask = reached;
        return new SourceAgreement(null, null, null, Split: split);
    }

    private static int Weigh(IEnumerable<KeyValuePair<string, Source>> voters) => voters.Sum(static v => v.Value.Share);

    /// <summary>The first one, in their order, with whom they have so many votes together; null if all have fewer.</summary>
    private static Source? Enough(IEnumerable<Source> ordered, int votes) =>
        ordered.FirstOrDefault(s => (votes -= s.Share) <= 0);

    private static SourceAgreement AgreeAlone(Source source)
    {
        source.IsElsewhere = false;
        return source.Word is { } word ? new SourceAgreement(word.Unsafe, word.Safe, word.Finalized, word.At) : default;
    }

    /// <summary>These sources have one chain up to a height. Most call it safe there.</summary>
    /// <param name="votes">What a final block needs.</param>
    private static SourceAgreement Decide(ulong height, Source[] side, int votes, IEnumerable<Source> answering)
    {
        L2BlockRef safe = side[0].Word!.BlockAt(height)!.Value;
        foreach (Source source in answering)
        {
            if (source.Word!.BlockAt(height) is not { } own) continue;
            (source.IsTogether, source.IsElsewhere, source.IsSplit) = (own.Id == safe.Id, own.Id != safe.Id, false);
        }

        IEnumerable<Source> final = side.Where(s => s.Word!.Finalized?.Id.Number <= height)
            .OrderByDescending(static s => s.Word!.Finalized!.Value.Id.Number);

        // A block below the safe one shows where they and the sequencer part, so it needs the votes too.
        L2BlockRef? at = side.Select(static s => s.Word!.At).Where(a => a?.Id.Number > height).MaxBy(static b => b?.Id.Number)
            ?? side.GroupBy(static s => s.Word!.At).FirstOrDefault(g => g.Sum(static s => s.Share) >= votes)?.Key;
        return new SourceAgreement(
            side.Select(static s => s.Word!.Unsafe).MaxBy(static b => b?.Id.Number), safe,
            Enough(final, votes)?.Word!.Finalized, at);
    }

    /// <summary>True if the chain has gone on without it.</summary>
    private bool IsStill(Source source, TimeSpan now)
    {
        bool hasLostL1 = source.Word?.L1 > 0 && now - source.DerivedAt >= L1Patience;
        TimeSpan since = hasLostL1 ? source.DerivedAt : source.MovedAt;
        return now - since >= SilentAfter && _newsAt - since >= SilentAfter / 2;
    }

    private bool IsLate(Source source, TimeSpan now) => source.IsTogether && _sources.Values.Any(
        s => s.IsTogether && now - s.At < WordAge && s.WasAt(now - LateAfter) > source.SafeNumber);

    private sealed class Source
    {
        private readonly Queue<(TimeSpan At, ulong Number)> _safe = [];
        private ulong _final;
        private TimeSpan? _doubtedAt;

        /// <summary>Sources with the same one have one vote together.</summary>
        public string Voice { get; set; } = "";

        /// <summary>Its part of that vote.</summary>
        public int Share { get; set; }

        public SourceWord? Word { get; set; }

        /// <summary>When it answered last.</summary>
        public TimeSpan? At { get; set; }

        /// <summary>When it last said anything new.</summary>
        public TimeSpan MovedAt { get; set; }

        /// <summary>When it last had a new block of L1, or a new safe one.</summary>
        public TimeSpan DerivedAt { get; set; }

        /// <summary>True once it has answered, or failed to.</summary>
        public bool IsAsked { get; set; }

        public bool IsElsewhere { get; set; }

        /// <summary>True if it was on the chain of most when they were compared last. Only such a one is left out while it is
        /// behind: another may be right.</summary>
        public bool IsTogether { get; set; }

        public ulong SafeNumber => Word?.Safe?.Id.Number ?? 0;

        /// <summary>True while it disagrees with others, and nobody decides between them.</summary>
        public bool IsSplit { get; set; }

        /// <summary>True if a word takes back what was final long ago.</summary>
        public bool IsDoubtful(SourceWord word, TimeSpan now)
        {
            if (word.Finalized is not { } final) return false;
            if (final.Id.Number + FinalBackMax >= _final || now - _doubtedAt >= DoubtTime)
            {
                (_final, _doubtedAt) = (final.Id.Number, null);
                return false;
            }

            _doubtedAt ??= now;
            return true;
        }

        public void Note(ulong safe, TimeSpan now)
        {
            _safe.Enqueue((now, safe));
            while (_safe.Count > 2 && _safe.ElementAt(1).At <= now - LateAfter) _safe.Dequeue();
        }

        /// <summary>Height of its safe head at a time; 0 if unknown.</summary>
        public ulong WasAt(TimeSpan time) => _safe.TryPeek(out (TimeSpan At, ulong Number) first) && first.At <= time
            ? first.Number : 0;
    }
}
