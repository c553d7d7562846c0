using Microsoft.AspNetCore.Http;
using OpSync.Contracts.Nodes;
using OpSync.Gateway.Endpoints;
using OpSync.Gateway.Json;

namespace OpSync.GrainSimulationKit.WholeService;

/// <summary>A node as a command defines it. The default value is a removed node.</summary>
internal readonly record struct NodeDefinition(bool Exists, string? Driver, byte Secret)
{
    public bool IsDriven => Exists && Driver is not (NodeSetup.Observe or NodeSetup.Supernode);
}

/// <summary>The operator's commands for one node name, which go through the handlers of the node routes.</summary>
internal sealed class NodeCommands(ServiceWorld world, Replica replica)
{
    public string Name { get; } = replica.Name;

    public Decision<bool> Pause { get; } = new(world, $"the pause of {replica.Name}", initial: false);

    public Decision<bool> Drain { get; } = new(world, $"the drain of {replica.Name}", initial: false);

    /// <summary>Used only for a node that a command adds.</summary>
    public Decision<NodeDefinition> Definition { get; } = new(world, replica.Name, default(NodeDefinition));

    /// <summary>Whether the client is also listed as the node <see cref="AliasName"/>, which OpSync may drive.</summary>
    public Decision<bool> Alias { get; } = new(world, $"the second name of {replica.Name}", initial: false);

    public string AliasName => $"{Name}-again";

    /// <summary>The secret with which the alias was added. The operator does not rotate it.</summary>
    public byte AliasSecret { get; private set; }

    /// <summary>The definition that the operator wants now.</summary>
    public NodeDefinition Wanted => replica.Has(ServiceEventKind.RemoveNode) ? default : new NodeDefinition(
        Exists: true, replica.Has(ServiceEventKind.ObserveNode) ? NodeSetup.Observe : replica.Plan.Driver, replica.Secret);

    public void OnSecond(Instance? via)
    {
        NodeDefinition wanted = Wanted;
        bool exists = wanted.Exists;
        if (replica.Plan.Origin == ReplicaOrigin.Command)
        {
            bool isEdit = Definition.Confirmed is { Exists: true };

            // An instance in observe mode stores such a node as observed, so the operator waits.
            bool startsDriving = wanted.IsDriven && Definition.Confirmed is not { IsDriven: true };
            bool mustWait = startsDriving && via is { MayObserve: true };
            Definition.OnSecond(wanted, via, mustWait ? null : process => DefineAsync(process, wanted, isEdit));
            exists &= via is not null && Definition.At(via) is { Exists: true };

            // Only the pause of a node in the file outlives its removal.
            if (!wanted.Exists) Pause.Forget();
        }

        if (!wanted.Exists) Drain.Forget();

        bool? pausesForWork = replica.Find(ServiceEventKind.Maintenance) is { } work ? work.Size % 2 == 0 : null;
        bool isPaused = replica.Has(ServiceEventKind.Pause) || pausesForWork == true;
        bool isDrained = replica.Has(ServiceEventKind.Drain) || pausesForWork == false;
        Pause.OnSecond(isPaused, via, exists ? process => PauseAsync(process, isPaused) : null);
        Drain.OnSecond(isDrained, via, exists ? process => DrainAsync(process, isDrained) : null);

        bool hasAlias = replica.Has(ServiceEventKind.ListedTwice);
        Alias.OnSecond(hasAlias, via, hasAlias && via is { MayObserve: true } ? null : p => SetAliasAsync(p, hasAlias));
    }

    private static bool IsSuccess(IResult result) => result is IStatusCodeHttpResult { StatusCode: >= 200 and < 300 };

    private static async Task<bool> RemoveAsync(ServiceProcess process, string name)
    {
        IResult removal = await process.CallAsync(NodeEndpoints.RemoveAsync, ("node", name));
        return IsSuccess(removal) || removal is IStatusCodeHttpResult { StatusCode: StatusCodes.Status404NotFound };
    }

    private async Task<bool> PauseAsync(ServiceProcess process, bool on)
    {
        if (!on) return IsSuccess(await process.CallAsync(NodeEndpoints.ResumeAsync, ("node", Name)));

        string? reason = replica.Index % 2 == 0 ? null : "upgrade";
        IResult result = await process.CallAsync(NodeEndpoints.PauseAsync, ("node", Name), ("why", reason));
        return result is IValueHttpResult { Value: NodeReport { IsPauseConfirmed: not false } };
    }

    private async Task<bool> DrainAsync(ServiceProcess process, bool on) =>
        IsSuccess(await process.CallAsync(NodeEndpoints.SetDrainedAsync, ("node", Name), ("isDrained", on)));

    private async Task<bool> SetAliasAsync(ServiceProcess process, bool on)
    {
        if (!on) return await RemoveAsync(process, AliasName);

        NodePostJson post = new()
        {
            Name = AliasName,
            Chain = $"{replica.Chain.Id}",
            Engine = ConfigFiles.UrlOf(Name + ConfigFiles.Alias, Replica.EnginePort),
            JwtSecret = Convert.ToHexStringLower(ConfigFiles.SecretOf(replica.Secret)),
        };
        AliasSecret = replica.Secret;
        return IsSuccess(await process.CallAsync(NodeEndpoints.AddAsync, ("body", post)));
    }

    private async Task<bool> DefineAsync(ServiceProcess process, NodeDefinition node, bool isEdit)
    {
        if (!node.Exists) return await RemoveAsync(process, Name);

        ReplicaPlan plan = replica.Plan;
        string? secret = plan.HasOnlyRpc ? null : Convert.ToHexStringLower(ConfigFiles.SecretOf(node.Secret));
        if (isEdit)
        {
            NodeEditJson edit = new() { Driver = node.Driver ?? NodeSpec.AnyDriver, JwtSecret = secret };
            return IsSuccess(await process.CallAsync(NodeEndpoints.EditAsync, ("node", Name), ("body", edit)));
        }

        NodePostJson post = new()
        {
            Name = Name,
            Chain = $"{replica.Chain.Id}",
            Engine = plan.HasOnlyRpc ? null : ConfigFiles.UrlOf(Name, Replica.EnginePort),
            Rpc = plan.HasRpc ? ConfigFiles.UrlOf(Name, Replica.RpcPort) : null,
            JwtSecret = secret,
            Driver = node.Driver,
        };
        return IsSuccess(await process.CallAsync(NodeEndpoints.AddAsync, ("body", post)));
    }
}
