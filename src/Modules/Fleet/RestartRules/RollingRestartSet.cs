namespace OpSync.Modules.Fleet.RestartRules;

/// <summary>The rolling restarts of an instance: one for the whole fleet, or one for each of any number of chains.</summary>
internal sealed class RollingRestartSet
{
    /// <summary>The scope of the fleet-wide rolling restart. Any other scope is a chain ID.</summary>
    public const ulong WholeFleet = 0;

    private readonly SortedDictionary<ulong, RollingRestartController> _byScope = [];

    /// <param name="fleet">The persisted fleet-wide rolling restart, or null.</param>
    /// <param name="chains">The persisted rolling restarts of single chains, or null.</param>
    public RollingRestartSet(RollingRestartState? fleet, IReadOnlyDictionary<ulong, RollingRestartState>? chains, Instant now)
    {
        _byScope[WholeFleet] = new RollingRestartController(fleet, now);
        if (chains is null) return;
        foreach ((ulong chainId, RollingRestartState state) in chains)
            _byScope[chainId] = new RollingRestartController(state, now);
    }

    /// <summary>The controllers by scope. That of <see cref="WholeFleet"/> always exists, and comes first.</summary>
    public IReadOnlyDictionary<ulong, RollingRestartController> ByScope => _byScope;

    /// <summary>Returns the nodes in a scope.</summary>
    public static FleetNode[] NodesOf(ulong scope, IEnumerable<FleetNode> fleet) =>
        [.. fleet.Where(n => scope == WholeFleet || n.ChainId == scope)];

    /// <summary>True if a rolling restart has taken a node of the chain out of service, or a fleet-wide one any node.</summary>
    public bool HasNodeOut(ulong chainId) =>
        _byScope[WholeFleet].Out.Any() || _byScope.GetValueOrDefault(chainId)?.Out.Any() == true;

    /// <summary>Returns the rolling restart that a command holds, or null.</summary>
    public RollingRestartController? Find(string holder) => _byScope.Values.FirstOrDefault(c => c.State?.Holder == holder);

    /// <summary>Starts or resumes the rolling restart of a scope.</summary>
    /// <returns>The reason for rejecting it; null if it started.</returns>
    public string? Begin(ulong scope, RollingRestartSpec spec, IReadOnlyList<FleetNode> fleet, Instant now)
    {
        ulong[] conflicts =
        [
            .. _byScope.Keys.Where(other => other != scope
                && (scope == WholeFleet || other == WholeFleet || _byScope[other].State?.Holder == spec.Holder)),
        ];
        foreach (ulong other in conflicts)
        {
            string which = other == WholeFleet ? "the whole fleet" : $"chain {other}";
            if (_byScope[other].IsRunning(now))
                return $"Another command is running a rolling restart of {which}. If it was killed, retry in a minute.";
            if (scope == WholeFleet && !spec.IsFromStart && _byScope[other].IsUnfinished)
                return $"A rolling restart of {which} is unfinished. Resume it with --chain, or start over with --from-start.";
        }

        RollingRestartController controller = _byScope.GetValueOrDefault(scope) ?? new RollingRestartController(null, now);
        if (controller.Begin(spec, NodesOf(scope, fleet), now) is { } refusal) return refusal;
        _byScope[scope] = controller;

        // A command that has only timed out could otherwise return, and restart the same nodes.
        foreach (ulong other in conflicts)
        {
            if (scope == WholeFleet) _byScope.Remove(other);
            else _byScope[other].Revoke();
        }

        return null;
    }
}
