using OpSync.Codec.Primitives;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Modules.Heads.Following;
using OpSync.Modules.Heads.SourceReports;

namespace OpSync.Modules.Fleet.Pair;

/// <summary>Describes differences in the settings that both instances of an HA pair must share.</summary>
/// <remarks>Peers, endpoints, the addresses of sources and retention may differ on purpose, and are not compared.</remarks>
internal static class PairConfigComparer
{
    /// <summary>Returns the compared settings by chain id. They contain no secrets.</summary>
    public static Dictionary<string, Dictionary<string, string>> ReadChains(IEnumerable<ulong> ids, IHeadSourcePoller chains)
    {
        Dictionary<string, Dictionary<string, string>> settings = [];
        foreach (ulong id in ids)
        {
            if (chains.Find(id) is not var (spec, following)) continue;
            Dictionary<string, string> chain = new()
            {
                ["genesis"] = $"{spec.Genesis.Hash}",
                ["follow"] = following.IsOn ? "on" : "off",
                ["signer"] = following.Signer?.ToString() ?? "not set",
                ["source"] = following.Source is null ? "not set" : "set",
                ["finality"] = following.Finality?.ToString().ToLowerInvariant() ?? "not set",
                ["the winner of a conflict"] = following.FollowsSourcesInConflict ? "the sources" : "the default",
            };
            foreach ((string fork, ulong? time) in HardforkMismatch.TimesOf(spec))
            {
                chain[$"the time of {fork}"] = time is null ? "not set" : $"{time}";
            }

            settings[$"{id}"] = chain;
        }

        return settings;
    }

    public static IEnumerable<string> CompareChains(
        Dictionary<string, Dictionary<string, string>> local, Dictionary<string, Dictionary<string, string>> remote) =>
        Compare("chain", local, remote);

    /// <summary>Skips nodes that only commands define, because those are replicated.</summary>
    public static IEnumerable<string> CompareNodes(
        IReadOnlyList<NodeReport> local, IReadOnlyList<NodeReport> remote, bool comparesAddresses = true)
    {
        HashSet<string> configured = [.. local.Concat(remote).Where(static n => n.IsConfigured).Select(static n => n.Name)];
        configured.ExceptWith(FindLeaving(local, remote));
        configured.ExceptWith(FindLeaving(remote, local));
        return Compare("node", Read(local), Read(remote));

        Dictionary<string, Dictionary<string, string>> Read(IEnumerable<NodeReport> nodes) =>
            nodes.Where(n => configured.Contains(n.Name)).ToDictionary(static n => n.Name, n => ReadNode(n, comparesAddresses));
    }

    /// <summary>Finds the paused, unreachable nodes that only one instance lists.</summary>
    /// <remarks>
    /// DNS discovery keeps such a node for 10 minutes, so that its pause outlasts a restart of the client. A restart of an
    /// instance begins that time again, so the instances can remove the node minutes apart.
    /// </remarks>
    private static IEnumerable<string> FindLeaving(IReadOnlyList<NodeReport> nodes, IReadOnlyList<NodeReport> others) => nodes
        .Where(static n => n.State == NodeState.Paused && (n.IsSilent || n.Serving == ServingStatus.Unreachable))
        .Select(static n => n.Name)
        .Except(others.Select(static n => n.Name));

    private static Dictionary<string, string> ReadNode(NodeReport node, bool includesAddress)
    {
        if (!Uri.TryCreate(node.Address, UriKind.Absolute, out Uri? address)) return [];   // its settings are unavailable
        return new Dictionary<string, string>
        {
            ["chain"] = $"{node.ChainId}",
            ["the API"] = node.Kind == NodeKind.Engine ? "engine" : "opNode",

            // The instance on the node's own host may use a loopback address, which the other cannot.
            [address.IsLoopback ? "the local address" : "the address"] = includesAddress ? node.Address : "",
            ["syncMode"] = SyncModeText.Format(node.SyncMode),
            ["head"] = node.KeptAt ?? "newest",
            ["driver"] = node.Driver ?? "any",
        };
    }

    /// <summary>Skips a setting that only one side reports, because the versions may differ.</summary>
    private static IEnumerable<string> Compare(
        string kind, Dictionary<string, Dictionary<string, string>> local, Dictionary<string, Dictionary<string, string>> remote)
    {
        IEnumerable<(string Name, string Text)> differences =
        [
            .. local.Keys.Except(remote.Keys).Select(static name => (name, "missing on the other instance")),
            .. remote.Keys.Except(local.Keys).Select(static name => (name, "missing on this instance")),
            .. from entry in local
               from setting in entry.Value
               let other = remote.GetValueOrDefault(entry.Key)?.GetValueOrDefault(setting.Key)
               where other is not null && other != setting.Value
               select (entry.Key, $"{setting.Key} is {setting.Value} here, but {other} on the other instance"),
        ];
        return from names in differences.GroupBy(static d => d.Text, static d => d.Name)
               group names by string.Join(' ', names) into same
               let names = same.First()
               let noun = names.Count() == 1 ? kind : kind + "s"
               let texts = string.Join("; ", same.Select(static d => d.Key))
               select PlainText.Clean($"{noun} {Incidents.FormatNames(names)} ({texts})");
    }
}
