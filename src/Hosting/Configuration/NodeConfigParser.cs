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
        IReadOnlyList<int> entries = values.Entries("nodes");
        if (entries.Count > NodesMax) values.AddError("nodes", $"{entries.Count} nodes exceed the limit of {NodesMax}.");
        foreach (int i in entries.Take(NodesMax))
        {
            string at = $"nodes[{i}]", name = values.Text($"{at}.name") ?? $"node-{i}";
            if (!NodeGrainKey.IsValidName(name))
                values.AddError($"{at}.name", $"'{name}' must consist of letters, digits, dots, dashes and underscores.");
            if (Read(at, chains) is { } node)
            {
                NodeGroup? group = values.Switch($"{at}.eachAddress") ? new NodeGroup(name, node) : null;
                if (nodes.ContainsKey(name) || _groups.Exists(g => g.Has(name)) || group is not null && nodes.Keys.Any(group.Has))
                    values.AddError($"{at}.name", $"'{name}' is the name of another node too.");
                else if (group is null
                    && nodes.FirstOrDefault(n => (n.Value.Kind, n.Value.Url) == (node.Kind, node.Url)).Key is { } duplicate)
                {
                    // Only warn, so that a service that already ran with this configuration keeps driving the other nodes.
                    values.Warnings.Add(new ConfigProblem(
                        at, values.SourceOf(node.Kind == NodeKind.Engine ? $"{at}.engine" : $"{at}.opNode"),
                        $"'{name}' is skipped: it has the same URL as '{duplicate}'."));
                }
                else if (group is not null) Add(at, group);
                else nodes.Add(name, node);
            }
        }

        return nodes;
    }

    private void Add(string at, NodeGroup group)
    {
        if (group.Name.Length > NodeGroup.NameLengthMax)
            values.AddError(
                $"{at}.name",
                $"'{group.Name}' has more than {NodeGroup.NameLengthMax} characters, which leaves no room for an address.");
        if (NodeSetup.TryReadUrl(group.Setup.Rpc, out Uri? rpc) && rpc.IdnHost != group.Host)
            values.AddError($"{at}.rpc", "With eachAddress, the host must be that of engine, because both belong to one client.");
        _groups.Add(group);
    }

    private NodeSetup? Read(string at, IReadOnlyList<ChainConfig> chains)
    {
        string? named = values.Text($"{at}.chain");
        ChainConfig? chain = named is null ? (chains.Count == 1 ? chains[0] : null)
            : chains.FirstOrDefault(
                c => c.Name.Equals(named, StringComparison.OrdinalIgnoreCase) || $"{c.Spec.ChainId}" == named);
        if (chain is null && chains.Count > 0)
            values.AddError(
                $"{at}.chain", named is null
                    ? "is required, because several chains are configured." : $"'{named}' is not a configured chain.");
        string? engine = values.Text($"{at}.engine"), opNode = values.Text($"{at}.opNode");
        if (engine is null == opNode is null)
        {
            values.AddError(at, "A node needs exactly one of engine (an execution client's Engine API) and opNode.");
            return null;
        }

        string path = engine is null ? $"{at}.opNode" : $"{at}.engine";
        bool isUrl = NodeSetup.TryReadUrl(engine ?? opNode, out Uri? url);
        if (!isUrl) values.AddError(path, "This is not an http, https, ws or wss URL.");
        string? rpc = values.Text($"{at}.rpc");
        if (rpc is not null && !NodeSetup.TryReadUrl(rpc, out _))
            values.AddError($"{at}.rpc", "This is not an http, https, ws or wss URL.");
        string mode = values.TextOrDefault($"{at}.syncMode");
        if (SyncModeText.Find(mode) is null)
            values.AddError($"{at}.syncMode", $"'{mode}' is not consensus-layer or execution-layer.");
        string? head = values.Text($"{at}.head") is { } text && text != "newest" ? text : null;
        if (head is not null && !NodeFollowDistance.TryParse(head, out _))
            values.AddError(
                $"{at}.head", $"'{head}' is not newest, safe, finalized, or a time up to 30 days such as 90m, 1h or 2d.");
        else if (head is not null && engine is null)
            values.AddError(
                $"{at}.head", "Only an execution client (engine) can follow a lagging head: an op-node reads L1 itself.");
        string? driver = values.Text($"{at}.driver");
        if (driver is not (null or NodeSetup.Supernode or NodeSetup.SoleDriver))
            values.AddError($"{at}.driver", $"'{driver}' is not {NodeSetup.Supernode} or {NodeSetup.SoleDriver}. "
                + "Omit the setting for a client that has its own op-node.");
        else if (driver is not null && engine is null)
            values.AddError($"{at}.driver", "Only an execution client (engine) has a driver.");
        JwtSecret? secret = null;
        string? missingSecret = null;
        if (values.Text($"{at}.jwtSecret") is { } file && !TextFile.TryReadSecret(file, out secret, out string? error))
        {
            // A client generates its secret on first start. The file is picked up once it exists.
            if (error is TextFile.Missing or TextFile.Empty)
                missingSecret = values.WithoutSecret($"{at}.jwtSecret", $"The client's JWT secret is missing: {file} {error}.");
            if (missingSecret is null) values.AddError($"{at}.jwtSecret", $"{file} {error}.");
            else values.AddWarning($"{at}.jwtSecret", missingSecret);
        }

        return chain is null || !isUrl ? null : new NodeSetup
        {
            ChainId = chain.Spec.ChainId,
            Kind = engine is null ? NodeKind.OpNode : NodeKind.Engine,
            Url = url!.ToString(),
            JwtSecret = secret?.Bytes.ToArray(),
            Lacks = missingSecret,
            SyncMode = SyncModeText.Find(mode) ?? default,
            SkipsStartCheck = values.Switch($"{at}.skipSyncStartCheck"),
            IsConfigured = true,
            Rpc = rpc,
            Head = head,
            HasSupernode = driver == NodeSetup.Supernode,
            IsSoleDriver = driver == NodeSetup.SoleDriver,
        };
    }
}
