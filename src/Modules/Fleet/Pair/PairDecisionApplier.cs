using OpSync.Contracts.Nodes;
using OpSync.Modules.Fleet.PairRules;
using static OpSync.Modules.Fleet.Pair.PairDecisionFormat;

namespace OpSync.Modules.Fleet.Pair;

/// <summary>Writes decisions to the grains of the nodes and the fleet, and compares their state with the decisions.</summary>
/// <remarks>
/// Resuming a node during a fleet-wide pause exempts it from that version of the pause only. Each instance reports its exemptions
/// and adopts the other's for the same version, so a resume cannot end a pause that its instance has not received yet.
/// <para>
/// After an edit of its file, each instance moves the decisions to their clients' new names itself. Messages identify a node only
/// by name, so a decision is not sent while its name stands for another client on the other instance.
/// </para>
/// </remarks>
/// <param name="grains">Throws once the activation has ended, so that its unfinished work applies nothing.</param>
internal sealed class PairDecisionApplier(
    PairDecisionReplica replica, Func<IGrainFactory> grains, SteadyTime clock, PairView? view)
{
    /// <summary>Maximum error in the relative age of two decisions in one message.</summary>
    private static readonly TimeSpan AgeTolerance = TimeSpan.FromMilliseconds(100);

    private readonly Dictionary<string, NodeOverrides> _nodes = [];

    /// <summary>Nodes that may have got another client since they were read.</summary>
    private readonly HashSet<string> _outdated = [];

    private long _assignmentRevision;
    private bool _isAssigning;

    /// <summary>From the last response; null if there was none.</summary>
    public PauseExemptions? RemoteExemptions { get; set; }

    private PairDecision? FleetPause => replica.Find(DecisionKey.FleetPause.Text);

    /// <summary>Returns a node as it was last read; null if it does not exist, or must be read again.</summary>
    public NodeOverrides? FindNode(string name) => _nodes.GetValueOrDefault(name);

    public void EvictNodesExcept(IEnumerable<string> names)
    {
        foreach (string name in _nodes.Keys.Except(names).ToArray()) _nodes.Remove(name);
        _outdated.IntersectWith(_nodes.Keys);
    }

    public bool NeedsScan(string name) => FindNode(name) is null or { IsAssignmentPending: true } || _outdated.Contains(name);

    /// <summary>Returns true if nodes have got other clients since the last call. All nodes then need a scan.</summary>
    public bool DetectAssignments(RollingRestartReport fleet)
    {
        _isAssigning = fleet.IsAssigning;
        if (fleet.AssignmentRevision == _assignmentRevision) return false;
        _assignmentRevision = fleet.AssignmentRevision;
        _outdated.UnionWith(_nodes.Keys);
        return true;
    }

    /// <summary>False if the other instance might apply a pause or a drain to another client.</summary>
    public bool MaySend(PairDecision decision)
    {
        if (DecisionKey.Parse(decision.Key) is not { Subject: DecisionSubject.Pause or DecisionSubject.Drain } key) return true;
        if (MayShare(key.Node, IsMoved(decision, clock.Now))) return true;

        // The difference may be that DNS discovery has changed the node since it was read.
        if (MatchOf(key.Node) == ClientMatch.Different) _outdated.Add(key.Node);
        return false;
    }

    public PauseExemptions GetExemptions(FleetPauseReport? pause)
    {
        bool isApplied = FleetPause?.Mark == PauseMarkOf(pause);
        IEnumerable<string> exempt =
            from node in _nodes
            where node.Value.ExemptSince >= pause?.Begun && MayShare(node.Key, node.Value.IsPauseMoved)
            select node.Key;
        return new PauseExemptions
        {
            Own = FleetPause?.Own ?? 0,
            Others = FleetPause?.Others ?? 0,
            Nodes = isApplied ? [.. exempt] : [],
        };
    }

    /// <summary>Returns the nodes that the other instance has exempted from the current fleet-wide pause.</summary>
    public string[] FindRemoteExemptions()
    {
        if (RemoteExemptions is not { } remote || FleetPause is not { Mark: not null } fleet) return [];
        if ((fleet.Own, fleet.Others) != (remote.Others, remote.Own)) return [];
        return [.. _nodes.Keys.Intersect(remote.Nodes).Where(name => MayShare(name, isMoved: false))];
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
            if (fleet.MovedDrains?.Contains(key.Node) == true) RecordMoved(key, mark: value, value, remaining: null);
            else Record(key, mark: value, value, remaining: null);
        }
    }

    /// <summary>A moved decision needs proof of the same client, because the other instance has its own copy to move.</summary>
    private bool MayShare(string name, bool isMoved)
    {
        if (_isAssigning || _outdated.Contains(name) || FindNode(name) is { IsAssignmentPending: true }) return false;
        ClientMatch match = MatchOf(name);
        return match == ClientMatch.Same || (match == ClientMatch.Unknown && !isMoved);
    }

    private ClientMatch MatchOf(string name) => PairClientMatcher.Compare(name, _nodes, view?.GetSnapshot().Nodes);

    private async Task ScanDefinitionAsync(string name, NodeOverrides? node, bool isDefined)
    {
        DecisionKey key = DecisionKey.DefinitionOf(name);
        PairDecision? known = replica.Find(key.Text);
        bool isCommandState;
        _outdated.Remove(name);
        if (node is null)
        {
            // A registered node is still being added, or its encryption keys are lost.
            _nodes.Remove(name);
            isCommandState = known is { Mark: not Configured } && !await new NodeCatalog(grains()).IsRegisteredAsync(name);
        }
        else
        {
            // A file entry that replaces a command's node is no decision, so the other instance keeps its stored node.
            _nodes[name] = node;
            bool isDeferred = known?.Mark == Deferred;
            isCommandState = !node.Setup.IsConfigured && !isDeferred;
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
        if (node.IsPauseMoved)
        {
            RecordMoved(key, mark, PauseValueOf(node), node.Left);
            return;
        }

        // A node that the file adds again has lost its pause, which no operator decided.
        bool isReadded = node.Setup.IsConfigured && node.At == default;
        if (!isReadded) Record(key, mark, PauseValueOf(node), node.Left);
        else if (replica.Find(key.Text)?.Mark != mark) replica.MarkPending(key.Text);
    }

    private void Record(DecisionKey key, string mark, string value, TimeSpan? remaining) =>
        replica.RecordLocal(key.Text, mark, value, clock.Now + remaining, clock.Now);

    private void RecordMoved(DecisionKey key, string mark, string value, TimeSpan? remaining)
    {
        // An entry that was deleted and restored has the decision of its name again.
        bool isUnchanged = replica.Find(key.Text) is { Mark: not null } known
            && known.Value == value && known.End.HasValue == remaining.HasValue;
        if (isUnchanged) replica.MarkApplied(key.Text, mark);
        else replica.RecordLocal(key.Text, mark, value, clock.Now + remaining, clock.Now, TimeOfMoved(value, clock.Now));
    }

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
