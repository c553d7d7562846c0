using OpSync.Contracts.Nodes;

namespace OpSync.Modules.Fleet.Restarts;

/// <summary>Decides which pause and drain each node has after an edit that changes which name stands for which client.</summary>
/// <remarks>
/// Decisions always follow the URL. They also stay with the name, where the edit may have given the same client a new URL:
/// <code>
///                                          explicit name    default name
/// new URL is new, previous URL is gone     stay             stay
/// one of both URLs changes its name        stay             leave
/// both change their names, as in a swap    leave            leave
/// </code>
/// </remarks>
internal sealed class ClientAssignmentPlanner
{
    /// <summary>Maximum length of each list in the document. The oldest items are evicted.</summary>
    private const int ItemsMax = 2 * INodeRegistryGrain.NodesMax;

    private const string NoClient = ClientDecisions.NoClient;

    private readonly FleetDocument _fleet;
    private readonly IReadOnlyDictionary<string, NodeAssignment> _nodes;
    private readonly HashSet<string> _drained;
    private readonly Dictionary<string, string> _changes;   // the new client of each name
    private readonly HashSet<string> _arriving;
    private readonly FormerClient[] _former;
    private readonly ILookup<string?, ClientDecisions> _byClient;

    /// <param name="wanted">The key of each name's client; null for a name that is removed.</param>
    /// <param name="nodes">The nodes with those names, and any others that may have one of those clients.</param>
    public ClientAssignmentPlanner(
        FleetDocument fleet, IReadOnlyDictionary<string, string?> wanted, IReadOnlyDictionary<string, NodeAssignment> nodes)
    {
        _fleet = fleet;
        _nodes = nodes;
        _drained = [.. fleet.Drained ?? []];
        _changes = wanted.Where(w => nodes.TryGetValue(w.Key, out NodeAssignment? node) && IsChange(node, w.Value))
            .ToDictionary(static w => w.Key, static w => w.Value ?? NoClient);
        _arriving = [.. _changes.Values.Where(static client => client != NoClient)];

        // A removed node's name stays in the list of drains, where the other instance of an HA pair can still change it.
        _former = Array.ConvertAll(
            fleet.FormerClients ?? [], f => f.Name is null ? f : f with { Decisions = Current(f.Name, f.Decisions) });
        _byClient = nodes.Keys.Select(DecisionsOf).ToLookup(static d => d.Client);
    }

    /// <summary>True if an existing node gets another client, or is removed.</summary>
    public bool ChangesClients => _changes.Keys.Any(HasClient);

    /// <summary>Returns the document with the new drains and the nodes' assignments; null if no decision is affected.</summary>
    public FleetDocument? Plan()
    {
        PendingAssignment[] assignments =
            [.. _changes.Select(c => new PendingAssignment(c.Key, Decide(c.Key, c.Value), _nodes[c.Key].Decisions.At))];
        FormerClient[] former = [.. KeepFormerClients(), .. FindLeavingClients()];
        bool isAffected = assignments.Any(IsAffected) || !former.SequenceEqual(_former);
        if (!isAffected) return null;

        HashSet<string> drained = [.. _drained];
        drained.ExceptWith(_changes.Keys);
        drained.ExceptWith(_former.Select(static f => f.Name).OfType<string>().Where(name => !HasClient(name)));
        drained.UnionWith(assignments.Where(static a => a.Decisions.IsDrained).Select(static a => a.Name));
        drained.UnionWith(former.Where(static f => f.Decisions.IsDrained).Select(static f => f.Name).OfType<string>());
        IEnumerable<string> moved = drained.Except(_drained).Concat(_drained.Except(drained));
        return _fleet with
        {
            Drained = [.. drained],
            MovedDrains = [.. (_fleet.MovedDrains ?? []).Union(moved).TakeLast(ItemsMax)],
            FormerClients = [.. former.TakeLast(ItemsMax)],
            Holders = FindHolders(assignments),
            Assignments = assignments,
        };
    }

    private static bool IsChange(NodeAssignment node, string? client) =>
        client is null ? node is { IsRemovable: true, Decisions.Client: not NoClient } : node.Decisions.Client != client;

    private static bool HasAny(ClientDecisions client) => client.IsPaused || client.IsDrained || client.ExemptSince is not null;

    /// <summary>True for a name like those that entries without a name get from their position.</summary>
    private static bool IsDefaultName(string name) =>
        name.StartsWith("node-", StringComparison.Ordinal) && uint.TryParse(name.AsSpan("node-".Length), out _);

    /// <summary>Returns the first decisions with the longer of both pauses, and with a drain if either has one.</summary>
    private static ClientDecisions Combine(ClientDecisions first, ClientDecisions second)
    {
        bool isFirstLonger = first.IsPaused && (first.Until is null || first.Until >= second.Until);
        ClientDecisions pause = isFirstLonger || !second.IsPaused ? first : second;
        return pause with
        {
            Client = first.Client,
            ExemptSince = first.ExemptSince,
            IsDrained = first.IsDrained || second.IsDrained,
        };
    }

    private bool HasClient(string name) => _nodes.GetValueOrDefault(name)?.Decisions.Client is not (null or NoClient);

    private ClientDecisions DecisionsOf(string name) => Current(name, _nodes[name].Decisions);

    /// <summary>Adds the name's drain, and drops an exemption from a fleet-wide pause that has ended.</summary>
    private ClientDecisions Current(string name, ClientDecisions client) =>
        WithCurrentExemption(client with { IsDrained = _drained.Contains(name) });

    private ClientDecisions WithCurrentExemption(ClientDecisions client) =>
        client.ExemptSince >= _fleet.Pause?.Begun ? client : client with { ExemptSince = null };

    /// <summary>During a fleet-wide pause, a new name must be paused before it gets its client.</summary>
    private bool IsAffected(PendingAssignment assignment) =>
        _fleet.Pause is not null || _nodes[assignment.Name].IsPending || HasAny(assignment.Decisions)
        || HasAny(DecisionsOf(assignment.Name));

    private ClientDecisions Decide(string name, string client)
    {
        ClientDecisions none = new() { Client = client };
        if (client == NoClient) return none;

        ClientDecisions? byUrl = _byClient.Contains(client)
            ? _byClient[client].Aggregate(Combine)
            : Array.Find(_former, f => f.Decisions.Client == client)?.Decisions;
        ClientDecisions? removed = HasClient(name) ? null : Array.Find(_former, f => f.Name == name)?.Decisions;
        ClientDecisions byName = removed is null ? DecisionsOf(name) : Combine(removed, DecisionsOf(name));
        bool hasPreviousMoved = byName.Client is { } previous && _arriving.Contains(previous);
        bool staysWithName = IsDefaultName(name)
            ? byUrl is null && !hasPreviousMoved && removed is null
            : byUrl is null || !hasPreviousMoved;
        ClientDecisions decided = staysWithName ? Combine(byUrl ?? byName, byName) : byUrl ?? none;
        return WithCurrentExemption(decided with { Client = client });
    }

    /// <summary>Returns the former clients that no node has now. A name that gets a client no longer stands for them.</summary>
    private IEnumerable<FormerClient> KeepFormerClients() =>
        from former in _former
        where !_arriving.Contains(former.Decisions.Client!) && !_byClient.Contains(former.Decisions.Client)
        let isNameTaken = former.Name is not null && _changes.ContainsKey(former.Name)
        select isNameTaken ? former with { Name = null } : former;

    private IEnumerable<FormerClient> FindLeavingClients() =>
        from change in _changes
        let decisions = DecisionsOf(change.Key)
        where HasClient(change.Key) && HasAny(decisions) && !_arriving.Contains(decisions.Client!)
        select new FormerClient(change.Value == NoClient ? change.Key : null, decisions);

    private Dictionary<string, string> FindHolders(PendingAssignment[] assignments)
    {
        Dictionary<string, string> holders =
            (_fleet.Holders ?? []).Where(h => !_changes.ContainsKey(h.Value)).TakeLast(ItemsMax).ToDictionary();
        foreach (PendingAssignment assignment in assignments.Where(static a => HasAny(a.Decisions)))
            holders.TryAdd(assignment.Decisions.Client!, assignment.Name);
        return holders;
    }
}
