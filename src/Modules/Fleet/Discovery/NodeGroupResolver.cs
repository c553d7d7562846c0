using System.Net;
using System.Net.Sockets;
using OpSync.Contracts.Nodes;
using OpSync.Silo.Hosting;

namespace OpSync.Modules.Fleet.Discovery;

/// <summary>Finds the names and addresses of a group's nodes in DNS.</summary>
/// <remarks>
/// Pod names come from forward lookups of POD.SERVICE. A reverse lookup would return the record of any one of the Services that
/// select the pod, and only the StatefulSet's own Service has the pod's name in it.
/// </remarks>
/// <param name="resolve">Resolves a host name.</param>
internal sealed class NodeGroupResolver(NodeGroup group, Func<string, CancellationToken, Task<IPAddress[]>> resolve)
{
    /// <summary>Number of consecutive missing ordinals, above the highest one found so far, that ends the search.</summary>
    private const uint MissingOrdinalsMax = 8;

    private uint _ordinalEnd = MissingOrdinalsMax;
    private Dictionary<string, IPAddress> _previous = [];

    /// <summary>Returns the addresses by node name. A client without a pod name is named after its address.</summary>
    /// <exception cref="SocketException">A lookup failed.</exception>
    public async Task<Dictionary<string, IPAddress>> ResolveAsync(CancellationToken cancellationToken)
    {
        IPAddress[] all = await resolve(group.Host, cancellationToken).ConfigureAwait(false);
        HashSet<IPAddress> unnamed = [.. all.OrderBy(group.NameOf, StringComparer.Ordinal).Take(INodeRegistryGrain.NodesMax)];
        Dictionary<string, IPAddress> nodes = [];
        for (uint ordinal = 0; group.HasPodNames && unnamed.Count > 0 && ordinal < _ordinalEnd; ordinal++)
        {
            string pod = group.PodName(ordinal);
            if (await FindPodAsync(pod, cancellationToken).ConfigureAwait(false) is not [var address]) continue;
            if (!unnamed.Remove(address)) continue;
            nodes[pod] = address;
            _ordinalEnd = Math.Max(_ordinalEnd, ordinal + 1 + MissingOrdinalsMax);
        }

        // A pod's record can expire before the Service's. A second name would give its client a second driver.
        foreach ((string name, IPAddress address) in _previous)
        {
            if (!nodes.ContainsKey(name) && unnamed.Remove(address)) nodes[name] = address;
        }

        foreach (IPAddress address in unnamed) nodes[group.NameOf(address)] = address;
        _previous = new(nodes);
        return nodes;
    }

    private async Task<IPAddress[]> FindPodAsync(string pod, CancellationToken cancellationToken)
    {
        try
        {
            return await resolve($"{pod}.{group.Host}", cancellationToken).ConfigureAwait(false);
        }
        catch (SocketException e) when (e.SocketErrorCode is SocketError.HostNotFound or SocketError.NoData)
        {
            return [];
        }
    }
}
