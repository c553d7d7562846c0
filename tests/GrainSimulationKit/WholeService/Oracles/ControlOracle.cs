using OpSync.Contracts.Nodes;
using static OpSync.GrainSimulationKit.WholeService.ServiceEventKind;

namespace OpSync.GrainSimulationKit.WholeService.Oracles;

/// <summary>Checks G7 on the writes that clients get, and G8 on each instance's status.</summary>
internal sealed class ControlOracle(ServiceWorld world)
{
    /// <summary>The documented seconds for which a duplicate activation can write, while the store works.</summary>
    private const int DuplicateSeconds = 5;

    private const int EffectSeconds = 15, RetrySeconds = 60;

    /// <summary>The documented time for which a responding pod stays although DNS omits it.</summary>
    private const int UnpublishedSeconds = 600;

    /// <summary>For each instance, the last second in which it was down or lacked its store.</summary>
    private readonly int[] _lackedStoreAt = new int[world.Plan.InstanceCount];

    /// <summary>For each instance, the last second whose edits it has had time to store.</summary>
    private readonly int[] _editsStoredUpTo = new int[world.Plan.InstanceCount];

    private readonly Dictionary<Replica, int> _lastUnreachableAt = [];

    /// <summary>The last second after which the store has worked for long enough to end any duplicate activation.</summary>
    private int _duplicatesEndedAt;

    /// <summary>Called when an instance starts a call that can change a client.</summary>
    /// <param name="isAlias">True for a call of the client's second node, which has its own settings.</param>
    public void OnWrite(Instance instance, Replica client, bool isAlias)
    {
        if (world.Coverage.Exempts("G7", Exemption.ListedTwice, isAlias && !IsInFile(ObserveService, instance, client))) return;

        bool hasDuplicate = MayHaveDuplicate(client) && client.Plan.Driver != NodeSetup.Observe;
        if (world.Coverage.Exempts("G7", Exemption.DuplicateSilo, hasDuplicate)) return;

        if (client.Plan.Driver is NodeSetup.Observe or NodeSetup.Supernode || IsObserved(instance, client))
            world.Violations.Fail("G7", "an observed or removed client got a write", $"{client.Name}, from {instance}");
        if (client.Index is not null && world.Operator[client].Pause.Confirmed == true)
            world.Violations.Fail("G7", "a client got a write after its pause was confirmed", $"{client.Name}, from {instance}");
    }

    /// <summary>Returns the definition of a node that an instance must apply; null while it cannot know or store it.</summary>
    public NodeDefinition? FindDefinition(Instance instance, Replica replica)
    {
        NodeCommands commands = world.Operator[replica];
        NodeDefinition? definition = replica.Plan.Origin switch
        {
            ReplicaOrigin.Command => FindKnown(commands.Definition, instance),
            ReplicaOrigin.Dns when world.Now - replica.Find(Unpublished)?.At >= UnpublishedSeconds => default(NodeDefinition),
            ReplicaOrigin.Dns when Exempts(Exemption.PodNotInDns, IsDownWithoutRecord(replica)) => null,
            ReplicaOrigin.Dns when Exempts(Exemption.PodWithoutDns, IsUndiscoverable(instance, replica)) => null,
            _ when Exempts(Exemption.ChangeWithoutStore, IsUnstored(instance, replica)) => null,
            _ => commands.Wanted with { Secret = replica.SecretInFile },
        };
        bool isOverridden = instance.Has(ObserveService);
        return isOverridden && definition is { Exists: true } node ? node with { Driver = NodeSetup.Observe } : definition;
    }

    public void OnSecond()
    {
        if (world.ConnectedFor > DuplicateSeconds) _duplicatesEndedAt = world.Now - DuplicateSeconds;
        foreach (Instance instance in world.Instances)
        {
            int savedBy = world.Now - ConfigFiles.ReloadSeconds;
            if (!instance.IsListening || !instance.HasWorkingStore) _lackedStoreAt[instance.Index] = world.Now;
            if (_lackedStoreAt[instance.Index] < savedBy) _editsStoredUpTo[instance.Index] = savedBy;
        }

        foreach (Replica replica in world.Replicas)
        {
            if (!replica.IsUp || replica.Has(EngineLost)) _lastUnreachableAt[replica] = world.Now;

            NodeCommands commands = world.Operator[replica];
            CheckAcknowledged(commands.Definition.RepeatedAt, replica);
            CheckAcknowledged(commands.Drain.RepeatedAt, replica);
            if (commands.Pause.RepeatedAt is { } via && !IsPauseBlocked(replica)) CheckAcknowledged(via, replica);

            foreach (Instance instance in world.Instances.Where(static i => i.IsListening)) CheckStatus(instance, replica);
        }
    }

    private void CheckAcknowledged(Instance? via, Replica replica)
    {
        if (via is null || Exempts(Exemption.ChangeWithoutStore, !via.HasWorkingStore)) return;
        if (Exempts(Exemption.PodWithoutDns, IsUndiscoverable(via, replica))) return;

        world.Violations.FailAfter(RetrySeconds, "G8", "a repeated command is not acknowledged", null, replica);
    }

    /// <summary>Both instances of a pair must store a pause before it is confirmed.</summary>
    private bool IsPauseBlocked(Replica replica) =>
        Exempts(Exemption.CutOffInstance, world.Instances.Count > 1 && world.ConnectedFor == 0)
        || Exempts(Exemption.PodWithoutDns, world.Instances.Exists(i => IsUndiscoverable(i, replica)));

    /// <summary>Returns a command's value; null while its outcome is unknown, or the instance cannot learn of it.</summary>
    public T? FindKnown<T>(Decision<T> decision, Instance instance, string guarantee = "G8")
        where T : struct
    {
        Exemption reason = decision.Confirmed is null ? Exemption.UnknownOutcome : Exemption.CutOffInstance;
        return world.Coverage.Exempts(guarantee, reason, decision.At(instance) is null) ? null : decision.Confirmed;
    }

    private bool IsDownWithoutRecord(Replica replica) =>
        replica.Address is null || _lastUnreachableAt.GetValueOrDefault(replica) >= replica.Find(Unpublished)?.At;

    private bool IsUndiscoverable(Instance instance, Replica replica) =>
        replica.Plan.Origin == ReplicaOrigin.Dns && world.Has(DnsOutage) && !instance.Views[replica].IsKnown;

    /// <summary>True for a node that an instance must still add or remove, while it lacks its store.</summary>
    private bool IsUnstored(Instance instance, Replica replica) => !instance.HasWorkingStore
        && (replica.Find(RemoveNode) is { } removal ? !CouldStore(instance, removal) : !instance.Views[replica].WasListed);

    private bool Exempts(Exemption exemption, bool applies) => world.Coverage.Exempts("G8", exemption, applies);

    private bool MayHaveDuplicate(Replica client) =>
        client.Events.Any(e => e.Kind == DuplicateActivation && _duplicatesEndedAt <= e.At && e.At <= world.Now);

    private bool IsObserved(Instance instance, Replica client)
    {
        if (IsInFile(ObserveService, instance, client)) return true;

        return client.Plan.Origin == ReplicaOrigin.Command
            ? FindKnown(world.Operator[client].Definition, instance, "G7") is { IsDriven: false }
            : IsInFile(ObserveNode, instance, client) || IsRemovedFromFile(instance, client);
    }

    private bool IsRemovedFromFile(Instance instance, Replica client) => IsInFile(RemoveNode, instance, client)
        && !world.Coverage.Exempts("G7", Exemption.ChangeWithoutStore, !CouldStore(instance, client.Find(RemoveNode)!));

    private bool CouldStore(Instance instance, ServiceEvent edit) => edit.At <= _editsStoredUpTo[instance.Index];

    /// <summary>True once an instance has had time to reload an edit.</summary>
    private bool IsInFile(ServiceEventKind edit, Instance instance, Replica client) =>
        (edit == ObserveService ? world.Plan.Events : client.Events).Any(e => e.Kind == edit && e.IsActiveAt(world.Now)
            && e.AffectsInstance(instance.Index) && e.At <= world.Now - ConfigFiles.ReloadSeconds);

    private void CheckStatus(Instance instance, Replica replica)
    {
        if (FindDefinition(instance, replica) is not { } definition) return;

        NodeReport? status = instance.Views[replica].Status;
        if (definition.Exists != (status is not null)) Fail(definition.Exists ? "a node is missing" : "a removed node is listed");
        if (!definition.Exists || status is null) return;

        NodeCommands commands = world.Operator[replica];
        if (status.Driver != definition.Driver) Fail("a node has another driver than its definition");
        if (FindKnown(commands.Pause, instance) is { } isPaused && isPaused != (status.State == NodeState.Paused))
            Fail(isPaused ? "a pause is lost" : "a resume is lost");
        if (FindKnown(commands.Drain, instance) is { } isDrained && status.Serving != ServingStatus.Restarting
            && isDrained != (status.Serving == ServingStatus.Drained))
        {
            Fail(isDrained ? "a drain is lost" : "an undrain is lost");
        }

        void Fail(string rule) => world.Violations.FailAfter(EffectSeconds, "G8", rule, instance, replica);
    }
}
