using OpSync.Contracts.Nodes;
using OpSync.Hosting.Configuration;
using OpSync.Silo.Hosting;

namespace OpSync.Hosting.Reload;

/// <summary>Computes the nodes and node groups after a reload, and the steps that apply them.</summary>
/// <remarks>
/// A node stays as it is while the file assigns it to a chain that is not running, or replaces its chain. The node of an invalid
/// entry stays stored, and the silo's settings put it in observe mode.
/// </remarks>
internal sealed class NodeConfigDiff
{
    private readonly ServiceConfig _running;
    private readonly ServiceConfig _wanted;

    /// <param name="running">The configuration currently in effect.</param>
    /// <param name="wanted">The configuration in the files.</param>
    public NodeConfigDiff(ServiceConfig running, ServiceConfig wanted)
    {
        _running = running;
        _wanted = wanted;
        ReplacedChains = [.. running.Chains.Where(IsReplaced)];
        Nodes = MergeNodes();
        Groups = MergeGroups();
    }

    /// <summary>Running chains in whose place the file has another chain.</summary>
    public ChainConfig[] ReplacedChains { get; }

    public Dictionary<string, NodeSetup> Nodes { get; }

    public NodeGroup[] Groups { get; }

    /// <summary>Names of the nodes and groups that keep their previous secret, because its file is missing or empty.</summary>
    public IEnumerable<string> WithoutSecretFile =>
    [
        .. from node in _wanted.Nodes
           where HasKeptSecret(node.Value, Nodes.GetValueOrDefault(node.Key))
           select node.Key,
        .. from nodes in _wanted.NodeGroups
           where HasKeptSecret(nodes.Setup, Array.Find(Groups, g => g.Name == nodes.Name)?.Setup)
           select nodes.Name,
    ];

    /// <summary>Names of the entries that have become invalid, or no longer are.</summary>
    public IEnumerable<string> ChangedFailures =>
        _running.FailedNodes.Concat(_wanted.FailedNodes).Select(static f => f.Name)
            .Where(name => _running.FailedNodes.Any(f => f.Name == name) != _wanted.FailedNodes.Any(f => f.Name == name));

    /// <summary>Returns a step for each node or group that was added, changed or removed.</summary>
    public IEnumerable<(string Name, ConfigChange Step)> Steps() => NodeSteps().Concat(GroupSteps());

    private IEnumerable<(string Name, ConfigChange Step)> NodeSteps()
    {
        foreach (string name in _running.Nodes.Keys.Union(Nodes.Keys))
        {
            NodeSetup? previous = _running.Nodes.GetValueOrDefault(name);
            NodeSetup? current = Nodes.GetValueOrDefault(name);
            if (AreEqual(previous, current) || _wanted.Disables(name)) continue;
            yield return (name, new ConfigChange.Node(name, current)
            {
                ChangesClient = previous?.GetClientKey() != current?.GetClientKey(),
                HasNewSecret = HasNewSecret(previous, current),
                AppliesAfterClientRestart = HasOtherSecret(previous, current),
            });
        }
    }

    private IEnumerable<(string Name, ConfigChange Step)> GroupSteps()
    {
        foreach (string name in _running.NodeGroups.Concat(Groups).Select(static g => g.Name).Distinct())
        {
            NodeGroup? previous = FindRunningGroup(name);
            NodeGroup? current = Array.Find(Groups, g => g.Name == name);
            bool hasSamePods = previous?.HasPodNames == current?.HasPodNames && previous?.Canary == current?.Canary
                && !RegainsNode(current);
            if (hasSamePods && AreEqual(previous?.Setup, current?.Setup)) continue;
            yield return (name, new ConfigChange.Group(previous, current)
            {
                HasNewSecret = HasNewSecret(previous?.Setup, current?.Setup),
                AppliesAfterClientRestart = hasSamePods && HasOtherSecret(previous?.Setup, current?.Setup),
            });
        }
    }

    /// <summary>True if an invalid entry no longer has the name of a group's node, which needs its driver again.</summary>
    private bool RegainsNode(NodeGroup? group) =>
        group is not null && _running.FailedNodes.Any(f => group.Has(f.Name) && !_wanted.Disables(f.Name));

    private Dictionary<string, NodeSetup> MergeNodes()
    {
        Dictionary<string, NodeSetup> nodes = _wanted.Nodes.Where(n => IsServed(n.Value))
            .ToDictionary(static n => n.Key, n => WithSecret(n.Value, _running.Nodes.GetValueOrDefault(n.Key)));
        foreach ((string name, NodeSetup node) in _running.Nodes.Where(n => !_wanted.Disables(n.Key)))
        {
            bool isListed = _wanted.Nodes.ContainsKey(name) || _wanted.SkippedNodes.Contains(name);
            if (isListed || IsOnReplacedChain(node)) nodes.TryAdd(name, node);
        }

        return nodes;
    }

    private NodeGroup[] MergeGroups()
    {
        IEnumerable<NodeGroup> updated = _wanted.NodeGroups.Where(g => IsServed(g.Setup))
            .Select(g => g with { Setup = WithSecret(g.Setup, FindRunningGroup(g.Name)?.Setup) });
        HashSet<string> listed = [.. _wanted.NodeGroups.Select(static g => g.Name), .. _wanted.SkippedNodes];
        IEnumerable<NodeGroup> kept = _running.NodeGroups.Where(
            g => (listed.Contains(g.Name) || IsOnReplacedChain(g.Setup)) && !_wanted.Disables(g.Name));
        return [.. updated.Concat(kept).DistinctBy(static g => g.Name)];
    }

    private NodeGroup? FindRunningGroup(string name) => _running.NodeGroups.FirstOrDefault(g => g.Name == name);

    private bool IsReplaced(ChainConfig chain)
    {
        if (_wanted.Chains.Any(w => Replaces(w, chain))) return true;
        bool isRemoved = _wanted.Chains.All(w => w.Spec.ChainId != chain.Spec.ChainId);
        return isRemoved && _wanted.Chains.Any(w => !IsRunning(w.Spec.ChainId));
    }

    private bool IsRunning(ulong chainId) => _running.Chains.Any(c => c.Spec.ChainId == chainId);

    private bool IsOnReplacedChain(NodeSetup node) => ReplacedChains.Any(c => c.Spec.ChainId == node.ChainId);

    private bool IsServed(NodeSetup node) => IsRunning(node.ChainId)
        && !_wanted.Chains.Any(w => w.Spec.ChainId == node.ChainId && _running.Chains.Any(c => Replaces(w, c)));

    private static bool Replaces(ChainConfig given, ChainConfig chain) =>
        given.Name == chain.Name && given.Spec.ChainId != chain.Spec.ChainId;

    /// <summary>
    /// Keeps the previous secret while the secret file is missing, as happens briefly when a client is reinstalled.
    /// </summary>
    private static NodeSetup WithSecret(NodeSetup current, NodeSetup? previous) =>
        current.SetupProblem is not null && previous is { JwtSecret: { } secret } && previous.Url == current.Url
            ? current with { JwtSecret = secret, SetupProblem = null } : current;

    private static bool HasKeptSecret(NodeSetup wanted, NodeSetup? merged) =>
        wanted.SetupProblem is not null && merged?.JwtSecret is not null;

    private static bool AreEqual(NodeSetup? previous, NodeSetup? current) => previous == current
        || (HasOtherSecret(previous, current) && previous!.JwtSecret.AsSpan().SequenceEqual(current!.JwtSecret));

    private static bool HasNewSecret(NodeSetup? previous, NodeSetup? current) =>
        previous is { JwtSecret: { } used } && current is { JwtSecret: { } secret } && !used.AsSpan().SequenceEqual(secret);

    /// <summary>True if both have a secret and nothing but the secret differs.</summary>
    private static bool HasOtherSecret(NodeSetup? previous, NodeSetup? current) =>
        previous is { JwtSecret: not null } && current is { JwtSecret: not null }
        && (previous with { JwtSecret = current.JwtSecret }) == current;
}
