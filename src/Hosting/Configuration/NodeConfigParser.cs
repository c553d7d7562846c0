using OpSync.Codec.Json;
using OpSync.Contracts.Nodes;
using OpSync.Silo.Hosting;

namespace OpSync.Hosting.Configuration;

/// <summary>Parses the nodes to keep at the tip.</summary>
internal sealed class NodeConfigParser(SettingValues values)
{
    private const int NodesMax = INodeRegistryGrain.NodesMax;

    private readonly List<NodeGroup> _groups = [];
    private readonly List<string> _skipped = [];

    /// <inheritdoc cref="ServiceConfigParser.HasSkippedChains"/>
    public bool HasSkippedChains { get; init; }

    /// <summary>Names of the entries whose chain was not loaded.</summary>
    public IReadOnlyList<string> Skipped => _skipped;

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

            if (HasSkippedChains && values.Get(Settings.NodeChain[index]) is { } chain && FindChain(chain, chains) is null)
            {
                values.AddWarning(Settings.NodeChain[index], $"'{name}' is skipped, because chain '{chain}' is not loaded.");
                _skipped.Add(name);
            }
            else if (Read(index, chains) is { } node)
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

        NodeSpec canary = ReadSpec(index) with { Driver = values.Get(driverSetting) };
        return Validate(canary, index, driverSetting) ? new NodeCanary(pods, canary.EffectiveDriver) : null;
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
        NodeSpec spec = ReadSpec(index);
        bool isValid = Validate(spec, index, Settings.NodeDriver[index]);
        JwtSecret? secret = ReadSecret(Settings.NodeJwtSecret[index], out string? missingSecret);
        if (chain is null || !isValid) return null;
        return spec.ToSetup(chain.Spec.ChainId, secret?.Bytes.ToArray()) with
        {
            SetupProblem = missingSecret,
            TakesNoTraffic = !values.Get(Settings.NodeReplica[index]),
            IsConfigured = true,
        };
    }

    private NodeSpec ReadSpec(int index) => new()
    {
        Engine = values.Get(Settings.NodeEngine[index]),
        OpNode = values.Get(Settings.NodeOpNode[index]),
        Rpc = values.Get(Settings.NodeRpc[index]),
        Head = values.Get(Settings.NodeHead[index]),
        Driver = values.Get(Settings.NodeDriver[index]),
        SyncMode = values.Get(Settings.NodeSyncMode[index]),
        SkipsStartCheck = values.Get(Settings.NodeSkipSyncStartCheck[index]),
        IsServiceObserving = values.Get(Settings.Observe),
    };

    /// <summary>Records the errors of an entry, and returns true if it has none.</summary>
    /// <param name="driver">The setting from which the driver was read.</param>
    private bool Validate(NodeSpec spec, int index, Setting driver)
    {
        NodeSpecError[] errors = [.. spec.Validate()];
        foreach (NodeSpecError error in errors)
        {
            string path = error.Setting switch
            {
                null => EntryPath(index),
                "driver" => driver.Path,
                var name => $"{EntryPath(index)}.{name}",
            };
            values.AddErrorAt(path, error.Message);
        }

        return errors is [];
    }

    private static ChainConfig? FindChain(string name, IReadOnlyList<ChainConfig> chains) =>
        chains.FirstOrDefault(c => c.Name.Equals(name, StringComparison.OrdinalIgnoreCase) || $"{c.Spec.ChainId}" == name);

    private ChainConfig? ReadChain(Setting<string?> setting, IReadOnlyList<ChainConfig> chains)
    {
        if (chains.Count == 0) return null;   // reported as an error of the chains
        if (values.Get(setting) is not { } name)
        {
            if (chains.Count == 1 && !HasSkippedChains) return chains[0];
            values.AddError(setting, "is required, because several chains are configured.");
            return null;
        }

        ChainConfig? chain = FindChain(name, chains);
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
}
