using OpSync.Contracts.Nodes;

namespace OpSync.Modules.Fleet.Pair;

/// <summary>Whether a node's name stands for the same client on both instances of an HA pair.</summary>
internal enum ClientMatch
{
    /// <summary>The addresses do not show it, for example because the instances use different networks.</summary>
    Unknown,

    Same,
    Different,
}

/// <summary>Compares the nodes of an HA pair by address. Their names differ while only one instance has loaded an edit.</summary>
internal static class PairClientMatcher
{
    /// <param name="local">This instance's nodes.</param>
    /// <param name="remote">The other instance's nodes; null if it has not responded recently.</param>
    public static ClientMatch Compare(
        string name, IReadOnlyDictionary<string, NodeOverrides> local, IReadOnlyDictionary<string, NodeReport>? remote)
    {
        if (remote is null || local.GetValueOrDefault(name)?.Setup.GetAddress() is not { } ours) return ClientMatch.Unknown;

        string? theirs = remote.GetValueOrDefault(name)?.Address;
        if (!AreComparable(ours, theirs)) return ClientMatch.Unknown;

        bool hasOtherRemoteName = remote.Values.Any(n => n.Name != name && n.Address == ours);
        bool hasOtherLocalName = local.Any(n => n.Key != name && n.Value.Setup.GetAddress() == theirs);
        if (theirs != ours) return hasOtherRemoteName || hasOtherLocalName ? ClientMatch.Different : ClientMatch.Unknown;

        // Clients behind one proxy differ only in their paths, which a report omits.
        return hasOtherRemoteName || hasOtherLocalName ? ClientMatch.Unknown : ClientMatch.Same;
    }

    /// <summary>
    /// False if only one instance reaches a node through loopback. Each instance may then run beside another client, so that
    /// one address stands for two clients.
    /// </summary>
    /// <param name="theirs">The address on the other instance; null if it has no node of that name.</param>
    public static bool AreComparable(string ours, string? theirs) => theirs is null || IsLoopback(ours) == IsLoopback(theirs);

    private static bool IsLoopback(string address) => NodeSetup.TryReadUrl(address, out Uri? url) && url.IsLoopback;
}
