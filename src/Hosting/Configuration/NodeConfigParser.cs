using OpSync.Codec.Json;
using OpSync.Contracts.Nodes;
using OpSync.Silo.Hosting;

namespace OpSync.Hosting.Configuration;

/// <summary>Parses the nodes to keep at the tip.</summary>
internal sealed class NodeConfigParser(SettingValues values)
{
    private const int NodesMax = INodeRegistryGrain.NodesMax;

    /// <summary>Maximum number of errors that one failure lists.</summary>
    private const int ErrorsMax = 3;

    private readonly List<NodeGroup> _groups = [];
    private readonly List<string> _skipped = [];

    /// <inheritdoc cref="ServiceConfigParser.HasSkippedChains"/>
    public bool HasSkippedChains { get; init; }

    /// <inheritdoc cref="ServiceConfigParser.IsolatesNodes"/>
    public bool IsolatesNodes { get; init; }

    /// <summary>Names of the entries whose chain was not loaded.</summary>
    public IReadOnlyList<string> Skipped => _skipped;

    /// <summary>Entries that expand to one node per address of a DNS name.</summary>
    public IReadOnlyList<NodeGroup> Groups => _groups;

    /// <summary>The entries that have an error. They are in none of the other results.</summary>
    public IReadOnlyList<NodeFailure> Failures { get; private set; } = [];

    /// <summary>True if an error hides an entry's name. Its stored nodes cannot be found then, and would be removed.</summary>
    public bool HasUnknownName { get; private set; }

    public IReadOnlyDictionary<string, NodeSetup> Parse(IReadOnlyList<ChainConfig> chains)
    {
        Dictionary<string, NodeSetup> nodes = [];
        IReadOnlyList<int> entries = values.Entries(Settings.Nodes);
        if (entries.Count > NodesMax) values.AddErrorAt(Settings.Nodes, $"{entries.Count} nodes exceed the limit of {NodesMax}.");
        HasUnknownName = values.Problems.Exists(p => HidesName(p, entries));
        foreach (int index in entries.Take(NodesMax))
        {
            string name = NameOf(index);
            if (!NodeGrainKey.IsValidName(name))
            {
                HasUnknownName = true;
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

        RejectDuplicateUrls([.. entries.Take(NodesMax)]);
        Failures = FindFailures(entries);
        _groups.RemoveAll(g => Failures.Any(f => f.Covers(g.Name)));
        return nodes.Where(n => !Failures.Any(f => f.Covers(n.Key))).ToDictionary();
    }

    private static string EntryPath(int index) => $"{Settings.Nodes}[{index}]";

    private static string? Normalize(string? url) => NodeSetup.TryReadUrl(url, out Uri? parsed) ? parsed.AbsoluteUri : null;

    /// <summary>True for an entry that has no readable value, and for an unreadable or misspelled <c>name</c>.</summary>
    private static bool HidesName(ConfigProblem problem, IReadOnlyList<int> entries) =>
        SettingValues.NodeIndexOf(problem.Path) is { } index
        && (!entries.Contains(index) || NameSuggester.IsTypo(problem.Path, Settings.NodeName[index].Path));

    private string NameOf(int index) => values.Get(Settings.NodeName[index]) ?? $"node-{index}";

    private ILookup<int?, ConfigProblem> ErrorsByEntry() =>
        values.Problems.ToLookup(static p => SettingValues.NodeIndexOf(p.Path));

    /// <summary>Rejects a later entry for the same client, and also the first if it is unclear what the client may get.</summary>
    private void RejectDuplicateUrls(int[] entries)
    {
        ILookup<int?, ConfigProblem> errors = ErrorsByEntry();
        Dictionary<int, NodeSpec> specs = entries.ToDictionary(static i => i, ReadSpec);
        HashSet<string?> rpcOnly = [.. specs.Values.Where(static s => s.HasOnlyRpc).Select(static s => Normalize(s.Rpc))];
        foreach (IEnumerable<int> same in entries.GroupBy(i => ClientOf(specs[i])).Where(static g => g.Key.Url is not null))
        {
            int first = same.First();
            int[] later = [.. same.Skip(1)];
            foreach (int other in later) Reject(other, first, "Correct the URL, or remove one entry.");
            int[] rivals = [.. later.Where(i => errors.Contains(i) || WritesOf(specs[i]) != WritesOf(specs[first]))];
            if (rivals is [var rival, ..]) Reject(first, rival, "OpSync cannot tell whose driver and head apply.");
        }

        // An entry that has only rpc is the client of another entry with that rpc.
        (bool IsOpNode, string? Url) ClientOf(NodeSpec spec) =>
            spec.OpNode is null && Normalize(spec.Rpc) is { } rpc && rpcOnly.Contains(rpc)
                ? (false, rpc)
                : (spec.OpNode is not null, Normalize(spec.Engine ?? spec.OpNode));

        static (string?, string?) WritesOf(NodeSpec spec) => (spec.EffectiveDriver, NodeSpec.NormalizeHead(spec.Head));

        void Reject(int index, int other, string advice) =>
            values.AddErrorAt(EntryPath(index), $"'{NameOf(index)}' has the same URL as '{NameOf(other)}'. {advice}");
    }

    private NodeFailure[] FindFailures(IReadOnlyList<int> entries) =>
    [
        .. from errors in ErrorsByEntry()
           where errors.Key is not null
           let index = errors.Key.GetValueOrDefault()
           select new NodeFailure(NameOf(index), string.Join(' ', errors.Take(ErrorsMax)), GroupOfFailed(index, entries)),
    ];

    /// <summary>
    /// The error may be in <c>eachAddress</c> or <c>podNames</c>, so each counts as set unless another entry has such a name.
    /// </summary>
    private NodeGroup? GroupOfFailed(int index, IReadOnlyList<int> entries)
    {
        NodeSetup observed = new NodeSetup { ChainId = 0, Kind = default, Url = "" }.AsReadOnly();
        NodeGroup group = new(NameOf(index), observed) { HasPodNames = true };
        string[] similar = [.. entries.Select(NameOf).Where(name => name != group.Name && group.Has(name))];
        if (similar is []) return group;
        return values.Get(Settings.NodeEachAddress[index])
            ? group with { HasPodNames = values.Get(Settings.NodePodNames[index]) }
            : null;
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
        if (pods.Count == 0)
        {
            // The pods that the canary should protect would get the entry's driver. An explicit [] ends a canary.
            bool isLost = !values.Has(podsSetting) || values.IsEmpty(podsSetting);
            if (isLost && NodeSetup.IsReadOnlyDriver(values.Get(driverSetting)) && !group.Setup.IsReadOnly)
                values.AddError(podsSetting, "is empty, so OpSync would drive all pods. List the pods, or remove canary.");
            return null;
        }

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

        // A client generates its secret on first start. The file is picked up once it exists. A service also keeps the previous
        // secret while the file is damaged, because a whole fleet may share it.
        if (IsolatesNodes || error is TextFile.Missing or TextFile.Empty)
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
