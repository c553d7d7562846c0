using System.Data;

namespace OpSync.Contracts.Nodes;

/// <summary>The only writer of node definitions. Each call is idempotent, and completes an interrupted one.</summary>
/// <remarks>
/// A definition takes two writes. Their order ensures that a driven node is always listed:
/// <code>
/// put      register the name ──► store the settings
/// delete   delete the settings ──► unregister the name
/// </code>
/// It is a plain class over the existing grain methods, because a new method would move every node during an upgrade.
/// </remarks>
public sealed class NodeCatalog(IGrainFactory grains)
{
    /// <summary>Maximum attempts of a change. An attempt fails only if another change to the node succeeded.</summary>
    public const int AttemptsMax = 16;

    /// <summary>The settings that the grain of a node without a definition compares with.</summary>
    private static readonly NodeSetup Undefined = new() { ChainId = 0, Kind = default, Url = "" };

    /// <summary>Adds a node, or replaces all of its settings.</summary>
    /// <exception cref="DBConcurrencyException">Other requests keep changing the node.</exception>
    public Task<NodeChangeResult> PutAsync(string name, NodeOrigin origin, NodeSetup setup) => PutAsync(name, origin, _ => setup);

    /// <summary>Stores settings that depend on the current ones. Starts again if another request changes those first.</summary>
    /// <param name="define">Receives the current settings or null, and returns the new ones, or null to change nothing.</param>
    /// <exception cref="DBConcurrencyException">Other requests keep changing the node.</exception>
    public Task<NodeChangeResult> PutAsync(string name, NodeOrigin origin, Func<NodeSetup?, NodeSetup?> define) =>
        ChangeAsync(name, origin, NodeOperation.Put, define);

    /// <summary>Removes a node.</summary>
    public async Task<NodeChangeResult> DeleteAsync(string name, NodeOrigin origin) =>
        origin == NodeOrigin.Command && !await IsRegisteredAsync(name)
            ? new NodeChangeResult(NodeChangeOutcome.NotFound)
            : await ChangeAsync(name, origin, NodeOperation.Delete, static _ => null);

    /// <summary>Unregisters a name that an interrupted change has left without settings. Any other node is kept.</summary>
    public async Task RemoveIfUndefinedAsync(string name)
    {
        if (await FindOwnerAsync(name) is (NodeOwner.None, _)) await UnregisterAsync(name);
    }

    /// <summary>Pauses a node. Returns its status, or null if there is no such node.</summary>
    /// <param name="until">When the node resumes automatically; null for never.</param>
    /// <param name="reason">Human-readable reason; or null.</param>
    public async Task<NodeReport?> PauseAsync(string name, DateTimeOffset? until, string? reason)
    {
        if (!await IsRegisteredAsync(name)) return null;
        INodeGrain node = grains.GetNode(name);
        if (until is { } end) return await node.PauseUntil(end, reason ?? "");
        if (reason is null) return await node.Pause(true);
        await node.ApplyPairPause(isPaused: true, isResumed: false, remaining: null, reason);
        return await node.GetReport();
    }

    /// <summary>Resumes a node. Returns its status, or null if there is no such node.</summary>
    public async Task<NodeReport?> ResumeAsync(string name) =>
        await IsRegisteredAsync(name) ? await grains.GetNode(name).Pause(false) : null;

    /// <summary>True if the name is registered. Check a caller's input first, so that it activates no grain.</summary>
    public async Task<bool> IsRegisteredAsync(string name) => (await grains.GetNodeRegistry().List()).Contains(name);

    private async Task<NodeChangeResult> ChangeAsync(
        string name, NodeOrigin origin, NodeOperation operation, Func<NodeSetup?, NodeSetup?> define)
    {
        for (int attempt = 1; ; attempt++)
        {
            (NodeOwner owner, NodeOverrides? current) = await FindOwnerAsync(name);
            try
            {
                return await ExecuteAsync(name, NodeOwnership.Decide(owner, origin, operation), origin, current, define);
            }
            catch (DBConcurrencyException) when (attempt < AttemptsMax)
            {
                // Decide again, with the settings that the other request stored.
            }
        }
    }

    private async Task<NodeChangeResult> ExecuteAsync(
        string name, NodeAction action, NodeOrigin origin, NodeOverrides? current, Func<NodeSetup?, NodeSetup?> define)
    {
        switch (action)
        {
            case NodeAction.Store when define(current?.GetDecidedSetup()) is { } setup:
                setup = setup with
                {
                    IsConfigured = NodeOwnership.IsConfiguration(origin),
                    IsReplicated = origin == NodeOrigin.Pair,
                };

                // The file's names are assigned all at once, because they can exchange their clients.
                if (origin != NodeOrigin.File && current is null or { IsAssignmentPending: true })
                    await grains.GetFleet().AssignClients(new Dictionary<string, string?> { [name] = setup.GetClientKey() });
                return await StoreAsync(name, setup, current);
            case NodeAction.Store:
                return new NodeChangeResult(NodeChangeOutcome.Skipped, current);
            case NodeAction.Release:
                return await StoreAsync(name, current!.Setup with { IsConfigured = false }, current);
            case NodeAction.Remove or NodeAction.Unregister:
                if (action == NodeAction.Remove) await grains.GetNode(name).Remove();
                await UnregisterAsync(name);
                return new NodeChangeResult(NodeChangeOutcome.Done, current);
            default:
                return new NodeChangeResult(NodeChangeOutcome.Refused, current);
        }
    }

    private async Task<NodeChangeResult> StoreAsync(string name, NodeSetup setup, NodeOverrides? current)
    {
        // An edit of the file must reach its node even if the registry cannot be written.
        bool isEdit = current is not null && setup.IsConfigured && await IsRegisteredAsync(name);
        if (!isEdit && !await grains.GetNodeRegistry().Add(name)) return new NodeChangeResult(NodeChangeOutcome.Full, current);
        NodeReport report = await grains.GetNode(name).Configure(setup with { Expected = current?.Setup ?? Undefined });

        // A concurrent removal may have unregistered the name while it had no settings, and so may a failed write.
        if (current is null || isEdit) await grains.GetNodeRegistry().Add(name);
        return new NodeChangeResult(NodeChangeOutcome.Done, current, report);
    }

    private async Task UnregisterAsync(string name)
    {
        await grains.GetNodeRegistry().Remove(name);

        // A concurrent request may have defined the node again, and found the name still registered.
        if (await grains.GetNode(name).GetOverrides() is not null) await grains.GetNodeRegistry().Add(name);
    }

    private async Task<(NodeOwner Owner, NodeOverrides? Current)> FindOwnerAsync(string name)
    {
        NodeOverrides? current = await grains.GetNode(name).GetOverrides();
        NodeOwner owner = current switch
        {
            { Setup.IsConfigured: false } => NodeOwner.Command,
            { WasAddedByCommand: true } => NodeOwner.ConfigurationOverCommand,
            not null => NodeOwner.Configuration,
            null => await grains.GetNode(name).GetReport() is null ? NodeOwner.None : NodeOwner.Unknown,
        };
        return (owner, current);
    }
}
