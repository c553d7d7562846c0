using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Modules.Health.Rules;

namespace OpSync.Modules.Health.Tracking;

/// <summary>Tracks which nodes are in maintenance, and delays the incidents that are expected meanwhile.</summary>
/// <remarks>
/// <code>
/// work       [ drained, paused, in a rolling restart, or a starting pod ][ recovery ]
/// incident     opens once its finding has outlasted the work's limit       waits     opens if its finding remains
/// </code>
/// </remarks>
/// <param name="settledPods">The persisted <see cref="SettledPods"/>.</param>
internal sealed class MaintenanceTracker(Dictionary<string, string>? settledPods = null)
{
    /// <summary>Time for an upgrade or a restart with its catch-up.</summary>
    private static readonly TimeSpan OperatorLimit = TimeSpan.FromMinutes(30);

    /// <summary>Time for the first response of a discovered pod, which has an address before its image is pulled.</summary>
    private static readonly TimeSpan StartupLimit = TimeSpan.FromMinutes(5);

    /// <summary>
    /// Time after the work for a client to open its ports, and for its op-node to start. A fault in this time still opens its
    /// incident within 2 minutes.
    /// </summary>
    private static readonly TimeSpan RecoveryTime = TimeSpan.FromSeconds(90);

    /// <summary>The effects of stopping and starting a client and its op-node.</summary>
    private static readonly Condition[] Expected =
    [
        Conditions.NodeUnreachable, Conditions.NodePausedUnreachable, Conditions.NodeRefusing, Conditions.NodeRpcClosed,
        Conditions.NodeRpcUnknown, Conditions.NodeBehind, Conditions.NodeStalled, Conditions.NodeFailover,
        Conditions.NodeCrashLoop,
    ];

    private readonly Dictionary<string, TimeSpan> _workSeenAt = [];
    private readonly Dictionary<string, int> _plannedRestarts = [];   // how many of a node's recent restarts were in maintenance
    private Dictionary<string, string>? _podAddresses = settledPods;   // of the discovered nodes that have reported a head
    private RollingRestartReport? _fleet;

    /// <summary>
    /// The address of each discovered node that has finished its start, by name; null until one has reported a head. After a
    /// restart of OpSync, any other one counts as a new pod. The instance is replaced only when its content changes.
    /// </summary>
    public Dictionary<string, string>? SettledPods { get; private set; } = settledPods;

    /// <summary>Marks the expected findings of nodes in maintenance as planned.</summary>
    /// <param name="fleet">Null if it is unavailable. The previous one then applies.</param>
    /// <param name="clock">Monotonic time.</param>
    public HealthFinding[] Apply(
        IEnumerable<HealthFinding> findings, IReadOnlyList<NodeReport> nodes, RollingRestartReport? fleet, TimeSpan clock)
    {
        _fleet = fleet ?? _fleet;
        foreach (string name in _workSeenAt.Keys.Where(n => clock - _workSeenAt[n] >= RecoveryTime).ToArray())
            _workSeenAt.Remove(name);
        foreach (string name in _plannedRestarts.Keys.Except(nodes.Select(static n => n.Name)).ToArray())
            _plannedRestarts.Remove(name);

        Dictionary<string, TimeSpan> limits = [];
        HashSet<string> withoutCrashes = [];
        foreach (NodeReport node in nodes)
        {
            if (Track(node, clock) is { } limit) limits[node.Name] = limit;
            else if (node.RecentRestarts == _plannedRestarts[node.Name]) withoutCrashes.Add(node.Name);
        }

        RecordPods(nodes);
        return
        [
            .. findings.Where(f => f.Condition != Conditions.NodeCrashLoop || !withoutCrashes.Contains(f.Node!))
                .Select(f => f.Node is { } name && limits.TryGetValue(name, out TimeSpan limit) ? Delay(f, limit) : f),
        ];
    }

    private static HealthFinding Delay(HealthFinding finding, TimeSpan limit) =>
        Expected.Contains(finding.Condition) && finding.GracePeriod < limit
            ? finding with { GracePeriod = limit, IsPlanned = true }
            : finding;

    /// <summary>Returns the grace period of a node's expected findings; null if it is not in maintenance.</summary>
    private TimeSpan? Track(NodeReport node, TimeSpan clock)
    {
        TimeSpan? limit = FindWorkLimit(node);
        if (limit is not null || IsNewPod(node)) _workSeenAt[node.Name] = clock;
        if (_workSeenAt.ContainsKey(node.Name))
        {
            _plannedRestarts[node.Name] = node.RecentRestarts;
            return limit ?? HealthFinding.KeepOpenOnly;
        }

        _plannedRestarts[node.Name] = Math.Min(_plannedRestarts.GetValueOrDefault(node.Name), node.RecentRestarts);
        return null;
    }

    private void RecordPods(IReadOnlyList<NodeReport> nodes)
    {
        Dictionary<string, string> addresses = nodes.Where(static n => n is { HasStartupGrace: true, Head: not null })
            .ToDictionary(static n => n.Name, static n => n.Address);
        if (addresses.Count == 0) return;

        _podAddresses = addresses;
        Dictionary<string, string> settled = addresses
            .Where(pod => !_workSeenAt.ContainsKey(pod.Key) || SettledPods?.GetValueOrDefault(pod.Key) == pod.Value)
            .ToDictionary();
        if (SettledPods?.Count != settled.Count || settled.Except(SettledPods).Any()) SettledPods = settled;
    }

    /// <summary>A pod's client can start between two evaluations, so that none finds it unreachable.</summary>
    private bool IsNewPod(NodeReport node) => node is { HasStartupGrace: true, Head: not null }
        && _podAddresses is not null && _podAddresses.GetValueOrDefault(node.Name) != node.Address;

    private TimeSpan? FindWorkLimit(NodeReport node)
    {
        if (node.State == NodeState.Paused || _fleet?.IsDrained(node.Name) == true || _fleet?.Restarts(node.Name) == true)
        {
            return OperatorLimit;
        }

        bool hasResponded = node.Head is not null || node.RpcPort == RpcPortStatus.Responding;
        return node is { HasStartupGrace: true, State: NodeState.Unreachable } && !hasResponded ? StartupLimit : null;
    }
}
