using System.Net;
using OpSync.Contracts.Nodes;
using OpSync.Silo.Http;

namespace OpSync.Silo.Hosting;

/// <summary>A configuration entry that expands to one node for each address of a host name.</summary>
/// <param name="Name">Prefix of the node names.</param>
/// <param name="Setup">Settings shared by the nodes. Its URLs contain the host name.</param>
public sealed record NodeGroup(string Name, NodeSetup Setup)
{
    /// <summary>Maximum name length, leaving space for a dash and an IPv6 address.</summary>
    public const int NameLengthMax = NodeGrainKey.NameLengthMax - 40;

    /// <summary>True if the clients are the pods of a StatefulSet with the group's name, and are named after them.</summary>
    public bool HasPodNames { get; init; }

    /// <summary>The pods that have their own driver, or null.</summary>
    public NodeCanary? Canary { get; init; }

    /// <summary>True if existing nodes keep their JWT secret, because their clients may not have read the new one.</summary>
    public bool KeepsNodeSecrets { get; init; }

    /// <summary>True if OpSync may write to at least one of the group's clients.</summary>
    public bool MayDrive => !Setup.IsReadOnly || (Canary is { } canary && !NodeSetup.IsReadOnlyDriver(canary.Driver));

    /// <summary>True if at least one of the group's clients is in observe mode.</summary>
    public bool HasObservedNodes => Setup.Driver == NodeSetup.Observe || Canary?.Driver == NodeSetup.Observe;

    /// <summary>The name that is resolved.</summary>
    public string Host => new Uri(Setup.Url).IdnHost;

    /// <summary>
    /// Returns the node name for an address, for example <c>replicas-10.0.0.21</c> or <c>replicas-fd00--21</c>.
    /// </summary>
    public string NameOf(IPAddress address) => $"{Name}-{address}".Replace(':', '-');

    /// <summary>Returns a node's address, or null if its name contains none.</summary>
    public IPAddress? AddressOf(string node) =>
        node.StartsWith($"{Name}-", StringComparison.Ordinal)
        && IPAddress.TryParse(node[(Name.Length + 1)..].Replace('-', ':'), out IPAddress? address)
        && NameOf(address) == node ? address : null;

    /// <summary>Returns the name of the StatefulSet's pod with this ordinal.</summary>
    public string PodName(uint ordinal) => $"{Name}-{ordinal}";

    /// <summary>True for the group's nodes, and for its placeholder while it has none.</summary>
    public bool Has(string node) => node == Name || AddressOf(node) is not null || IsPodName(node);

    /// <summary>True for a node of the group that is in observe mode.</summary>
    public bool Observes(string node) => Has(node) && SetupOf(node).Driver == NodeSetup.Observe;

    /// <summary>Returns the settings of a node at an address.</summary>
    public NodeSetup SetupAt(string node, IPAddress address) => SetupOf(node) with
    {
        Url = PinnedUrl.Pin(new Uri(Setup.Url), address).AbsoluteUri,
        Rpc = Setup.Rpc is { } rpc ? PinnedUrl.Pin(new Uri(rpc), address).AbsoluteUri : null,
        HasStartupGrace = true,
    };

    /// <summary>True if the group has pod names, and this is one of them.</summary>
    public bool IsPodName(string node) =>
        HasPodNames && uint.TryParse(node.AsSpan(node.LastIndexOf('-') + 1), out uint ordinal) && PodName(ordinal) == node;

    private NodeSetup SetupOf(string node)
    {
        if (Canary is not { } canary) return Setup;

        // A pod is named after its address until DNS has its name, so such a node may be a canary that must get no write.
        bool mayBeReadOnlyCanary = NodeSetup.IsReadOnlyDriver(canary.Driver) && AddressOf(node) is not null;
        return mayBeReadOnlyCanary || canary.Pods.Contains(node) ? Setup.WithDriver(canary.Driver) : Setup;
    }
}
