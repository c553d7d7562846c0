using OpSync.Contracts.Nodes;
using static OpSync.GrainSimulationKit.WholeService.ServiceEventKind;

namespace OpSync.GrainSimulationKit.WholeService.Oracles;

/// <summary>Checks G7 on the writes that clients get, and G8 on each instance's status.</summary>
internal sealed class ControlOracle(ServiceWorld world)
{
    /// <summary>The documented seconds for which a duplicate activation can write, while the store works.</summary>
    private const int DuplicateSeconds = 5;

    private const int EffectSeconds = 15, RetrySeconds = 60;

    /// <summary>For each instance, the last second in which it could store an edit.</summary>
    private readonly int[] _lastStoredAt = new int[world.Plan.InstanceCount];

    /// <summary>Called when an instance starts a call that can change a client.</summary>
    public void OnWrite(Instance instance, Replica client)
    {
        bool hasDuplicate = MayHaveDuplicate(client) && client.Plan.Driver != NodeSetup.Observe;
        if (world.Coverage.Exempts("G7", Exemption.DuplicateSilo, hasDuplicate)) return;

        if (client.Plan.Driver is NodeSetup.Observe or NodeSetup.Supernode || IsObserved(instance, client))
            world.Violations.Fail("G7", "an observed client got a write", $"{client.Name}, from {instance}");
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
            ReplicaOrigin.Dns when replica.Address is null || replica.Has(Unpublished) => null,
            ReplicaOrigin.Dns when Exempts(Exemption.PodWithoutDns, IsUndiscoverable(instance, replica)) => null,
            _ when Exempts(Exemption.EditWithoutStore, !instance.HasWorkingStore && HasUnstoredEdit(instance, replica)) => null,
            _ => commands.Wanted with { Secret = replica.SecretInFile },
        };
        bool isOverridden = instance.Has(ObserveService);
        return isOverridden && definition is { Exists: true } node ? node with { Driver = NodeSetup.Observe } : definition;
    }

    public void OnSecond()
    {
        foreach (Instance instance in world.Instances.Where(static i => i.IsListening && i.HasWorkingStore))
            _lastStoredAt[instance.Index] = world.Now;

        foreach (Replica replica in world.Replicas)
        {
            NodeCommands commands = world.Operator[replica];
            bool isOpen = commands.Definition.Confirmed is null
                || (commands.Wanted.Exists && (commands.Pause.Confirmed is null || commands.Drain.Confirmed is null));
            if (isOpen && MustAcknowledge(replica))
                world.Violations.FailAfter(RetrySeconds, "G8", "a repeated command is not acknowledged", null, replica);

            foreach (Instance instance in world.Instances.Where(static i => i.IsListening)) CheckStatus(instance, replica);
        }
    }

    /// <summary>An instance in observe mode rejects some commands by design.</summary>
    private bool MustAcknowledge(Replica replica) => !world.Instances.Exists(static i => i.MayObserve)
        && !Exempts(Exemption.EditWithoutStore, world.Instances.Exists(static i => !i.HasWorkingStore))
        && !Exempts(Exemption.CutOffInstance, world.ConnectedFor == 0)
        && !Exempts(Exemption.PodWithoutDns, world.Instances.Exists(i => IsUndiscoverable(i, replica)));

    private T? FindKnown<T>(Decision<T> decision, Instance instance)
        where T : struct
    {
        Exemption reason = decision.Confirmed is null ? Exemption.UnknownOutcome : Exemption.CutOffInstance;
        return Exempts(reason, decision.At(instance) is null) ? null : decision.Confirmed;
    }

    private bool IsUndiscoverable(Instance instance, Replica replica) =>
        replica.Plan.Origin == ReplicaOrigin.Dns && world.Has(DnsOutage) && !instance.Views[replica].IsKnown;

    private bool HasUnstoredEdit(Instance instance, Replica replica)
    {
        int storedBefore = _lastStoredAt[instance.Index] - EffectSeconds;
        return world.Plan.Events.Any(e => ChangesDefinition(e, replica) && (IsUnstored(e.At) || IsUnstored(e.End)))
            || !instance.Views[replica].IsKnown;

        bool IsUnstored(int second) => storedBefore <= second && second <= world.Now;
    }

    private static bool ChangesDefinition(ServiceEvent e, Replica replica) =>
        e.Kind == ObserveService || (e.IsEdit && replica.Events.Contains(e));

    private bool Exempts(Exemption exemption, bool applies) => world.Coverage.Exempts("G8", exemption, applies);

    private bool MayHaveDuplicate(Replica client) => client.Events.Any(e =>
        e.Kind == DuplicateActivation && e.At <= world.Now && Math.Min(world.Now - e.At, world.ConnectedFor) <= DuplicateSeconds);

    private bool IsObserved(Instance instance, Replica client)
    {
        bool isByCommand = client.Plan.Origin == ReplicaOrigin.Command;
        if (isByCommand && world.Operator[client].Definition.At(instance) is { Driver: NodeSetup.Observe }) return true;

        int savedBy = world.Now - ConfigFiles.ReloadSeconds;
        return world.Plan.Events.Any(e => e.IsActiveAt(world.Now) && e.At <= savedBy && e.Kind switch
        {
            ObserveService => e.AffectsInstance(instance.Index),
            ObserveNode => !isByCommand && client.Events.Contains(e),
            _ => false,
        });
    }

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
