using OpSync.Modules.Heads.Following;
using OpSync.Modules.Health.Monitoring;
using OpSync.Modules.Health.Tracking;

namespace OpSync.Modules.Health.Rules;

/// <summary>The interface of every health rule: returns the problems that an evaluation's inputs show.</summary>
internal delegate IEnumerable<HealthFinding> HealthRule(HealthInputs inputs);

/// <summary>Lists and runs all health rules. Their order matters: of two findings with the same key, the first counts.</summary>
internal sealed class HealthRuleSet(HealthMonitorDocument document, IHeadSourcePoller? sources)
{
    private readonly MaintenanceTracker _maintenance = new(document.SettledPods);
    private readonly ResumedDetectionRules _resumed = new(document);
    private readonly HeadAgeRules _headAges = new(document.HeadProgress, document.MarkChanged);
    private readonly ProgressTracker _progress = new(document);
    private readonly StreamHealthRules _streams = new();
    private readonly ChainServingRules _serving = new(
        document.ServedChains, [.. document.Incidents.Where(static i => i.Ended is null)]);

    public ProbeRules Probes { get; } = new(document.Probes);

    public CertificateExpiryRules Certificates { get; } = new();

    public ConfigReloadRules Configuration { get; } = new();

    private NodeDerivationRules Derivation => field ??= new NodeDerivationRules(_progress);

    private SourceProgressRules SourceProgress => field ??= new SourceProgressRules(_progress);

    private CatchUpRules CatchUp => field ??= new CatchUpRules(_progress);

    /// <summary>The rules whose findings are delayed while their node is in maintenance.</summary>
    private HealthRule[] FirstStage =>
    [
        static i => ClusterHealthRules.Evaluate(i.Cluster),
        i => _resumed.Evaluate(i.Chains, i.Now, i.Clock),
        i => i.Chains.SelectMany(chain => Run(RulesOf(chain), i)),
    ];

    private HealthRule[] SecondStage =>
    [
        _serving.Evaluate,
        NodeHealthRules.FindOrphans,
        Probes.Evaluate,
        i => Certificates.Evaluate(i.Now, i.Clock),
        i => Configuration.Evaluate(i.Clock),
        static i => i.Pair.Evaluate(i.Document.Incidents, i.Now),
    ];

    public HealthFinding[] Evaluate(HealthInputs inputs)
    {
        _progress.BeginEvaluation(inputs.Clock);
        HealthFinding[] first = _maintenance.Apply(Run(FirstStage, inputs), inputs.Nodes, inputs.Restart, inputs.Clock);
        _progress.CompleteEvaluation();
        if (document.SettledPods != _maintenance.SettledPods) document.MarkChanged();
        document.SettledPods = _maintenance.SettledPods;
        return [.. first, .. Run(SecondStage, inputs with { Findings = first })];
    }

    private HealthRule[] RulesOf(ChainSnapshot chain) =>
    [
        i => i.Cluster.IsDatabaseDown ? []
            : ChainHealthRules.Evaluate(chain, i.Now).Select(f => chain.Attribute(CatchUp.CheckChain(chain, f, i.Clock))),
        i => _streams.Evaluate(chain, i.Clock).Select(chain.Attribute),
        i => SourceProgress.Evaluate(chain, i.Clock),
        i => _headAges.Evaluate(chain, i.Clock).Select(chain.Attribute),
        i => chain.Nodes
            .Select(n => CatchUp.CheckNode(chain, n, NodeHealthRules.Evaluate(n, chain.IsLateFor(n), chain.Ranges), i))
            .OfType<HealthFinding>(),
        i => chain.Nodes.SelectMany(
            n => NodeStabilityRules.Evaluate(n, chain.Nodes, i.Now, i.OtherInstance is not null, i.Restart?.PlannedRestarts)),
        i => chain.Nodes.SelectMany(n => NodeServingRules.Evaluate(n, i.Restart)),
        i => chain.Nodes.SelectMany(n => NodeObservationRules.Evaluate(n, i.Now)),
        i => Derivation.Evaluate(chain, i.Clock),
        _ => ObservedDuplicateRules.Evaluate(chain.Nodes),
        _ => NodeHealthRules.FindDuplicates(chain.Nodes),
        i => SourceHealthRules.Evaluate(chain, i.Now),
        _ => GossipHealthRules.CheckRedundancy(chain, sources),
        i => InteropSourceRules.Evaluate(chain, i.Now),
        i => HardforkReadinessRules.Evaluate(chain.Spec, chain.Nodes, i.Now, i.Document.Incidents),
        _ => SlowNodeRules.Evaluate(chain.Spec, chain.Nodes),
    ];

    private static HealthFinding[] Run(HealthRule[] rules, HealthInputs inputs) => [.. rules.SelectMany(rule => rule(inputs))];
}
