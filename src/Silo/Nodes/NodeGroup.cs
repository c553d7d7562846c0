using System.Net;
using OpSync.Contracts.Nodes;
using OpSync.Silo.Http;

namespace OpSync.Silo.Nodes;

/// <summary>An entry of the configuration that stands for a node at each address of a name.</summary>
/// <param name="Name">What the names of its nodes begin with.</param>
/// <param name="Setup">What they have in common. The hosts of its URLs are the name.</param>
public sealed record NodeGroup(string Name, NodeSetup Setup)
{
    /// <summary>Longest name: a dash and an IPv6 address follow.</summary>
    public const int NameLengthMax = NodeGrainKey.NameLengthMax - 40;

    /// <summary>The name that is resolved.</summary>
    public string Host => new Uri(Setup.Url).IdnHost;

    /// <summary>What the node at an address is called: <c>replicas-10.0.0.21</c>, <c>replicas-fd00--21</c>.</summary>
    public string NameOf(IPAddress address) => $"{Name}-{address}".Replace(':', '-');

    /// <summary>The address of a node; null if it is none of these.</summary>
    public IPAddress? AddressOf(string node) =>
        node.StartsWith($"{Name}-", StringComparison.Ordinal)
        && IPAddress.TryParse(node[(Name.Length + 1)..].Replace('-', ':'), out IPAddress? address)
        && NameOf(address) == node ? address : null;

    /// <summary>True for its nodes, and for the one that stands for all while none is known.</summary>
    public bool Has(string node) => node == Name || AddressOf(node) is not null;

    /// <summary>How the node of that name is set up.</summary>
    public NodeSetup SetupOf(string node) => AddressOf(node) is not { } address ? Setup : Setup with
    {
        Url = PinnedUrl.Pin(new Uri(Setup.Url), address).AbsoluteUri,
        Rpc = Setup.Rpc is { } rpc ? PinnedUrl.Pin(new Uri(rpc), address).AbsoluteUri : null,
    };
}
