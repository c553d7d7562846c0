using OpSync.Contracts.Heads;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Modules.Heads.Following;
using OpSync.Modules.Heads.SourceReports;
using OpSync.Modules.Health.Tracking;
using OpSync.Modules.Health.Monitoring;

namespace OpSync.Modules.Health.Rules;

/// <summary>Reports a failing RPC port or a stopped source on time, although a restart interrupted its detection.</summary>
/// <remarks>
/// The node and head grains detect these faults, but do not store their evidence, because a slow write would delay blocks.
/// Without a restart, they report each fault at least as early as these rules.
/// </remarks>
/// <param name="document">The document that holds the evidence. Its members are replaced on a change.</param>
internal sealed class ResumedDetectionRules(HealthMonitorDocument document)
{
    /// <summary>10 polls of a hanging port, and the grace period.</summary>
    private static readonly TimeSpan FailingPortThreshold = TimeSpan.FromSeconds(45);

    /// <summary>The lifetime of a source's report, and the grace period.</summary>
    private static readonly TimeSpan FrozenSourceThreshold = TimeSpan.FromSeconds(60);

    /// <summary>A chain without a new block for this long may have halted, which would explain a frozen source.</summary>
    private static readonly TimeSpan HeadAgeMax = TimeSpan.FromSeconds(15);

    private readonly DurationSet<string, Suspicion> _suspicions = new(
        document, document.Suspicions.ToDictionary(static s => s.Key), static s => s.Observed,
        suspicions => document.Suspicions = [.. suspicions.Values]);

    private readonly DurationSet<string, DerivationState> _stalls = new(
        document, document.SourceDerivations, static s => s.Highest.Age, stalls => document.SourceDerivations = stalls);

    private readonly Dictionary<string, DerivationProgress> _derivations = [];

    /// <summary>Returns findings that must precede those of the other rules, whose grace periods may be longer.</summary>
    /// <param name="clock">Monotonic time.</param>
    public List<HealthFinding> Evaluate(IReadOnlyList<ChainSnapshot> chains, DateTimeOffset now, TimeSpan clock)
    {
        List<HealthFinding> findings =
        [
            .. chains.SelectMany(static c => c.Nodes).Select(n => CheckPort(n, clock)).OfType<HealthFinding>(),
            .. chains.Select(c => CheckSources(c.Heads, now, clock)).OfType<HealthFinding>(),
        ];
        _suspicions.CompleteEvaluation(clock);
        SaveDerivations(chains, clock);
        return findings;
    }

    private HealthFinding? CheckPort(NodeReport node, TimeSpan clock)
    {
        if (!node.MayRpcBeFailing) return null;
        HealthFinding? confirmed = NodeServingRules.Evaluate(node with { IsRpcFailing = true }, fleet: null)
            .FirstOrDefault(static f => f.Condition == Conditions.NodeRpcClosed);
        if (confirmed is null || !Suspect($"port {node.Name}", FailingPortThreshold, clock)) return null;
        return confirmed with { GracePeriod = TimeSpan.Zero };
    }

    private HealthFinding? CheckSources(HeadsReport? heads, DateTimeOffset now, TimeSpan clock)
    {
        if (heads is null) return null;
        bool isChainAdvancing = now - heads.Unsafe?.Since < HeadAgeMax;
        bool hasFrozenSource = false;
        List<string> stopped = [];
        foreach ((SourceReport source, string key) in heads.Sources.Zip(KeysOf(heads)))
        {
            bool isReported = source.Trouble == Conditions.SourceStopped.Code;
            if (isReported) stopped.Add(source.Host);
            if (source.Position is not { } position) continue;
            bool isStalled = IsStalled(key, position, (Instant)DateTimeOffset.UnixEpoch + clock);
            if (source.Trouble is not null && !isReported) continue;

            bool isFrozen = isChainAdvancing
                && Suspect($"source {key} {position.Head} {position.Safe?.Id.Number}", FrozenSourceThreshold, clock);
            hasFrozenSource |= isFrozen;
            if (!isReported && (isFrozen || isStalled)) stopped.Add(source.Host);
        }

        // While no blocks arrive and no source works, the chain's incident names the sources.
        bool isChainSilent = heads is { State: FollowState.Behind or FollowState.CaughtUp, Source.Problem: not null };
        if (stopped is [] || isChainSilent) return null;
        string text = string.Join(' ', stopped.Select(static h => ChainHealthRules.Describe(h, HeadSourceState.StoppedText)));
        HealthFinding finding = new(Conditions.SourceStopped, text) { ChainId = heads.ChainId, Advice = null };
        return hasFrozenSource ? finding with { GracePeriod = TimeSpan.Zero } : finding;
    }

    /// <summary>Records a suspicion of this evaluation, and returns whether it has lasted for the threshold.</summary>
    private bool Suspect(string key, TimeSpan threshold, TimeSpan clock)
    {
        TimeSpan observed = _suspicions.Measure(key, clock);
        Suspicion suspicion = new(key, ObservedTime.Round(observed, threshold - ObservedTime.ConfirmationTime));
        _suspicions.Record(key, suspicion, observed, clock);
        return observed >= threshold;
    }

    private bool IsStalled(string key, SourcePosition position, Instant now)
    {
        if (!_derivations.TryGetValue(key, out DerivationProgress? progress))
        {
            progress = _stalls.Resume(key) is { } stored ? DerivationProgress.Restore(stored, now) : new DerivationProgress();
            _derivations.Add(key, progress);
        }

        SourceHeads heads = new(null, position.Safe, null)
        {
            L1Time = position.L1Time,
            L1DerivedTime = position.L1DerivedTime,
            PendingSafe = position.PendingSafe,
        };
        progress.OnReport(heads, now);
        return progress.IsStalled;
    }

    private void SaveDerivations(IReadOnlyList<ChainSnapshot> chains, TimeSpan clock)
    {
        if (chains.All(static c => c.Heads is not null))
        {
            IEnumerable<string> configured = chains.SelectMany(static c => KeysOf(c.Heads!));
            foreach (string removed in _stalls.Keys.Union(_derivations.Keys).Except(configured).ToArray())
            {
                _stalls.End(removed);
                _derivations.Remove(removed);
            }
        }

        foreach ((string key, DerivationProgress progress) in _derivations)
        {
            if (progress.Save(ObservedTime.Resolution) is { } state) _stalls.Record(key, state, state.Highest.Age, clock);
            else _stalls.End(key);
        }

        _stalls.Save();
    }

    /// <summary>The index distinguishes sources whose URLs differ only in the path, which may be secret.</summary>
    private static IEnumerable<string> KeysOf(HeadsReport heads) =>
        heads.Sources.Select((source, index) => $"{heads.ChainId} {index} {source.Host}");
}

/// <summary>A suspected fault, and how long it has been observed.</summary>
internal sealed record Suspicion(string Key, TimeSpan Observed);
