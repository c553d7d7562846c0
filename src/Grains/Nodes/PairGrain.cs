using System.Security.Cryptography;
using System.Text;
using OpSync.Contracts;
using OpSync.Contracts.Nodes;
using OpSync.Contracts.Storing;
using OpSync.Grains.Documents;
using OpSync.Sync.Heads;
using OpSync.Sync.Nodes.Pair;
using OpSync.Sync.Storing;

namespace OpSync.Grains.Nodes;

/// <summary>
/// Replicates operator decisions between the two instances of an HA pair: pauses, drains, and nodes added or removed by command.
/// <see cref="PairDecisionReplica"/> resolves conflicts.
/// </summary>
/// <remarks>
/// It finds decisions by comparing the current state with the last known one: every 2 seconds, and before a command for a node
/// is acknowledged.
/// <para>
/// Resuming a node during a fleet-wide pause exempts it from that version of the pause only. Each instance reports its exemptions
/// and adopts the other's for the same version, so a resume cannot end a pause that its instance has not received yet.
/// </para>
/// </remarks>
[GrainType("pair")]
internal sealed class PairGrain(
    [PersistentState("pair", GrainStorageNames.OpSync)] IPersistentState<StateBlob> state, IPairLink link, TimeProvider time,
    IBlockStores stores, IHeadSourcePoller chains, PairView? view = null)
    : GrainWithDocument<PairDocument>(state, new FencingEpoch(time)), IPairGrain
{
    private const string All = "all";
    private const string Node = "node/";
    private const string Pause = "pause/";
    private const string Paused = "paused ";
    private const string Resumed = "on";
    private const string Drained = "drained";

    /// <summary>Has no slash, so that older versions skip the key as an invalid name instead of applying it as a pause.</summary>
    private const string Drain = "drain:";

    /// <summary>Marks a node defined in the local configuration, which takes precedence over any command.</summary>
    private const string Configured = "configured";

    /// <summary>Marks a removal that waits until the node's entry leaves the local configuration.</summary>
    private const string Deferred = "deferred";

    private static readonly TimeSpan Period = TimeSpan.FromSeconds(2);

    /// <summary>Time to live of the other instance's last message.</summary>
    private static readonly TimeSpan MessageTtl = TimeSpan.FromSeconds(15);

    /// <summary>Maximum error in the relative age of two decisions in one message.</summary>
    private static readonly TimeSpan AgeTolerance = TimeSpan.FromMilliseconds(100);

    // Changes on each start; its prefix keeps the sort order.
    private string _runId = "";
    private readonly SteadyTime _steady = new(time);
    // Versions the other instance has acknowledged.
    private readonly Dictionary<string, (long, long)> _acknowledged = [];
    private readonly Dictionary<string, NodeSetup> _setups = [];
    private readonly List<string> _exempt = [];
    // From the last response; null if there was none, or the other instance is too old to report them.
    private PauseExemptions? _remoteExemptions;
    private string[]? _chainDifferences;
    private bool _acceptsRestartChains;   // the other instance's last response had that member, so a request may have it too

    // Set on activation, once the document is loaded.
    private PairDecisionReplica _replica = null!;
    private long _stored = -1;
    private (PairSyncMessage Message, Instant At)? _lastReceived;
    private (Task<(PairSyncMessage? Answer, string? Problem)> Answer, PairEntry[] Sent, Instant At)? _pendingSend;
    private string? _problem = "it has not responded yet";
    private (string Health, string[] Reported) _localStatus = ("", []);

    private Instant Now => _steady.Now;

    public override Task OnActivateAsync(CancellationToken cancellationToken)
    {
        Document = Document with { Id = Document.Id ?? $"{Guid.NewGuid():N}"[..16] };
        _runId = $"{Document.Id}-{Guid.NewGuid():N}";
        _replica = new PairDecisionReplica(Document.Decisions.Select(d => d.Read(_steady)));
        if (link.Address is not null)
            this.RegisterGrainTimer(OnTick, new GrainTimerCreationOptions(Period, Period) { KeepAlive = true });
        return Task.CompletedTask;
    }

    public override Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken)
    {
        view?.SetResumePending(false);   // the next activation may be on another silo, and could not clear it
        return Task.CompletedTask;
    }

    public async Task<PairSyncMessage?> Exchange(PairSyncMessage message)
    {
        if (link.Address is null) return null;
        await DetectLocalChangesAsync();
        await OnMessageAsync(message);
        List<PairEntry> due = [];
        // Nodes sort before pauses.
        foreach (PairEntry entry in message.Decisions.OrderBy(static d => d.Key, StringComparer.Ordinal))
        {
            if (entry.Key != All && !NodeGrainKey.IsValidName(NameOf(entry.Key))) continue;
            PairDecision theirs = new(entry.Key, entry.Value, entry.Others, entry.Own, Now + TimeSpan.FromSeconds(-entry.Age))
            {
                End = entry.Left is { } remaining ? Now + TimeSpan.FromSeconds(remaining) : null,
            };

            // Each new version of the fleet-wide pause ends the exemptions, even if its value is the same.
            bool isNewFleetPause = entry.Key == All && theirs.Others > _replica.Find(All)?.Others;
            if (_replica.Merge(theirs) || isNewFleetPause) due.Add(entry);
            if (_replica.Find(theirs.Key) is { } known && (known.Own, known.Others) == (theirs.Own, theirs.Others))
                _acknowledged[theirs.Key] = (known.Own, known.Others);
        }

        // Persist before applying: otherwise, after a crash in between, the change would appear to be a local decision.
        await StoreAsync();
        foreach (PairEntry entry in due)
        {
            if (!IsDrain(entry.Key)) await ApplyDecisionAsync(entry.Key, entry.Setup);
            else if (_replica.Find(entry.Key) is { } drain) await ApplyDrainAsync(drain);
        }

        await StoreAsync();
        PairDecision? fleet = _replica.Find(All);
        return await BuildMessageAsync([], isRequest: false) with
        {
            Exemptions = new PauseExemptions { Own = fleet?.Own ?? 0, Others = fleet?.Others ?? 0, Nodes = [.. _exempt] },
            Chains = PairConfigComparer.ReadChains(stores.ChainIds, chains),
        };
    }

    public Task<PairReport?> ExchangeStatus(string healthText, string[] reported)
    {
        _localStatus = (healthText, reported);
        PairSyncMessage? received = _lastReceived is { } last && Now - last.At < MessageTtl ? last.Message : null;
        string? verdict = received is { Verdict.Length: > 0 } ? received.Verdict : null;
        return Task.FromResult(link.Address is not { } address ? null : new PairReport
        {
            Address = address,
            Problem = _problem,
            Verdict = verdict,
            ChainDifferences = _chainDifferences,
            Told = received?.Told ?? [],
            IsSecond = received is not null && IsSenderFirst(received),
        });
    }

    public async Task<bool> TryRecordDecision(string[] nodes, DecisionSubject subject)
    {
        if (!_replica.TryRecordCommand([.. nodes.Select(KeyOf).Distinct()], Now)) return false;

        await DetectLocalChangesAsync();
        await StoreAsync();
        return true;

        string KeyOf(string node) => subject switch
        {
            DecisionSubject.Definition => Node + node,
            DecisionSubject.Pause => Pause + node,
            DecisionSubject.Drain => Drain + node,
            DecisionSubject.FleetPause => All,
        };
    }

    private async Task OnTick()
    {
        if (_pendingSend is { Answer.IsCompleted: false }) return;
        try
        {
            if (_pendingSend is { } reported) await HandleResponseAsync(await reported.Answer, reported.Sent, reported.At);
            await DetectLocalChangesAsync();
            await AdoptExemptionsAsync();
            await StoreAsync();
            PairEntry[] due = [.. _replica.All.Where(IsDue).Take(PairSyncMessage.DecisionsMax).Select(ToEntry)];
            if (due.Any(IsResume)) view?.SetResumePending(true);
            _pendingSend = (link.SendAsync(await BuildMessageAsync(due, isRequest: true)), due, Now);
        }
        catch (Exception e) when (TransientErrors.IsTransient(e))
        {
            _pendingSend = null;   // a grain is temporarily unavailable; the next tick retries
        }
    }

    private async Task HandleResponseAsync((PairSyncMessage? Answer, string? Problem) end, PairEntry[] sent, Instant sentAt)
    {
        _problem = end.Answer?.Run == _runId ? "pair.url points to this instance itself" : end.Problem;
        _acceptsRestartChains = end.Answer?.Turn.Chains is not null;
        if (end.Answer is not { } response || _problem is not null) return;

        // A response waits for the next tick. It would undo a request since then, and return a drained node to the load balancer.
        bool isOutdated = _lastReceived is { } last && last.At > sentAt && last.Message.Run == response.Run;
        if (!isOutdated) await OnMessageAsync(response);
        _remoteExemptions = response.Exemptions;
        _chainDifferences = response.Chains is { } remote
            ? [.. PairConfigComparer.CompareChains(PairConfigComparer.ReadChains(stores.ChainIds, chains), remote)]
            : null;
        foreach (PairEntry entry in sent) _acknowledged[entry.Key] = (entry.Own, entry.Others);
        view?.SetResumePending(false);
    }

    private async Task OnMessageAsync(PairSyncMessage message)
    {
        // The other instance restarted and may have lost its state.
        if (_lastReceived?.Message.Run != message.Run) _acknowledged.Clear();
        bool isIdle = message.Turn.IsIdle() && _lastReceived?.Message.Turn.IsIdle() != false;
        _lastReceived = (message, Now);
        view?.SetIsSecond(IsSenderFirst(message));
        if (!isIdle) await GrainFactory.GetFleet().SetRemoteRestarts(message.Turn with { IsFirst = IsSenderFirst(message) });
    }

    private async Task AdoptExemptionsAsync()
    {
        if (_remoteExemptions is not { } remote || _replica.Find(All) is not { Mark: not null } fleet) return;
        if ((fleet.Own, fleet.Others) != (remote.Others, remote.Own)) return;
        await Task.WhenAll(_setups.Keys.Intersect(remote.Nodes).Select(n => GrainFactory.GetNode(n).ResumeWithFleet()));
    }

    /// <summary>Detects decisions made on this instance.</summary>
    private async Task DetectLocalChangesAsync()
    {
        RollingRestartReport restart = await GrainFactory.GetFleet().GetReport();
        _replica.RecordLocal(
            All, Fingerprint(restart.Pause), restart.Pause is { } all ? Paused + all.Why : "", Now + restart.Pause?.Left, Now);
        await DetectDrainsAsync(restart);
        string[] names = await GrainFactory.GetNodeRegistry().List();
        NodeOverrides?[] overrides = await Task.WhenAll(names.Select(n => GrainFactory.GetNode(n).GetOverrides()));
        _setups.Clear();
        _exempt.Clear();
        foreach ((string name, NodeOverrides? node) in names.Zip(overrides))
        {
            if (node is null) continue;   // its encryption keys are lost
            _setups[name] = node.GetDecidedSetup();
            string setup = Fingerprint(_setups[name]);
            string pause = Pause + name;
            if (node.ExemptSince >= restart.Pause?.Begun) _exempt.Add(name);

            // The command that added a node is a decision, but a file entry that overrides it for a while is not.
            PairDecision? added = _replica.Find(Node + name);
            if (node.WasAddedByCommand && added is { Mark: Deferred })
            {
                if (!node.Setup.IsConfigured) await ApplyDecisionAsync(Node + name, null);
            }
            else if (node.WasAddedByCommand ? added is null or { Value: "" } : !node.Setup.IsConfigured)
            {
                _replica.RecordLocal(Node + name, setup, setup, null, Now);
            }

            PairDecision? known = _replica.Find(pause);
            // re-added to the file: not an operator decision
            bool isBack = node is { Setup.IsConfigured: true } && node.At == default;
            if (known is { Mark: null } || (isBack && known is not null)) await ApplyDecisionAsync(pause, null);
            else _replica.RecordLocal(pause, Fingerprint(node), ValueOf(node), Now + node.Left, Now);
        }

        foreach (PairDecision gone in _replica.All.Where(IsNode).Where(d => !names.Contains(NameOf(d.Key))).ToArray())
            if (gone.Mark != Configured) _replica.RecordLocal(gone.Key, "", "", null, Now);
    }

    private async Task DetectDrainsAsync(RollingRestartReport fleet)
    {
        if (fleet.Drained is not { } drained) return;
        IEnumerable<string> known = _replica.All.Select(static d => d.Key).Where(IsDrain);
        foreach (string key in known.Union(drained.Select(static name => Drain + name)).ToArray())
        {
            string value = fleet.IsDrained(NameOf(key)) ? Drained : "";
            if (_replica.Find(key) is { Mark: null } pending) await ApplyDrainAsync(pending);
            else _replica.RecordLocal(key, value, value, null, Now);
        }
    }

    private async Task ApplyDrainAsync(PairDecision decision)
    {
        _replica.OnApplying(decision.Key);
        await GrainFactory.GetFleet().SetDrained(NameOf(decision.Key), decision.Value == Drained);
        _replica.MarkApplied(decision.Key, decision.Value);
    }

    /// <summary>
    /// Applies a decision from the other instance. A decision that cannot be applied yet stays pending. The recorded fingerprint
    /// is that of this exact change, so a local decision made right afterward is detected as a new one.
    /// </summary>
    private async Task ApplyDecisionAsync(string key, NodeSetup? setup)
    {
        if (_replica.Find(key) is not { } decision) return;   // evicted in favor of newer decisions
        _replica.OnApplying(key);
        TimeSpan? remaining = decision.End - Now;
        bool isResumed = decision.Value == Resumed;
        bool isOn = decision.Value.Length > 0 && !isResumed && (remaining is null || remaining > TimeSpan.Zero);
        string reason = decision.Value.Length > Paused.Length ? decision.Value[Paused.Length..] : "";
        if (key == All)
        {
            _exempt.Clear();
            _replica.MarkApplied(
                key,
                Fingerprint(await GrainFactory.GetFleet().ApplyPairPause(isOn ? remaining ?? default(TimeSpan) : null, reason)));
            return;
        }

        if (IsNode(decision))
        {
            await ApplyDefinitionAsync(key, isOn, setup);
            return;
        }

        // From an instance that reports no exemptions, a resume ends a fleet-wide pause that was decided before it.
        bool isLatest = _replica.Find(All) is not { } fleetPause || fleetPause.At - decision.At <= AgeTolerance;
        bool isExempt = isResumed && _remoteExemptions is null && isLatest;
        if (await GrainFactory.GetNode(NameOf(key)).ApplyPairPause(isOn, isExempt, remaining, reason) is { } overrides)
            _replica.MarkApplied(key, Fingerprint(overrides));
    }

    /// <param name="setup">Null for a removal, or if the other instance could not read the settings.</param>
    private async Task ApplyDefinitionAsync(string key, bool exists, NodeSetup? setup)
    {
        NodeCatalog catalog = new(GrainFactory);
        NodeChangeResult change = exists
            ? await catalog.PutAsync(NameOf(key), NodeOrigin.Pair, _ => setup)
            : await catalog.DeleteAsync(NameOf(key), NodeOrigin.Pair);
        string? mark = (change.Outcome, exists) switch
        {
            (NodeChangeOutcome.Done, true) => Fingerprint(setup!),
            (NodeChangeOutcome.Deferred, true) => Fingerprint(change.Previous!.Setup),
            (NodeChangeOutcome.Deferred, false) => Deferred,
            (NodeChangeOutcome.Refused, true) => Configured,
            (NodeChangeOutcome.Done or NodeChangeOutcome.Refused, false) => "",
            _ => null,
        };
        if (mark is not null) _replica.MarkApplied(key, mark);
    }

    private async Task StoreAsync()
    {
        if (_stored == _replica.Changes) return;
        long changes = _replica.Changes;
        await ReplaceAsync(
            Document with { Decisions = [.. _replica.All.Select(d => PairDecisionDocument.Of(d, _steady))] });
        _stored = changes;
    }

    private async Task<PairSyncMessage> BuildMessageAsync(PairEntry[] decisions, bool isRequest)
    {
        RollingRestartReport restart = await GrainFactory.GetFleet().GetReport();
        RollingRestartNodeReport[] gone = restart.IsHeld ? [.. restart.Nodes.Where(static n => n.IsOut)] : [];
        return new PairSyncMessage
        {
            Run = _runId,
            Decisions = decisions,
            Turn = new RemoteRestarts
            {
                Out = [.. gone.Select(static n => n.Name)],
                Alone = [.. gone.Where(static n => n.IsAlone).Select(static n => n.Name)],
                Stuck = restart.Stuck,
                IsHeld = restart is { IsHeld: true, IsOver: false },
                Chains = !isRequest || (_acceptsRestartChains && restart.IsHeld) ? restart.FindRestartingChains() : null,
            },
            Told = _localStatus.Reported,
            Verdict = _localStatus.Health,
        };
    }

    private bool IsSenderFirst(PairSyncMessage message) => string.CompareOrdinal(_runId, message.Run) > 0;

    private bool IsDue(PairDecision known) =>
        known.Mark is not null && _acknowledged.GetValueOrDefault(known.Key) != (known.Own, known.Others);

    private PairEntry ToEntry(PairDecision known) => new()
    {
        Key = known.Key,
        Value = known.Value,
        Own = known.Own,
        Others = known.Others,
        Age = (Now - known.At).TotalSeconds,
        Left = (known.End - Now)?.TotalSeconds,
        Setup = IsNode(known) && known.Value.Length > 0 ? _setups.GetValueOrDefault(NameOf(known.Key)) : null,
    };

    private static bool IsNode(PairDecision known) => known.Key.StartsWith(Node, StringComparison.Ordinal);

    private static bool IsResume(PairEntry entry) =>
        entry.Value is Resumed or "" && (entry.Key == All || entry.Key.StartsWith(Pause, StringComparison.Ordinal));

    private static bool IsDrain(string key) => key.StartsWith(Drain, StringComparison.Ordinal);

    private static string NameOf(string key) =>
        IsDrain(key) ? key[Drain.Length..] : key[(key.IndexOf('/', StringComparison.Ordinal) + 1)..];

    private static string Fingerprint(FleetPauseReport? pause) => pause is null ? "" : $"{pause.Begun:O}";

    private static string ValueOf(NodeOverrides node) => node switch
    {
        { IsPaused: true } => Paused + node.Why,
        { IsResumed: true } => Resumed,
        _ => "",
    };

    private static string Fingerprint(NodeOverrides node) => $"{node.IsPaused} {node.At:O}";

    /// <summary>Returns a fingerprint that distinguishes setups without revealing the secret.</summary>
    internal static string Fingerprint(NodeSetup setup) => Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(
        $"{setup.ChainId} {setup.Kind} {setup.Url} {Convert.ToHexStringLower(setup.JwtSecret ?? [])} {setup.SyncMode} "
            + $"{setup.SkipsStartCheck} {setup.Rpc} {setup.Head} {setup.HasSupernode}"
            + (setup.IsSoleDriver ? $" {NodeSetup.SoleDriver}" : ""))));
}
