using System.Collections.Concurrent;
using System.Text.Json;
using Microsoft.Extensions.Logging;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Nodes;
using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;
using OpSync.Hosting.Configuration;
using OpSync.Sync.Peers;

namespace OpSync.Hosting.Reload;

/// <summary>Tells grains what the configuration names, by the calls that commands make too. Each may be made twice.</summary>
internal sealed class ConfigApplier(IGrainFactory grains, ILogger<ConfigApplier> log)
{
    private readonly ConcurrentDictionary<ulong, ChainConfig> _desired = new();

    /// <summary>Tries again what was wanted last for a chain: the configuration may have changed since a try failed.</summary>
    public Task ConfigureAgainAsync(ulong chainId) => ApplyAsync(_desired[chainId]);

    /// <summary>Anchors, and peers and endpoints, which are never forgotten.</summary>
    public Task ConfigureAsync(ChainConfig chain) => ApplyAsync(_desired[chain.Spec.ChainId] = chain);

    private async Task ApplyAsync(ChainConfig chain)
    {
        foreach (BlockId anchor in chain.Anchors)
        {
            AnchorPostResult posted = await grains.GetChain(chain.Spec.ChainId).PostAnchor(new Anchor(anchor, TrustRank.Configured));
            if (posted.Conflict is { } other) LogMessages.AnchorRefused(log, anchor.Number, anchor.Hash, chain.Name, other);
        }

        foreach (IGrouping<string, NamedPeer> peer in chain.Peers.GroupBy(static p => p.Id))
            await AddAsync(chain, peer.Key, [.. peer.Select(static p => p.Address)]);
        foreach (BlockEndpoint endpoint in chain.Endpoints) await AddAsync(chain, endpoint.Key.Value, [endpoint.Address]);

        // An endpoint is known by its URL, which only the configuration has: one that was taken out there is of no use.
        foreach (string id in (await grains.GetChain(chain.Spec.ChainId).GetReport()).PeerIds)
        {
            if (EndpointKey.Is(id) && !chain.Endpoints.Any(e => e.Key.Value == id)) await ForgetAsync(chain, id);
        }
    }

    /// <summary>Forgets a peer or an endpoint that the configuration of this silo does not name any more.</summary>
    public async Task ForgetAsync(ChainConfig chain, string id)
    {
        if (await grains.GetPeer(id).Forget()) await grains.GetChain(chain.Spec.ChainId).ForgetPeer(id);
    }

    /// <summary>Sets up a node.</summary>
    public Task SetAsync(string name, NodeSetup setup) => TryAsync(name, async () =>
    {
        if (await grains.GetNodeRegistry().Add(name)) await grains.GetNode(name).Configure(setup);
        else LogMessages.Warning(log, $"Node {name} is left out: there are {INodeRegistryGrain.NodesMax} already.");
    });

    /// <summary>Sets up a node anew if it does not let us in.</summary>
    /// <returns>True if that was so.</returns>
    public async Task<bool> RenewAsync(string name, NodeSetup setup)
    {
        if (await grains.GetNode(name).GetReport() is not { State: NodeState.Refusing }) return false;
        await SetAsync(name, setup);
        return true;
    }

    /// <summary>Forgets a node that came from the configuration. One that was added by command stays.</summary>
    public Task RemoveAsync(string name) => TryAsync(name, async () =>
    {
        if (await grains.GetNode(name).GetReport() is not { IsConfigured: true }) return;
        await grains.GetNode(name).Remove();
        await grains.GetNodeRegistry().Remove(name);
    });

    private async Task TryAsync(string node, Func<Task> change)
    {
        try
        {
            await change();
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            LogMessages.NodeSkipped(log, node, e);   // what is stored of it is damaged, or of a newer version
        }
    }

    private async Task AddAsync(ChainConfig chain, string id, string[] addresses)
    {
        try
        {
            await grains.GetPeer(id).Configure(new PeerSetup(chain.Spec.ChainId, addresses, Configured: true));
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            // What is stored of one peer is damaged, or of a newer version: no reason to do without all others.
            LogMessages.PeerSkipped(log, id, chain.Name, e);
        }
    }
}
