using OpSync.Codec.Json;
using OpSync.Contracts.Nodes;
using OpSync.Silo.Nodes;

namespace OpSync.Hosting.Configuration;

/// <summary>Parses the nodes to keep at the tip.</summary>
internal sealed class NodeConfigParser(SettingValues values)
{
    private const int NodesMax = INodeRegistryGrain.NodesMax;

    private readonly List<NodeGroup> _groups = [];

    /// <summary>Entries that expand to one node per address of a DNS name.</summary>
    public IReadOnlyList<NodeGroup> Groups => _groups;

    public IReadOnlyDictionary<string, NodeSetup> Parse(IReadOnlyList<ChainConfig> chains)
    {
        Dictionary<string, NodeSetup> nodes = [];
        IReadOnlyList<int> entries = values.Entries(Settings.Nodes);
        if (entries.Count > NodesMax) values.AddErrorAt(Settings.Nodes, $"{entries.Count} nodes exceed the limit of {NodesMax}.");
        foreach (int index in entries.Take(NodesMax))
        {
            string name = values.Get(Settings.NodeName[index]) ?? $"node-{index}";
            if (!NodeGrainKey.IsValidName(name))
            {
                values.AddError(
                    Settings.NodeName[index], $"'{name}' must consist of letters, digits, dots, dashes and underscores.");
            }

            if (Read(index, chains) is { } node)
            {
                NodeGroup? group = values.Get(Settings.NodeEachAddress[index]) ? new NodeGroup(name, node) : null;
                if (nodes.ContainsKey(name) || _groups.Exists(g => g.Has(name))
                    || (group is not null && nodes.Keys.Any(group.Has)))
                {
                    values.AddError(Settings.NodeName[index], $"'{name}' is the name of another node too.");
                }
                else if (group is null
                    && nodes.FirstOrDefault(n => (n.Value.Kind, n.Value.Url) == (node.Kind, node.Url)).Key is { } duplicate)
                {
                    // Only warn, so that a service that already ran with this configuration keeps driving the other nodes.
                    values.Warnings.Add(new ConfigProblem(
                        EntryPath(index),
                        values.SourceOf(node.Kind == NodeKind.Engine ? Settings.NodeEngine[index] : Settings.NodeOpNode[index]),
                        $"'{name}' is skipped: it has the same URL as '{duplicate}'."));
                }
                else if (group is not null)
                {
                    Add(index, group);
                }
                else
                {
                    nodes.Add(name, node);
                }
            }
        }

        return nodes;
    }

    private static string EntryPath(int index) => $"{Settings.Nodes}[{index}]";

    private void Add(int index, NodeGroup group)
    {
        if (group.Name.Length > NodeGroup.NameLengthMax)
        {
            values.AddError(
                Settings.NodeName[index],
                $"'{group.Name}' has more than {NodeGroup.NameLengthMax} characters, which leaves no room for an address.");
        }

        if (NodeSetup.TryReadUrl(group.Setup.Rpc, out Uri? rpc) && rpc.IdnHost != group.Host)
        {
            values.AddError(
                Settings.NodeRpc[index], "With eachAddress, the host must be that of engine, because both belong to one client.");
        }

        _groups.Add(group);
    }

    private NodeSetup? Read(int index, IReadOnlyList<ChainConfig> chains)
    {
        string? named = values.Get(Settings.NodeChain[index]);
        ChainConfig? chain = named is null ? (chains.Count == 1 ? chains[0] : null)
            : chains.FirstOrDefault(
                c => c.Name.Equals(named, StringComparison.OrdinalIgnoreCase) || $"{c.Spec.ChainId}" == named);
        if (chain is null && chains.Count > 0)
        {
            values.AddError(
                Settings.NodeChain[index], named is null
                    ? "is required, because several chains are configured." : $"'{named}' is not a configured chain.");
        }

        string? engine = values.Get(Settings.NodeEngine[index]);
        string? opNode = values.Get(Settings.NodeOpNode[index]);
        if (engine is null == opNode is null)
        {
            values.AddErrorAt(
                EntryPath(index), "A node needs exactly one of engine (an execution client's Engine API) and opNode.");
            return null;
        }

        Setting setting = engine is null ? Settings.NodeOpNode[index] : Settings.NodeEngine[index];
        bool isUrl = NodeSetup.TryReadUrl(engine ?? opNode, out Uri? url);
        if (!isUrl) values.AddError(setting, "This is not an http, https, ws or wss URL.");
        string? rpc = values.Get(Settings.NodeRpc[index]);
        if (rpc is not null && !NodeSetup.TryReadUrl(rpc, out _))
            values.AddError(Settings.NodeRpc[index], "This is not an http, https, ws or wss URL.");
        string mode = values.Get(Settings.NodeSyncMode[index]);
        if (SyncModeText.Find(mode) is null)
            values.AddError(Settings.NodeSyncMode[index], $"'{mode}' is not consensus-layer or execution-layer.");
        string? head = values.Get(Settings.NodeHead[index]) is not "newest" and var text ? text : null;
        if (head is not null && !NodeFollowDistance.TryParse(head, out _))
        {
            values.AddError(
                Settings.NodeHead[index],
                $"'{head}' is not newest, safe, finalized, or a time up to 30 days such as 90m, 1h or 2d.");
        }
        else if (head is not null && engine is null)
        {
            values.AddError(
                Settings.NodeHead[index],
                "Only an execution client (engine) can follow a lagging head: an op-node reads L1 itself.");
        }

        string? driver = values.Get(Settings.NodeDriver[index]);
        if (driver is not (null or NodeSetup.Supernode or NodeSetup.SoleDriver))
        {
            values.AddError(Settings.NodeDriver[index], $"'{driver}' is not {NodeSetup.Supernode} or {NodeSetup.SoleDriver}. "
                + "Omit the setting for a client that has its own op-node.");
        }
        else if (driver is not null && engine is null)
        {
            values.AddError(Settings.NodeDriver[index], "Only an execution client (engine) has a driver.");
        }

        JwtSecret? secret = null;
        string? missingSecret = null;
        if (values.Get(Settings.NodeJwtSecret[index]) is { } file && !TextFile.TryReadSecret(file, out secret, out string? error))
        {
            // A client generates its secret on first start. The file is picked up once it exists.
            if (error is TextFile.Missing or TextFile.Empty)
            {
                missingSecret = values.WithoutSecret(
                    Settings.NodeJwtSecret[index].Path, $"The client's JWT secret is missing: {file} {error}.");
            }

            if (missingSecret is null) values.AddError(Settings.NodeJwtSecret[index], $"{file} {error}.");
            else values.AddWarning(Settings.NodeJwtSecret[index], missingSecret);
        }

        return chain is null || !isUrl ? null : new NodeSetup
        {
            ChainId = chain.Spec.ChainId,
            Kind = engine is null ? NodeKind.OpNode : NodeKind.Engine,
            Url = url!.ToString(),
            JwtSecret = secret?.Bytes.ToArray(),
            Lacks = missingSecret,
            SyncMode = SyncModeText.Find(mode) ?? default,
            SkipsStartCheck = values.Get(Settings.NodeSkipSyncStartCheck[index]),
            IsConfigured = true,
            Rpc = rpc,
            Head = head,
            HasSupernode = driver == NodeSetup.Supernode,
            IsSoleDriver = driver == NodeSetup.SoleDriver,
        };
    }
}
