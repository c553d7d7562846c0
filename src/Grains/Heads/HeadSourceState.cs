using System.Buffers;
using System.Globalization;
using System.Text.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Sync.Heads;

namespace OpSync.Grains.Heads;

/// <summary>The trusted sources of a chain as its head grain knows them: which they are, what they said last, and what they say
/// together.</summary>
/// <param name="chainId">The chain. Its interop may begin while the service runs.</param>
internal sealed class HeadSourceState(ChainFollowing following, TimeProvider time, ulong chainId = 0)
{
    /// <summary>Age at which an answer counts for nothing any more.</summary>
    private static readonly TimeSpan StaleAfter = TimeSpan.FromSeconds(60);

    private readonly long _began = time.GetTimestamp();
    private readonly SteadyTime _steady = new(time);
    private readonly SourceVotes _votes = new(default);
    private readonly Dictionary<string, Answer> _answers = new(StringComparer.Ordinal);
    private BlockId? _safe;   // what they called safe together last
    private BlockId? _localSafe;
    private SourceSplit? _split;
    private (byte[] Status, Head? Safe, Head? Finalized, byte[] Shown)? _shown;

    /// <summary>Sources that a gateway named, if the silos have none.</summary>
    public IReadOnlyList<SourceEndpoint> Offered { get; set; } = [];

    /// <summary>True if there is a source.</summary>
    public bool IsAny => Endpoints.Count > 0;

    /// <summary>True if an op-supernode answers: it knows which blocks were replaced.</summary>
    private bool HasSupernode => Endpoints.Any(IsSupernode);

    /// <summary>True if one answered lately.</summary>
    public bool IsAnswering => Endpoints.Any(IsHeard);

    /// <summary>Why a chain without a signer gets no new blocks; null while one of them answers.</summary>
    public string? Outage => IsAny && Endpoints.All(e => _answers.GetValueOrDefault(e.Key) is { Problem: not null })
        ? "Only its trusted source vouches for new blocks, and that says nothing: "
            + string.Join("; ", Endpoints.Select(e => $"{e.Place}: {WhySilent(_answers.GetValueOrDefault(e.Key))}"))
            + ". Start it; or name the chain's signer, and new blocks come without it."
        : null;

    /// <summary>Their newest block that was derived from L1; null if none says so, or none answers.</summary>
    public BlockId? LocalSafe => IsAnswering ? _localSafe : null;

    /// <summary>Height at which they are to be compared, or null.</summary>
    public ulong? Ask => _votes.Ask;

    private IReadOnlyList<SourceEndpoint> Endpoints => following.Sources.Count > 0 ? following.Sources : Offered;

    private bool IsHeard(SourceEndpoint endpoint) =>
        _answers.GetValueOrDefault(endpoint.Key)?.At is { } at && time.GetElapsedTime(at) <= StaleAfter;

    private bool IsSupernode(SourceEndpoint endpoint) =>
        _answers.GetValueOrDefault(endpoint.Key)?.Kind == SourceKind.Supernode && IsHeard(endpoint);

    private TimeSpan Now => time.GetElapsedTime(_began);

    /// <summary>Takes what a source said, or why it said nothing.</summary>
    public void Take(SourceNews news)
    {
        SourceEndpoint? endpoint = Endpoints.FirstOrDefault(e => news.Source is null || e.Key == news.Source);
        if (endpoint is null && (Endpoints.Count > 0 || news.Source is not null)) return;   // taken out, or not offered here yet
        string key = endpoint?.Key ?? "";
        _votes.Name(
            endpoint is null ? [key] : [.. Endpoints.Select(static e => e.Key)],
            name => Endpoints.FirstOrDefault(e => e.Key == name)?.Voice ?? name);
        _answers.TryGetValue(key, out Answer? before);
        _answers[key] = news.Problem is { } problem
            ? (before ?? new Answer(null, null, null)) with { Problem = problem }
            : new Answer(news.StatusJson, null, time.GetTimestamp()) { Kind = news.Kind ?? endpoint?.Kind, Heard = _steady.Now };
        if (news.Problem is null) _localSafe = news.LocalSafe?.Id;
        SourceWord word = new(news.Unsafe, news.Safe, news.Finalized, news.At, news.L1);
        if (news.Kind != SourceKind.Supernode && HasSupernode && Networks.HasInterop(chainId, time.GetUtcNow()))
            word = word with { Safe = null, Finalized = null };   // it cannot know which blocks were replaced
        _votes.Take(key, news.Problem is null ? word : null, Now);
    }

    /// <summary>The chain has a newer block.</summary>
    public void Move() => _votes.Move(Now);

    /// <summary>What they say together.</summary>
    /// <param name="signedAt">The sequencer's block of a height, or null.</param>
    public SourceAgreement Agree(Func<ulong, Hash32?> signedAt)
    {
        SourceAgreement agreed = _votes.Agree(signedAt, Now);
        _split = agreed.Split;
        if (!agreed.IsEmpty || _votes.Ask is null) _safe = agreed.Safe?.Id;   // else they are still being compared
        return agreed;
    }

    /// <summary>Takes sources that a gateway names.</summary>
    public void Offer(SourceOffer offer)
    {
        List<SourceEndpoint> offered = [];
        foreach (SourceOffer one in offer.Others is { } others ? [offer, .. others] : (SourceOffer[])[offer])
        {
            if (!Uri.TryCreate(one.Url, UriKind.Absolute, out Uri? url) || url.Scheme is not ("http" or "https")) continue;
            if (!Enum.IsDefined(one.Kind)) continue;
            offered.Add(new SourceEndpoint(
                url, one is { IsFoundOut: true, Kind: not SourceKind.Supernode } ? null : one.Kind,
                [.. one.Headers.Chunk(2).Where(static h => h.Length == 2).Select(static h => (h[0], h[1]))])
            { Voice = one.Voice });
        }

        if (offered.Count > 0) Offered = offered;
    }

    /// <summary>Each of them, for people.</summary>
    public SourceReport[] ReportEach() => [.. Endpoints.Select(e =>
    {
        Answer? answer = _answers.GetValueOrDefault(e.Key);
        (string? trouble, string? problem) = Explain(e, answer);
        return new SourceReport(
            answer?.Kind ?? e.Kind ?? SourceKind.OpNode, e.Place, problem, null, null, trouble,
            StandingOf(e) == SourceStanding.Silent ? HeardAt(answer) : null);
    })];

    /// <summary>All of them together, for people and for the gateways.</summary>
    public SourceReport? ReportAll(FollowRecord record)
    {
        if (Endpoints is not [var first, ..]) return null;
        SourceEndpoint? good = Endpoints.FirstOrDefault(e => StandingOf(e) == SourceStanding.Well)
            ?? Endpoints.FirstOrDefault(IsHeard);
        SourceEndpoint shown = good ?? first;
        Answer? answer = _answers.GetValueOrDefault(shown.Key);

        // Silos and gateways of former versions know two kinds.
        SourceKind kind = (answer?.Kind ?? shown.Kind) == SourceKind.Execution ? SourceKind.Execution : SourceKind.OpNode;
        if (good is null)
        {
            string problem = Endpoints.Count == 1 ? Explain(first, answer).Problem!
                : $"none of the {Endpoints.Count} trusted sources of this chain (setting source) answers. "
                    + string.Join("; ", Endpoints.Select(e => $"{e.Place}: {WhySilent(_answers.GetValueOrDefault(e.Key))}"));
            return new SourceReport(kind, shown.Place, problem, null, null, "sourceSilent");
        }

        return new SourceReport(
            kind, shown.Place, null, Show(answer?.StatusJson, record), record.Dispute is null ? _safe : record.Safe?.Id);
    }

    /// <summary>Where they contradict each other or the sequencer; null if they do not.</summary>
    public string? Dispute(SourceDispute? dispute)
    {
        if (dispute is not null)
        {
            string who = Endpoints.Count == 1 ? $"The trusted source {Endpoints[0].Place}"
                : $"The trusted sources {NamesOf(Endpoints.Where(e => StandingOf(e) != SourceStanding.Silent))}";
            return string.Create(CultureInfo.InvariantCulture,
                $"{who} and the sequencer have different blocks from block {dispute.First:N0} on. New blocks follow the "
                + $"sequencer; safe and finalized stay at the last block that both have. Probably the source missed an upgrade: "
                + $"compare its version with the release notes.");
        }

        if (_split is not { } split) return null;
        string sides = string.Join(" against ", split.Sides.Select(s => NamesOf(Endpoints.Where(e => s.Contains(e.Key)))));
        return string.Create(CultureInfo.InvariantCulture,
            $"Trusted sources have different blocks at height {split.Number:N0}: {sides}. Until one of them is mended or taken "
            + $"out, no block becomes safe or final. Another source that others run, or the signer of the chain, would decide.");
    }

    private static string NamesOf(IEnumerable<SourceEndpoint> endpoints) =>
        string.Join(", ", endpoints.Select(static e => e.Place));

    private SourceStanding StandingOf(SourceEndpoint endpoint) => _answers.GetValueOrDefault(endpoint.Key) is { At: not null }
        ? _votes.StandingOf(endpoint.Key, Now) : SourceStanding.Silent;

    private (string? Trouble, string? Problem) Explain(SourceEndpoint endpoint, Answer? answer) => StandingOf(endpoint) switch
    {
        SourceStanding.Silent => (
            "sourceSilent",
            $"the trusted source of this chain (setting source) has not answered {SilenceOf(answer)}: {WhySilent(answer)}"),
        SourceStanding.Stopped => (
            "sourceStopped",
            "it answers, but its safe blocks stand still while the chain goes on: look whether it has its L1 endpoint"),
        SourceStanding.Late => (
            "sourceLate", "it is minutes behind the other sources, and is not waited for: look at its L1 endpoint and its load"),
        SourceStanding.Elsewhere => (
            "sourceElsewhere", "it has other blocks than most sources, and counts for nothing: probably it missed an upgrade"),
        _ => (null, null),
    };

    /// <summary>A time, and no length: the text is kept, and a length in it would soon be wrong.</summary>
    private string SilenceOf(Answer? answer) =>
        HeardAt(answer) is { } at ? string.Create(CultureInfo.InvariantCulture, $"since {at:yyyy-MM-dd HH:mm:ss} UTC") : "yet";

    private DateTimeOffset? HeardAt(Answer? answer) => answer?.Heard is { } at ? _steady.TimeOfDay(at) : null;

    private static string WhySilent(Answer? answer) => answer?.Problem ?? "it was not asked yet";

    /// <summary>The status of a source as others may hear it: its own safe and final blocks may be dead.</summary>
    private byte[]? Show(byte[]? status, FollowRecord record)
    {
        if (status is null) return null;
        if (_shown is { } shown && shown.Status == status && (shown.Safe, shown.Finalized) == (record.Safe, record.Finalized))
            return shown.Shown;
        using JsonDocument document = JsonDocument.Parse(status);
        if (SyncStatus.Read(document.RootElement, out SyncStatus? told) is not null) return null;
        byte[] bytes = status;
        if ((told!.SafeL2.Id, told.FinalizedL2.Id) != (record.Safe?.Id ?? default, record.Finalized?.Id ?? default))
        {
            ArrayBufferWriter<byte> json = new();
            using (Utf8JsonWriter writer = new(json))
                told.With(record.Safe?.Block ?? default, record.Finalized?.Block ?? default).Write(writer);
            bytes = json.WrittenSpan.ToArray();
        }

        _shown = (status, record.Safe, record.Finalized, bytes);
        return bytes;
    }

    /// <param name="StatusJson">Its last status; null from an execution client.</param>
    /// <param name="Problem">Why it said nothing the last time; null if it did.</param>
    /// <param name="At">When it answered last; null if it never did.</param>
    private sealed record Answer(byte[]? StatusJson, string? Problem, long? At)
    {
        public SourceKind? Kind { get; init; }

        /// <summary>The same as <see cref="At"/>, to be told as a time of day.</summary>
        public Instant? Heard { get; init; }
    }
}
