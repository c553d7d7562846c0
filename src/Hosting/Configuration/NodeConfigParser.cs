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
        CheckObserveSource();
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
                NodeGroup? group = ReadGroup(index, name, node);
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

    /// <summary>Version 0.3.0 refuses to start with an unknown key or flag, but only warns of an unknown variable.</summary>
    private void CheckObserveSource()
    {
        bool isVariable = values.SourceOf(Settings.Observe).EndsWith(Settings.Observe.Variable, StringComparison.Ordinal);
        if (!isVariable || !values.Get(Settings.Observe)) return;
        values.AddError(
            Settings.Observe,
            "must be set in the file or with --observe. After a rollback, OpSync would ignore the variable and drive the nodes.");
    }

    private NodeGroup? ReadGroup(int index, string name, NodeSetup node)
    {
        bool hasPodNames = values.Get(Settings.NodePodNames[index]);
        NodeGroup group = new(name, node) { HasPodNames = hasPodNames };
        NodeCanary? canary = ReadCanary(index, group);
        if (values.Get(Settings.NodeEachAddress[index])) return group with { Canary = canary };
        if (hasPodNames) values.AddError(Settings.NodePodNames[index], "Pod names require eachAddress.");
        return null;
    }

    private NodeCanary? ReadCanary(int index, NodeGroup group)
    {
        Setting<IReadOnlyList<string>> podsSetting = Settings.NodeCanaryPods[index];
        Setting<string?> driverSetting = Settings.NodeCanaryDriver[index];
        IReadOnlyList<string> pods = values.Get(podsSetting);
        if (pods.Count == 0) return null;
        if (!group.HasPodNames)
        {
            values.AddError(podsSetting, "A canary requires eachAddress and podNames.");
            return null;
        }

        foreach (string pod in pods.Where(p => !group.IsPodName(p)))
            values.AddError(podsSetting, $"'{pod}' is not a pod of '{group.Name}'. Expected a name such as {group.PodName(0)}.");
        if (!values.Has(driverSetting))
        {
            values.AddError(driverSetting, "is required with canary.pods: observe, any, opsync or op-supernode.");
            return null;
        }

        bool isEngine = group.Setup.Kind == NodeKind.Engine;
        bool hasOnlyRpc = isEngine && !values.Has(Settings.NodeEngine[index]);
        return new NodeCanary(pods, ReadDriver(driverSetting, index, isEngine, hasOnlyRpc));
    }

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
        ChainConfig? chain = ReadChain(Settings.NodeChain[index], chains);
        bool isEngine = !values.Has(Settings.NodeOpNode[index]);
        bool hasOnlyRpc = isEngine && !values.Has(Settings.NodeEngine[index]) && values.Has(Settings.NodeRpc[index]);
        if (!hasOnlyRpc && isEngine != values.Has(Settings.NodeEngine[index]))
        {
            values.AddErrorAt(
                EntryPath(index), "A node needs exactly one of engine (an execution client's Engine API) and opNode.");
            return null;
        }

        Uri? url = values.Get(isEngine ? Settings.NodeEngine[index] : Settings.NodeOpNode[index], ParseUrl);
        Uri? rpc = values.Get(Settings.NodeRpc[index], ParseUrl);
        url ??= hasOnlyRpc ? rpc : null;
        NodeSyncMode mode = values.Get(Settings.NodeSyncMode[index], static t =>
            SyncModeText.Find(t) ?? throw new UsageException($"'{t}' is not consensus-layer or execution-layer."));
        string? head = values.Get(Settings.NodeHead[index], t => ParseHead(t, isEngine));
        string? driver = ReadDriver(Settings.NodeDriver[index], index, isEngine, hasOnlyRpc);
        JwtSecret? secret = ReadSecret(Settings.NodeJwtSecret[index], out string? missingSecret);
        if (chain is null || url is null) return null;
        return new NodeSetup
        {
            ChainId = chain.Spec.ChainId,
            Kind = isEngine ? NodeKind.Engine : NodeKind.OpNode,
            Url = url.ToString(),
            JwtSecret = hasOnlyRpc ? null : secret?.Bytes.ToArray(),
            SetupProblem = missingSecret,
            SyncMode = mode,
            SkipsStartCheck = values.Get(Settings.NodeSkipSyncStartCheck[index]),
            TakesNoTraffic = !values.Get(Settings.NodeReplica[index]),
            IsConfigured = true,
            Rpc = rpc?.OriginalString,
            Head = head,
        }.WithDriver(driver);
    }

    private string? ReadDriver(Setting<string?> setting, int index, bool isEngine, bool hasOnlyRpc)
    {
        string? driver = values.Get(setting, t => ParseDriver(t, isEngine));
        if (NodeSetup.IsReadOnlyDriver(driver)) return driver;
        if (values.Get(Settings.Observe)) return NodeSetup.Observe;
        if (hasOnlyRpc)
        {
            values.AddErrorAt(
                EntryPath(index),
                "OpSync cannot drive a node that has only rpc. Add engine and jwtSecret, or set its driver to observe.");
        }

        return driver;
    }

    private ChainConfig? ReadChain(Setting<string?> setting, IReadOnlyList<ChainConfig> chains)
    {
        if (chains.Count == 0) return null;   // reported as an error of the chains
        if (values.Get(setting) is not { } name)
        {
            if (chains.Count == 1) return chains[0];
            values.AddError(setting, "is required, because several chains are configured.");
            return null;
        }

        ChainConfig? chain = chains.FirstOrDefault(
            c => c.Name.Equals(name, StringComparison.OrdinalIgnoreCase) || $"{c.Spec.ChainId}" == name);
        if (chain is null) values.AddError(setting, $"'{name}' is not a configured chain.");
        return chain;
    }

    /// <param name="missing">A message if the file does not exist yet; otherwise null.</param>
    private JwtSecret? ReadSecret(Setting<string?> setting, out string? missing)
    {
        missing = null;
        if (values.Get(setting) is not { } file) return null;
        if (TextFile.TryReadSecret(file, out JwtSecret? secret, out string? error)) return secret;

        // A client generates its secret on first start. The file is picked up once it exists.
        if (error is TextFile.Missing or TextFile.Empty)
        {
            missing = values.WithoutSecret(setting.Path, $"The client's JWT secret is missing: {file} {error}.");
            values.AddWarning(setting, missing);
        }
        else
        {
            values.AddError(setting, $"{file} {error}.");
        }

        return null;
    }

    private static Uri ParseUrl(string text) =>
        NodeSetup.TryReadUrl(text, out Uri? url) ? url : throw new UsageException("This is not an http, https, ws or wss URL.");

    /// <summary>Returns null for a node that follows the tip.</summary>
    private static string? ParseHead(string text, bool isEngine)
    {
        if (text is "newest" or "latest") return null;
        if (!NodeFollowDistance.TryParse(text, out _))
            throw new UsageException($"'{text}' is not newest, safe, finalized, or a time up to 30 days such as 90m, 1h or 2d.");
        return isEngine ? text : throw new UsageException(
            "Only an execution client (engine) can follow a lagging head: an op-node reads L1 itself.");
    }

    private static string ParseDriver(string text, bool isEngine)
    {
        if (text is "any" or NodeSetup.Observe) return text;
        if (text is not (NodeSetup.Supernode or NodeSetup.SoleDriver))
        {
            throw new UsageException($"'{text}' is not {NodeSetup.Supernode}, {NodeSetup.SoleDriver}, observe or any. "
                + "Use any, the default, for a client that has its own op-node.");
        }

        return isEngine ? text : throw new UsageException("Only an execution client (engine) has a driver other than observe.");
    }
}
