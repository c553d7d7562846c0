using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OpSync.Contracts.Nodes;
using OpSync.Grains.Documents;
using OpSync.Sync.Nodes;

namespace OpSync.Silo.Nodes;

/// <summary>
/// DNS discovery: maintains one node for each address of a host name. Runs on every silo, and its changes are idempotent.
/// A node that a command added under one of the group's names is left unchanged.
/// </summary>
/// <param name="resolve">Resolves a host name.</param>
internal sealed class DnsNodeDiscovery(
    NodeGroup group, Func<string, CancellationToken, Task<IPAddress[]>> resolve, IGrainFactory grains, TimeProvider time,
    ILogger<DnsNodeDiscovery> log) : BackgroundService
{
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(3);

    private readonly DnsMembershipTracker _membership = new();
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
        Period, time, DiscoverAsync, e => Log.Failed(log, nameof(DnsNodeDiscovery), e), stoppingToken);

    private async Task DiscoverAsync(CancellationToken stop)
    {
        string? problem = null;
        HashSet<string>? resolved = null;
        try
        {
            IPAddress[] all = await resolve(group.Host, stop).ConfigureAwait(false);
            resolved = [.. all.Select(group.NameOf).Order(StringComparer.Ordinal).Take(INodeRegistryGrain.NodesMax)];
        }
        catch (Exception e) when (e is SocketException or ArgumentException)
        {
            problem = $"{group.Host}: {e.Message}";
        }

        problem = await ReconcileAsync(resolved).ConfigureAwait(false) ?? problem;
        if (problem is not null && problem != _problem) Log.NodesNotFound(log, group.Name, problem);
        _problem = problem;
    }

    /// <summary>Reconciles the nodes with a DNS result.</summary>
    /// <returns>Null on success, or the error. A failed step is retried with the next result.</returns>
    private async Task<string?> ReconcileAsync(HashSet<string>? resolved)
    {
        try
        {
            string[] all = await grains.GetNodeRegistry().List().ConfigureAwait(false);
            HashSet<string> nodes = [.. all.Where(n => group.AddressOf(n) is not null)];
            HashSet<string> unreachable = [];
            foreach (string missed in nodes.Where(n => resolved?.Contains(n) != true).ToArray())
            {
                NodeReport? report = await grains.GetNode(missed).GetReport().ConfigureAwait(false);
                if (report is { IsConfigured: false }) nodes.Remove(missed);   // added by an operator command
                if (report is null or { State: NodeState.Unreachable }) unreachable.Add(missed);
            }

            (string[] add, string[] remove) = _membership.Compare(nodes, resolved, unreachable, time.GetElapsedTime(0));
            foreach (string node in remove)
            {
                await RemoveAsync(node).ConfigureAwait(false);
                Log.NodeRemoved(log, node, group.Host);
            }

            // While there are no nodes, list the group itself as a placeholder, so that operators see that no node is driven, and
            // why.
            bool hasNoNodes = add.Length == 0 && nodes.Count == remove.Length;
            if (hasNoNodes && !_hasPlaceholder) await SetUpAsync(group.Name).ConfigureAwait(false);
            else if (!hasNoNodes && all.Contains(group.Name)) await RemoveAsync(group.Name).ConfigureAwait(false);
            _hasPlaceholder = hasNoNodes;
            foreach (string node in add)
            {
                await SetUpAsync(node).ConfigureAwait(false);
                _membership.Done(node);
                if (!nodes.Contains(node)) Log.NodeFound(log, node, group.Host);
            }

            return null;
        }
        catch (Exception e) when (TransientErrors.IsTransient(e) || e is JsonException)
        {
            return e.Message;
        }
    }

    private async Task<bool> IsAddedByCommandAsync(string node) =>
        await grains.GetNode(node).GetOverrides().ConfigureAwait(false) is { Setup.IsConfigured: false };

    private async Task SetUpAsync(string node)
    {
        if (await IsAddedByCommandAsync(node).ConfigureAwait(false)) return;
        if (!await grains.GetNodeRegistry().Add(node).ConfigureAwait(false))
            throw new InvalidOperationException($"There are {INodeRegistryGrain.NodesMax} nodes already.");
        await grains.GetNode(node).Configure(group.SetupOf(node)).ConfigureAwait(false);
    }

    private async Task RemoveAsync(string node)
    {
        if (await IsAddedByCommandAsync(node).ConfigureAwait(false)) return;
        await grains.GetNode(node).Remove().ConfigureAwait(false);
        await grains.GetNodeRegistry().Remove(node).ConfigureAwait(false);
    }
}
