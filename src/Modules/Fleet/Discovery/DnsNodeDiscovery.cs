using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OpSync.Contracts;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Grains;
using OpSync.Modules.Fleet.Driving;
using OpSync.Silo.Hosting;

namespace OpSync.Modules.Fleet.Discovery;

/// <summary>
/// DNS discovery: maintains one node for each address of a host name. Runs on every silo, and its changes are idempotent.
/// A node that a command added under one of the group's names is left unchanged.
/// </summary>
/// <param name="resolve">Resolves a host name.</param>
internal sealed class DnsNodeDiscovery(
    NodeGroup group, Func<string, CancellationToken, Task<IPAddress[]>> resolve, IGrainFactory grains, TimeProvider time,
    ILogger<DnsNodeDiscovery> log) : BackgroundService
{
    internal static readonly TimeSpan Period = TimeSpan.FromSeconds(3);

    private readonly NodeCatalog _catalog = new(grains);
    private readonly DnsMembershipTracker _membership = new();
    private readonly PodAddressTracker _addresses = new();
    private readonly NodeGroupResolver _resolver = new(group, resolve);
    private readonly DnsFailureReporter _failures = new(group.Name, grains);
    private readonly ConcurrentDictionary<string, bool> _hadGroupSecret = [];   // nodes whose update is being retried
    private Dictionary<string, IPAddress> _applied = [];
    private bool _hadNodes;
    private bool _hasPlaceholder;
    private string? _problem;

    /// <summary>
    /// Resolves a host name to one address per client. Prefers IPv4, so that a dual-stack client is not counted twice.
    /// </summary>
    public static async Task<IPAddress[]> ResolveAsync(string host, CancellationToken cancellationToken)
    {
        IPAddress[] all = await Dns.GetHostAddressesAsync(host, cancellationToken).ConfigureAwait(false);
        IPAddress[] four = [.. all.Where(static a => a.AddressFamily == AddressFamily.InterNetwork)];
        return four.Length > 0 ? four : all;
    }

    /// <inheritdoc/>
    protected override Task ExecuteAsync(CancellationToken stoppingToken) => Loop.RunPeriodicAsync(
        Period, time, DiscoverAsync, e => SharedLog.Failed(log, nameof(DnsNodeDiscovery), e), stoppingToken);

    internal async Task DiscoverAsync(CancellationToken stop)
    {
        string? problem = null;
        Dictionary<string, IPAddress>? resolved = null;
        try
        {
            resolved = _addresses.Correct(await _resolver.ResolveAsync(stop).ConfigureAwait(false), time.GetElapsedTime(0));
        }
        catch (Exception e) when (e is SocketException or ArgumentException)
        {
            problem = $"{group.Host}: {e.Message}";

            // A name without addresses is a valid response, and its nodes or its placeholder have the incident.
            bool hasResponse = e is SocketException { SocketErrorCode: SocketError.HostNotFound or SocketError.NoData };
            if (!hasResponse) _failures.Report(problem);
        }

        problem = await ReconcileAsync(resolved).ConfigureAwait(false) ?? problem;
        stop.ThrowIfCancellationRequested();   // calls fail during a shutdown, which is no fault
        if (problem is not null && problem != _problem) Log.NodesNotFound(log, group.Name, problem);
        _problem = problem;
    }

    /// <summary>Reconciles the nodes with a DNS result.</summary>
    /// <returns>Null on success, or the error. A failed step is retried with the next result.</returns>
    private async Task<string?> ReconcileAsync(Dictionary<string, IPAddress>? resolved)
    {
        try
        {
            string[] all = await grains.GetNodeRegistry().List().ConfigureAwait(false);
            HashSet<string> nodes = [.. all.Where(n => n != group.Name && group.Has(n))];
            (string[] add, string[] remove) = await CompareAsync(nodes, resolved).ConfigureAwait(false);
            IEnumerable<string> outdated = resolved is null ? nodes.Where(n => !_membership.IsDone(n)) : add.Intersect(nodes);
            try
            {
                await UpdateAsync([.. outdated.Except(remove)], resolved).ConfigureAwait(false);
            }
            finally
            {
                // A node that cannot be updated must not keep others from being removed or added.
                await RemoveAsync(remove, resolved).ConfigureAwait(false);
                _hadNodes |= nodes.Count > 0;
                bool hasNoNodes = add.Length == 0 && nodes.Count == remove.Length;
                await SetPlaceholderAsync(hasNoNodes, isListed: all.Contains(group.Name)).ConfigureAwait(false);
                foreach (string node in add.Except(nodes)) await AddAsync(node, resolved![node]).ConfigureAwait(false);
            }

            if (resolved is not null) _applied = new(resolved);
            return null;
        }
        catch (Exception e) when (TransientErrors.IsTransient(e) || e is JsonException)
        {
            return e.Message;
        }
    }

    /// <summary>Lists the group itself while it has no nodes, so that operators see that no node is driven, and why.</summary>
    private async Task SetPlaceholderAsync(bool isNeeded, bool isListed)
    {
        // The first clients may start after OpSync, but the loss of the last one is reported without that delay.
        NodeSetup placeholder = group.Setup with { HasStartupGrace = !_hadNodes };
        if (isNeeded && !_hasPlaceholder) await SetUpAsync(group.Name, placeholder).ConfigureAwait(false);
        else if (!isNeeded && isListed) await RemoveAsync(group.Name).ConfigureAwait(false);
        _hasPlaceholder = isNeeded;
    }

    private async Task AddAsync(string node, IPAddress address)
    {
        await SetUpAsync(node, group.SetupAt(node, address)).ConfigureAwait(false);
        _membership.Done(node);
        Log.NodeFound(log, node, group.Host);
    }

    /// <summary>Applies new addresses and settings. Each node gets them, even if its or another node's write fails.</summary>
    private async Task UpdateAsync(string[] nodes, Dictionary<string, IPAddress>? resolved)
    {
        foreach (string node in nodes) _applied.Remove(node);
        await Task.WhenAll(nodes.Select(node => PutAsync(node, current => Define(node, current)))).ConfigureAwait(false);
        foreach (string node in nodes) _membership.Done(node);
        _hadGroupSecret.Clear();

        NodeSetup? Define(string node, NodeSetup? current)
        {
            // Without DNS, a node keeps its current address, which another silo may just have changed.
            if ((resolved?[node] ?? AddressOf(current?.Url)) is not { } address) return null;

            // A retry must not undo a secret that was renewed since.
            NodeSetup setup = group.SetupAt(node, address);
            if (current?.JwtSecret.AsSpan().SequenceEqual(setup.JwtSecret) == true) _hadGroupSecret[node] = true;
            bool isRetry = _membership.IsDone(node) || _hadGroupSecret.ContainsKey(node);
            bool keepsSecret = isRetry || group.KeepsNodeSecrets;
            return keepsSecret && current?.Url == setup.Url ? setup with { JwtSecret = current.JwtSecret } : setup;
        }
    }

    private async Task RemoveAsync(string[] nodes, Dictionary<string, IPAddress>? resolved)
    {
        foreach (string node in nodes)
        {
            // The client's pause and drain pass to its pod name when that is added.
            bool isRenamed = group.AddressOf(node) is { } address && resolved?.ContainsValue(address) == true;
            if (isRenamed)
                await grains.GetFleet().AssignClients(new Dictionary<string, string?> { [node] = null }).ConfigureAwait(false);
            await RemoveAsync(node).ConfigureAwait(false);
            Log.NodeRemoved(log, node, group.Host);

            // Does not wait, because discovery must continue while the health monitor is busy.
            if (!isRenamed) grains.GetHealthMonitor().ReportDnsRemoval(node, group.Setup.ChainId).Ignore();
        }
    }

    /// <param name="nodes">The nodes with the group's names. Those that a command added are removed from the set.</param>
    private async Task<(string[] Add, string[] Remove)> CompareAsync(
        HashSet<string> nodes, Dictionary<string, IPAddress>? resolved)
    {
        HashSet<string> unreachable = [];
        HashSet<string> displaced = [];
        foreach (string missed in nodes.Where(n => resolved?.ContainsKey(n) != true).ToArray())
        {
            NodeReport? report = await grains.GetNode(missed).GetReport().ConfigureAwait(false);
            if (report is { IsConfigured: false }) nodes.Remove(missed);
            if (report is null or { State: NodeState.Unreachable }) unreachable.Add(missed);
            if (report is { IsConfigured: true } && HasResolvedAddress(report, resolved)) displaced.Add(missed);
        }

        // A lookup can omit a deleted pod, and a cache return it again, before a call to it has failed.
        foreach (string returned in nodes.Where(n => resolved?.ContainsKey(n) == true && _membership.IsMissing(n)))
        {
            NodeReport? report = await grains.GetNode(returned).GetReport().ConfigureAwait(false);
            if (report is { State: NodeState.Unreachable }) unreachable.Add(returned);
        }

        (string[] add, string[] remove) =
            _membership.Compare(nodes, resolved?.Keys.ToHashSet(), unreachable, time.GetElapsedTime(0));
        if (resolved is null) return (add, remove);

        // A recreated pod keeps its name and gets another address.
        IEnumerable<string> moved = resolved.Except(_applied).Select(static n => n.Key);

        // A client that now has a pod name must not also be driven under its address.
        IEnumerable<string> renamed = resolved.Values.Select(group.NameOf).Except(resolved.Keys).Intersect(nodes);
        return ([.. add.Union(moved)], [.. remove.Union(renamed).Union(displaced)]);
    }

    /// <summary>A deleted pod's address can pass to another pod, which must not get the deleted pod's driver.</summary>
    private static bool HasResolvedAddress(NodeReport report, Dictionary<string, IPAddress>? resolved) =>
        AddressOf(report.Address) is { } address && resolved?.ContainsValue(address) == true;

    private static IPAddress? AddressOf(string? text) =>
        Uri.TryCreate(text, UriKind.Absolute, out Uri? url) && IPAddress.TryParse(url.Host, out IPAddress? address)
            ? address
            : null;

    private Task SetUpAsync(string node, NodeSetup setup) => PutAsync(node, _ => setup);

    private async Task PutAsync(string node, Func<NodeSetup?, NodeSetup?> define)
    {
        NodeChangeResult change = await _catalog.PutAsync(node, NodeOrigin.Dns, define).ConfigureAwait(false);
        if (change.Outcome == NodeChangeOutcome.Full)
            throw new IOException($"There are {INodeRegistryGrain.NodesMax} nodes already.");
    }

    private Task<NodeChangeResult> RemoveAsync(string node) => _catalog.DeleteAsync(node, NodeOrigin.Dns);
}
