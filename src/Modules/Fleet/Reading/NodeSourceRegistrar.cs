using System.Collections.Concurrent;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using OpSync.Contracts;
using OpSync.Contracts.Nodes;
using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;
using OpSync.Grains.Cluster;
using OpSync.Silo.Chains;
using OpSync.Silo.Cluster;
using OpSync.Silo.Fetching;

namespace OpSync.Modules.Fleet.Reading;

/// <summary>Makes each of the fleet's execution clients a data source of its chain, for as long as the node exists.</summary>
/// <remarks>
/// <code>
/// NodeGrain, FleetGrain ──► snapshot, in memory ──► NodeSourceLink ◄── PeerGrain "node:NAME" ◄── ranges, receipts
/// </code>
/// Every silo takes its own snapshots, because a peer grain may be on any of them and must not store the node's secret.
/// Health checks use them too, so they are taken even if no blocks are read from nodes.
/// </remarks>
internal sealed class NodeSourceRegistrar(
    NodeSourceTransport transport, ChainRegistry chains, IGrainFactory grains, IOptionsMonitor<NodeSourceOptions> options,
    NodeSnapshotCache snapshots, ClusterMonitor cluster, LocalActivations activations, TimeProvider time,
    ILogger<NodeSourceRegistrar> log) : BackgroundService
{
    private static readonly TimeSpan RefreshInterval = TimeSpan.FromSeconds(2);

    /// <summary>Timeout for the calls about one node, so that a grain on a dead silo does not delay the others.</summary>
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Interval for calling a registered peer grain while nothing suggests that it was lost.</summary>
    private static readonly TimeSpan RecheckInterval = TimeSpan.FromSeconds(30);

    private readonly PendingCalls _calls = new();
    private readonly ConcurrentDictionary<PeerKey, Registration> _registered = new();

    /// <summary>True once the setting is off and no chain lists a node, which leaves nothing to register.</summary>
    private bool _isIdle;

    protected override Task ExecuteAsync(CancellationToken stoppingToken) =>
        Loop.RunPeriodicAsync(RefreshInterval, time, stop => RefreshAsync().WaitAsync(stop), LogFailure, stoppingToken);

    private async Task RefreshAsync()
    {
        bool isOn = options.CurrentValue.IsOn;
        bool hasEndpoints = chains.Chains.Any(static chain => chain.Options.Endpoints.Any());   // they may be blocked too
        string[] names = await grains.GetNodeRegistry().List().ConfigureAwait(false);
        snapshots.Retain(names);
        foreach (PeerKey removed in transport.Keys.Except(isOn ? names.Select(NodeSourceKey.Of) : [])) transport.Remove(removed);
        foreach (PeerKey removed in _registered.Keys.Except(transport.Keys)) _registered.TryRemove(removed, out _);
        HashSet<PeerKey> failed = await ReadNodesAsync(names).ConfigureAwait(false);
        if (!isOn && _isIdle && !hasEndpoints) return;
        _isIdle = false;

        ILookup<ulong?, PeerKey> nodes = transport.Keys.ToLookup(key => transport.Find(key)?.Setup.ChainId);
        bool[] mayHaveNodes = await Task.WhenAll(chains.ChainIds.Select(id => RefreshChainAsync(id, nodes[id], failed)))
            .ConfigureAwait(false);
        _isIdle = !isOn && !mayHaveNodes.Contains(true);
    }

    /// <summary>Updates one chain's data sources. Its failure does not affect the other chains.</summary>
    /// <returns>False if the chain lists no node.</returns>
    private async Task<bool> RefreshChainAsync(ulong chainId, IEnumerable<PeerKey> nodes, HashSet<PeerKey> failed)
    {
        Task<ChainReport> reading = _calls.JoinOrStartAsync(chainId, () => grains.GetChain(chainId).GetReport());
        if (!await TryAsync(reading).ConfigureAwait(false)) return true;
        ChainReport chain = await reading.ConfigureAwait(false);
        transport.SetBlocked(chainId, chain.BannedPeerIds);
        HashSet<PeerKey> listed = [.. chain.SourceIds.Where(NodeSourceKey.Is).Select(static id => new PeerKey(id))];
        IEnumerable<PeerKey> keys = listed.Union(nodes).Except(failed);
        await Task.WhenAll(keys.Select(key => TryAsync(RegisterAsync(chain, key, listed.Contains(key))))).ConfigureAwait(false);
        return listed.Count > 0;
    }

    /// <returns>The nodes whose status is unavailable. They keep their previous snapshot and registration.</returns>
    private async Task<HashSet<PeerKey>> ReadNodesAsync(string[] names)
    {
        if (names.Length == 0) return [];
        RollingRestartReport restart = await grains.GetFleet().GetReport().ConfigureAwait(false);
        bool[] isRead = await Task.WhenAll(names.Select(name => TryAsync(ReadNodeAsync(name, restart)))).ConfigureAwait(false);
        return [.. names.Where((_, index) => !isRead[index]).Select(NodeSourceKey.Of)];
    }

    private async Task ReadNodeAsync(string name, RollingRestartReport restart)
    {
        PeerKey key = NodeSourceKey.Of(name);
        INodeGrain node = grains.GetNode(name);
        NodeReport? report = await _calls.JoinOrStartAsync(name, node.GetReport).ConfigureAwait(false);
        NodeSetup? setup = report is null ? null : await ReadSetupAsync(node, report).ConfigureAwait(false);
        if (setup is not null) snapshots.Set(setup, report!);
        if (!options.CurrentValue.IsOn || setup is not { Kind: NodeKind.Engine } || chains.Find(setup.ChainId) is null)
        {
            transport.Remove(key);
            return;
        }

        // A node that has moved to another chain is removed first, and added again by the next refresh.
        if (transport.Find(key) is { } previous && previous.Setup.ChainId != setup.ChainId)
        {
            transport.Remove(key);
            return;
        }

        ServedChain chain = chains.Get(setup.ChainId);
        long takenAt = time.GetTimestamp();
        transport.Set(key, new NodeSource(setup, report!, restart.Restarts(name), chain.LiveSpec, options.CurrentValue.Order)
        {
            Age = () => time.GetElapsedTime(takenAt),
        });
    }

    /// <summary>Requests the settings only after a change, because they contain the node's JWT secret.</summary>
    private async Task<NodeSetup?> ReadSetupAsync(INodeGrain node, NodeReport report)
    {
        if (report.SettingsRevision is { } revision && snapshots.Find(report.Name) is var (setup, last)
            && last.SettingsRevision == revision)
        {
            return setup;
        }

        return (await node.GetOverrides().ConfigureAwait(false))?.Setup;
    }

    /// <summary>Adds a node to a chain's data sources, or removes it if it no longer belongs to that chain.</summary>
    private async Task RegisterAsync(ChainReport chain, PeerKey key, bool isListed)
    {
        IChainGrain owner = grains.GetChain(chain.ChainId);
        IPeerGrain peer = grains.GetPeer(key.Value);
        if (transport.Find(key) is not { } node || node.Setup.ChainId != chain.ChainId)
        {
            // A blocked peer stays listed, so that the operator can unblock it.
            if (!isListed || chain.BannedPeerIds.Contains(key.Value)) return;
            if (await peer.Forget().ConfigureAwait(false)) await owner.ForgetPeer(key.Value).ConfigureAwait(false);
            return;
        }

        bool isLocal = activations.Find(peer) is not null;
        if (_registered.TryRemove(key, out Registration last) && isListed && IsCurrent(last, node.Report.Address, isLocal))
        {
            _registered[key] = last with { IsLocal = isLocal };
            return;
        }

        // This call also reactivates a grain whose silo has died.
        PeerReport known = await _calls.JoinOrStartAsync(key, peer.GetReport).ConfigureAwait(false);
        if (isListed && known.Addresses.Contains(node.Report.Address))
        {
            _registered[key] = new Registration(node.Report.Address, activations.Find(peer) is not null, time.GetTimestamp());
            return;
        }

        // Not stored as configured, because a configured peer cannot be forgotten when its node is removed.
        await owner.AddPeer(key.Value, [node.Report.Address], configured: false).ConfigureAwait(false);
    }

    /// <summary>The silo that hosted a grain notices its deactivation, and all silos notice the loss of a silo.</summary>
    private bool IsCurrent(Registration last, string address, bool isLocal)
    {
        bool mayBeLost = (last.IsLocal && !isLocal) || cluster.HasRecentMembershipChange;
        return !mayBeLost && last.Address == address && time.GetElapsedTime(last.CheckedAt) < RecheckInterval;
    }

    private async Task<bool> TryAsync(Task calls)
    {
        try
        {
            await calls.WaitAsync(CallTimeout, time).ConfigureAwait(false);
            return true;
        }
        catch (Exception e)
        {
            LogFailure(e);
            return false;
        }
    }

    private void LogFailure(Exception e) => Log.NodeSourcesNotRefreshed(log, e.Message);

    /// <summary>An address that a node's peer grain has confirmed.</summary>
    /// <param name="IsLocal">True if the grain was active on this silo at the last refresh.</param>
    private readonly record struct Registration(string Address, bool IsLocal, long CheckedAt);
}
