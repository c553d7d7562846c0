using System.Net;
using OpSync.Contracts.Nodes;
using OpSync.Silo.Http;

namespace OpSync.Silo.Nodes;

/// <summary>A configuration entry that expands to one node for each address of a host name.</summary>
/// <param name="Name">Prefix of the node names.</param>
/// <param name="Setup">Settings shared by the nodes. Its URLs contain the host name.</param>
public sealed record NodeGroup(string Name, NodeSetup Setup)
{
    /// <summary>Maximum name length, leaving space for a dash and an IPv6 address.</summary>
    public const int NameLengthMax = NodeGrainKey.NameLengthMax - 40;

    /// <summary>The name that is resolved.</summary>
    public string Host => new Uri(Setup.Url).IdnHost;

    /// <summary>
    /// Returns the node name for an address, for example <c>replicas-10.0.0.21</c> or <c>replicas-fd00--21</c>.
    /// </summary>
    public string NameOf(IPAddress address) => $"{Name}-{address}".Replace(':', '-');

    /// <summary>Returns a node's address, or null if the node is not in this group.</summary>
    public IPAddress? AddressOf(string node) =>
        node.StartsWith($"{Name}-", StringComparison.Ordinal)
        && IPAddress.TryParse(node[(Name.Length + 1)..].Replace('-', ':'), out IPAddress? address)
        && NameOf(address) == node ? address : null;

    /// <summary>True for the group's nodes, and for its placeholder while it has none.</summary>
    public bool Has(string node) => node == Name || AddressOf(node) is not null;

    /// <summary>How the node of that name is set up.</summary>
    public NodeSetup SetupOf(string node)
    {
        if (AddressOf(node) is not { } address) return Setup;
        return Setup with
        {
            Url = PinnedUrl.Pin(new Uri(Setup.Url), address).AbsoluteUri,
            Rpc = Setup.Rpc is { } rpc ? PinnedUrl.Pin(new Uri(rpc), address).AbsoluteUri : null,
        };
    }
}
