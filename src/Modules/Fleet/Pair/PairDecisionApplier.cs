using OpSync.Contracts.Nodes;
using OpSync.Modules.Fleet.PairRules;
using static OpSync.Modules.Fleet.Pair.PairDecisionFormat;

namespace OpSync.Modules.Fleet.Pair;

/// <summary>Writes decisions to the grains of the nodes and the fleet, and compares their state with the decisions.</summary>
/// <remarks>
/// Resuming a node during a fleet-wide pause exempts it from that version of the pause only. Each instance reports its exemptions
/// and adopts the other's for the same version, so a resume cannot end a pause that its instance has not received yet.
/// </remarks>
/// <param name="grains">Throws once the activation has ended, so that its unfinished work applies nothing.</param>
internal sealed class PairDecisionApplier(PairDecisionReplica replica, Func<IGrainFactory> grains, SteadyTime clock)
{
    /// <summary>Maximum error in the relative age of two decisions in one message.</summary>
    private static readonly TimeSpan AgeTolerance = TimeSpan.FromMilliseconds(100);

    private readonly Dictionary<string, NodeOverrides> _nodes = [];

    /// <summary>From the last response; null if there was none.</summary>
    public PauseExemptions? RemoteExemptions { get; set; }

    private PairDecision? FleetPause => replica.Find(DecisionKey.FleetPause.Text);

    /// <summary>Returns a node as it was last read; null if it does not exist, or must be read again.</summary>
    public NodeOverrides? FindNode(string name) => _nodes.GetValueOrDefault(name);

    public void EvictNodesExcept(IEnumerable<string> names)
    {
        foreach (string name in _nodes.Keys.Except(names).ToArray()) _nodes.Remove(name);
    }

    public PauseExemptions GetExemptions(FleetPauseReport? pause)
    {
        bool isApplied = FleetPause?.Mark == PauseMarkOf(pause);
        return new PauseExemptions
        {
            Own = FleetPause?.Own ?? 0,
            Others = FleetPause?.Others ?? 0,
            Nodes = isApplied ? [.. _nodes.Where(n => n.Value.ExemptSince >= pause?.Begun).Select(static n => n.Key)] : [],
        };
    }

    /// <summary>Returns the nodes that the other instance has exempted from the current fleet-wide pause.</summary>
    public string[] FindRemoteExemptions()
    {
        if (RemoteExemptions is not { } remote || FleetPause is not { Mark: not null } fleet) return [];
        return (fleet.Own, fleet.Others) == (remote.Others, remote.Own) ? [.. _nodes.Keys.Intersect(remote.Nodes)] : [];
    }

    /// <summary>Applies a pending decision of either instance. It stays pending if its node or settings are missing.</summary>
    /// <param name="setup">The settings of a definition, which the decision lacks because they contain secrets.</param>
    /// <param name="isCommand">True if the decision was just made on this instance.</param>
    public async Task ApplyAsync(DecisionKey key, NodeSetup? setup = null, bool isCommand = false)
    {
        if (replica.Find(key.Text) is not { Mark: null } decision) return;
        string? mark = key.Subject switch
        {
            DecisionSubject.Definition => await ApplyDefinitionAsync(key.Node, decision, setup),
            DecisionSubject.Pause => await ApplyPauseAsync(key.Node, decision, isCommand),
            DecisionSubject.Drain => await ApplyDrainAsync(key.Node, decision),
            DecisionSubject.FleetPause => await ApplyFleetPauseAsync(decision),
        };
        if (mark is not null) replica.MarkApplied(key.Text, mark);
    }

    /// <summary>
    /// Reads the state behind a key, and records a difference from its mark as a local decision. Such state predates the pair, or
    /// was written by an interrupted definition.
    /// </summary>
    /// <param name="isDefined">True if a command has just defined the node, which then counts even if it is unchanged.</param>
    public async Task ScanAsync(DecisionKey key, bool isDefined = false)
    {
        if (key.IsStoredInNode)
        {
            NodeOverrides? node = await grains().GetNode(key.Node).GetOverrides();
            await ScanDefinitionAsync(key.Node, node, isDefined);
            if (node is not null) ScanPause(key.Node, node);
            return;
        }

        RollingRestartReport fleet = await grains().GetFleet().GetReport();
        if (key.Subject == DecisionSubject.FleetPause)
        {
            string mark = PauseMarkOf(fleet.Pause);
            if (FleetPause?.Mark != mark) EvictExemptNodes();
            Record(key, mark, fleet.Pause is { } pause ? Paused + pause.Why : "", fleet.Pause?.Left);
        }
        else if (fleet.Drained is not null)
        {
            string value = fleet.IsDrained(key.Node) ? Drained : "";
            Record(key, mark: value, value, remaining: null);
        }
    }

    private async Task ScanDefinitionAsync(string name, NodeOverrides? node, bool isDefined)
    {
        DecisionKey key = DecisionKey.DefinitionOf(name);
        PairDecision? known = replica.Find(key.Text);
        bool isCommandState;
        if (node is null)
        {
            // A registered node is still being added, or its encryption keys are lost.
            _nodes.Remove(name);
            isCommandState = known is { Mark: not Configured } && !await new NodeCatalog(grains()).IsRegisteredAsync(name);
        }
        else
        {
            // The command that added a node is a decision, but a file entry that overrides it for a while is not.
            _nodes[name] = node;
            bool isDeferred = node.WasAddedByCommand && known?.Mark == Deferred;
            isCommandState = node.WasAddedByCommand ? !isDeferred && known is null or { Value: "" } : !node.Setup.IsConfigured;
            if (isDeferred && !node.Setup.IsConfigured) replica.MarkPending(key.Text);
        }

        string value = Fingerprint(node?.GetDecidedSetup());
        if (isDefined)
        {
            replica.Decide(key.Text, value, null, clock.Now);
            replica.MarkApplied(key.Text, value);
        }
        else if (isCommandState)
        {
            Record(key, mark: value, value, remaining: null);
        }
    }

    private void ScanPause(string name, NodeOverrides node)
    {
        DecisionKey key = DecisionKey.PauseOf(name);
        string mark = PauseMarkOf(node);

        // A node that the file adds again has lost its pause, which no operator decided.
        bool isReadded = node.Setup.IsConfigured && node.At == default;
        if (!isReadded) Record(key, mark, PauseValueOf(node), node.Left);
        else if (replica.Find(key.Text)?.Mark != mark) replica.MarkPending(key.Text);
    }

    private void Record(DecisionKey key, string mark, string value, TimeSpan? remaining) =>
        replica.RecordLocal(key.Text, mark, value, clock.Now + remaining, clock.Now);

    private async Task<string?> ApplyDefinitionAsync(string name, PairDecision decision, NodeSetup? setup)
    {
        bool exists = decision.Value.Length > 0;
        _nodes.Remove(name);
        NodeCatalog catalog = new(grains());
        NodeChangeResult change = exists
            ? await catalog.PutAsync(name, NodeOrigin.Pair, _ => setup)
            : await catalog.DeleteAsync(name, NodeOrigin.Pair);
        return (change.Outcome, exists) switch
        {
            (NodeChangeOutcome.Done, true) => Fingerprint(setup),
            (NodeChangeOutcome.Deferred, true) => Fingerprint(change.Previous!.Setup),
            (NodeChangeOutcome.Deferred, false) => Deferred,
            (NodeChangeOutcome.Refused, true) => Configured,
            (NodeChangeOutcome.Done or NodeChangeOutcome.Refused, false) => "",
            _ => null,
        };
    }

    private async Task<string?> ApplyPauseAsync(string name, PairDecision decision, bool isCommand)
    {
        // Until the other instance has reported its exemptions, a resume ends a fleet-wide pause that was decided before it.
        bool isLatest = FleetPause is not { } fleet || fleet.At - decision.At <= AgeTolerance;
        bool isExempt = decision.Value == Resumed && (isCommand || (RemoteExemptions is null && isLatest));
        NodeOverrides? node = await grains().GetNode(name)
            .ApplyPairPause(IsPause(decision, clock.Now), isExempt, decision.End - clock.Now, ReasonOf(decision));
        if (node is null) return null;
        _nodes[name] = node;
        return PauseMarkOf(node);
    }

    private async Task<string> ApplyDrainAsync(string name, PairDecision decision)
    {
        await grains().GetFleet().SetDrained(name, decision.Value == Drained);
        return decision.Value;
    }

    private async Task<string> ApplyFleetPauseAsync(PairDecision decision)
    {
        TimeSpan remaining = (decision.End - clock.Now) ?? TimeSpan.Zero;
        FleetPauseReport? pause =
            await grains().GetFleet().ApplyPairPause(IsPause(decision, clock.Now) ? remaining : null, ReasonOf(decision));
        EvictExemptNodes();
        return PauseMarkOf(pause);
    }

    /// <summary>A new fleet-wide pause ends all exemptions, but a concurrent resume may have made a new one.</summary>
    private void EvictExemptNodes() =>
        EvictNodesExcept(_nodes.Where(static n => n.Value.ExemptSince is null).Select(static n => n.Key));
}
