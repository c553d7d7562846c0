using System.Collections.Immutable;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;

namespace OpSync.Modules.Health.Rules;

/// <summary>Reports sidecars and load balancers that keep requesting a node's health, and get no status.</summary>
/// <remarks>Silence opens nothing, because sidecars are optional. Neither does a token or name that was never valid.</remarks>
/// <param name="history">The persisted <see cref="History"/>.</param>
internal sealed class ProbeRules(ProbeHistory history)
{
    /// <summary>Maximum length of each stored list. Each replaced pod without a name adds an address.</summary>
    private const int HistoryMax = 512;

    /// <summary>Kubernetes needs over a minute to update a mounted Secret, and a deleted pod needs time to stop.</summary>
    private static readonly TimeSpan EvidenceMin = TimeSpan.FromMinutes(2);

    /// <summary>Twice the 30 s between the checks of a slow load balancer.</summary>
    private static readonly TimeSpan EvidenceTtl = TimeSpan.FromMinutes(1);

    private readonly Dictionary<string, TimeSpan> _rejectedAt = [];
    private readonly Dictionary<string, TimeSpan> _notFoundAt = [];

    public ProbeHistory History { get; private set; } = history;

    /// <param name="clock">Monotonic time.</param>
    public void Record(ProbeReport report, TimeSpan clock)
    {
        foreach (string fingerprint in report.AcceptedTokens)
            History = History with { Fingerprints = Append(History.Fingerprints, fingerprint) };

        HashSet<string> onceValid = [.. History.Fingerprints];
        foreach (RejectedProbe probe in report.Rejected.Where(p => onceValid.Contains(p.Fingerprint)))
            _rejectedAt[probe.Node] = clock;
        foreach (string node in report.UnknownNodes.Intersect(History.RemovedNodes.Select(static n => n.Name)))
            _notFoundAt[node] = clock;
    }

    public void RecordRemoval(RemovedDnsNode node) =>
        History = History with { RemovedNodes = Append(History.RemovedNodes, node) };

    public IEnumerable<HealthFinding> Evaluate(HealthInputs inputs)
    {
        List<HealthFinding> findings = Evaluate(inputs.Nodes, inputs.Clock);
        if (inputs.Document.Probes != History) inputs.Document.MarkChanged();
        inputs.Document.Probes = History;
        return findings.Where(f => inputs.ChainIds.Contains(f.ChainId!.Value));
    }

    /// <param name="nodes">The nodes whose status is known.</param>
    /// <param name="clock">Monotonic time.</param>
    public List<HealthFinding> Evaluate(IReadOnlyList<NodeReport> nodes, TimeSpan clock)
    {
        HashSet<string> names = [.. nodes.Select(static n => n.Name)];
        History = History with { RemovedNodes = History.RemovedNodes.RemoveAll(n => names.Contains(n.Name)) };
        Expire(_rejectedAt, clock);
        Expire(_notFoundAt, clock);

        List<HealthFinding> findings = [];
        foreach (NodeReport node in nodes.Where(n => _rejectedAt.ContainsKey(n.Name)))
        {
            const string text = "The node's health checks use a token that is no longer valid, so drains and fail-open fail.";
            findings.Add(Finding(Conditions.SidecarRejected, text, node.Name, node.ChainId, clock - _rejectedAt[node.Name]));
        }

        foreach (RemovedDnsNode node in History.RemovedNodes.Where(n => _notFoundAt.ContainsKey(n.Name)))
        {
            const string text = "The node has left DNS and gets no blocks from OpSync, but its health is still being checked.";
            findings.Add(Finding(Conditions.NodeNotInDns, text, node.Name, node.ChainId, clock - _notFoundAt[node.Name]));
        }

        return findings;
    }

    /// <param name="silence">Time since the last request, which is no evidence and so extends the grace period.</param>
    private static HealthFinding Finding(Condition condition, string text, string node, ulong chainId, TimeSpan silence) =>
        new(condition, text) { Node = node, ChainId = chainId, GracePeriod = EvidenceMin + silence, IsPlanned = true };

    private static ImmutableList<T> Append<T>(ImmutableList<T> list, T entry) =>
        list.Contains(entry) ? list : [.. list.TakeLast(HistoryMax - 1), entry];

    private static void Expire(Dictionary<string, TimeSpan> seenAt, TimeSpan clock)
    {
        foreach (string node in seenAt.Keys.Where(n => clock - seenAt[n] > EvidenceTtl).ToArray()) seenAt.Remove(node);
    }
}
