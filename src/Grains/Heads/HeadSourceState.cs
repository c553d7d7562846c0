using System.Buffers;
using System.Globalization;
using System.Text.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Sync.Heads;

namespace OpSync.Grains.Heads;

/// <summary>
/// The head grain's view of a chain's trusted sources: their endpoints, their latest responses and their quorum.
/// </summary>
/// <param name="chainId">The chain, on which interop may activate at run time.</param>
internal sealed class HeadSourceState(FollowOptions options, TimeProvider time, ulong chainId = 0)
{
    /// <summary>Age at which a response expires.</summary>
    private static readonly TimeSpan StaleAfter = TimeSpan.FromSeconds(60);

    private readonly long _began = time.GetTimestamp();
    private readonly SteadyTime _steady = new(time);
    private readonly SourceQuorum _quorum = new(default);
    private readonly Dictionary<string, Answer> _responses = new(StringComparer.Ordinal);
    private BlockId? _safe;   // the latest quorum safe head
    private BlockId? _localSafe;
    private SourceSplit? _split;
    private (byte[] Status, Head? Safe, Head? Finalized, byte[] Shown)? _sanitized;

    /// <summary>Trusted sources supplied by a gateway, used if the silos have none.</summary>
    public IReadOnlyList<SourceEndpoint> Offered { get; set; } = [];

    /// <summary>True if at least one trusted source is known.</summary>
    public bool HasSources => Endpoints.Count > 0;

    /// <summary>True if an op-supernode is responding. It knows which blocks interop has replaced.</summary>
    private bool HasSupernode => Endpoints.Any(IsSupernode);

    /// <summary>True if any trusted source responded recently.</summary>
    public bool IsAnyResponding => Endpoints.Any(IsResponding);

    /// <summary>Explains why a chain without a signer receives no new blocks; null while any trusted source responds.</summary>
    public string? OutageText => HasSources && Endpoints.All(e => _responses.GetValueOrDefault(e.Key) is { Problem: not null })
        ? "Only its trusted source vouches for new blocks, and that says nothing: "
            + string.Join(
                "; ", Endpoints.Select(e => $"{e.DisplayAddress}: {FailureReason(_responses.GetValueOrDefault(e.Key))}"))
            + ". Start it; or name the chain's signer, and new blocks come without it."
        : null;

    /// <summary>The sources' latest block derived from L1; null if none reports it or none responds.</summary>
    public BlockId? LocalSafe => IsAnyResponding ? _localSafe : null;

    /// <summary>Height at which the sources' blocks should be compared, or null.</summary>
    public ulong? ComparisonHeight => _quorum.QueryHeight;

    private IReadOnlyList<SourceEndpoint> Endpoints => options.Sources.Count > 0 ? options.Sources : Offered;

    private bool IsResponding(SourceEndpoint endpoint) =>
        _responses.GetValueOrDefault(endpoint.Key)?.At is { } at && time.GetElapsedTime(at) <= StaleAfter;

    private bool IsSupernode(SourceEndpoint endpoint) =>
        _responses.GetValueOrDefault(endpoint.Key)?.Kind == SourceKind.Supernode && IsResponding(endpoint);

    private TimeSpan Now => time.GetElapsedTime(_began);

    /// <summary>Applies a trusted source's response or failure.</summary>
    public void Apply(SourceUpdate update)
    {
        SourceEndpoint? endpoint = Endpoints.FirstOrDefault(e => update.Source is null || e.Key == update.Source);
        // removed, or not yet supplied by a gateway
        if (endpoint is null && (Endpoints.Count > 0 || update.Source is not null)) return;
        string key = endpoint?.Key ?? "";
        _quorum.SetSources(
            endpoint is null ? [key] : [.. Endpoints.Select(static e => e.Key)],
            name => Endpoints.FirstOrDefault(e => e.Key == name)?.DuplicateOf ?? name);
        _responses.TryGetValue(key, out Answer? before);
        _responses[key] = update.Problem is { } problem
            ? (before ?? new Answer(null, null, null)) with { Problem = problem }
            : new Answer(update.StatusJson, null, time.GetTimestamp())
            {
                Kind = update.Kind ?? endpoint?.Kind,
                Received = _steady.Now
            };
        if (update.Problem is null) _localSafe = update.LocalSafe?.Id;
        SourceHeads heads = new(update.Unsafe, update.Safe, update.Finalized, update.At, update.L1);
        if (update.Kind != SourceKind.Supernode && HasSupernode && Networks.HasInterop(chainId, time.GetUtcNow()))
            heads = heads with { Safe = null, Finalized = null };   // this source cannot know which blocks were replaced
        _quorum.OnResponse(key, update.Problem is null ? heads : null, Now);
    }

    /// <summary>Records that the chain has a newer block.</summary>
    public void OnChainAdvanced() => _quorum.OnChainAdvanced(Now);

    /// <summary>Computes the heads on which a quorum of the sources agrees.</summary>
    /// <param name="signedAt">Returns the sequencer's block at a height, or null.</param>
    public QuorumHeads ComputeQuorum(Func<ulong, Hash32?> signedAt)
    {
        QuorumHeads agreed = _quorum.ComputeQuorum(signedAt, Now);
        _split = agreed.Split;
        // Otherwise the comparison is still in progress.
        if (!agreed.IsEmpty || _quorum.QueryHeight is null) _safe = agreed.Safe?.Id;
        return agreed;
    }

    /// <summary>Applies the trusted sources supplied by a gateway.</summary>
    public void Offer(GatewaySourceConfig offer)
    {
        List<SourceEndpoint> offered = [];
        foreach (GatewaySourceConfig one in offer.Others is { } others ? [offer, .. others] : (GatewaySourceConfig[])[offer])
        {
            if (!Uri.TryCreate(one.Url, UriKind.Absolute, out Uri? url) || url.Scheme is not ("http" or "https")) continue;
            if (!Enum.IsDefined(one.Kind)) continue;
            offered.Add(new SourceEndpoint(
                url, one is { IsKindInferred: true, Kind: not SourceKind.Supernode } ? null : one.Kind,
                [.. one.Headers.Chunk(2).Where(static h => h.Length == 2).Select(static h => (h[0], h[1]))])
            { DuplicateOf = one.DuplicateOf });
        }

        if (offered.Count > 0) Offered = offered;
    }

    /// <summary>Returns the status of each trusted source, for display.</summary>
    public SourceReport[] ReportEach() => [.. Endpoints.Select(e =>
    {
        Answer? response = _responses.GetValueOrDefault(e.Key);
        (string? code, string? problem) = Explain(e, response);
        return new SourceReport(
            response?.Kind ?? e.Kind ?? SourceKind.OpNode, e.DisplayAddress, problem, null, null, code,
            HealthOf(e) == SourceHealth.Unresponsive ? ReceivedAt(response) : null);
    })];

    /// <summary>Returns the combined status of the trusted sources, for display and for the gateways.</summary>
    public SourceReport? ReportAll(LegacyFollowState record)
    {
        if (Endpoints is not [var first, ..]) return null;
        SourceEndpoint? good = Endpoints.FirstOrDefault(e => HealthOf(e) == SourceHealth.Healthy)
            ?? Endpoints.FirstOrDefault(IsResponding);
        SourceEndpoint shown = good ?? first;
        Answer? response = _responses.GetValueOrDefault(shown.Key);

        // Older silos and gateways support only two kinds.
        SourceKind kind = (response?.Kind ?? shown.Kind) == SourceKind.Execution ? SourceKind.Execution : SourceKind.OpNode;
        if (good is null)
        {
            string problem = Endpoints.Count == 1 ? Explain(first, response).Problem!
                : $"none of the {Endpoints.Count} trusted sources of this chain (setting source) answers. "
                    + string.Join(
                        "; ", Endpoints.Select(e => $"{e.DisplayAddress}: {FailureReason(_responses.GetValueOrDefault(e.Key))}"));
            return new SourceReport(kind, shown.DisplayAddress, problem, null, null, "sourceSilent");
        }

        return new SourceReport(
            kind, shown.DisplayAddress, null, SanitizeStatus(response?.StatusJson, record),
            record.Dispute is null ? _safe : record.Safe?.Id);
    }

    /// <summary>Describes a divergence among the trusted sources or from the sequencer; null if they agree.</summary>
    public string? DescribeDispute(SourceDispute? dispute)
    {
        if (dispute is not null)
        {
            string subject = Endpoints.Count == 1 ? $"The trusted source {Endpoints[0].DisplayAddress}"
                : $"The trusted sources {NamesOf(Endpoints.Where(e => HealthOf(e) != SourceHealth.Unresponsive))}";
            return string.Create(CultureInfo.InvariantCulture,
                $"{subject} and the sequencer have different blocks from block {dispute.First:N0} on. New blocks follow the "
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
        string.Join(", ", endpoints.Select(static e => e.DisplayAddress));

    private SourceHealth HealthOf(SourceEndpoint endpoint) => _responses.GetValueOrDefault(endpoint.Key) is { At: not null }
        ? _quorum.HealthOf(endpoint.Key, Now) : SourceHealth.Unresponsive;

    private (string? Trouble, string? Problem) Explain(SourceEndpoint endpoint, Answer? response) => HealthOf(endpoint) switch
    {
        SourceHealth.Unresponsive => (
            "sourceSilent",
            $"the trusted source of this chain (setting source) has not answered {FormatLastResponse(response)}: "
                + $"{FailureReason(response)}"),
        SourceHealth.Stopped => (
            "sourceStopped",
            "it answers, but its safe blocks stand still while the chain goes on: look whether it has its L1 endpoint"),
        SourceHealth.Lagging => (
            "sourceLate", "it is minutes behind the other sources, and is not waited for: look at its L1 endpoint and its load"),
        SourceHealth.Diverged => (
            "sourceElsewhere", "it has other blocks than most sources, and counts for nothing: probably it missed an upgrade"),
        _ => (null, null),
    };

    /// <summary>Uses a timestamp instead of a duration, because the text is stored and a duration would go stale.</summary>
    private string FormatLastResponse(Answer? response) =>
        ReceivedAt(response) is { } at
            ? string.Create(CultureInfo.InvariantCulture, $"since {at:yyyy-MM-dd HH:mm:ss} UTC")
            : "yet";

    private DateTimeOffset? ReceivedAt(Answer? response) => response?.Received is { } at ? _steady.TimeOfDay(at) : null;

    private static string FailureReason(Answer? response) => response?.Problem ?? "it was not asked yet";

    /// <summary>
    /// Returns a source's sync status with OpSync's own safe and finalized heads, because the source's may be non-canonical.
    /// </summary>
    private byte[]? SanitizeStatus(byte[]? status, LegacyFollowState record)
    {
        if (status is null) return null;
        if (_sanitized is { } shown && shown.Status == status && (shown.Safe, shown.Finalized) == (record.Safe, record.Finalized))
            return shown.Shown;
        using JsonDocument document = JsonDocument.Parse(status);
        if (SyncStatus.Read(document.RootElement, out SyncStatus? reported) is not null) return null;
        byte[] bytes = status;
        if ((reported!.SafeL2.Id, reported.FinalizedL2.Id) != (record.Safe?.Id ?? default, record.Finalized?.Id ?? default))
        {
            ArrayBufferWriter<byte> json = new();
            using (Utf8JsonWriter writer = new(json))
                reported.With(record.Safe?.Block ?? default, record.Finalized?.Block ?? default).Write(writer);
            bytes = json.WrittenSpan.ToArray();
        }

        _sanitized = (status, record.Safe, record.Finalized, bytes);
        return bytes;
    }

    /// <param name="StatusJson">Its latest sync status; null for an execution client.</param>
    /// <param name="Problem">Reason why the last request failed; null if it succeeded.</param>
    /// <param name="At">Time of its last response; null if it has never responded.</param>
    private sealed record Answer(byte[]? StatusJson, string? Problem, long? At)
    {
        public SourceKind? Kind { get; init; }

        /// <summary>The same as <see cref="At"/>, convertible to wall-clock time.</summary>
        public Instant? Received { get; init; }
    }
}
