using System.Collections.Concurrent;
using System.Runtime.ExceptionServices;
using System.Text.Json;
using Microsoft.Extensions.Logging;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Nodes;
using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;
using OpSync.Hosting.Configuration;
using OpSync.Sync.Peers;
using OpSync.Sync.Storing;

namespace OpSync.Hosting.Reload;

/// <summary>Applies the configuration to the grains, using the same calls as CLI commands. All calls are idempotent.</summary>
internal sealed class ConfigApplier(IGrainFactory grains, ILogger<ConfigApplier> log)
{
    private readonly NodeCatalog _nodes = new(grains);
    private readonly ConcurrentDictionary<ulong, ChainConfig> _desired = new();

    /// <summary>The latest change of each node, until it has been stored.</summary>
    private readonly ConcurrentDictionary<string, Func<Task>> _pendingNodeChanges = new();

    /// <summary>The key of each name's next client, until the pauses and drains have moved accordingly.</summary>
    private readonly ConcurrentDictionary<string, string?> _unassigned = new();

    /// <summary>Runs all steps even if the store fails for some, and then throws the first of those failures.</summary>
    public static async Task RunAllAsync(IEnumerable<Func<Task>> steps)
    {
        ExceptionDispatchInfo? failure = null;
        foreach (Func<Task> step in steps)
        {
            try
            {
                await step();
            }
            catch (Exception e) when (e is IOException || IsDiskFull(e))
            {
                failure ??= ExceptionDispatchInfo.Capture(e);
            }
        }

        failure?.Throw();
    }

    /// <summary>Orleans wraps the exception of a failed write.</summary>
    public static bool IsDiskFull(Exception e) => e.GetBaseException() is StoreFullException;

    /// <summary>Retries the changes of nodes that failed, and that no later change has replaced.</summary>
    public async Task RetryNodeChangesAsync()
    {
        await AssignClientsAsync([]);
        foreach ((string node, Func<Task> change) in _pendingNodeChanges) await TryAsync(node, change);
    }

    /// <summary>
    /// Retries with the latest desired configuration of a chain, which may have changed since the failed attempt.
    /// </summary>
    public Task ConfigureAgainAsync(ulong chainId) => ApplyAsync(_desired[chainId]);

    /// <summary>Applies a chain's anchors, and its peers and RPC endpoints, which are never evicted.</summary>
    public Task ConfigureAsync(ChainConfig chain) => ApplyAsync(_desired[chain.Spec.ChainId] = chain);

    /// <remarks>The peers are needed for gossip even if the store fails.</remarks>
    private Task ApplyAsync(ChainConfig chain)
    {
        List<Func<Task>> steps = [() => PostAnchorsAsync(chain)];
        foreach (IGrouping<string, NamedPeer> peer in chain.Peers.GroupBy(static p => p.Id))
            steps.Add(() => AddAsync(chain, peer.Key, [.. peer.Select(static p => p.Address)]));
        steps.Add(() => ApplyEndpointsAsync(chain));
        return RunAllAsync(steps);
    }

    private async Task PostAnchorsAsync(ChainConfig chain)
    {
        foreach (BlockId anchor in chain.Anchors)
        {
            AnchorPostResult posted = await grains.GetChain(chain.Spec.ChainId)
                .PostAnchor(new Anchor(anchor, TrustRank.Configured));
            if (posted.Conflict is { } other)
                LogMessages.AnchorRefused(log, anchor.Number, anchor.Hash, chain.Name, chain.Spec.ChainId, other);
            if (posted.HeightProblem is { } problem)
                LogMessages.Warning(log, $"Rejected the configured anchor {anchor} of chain {chain.Name}. {problem}");
        }
    }

    private async Task ApplyEndpointsAsync(ChainConfig chain)
    {
        foreach (BlockEndpoint endpoint in chain.Endpoints) await AddAsync(chain, endpoint.Key.Value, [endpoint.Address]);

        // Only the configuration has an endpoint's full URL, so an endpoint removed from it is unusable.
        foreach (string id in (await grains.GetChain(chain.Spec.ChainId).GetReport()).PeerIds)
        {
            if (EndpointKey.Is(id) && !chain.Endpoints.Any(e => e.Key.Value == id)) await ForgetAsync(chain, id);
        }
    }

    /// <summary>Removes a peer or RPC endpoint that is no longer in this silo's configuration.</summary>
    public async Task ForgetAsync(ChainConfig chain, string id)
    {
        if (await grains.GetPeer(id).Forget()) await grains.GetChain(chain.Spec.ChainId).ForgetPeer(id);
    }

    /// <summary>
    /// Moves pauses and drains to the names that an edit gives their clients. If that fails, those names keep their current
    /// clients until a later call succeeds.
    /// </summary>
    /// <param name="nodes">The new settings of each name; null for a name that is removed.</param>
    /// <param name="isRemoved">Selects further names that are removed from the registered ones; or null.</param>
    public async Task AssignClientsAsync(
        IEnumerable<(string Name, NodeSetup? Setup)> nodes, Func<string, Task<bool>>? isRemoved = null)
    {
        foreach ((string name, NodeSetup? setup) in nodes) _unassigned[name] = setup?.GetClientKey();
        if (isRemoved is not null)
        {
            foreach (string name in await FindRegisteredAsync(isRemoved)) _unassigned[name] = null;
        }

        Dictionary<string, string?> clients = new(_unassigned);
        if (clients.Count == 0) return;
        try
        {
            await grains.GetFleet().AssignClients(clients);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            // The fleet's stored state is corrupt or from a newer version. Nodes that keep their clients do not need it.
            LogMessages.Warning(log, $"Failed to read the fleet's drains and pauses: {e.Message}");
            return;
        }

        foreach (KeyValuePair<string, string?> client in clients) _unassigned.TryRemove(client);
    }

    /// <summary>Returns the registered names that meet a condition.</summary>
    public async Task<List<string>> FindRegisteredAsync(Func<string, Task<bool>> condition)
    {
        List<string> found = [];
        foreach (string name in await grains.GetNodeRegistry().List())
        {
            if (await condition(name)) found.Add(name);
        }

        return found;
    }

    /// <summary>
    /// True if a configuration has no place for a stored node. The node of an invalid entry stays unless a valid entry has its
    /// client, which must then get the node's pause and drain.
    /// </summary>
    public async Task<bool> IsObsoleteAsync(ServiceConfig config, string name)
    {
        if (config.Lists(name)) return false;
        if (!config.Disables(name)) return true;
        try
        {
            return (await grains.GetNode(name).GetOverrides())?.Setup.GetClientKey() is { } client
                && config.Nodes.Values.Any(n => n.GetClientKey() == client);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return false;   // its stored state is corrupt or from a newer version
        }
    }

    /// <summary>Sets up a node.</summary>
    public Task SetAsync(string name, NodeSetup setup) => SetAsync(name, _ => setup);

    /// <summary>Sets up a node with settings that depend on its current ones.</summary>
    /// <param name="define">Receives the current settings or null, and returns the new ones, or null to change nothing.</param>
    public Task SetAsync(string name, Func<NodeSetup?, NodeSetup?> define) => TryAsync(name, async () =>
    {
        await ThrowIfUnassignedAsync(name);
        NodeChangeResult change = await _nodes.PutAsync(name, NodeOrigin.File, define);
        if (change.Outcome == NodeChangeOutcome.Full)
            LogMessages.Warning(log, $"Node {name} was skipped: the limit of {INodeRegistryGrain.NodesMax} nodes is reached.");
    });

    /// <summary>Reconfigures a node from the configuration if it is rejecting requests.</summary>
    /// <param name="secret">The secret that the node's file has now.</param>
    /// <param name="define">Returns the node's settings with that secret.</param>
    public async Task<SecretRenewal> RenewAsync(string name, byte[]? secret, Func<NodeSetup?, NodeSetup?> define)
    {
        INodeGrain grain = grains.GetNode(name);
        if (await grain.GetReport() is not { IsConfigured: true } node) return SecretRenewal.Pending;

        // The state of a paused node does not show a rejection.
        if (node.State == NodeState.Refusing || node.IsUnauthorized)
        {
            await SetAsync(name, define);
            return SecretRenewal.Renewed;
        }

        // A client that is down reads the file when it starts. The file may also have been restored.
        bool isResponding = node is { IsSilent: false, Head: not null, State: not NodeState.Starting };
        bool usesOther = isResponding && await grain.GetOverrides() is { Setup.JwtSecret: { } used }
            && !used.AsSpan().SequenceEqual(secret);
        return usesOther ? SecretRenewal.UsesPreviousSecret : SecretRenewal.Pending;
    }

    /// <summary>Removes a node that the configuration has defined. A stored node is kept.</summary>
    public Task RemoveAsync(string name) => TryAsync(name, async () =>
    {
        await ThrowIfUnassignedAsync(name);
        await _nodes.DeleteAsync(name, NodeOrigin.File);
    });

    /// <summary>Lets only a change pass that keeps the node's client, such as a rotated secret.</summary>
    private async Task ThrowIfUnassignedAsync(string name)
    {
        if (!_unassigned.TryGetValue(name, out string? client)) return;
        NodeAssignment node = await grains.GetNode(name).GetAssignment();
        if (client is null ? node.IsRemovable : node.IsPending || node.Decisions.Client != client)
            throw new IOException($"Node {name} is unchanged until the pauses and drains of the edited nodes can be stored.");
    }

    private async Task TryAsync(string node, Func<Task> change)
    {
        _pendingNodeChanges[node] = change;
        try
        {
            await change();
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            LogMessages.NodeSkipped(log, node, e);   // its stored state is corrupt or from a newer version
        }

        _pendingNodeChanges.TryRemove(KeyValuePair.Create(node, change));
    }

    private async Task AddAsync(ChainConfig chain, string id, string[] addresses)
    {
        try
        {
            await grains.GetPeer(id).Configure(new PeerSetup(chain.Spec.ChainId, addresses, Configured: true));
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            // This peer's stored state is corrupt or from a newer version. Continue with the other peers.
            LogMessages.PeerSkipped(log, id, chain.Name, chain.Spec.ChainId, e);
        }
    }
}

/// <summary>The status of a client whose JWT secret file has changed.</summary>
internal enum SecretRenewal
{
    /// <summary>The client has not rejected the secret that OpSync uses.</summary>
    Pending,

    /// <summary>The client still accepts the previous secret, which OpSync will lose at its next restart.</summary>
    UsesPreviousSecret,

    Renewed,
}
