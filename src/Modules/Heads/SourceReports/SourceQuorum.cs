using OpSync.Codec.OpStack;
using OpSync.Modules.Heads.ForkChoice;
using OpSync.Sync.Chains;

namespace OpSync.Modules.Heads.SourceReports;

/// <summary>Collects the reports of a chain's trusted sources for fork choice, and tracks their health. Not persisted.</summary>
internal sealed class SourceQuorum(ChainSpec chain, Instant start, FinalityMode? finality = null)
{
    private readonly OrderedDictionary<string, SourceHistory> _sources = new(StringComparer.Ordinal);
    private readonly Instant _start = start;
    private Instant _chainAdvancedAt = start;
    private SourceDivergence _divergence = new();
    private IReadOnlyDictionary<string, ProofFault>? _proofFaults;

    /// <summary>Increases with each response.</summary>
    public long Version { get; private set; }

    public bool HasAltDa => chain.AltDaWindow > 0;

    /// <inheritdoc cref="SourceDivergence.Split"/>
    public SourceSplit? Split => _divergence.Split;

    /// <param name="groupOf">Returns the name of the source that another duplicates, or its own name.</param>
    public void SetSources(IReadOnlyCollection<string> names, Func<string, string>? groupOf = null)
    {
        foreach (string gone in _sources.Keys.Except(names).ToArray()) _sources.Remove(gone);
        foreach (string name in names)
        {
            _sources.TryAdd(name, new SourceHistory(_start));
            _sources[name].Group = groupOf?.Invoke(name) ?? name;
        }
    }

    /// <summary>Returns each source's evidence of finality, which its next reports would not repeat.</summary>
    public Dictionary<string, InferenceState> SaveInference() =>
        _sources.ToDictionary(static s => s.Key, static s => s.Value.SaveInference(), StringComparer.Ordinal);

    /// <summary>Continues with the evidence of a previous quorum. Call it before the first response.</summary>
    public void RestoreInference(IReadOnlyDictionary<string, InferenceState> saved)
    {
        foreach ((string name, InferenceState state) in saved) _sources[name] = new SourceHistory(_start, state) { Group = name };
    }

    /// <summary>Records a source's response; null if the poll failed.</summary>
    public void OnResponse(string name, SourceHeads? heads, Instant now)
    {
        if (!_sources.TryGetValue(name, out SourceHistory? source)) return;
        Version++;
        if (finality == FinalityMode.Source) heads = heads?.WithoutAgeCheck();
        if (source.Add(heads, chain, now)) _chainAdvancedAt = now;
    }

    /// <summary>Records that the chain has a newer block.</summary>
    public void OnChainAdvanced(Instant now) => _chainAdvancedAt = now;

    public SourceHealth HealthOf(string name, Instant now)
    {
        if (!_sources.TryGetValue(name, out SourceHistory? source)) return SourceHealth.Unresponsive;
        SourceHealth health = source.HealthAt(now, _chainAdvancedAt);
        if (health is SourceHealth.Unresponsive or SourceHealth.WrongChain) return health;
        if (_divergence.Diverged.Contains(name)) return SourceHealth.Diverged;

        // Such a source keeps its vote until it lags, because its safe head is right until the next batch.
        return source.IsDerivationStalled ? SourceHealth.Stopped : health;
    }

    /// <inheritdoc cref="DerivationProgress.MayBeStalled"/>
    public bool MayBeStalled(string name) => _sources.TryGetValue(name, out SourceHistory? source) && source.MayBeStalled;

    /// <summary>Returns why fork choice does not use a source's latest proof; or null.</summary>
    public ProofFault? FindProofFault(string name) =>
        _proofFaults is not null && _proofFaults.TryGetValue(name, out ProofFault fault) ? fault : null;

    /// <summary>Returns a snapshot of the recent reports.</summary>
    public SourceBallots GetBallots(Instant now) => new([.. _sources.Select(s => ToBallot(s.Key, s.Value, now))]);

    /// <summary>Updates the health of the sources from a fork choice result.</summary>
    public void Apply(ForkChoiceResult choice, Instant now)
    {
        _divergence = choice.Divergence;
        _proofFaults = choice.ProofFaults;
        foreach (SourceHistory source in _sources.Values)
        {
            if (source.RecentAt(now).Max(static r => r.Safe?.Id.Number) is { } own && choice.HighestReportedSafe is { } highest)
                source.TrackLag(own, highest, now);
        }
    }

    private SourceBallot ToBallot(string name, SourceHistory source, Instant now)
    {
        // After a start, the first source to respond may be the faulty one.
        bool isAwaited = source.Latest is null && now - _start < ForkChoiceTimeouts.Default.ReportLifetime;
        SourceHeads[] reports = source.RecentAt(now);
        bool hasVoted = Array.Exists(reports, static r => r.Safe is not null);
        return new SourceBallot(name, source.Group, reports)
        {
            IsAbsent = !hasVoted && now - source.LastSafeAt < ForkChoiceTimeouts.Default.MissingVote,
            IsAwaited = isAwaited,
            IsPolled = source.IsPolled,
            IsSlow = source.HealthAt(now, _chainAdvancedAt) is SourceHealth.Stopped or SourceHealth.Lagging,
            HasInterop = source.Latest is { HasInterop: true },
            SkipsParentCheck = source.Latest is { SkipsParentCheck: true },
        };
    }
}
