using OpSync.Contracts.Nodes;
using OpSync.Gateway;
using OpSync.Hosting.Cluster;
using OpSync.Hosting.Configuration;
using OpSync.Silo.Hosting;
using OpSync.Silo.Nodes;

namespace OpSync.Hosting.Reload;

/// <summary>One step in applying a reloaded configuration.</summary>
internal abstract record ConfigChange
{
    /// <summary>Identifies what the step changes. A later step replaces a pending one with the same subject.</summary>
    public virtual string Subject => GetType().Name;

    /// <summary>
    /// True if only the clients' JWT secret changed. Clients read it at startup, so they expect the previous secret until they
    /// restart.
    /// </summary>
    public bool AppliesAfterClientRestart { get; init; }

    /// <summary>Combines this step with an earlier one that is still pending.</summary>
    public virtual ConfigChange After(ConfigChange earlier) =>
        this with { AppliesAfterClientRestart = AppliesAfterClientRestart && earlier.AppliesAfterClientRestart };

    /// <summary>A node was added or changed, or was removed, in which case the setup is null.</summary>
    public sealed record Node(string Name, NodeSetup? Setup) : ConfigChange
    {
        public override string Subject => $"node {Name}";
    }

    /// <summary>A DNS-discovered node group was added, changed or removed.</summary>
    public sealed record Group(NodeGroup? Previous, NodeGroup? Current) : ConfigChange
    {
        public override string Subject => $"group {(Previous ?? Current)!.Name}";

        public override ConfigChange After(ConfigChange earlier) =>
            (Group)base.After(earlier) with { Previous = ((Group)earlier).Previous ?? Previous };
    }

    /// <summary>A chain's follow settings, retention or data sources changed.</summary>
    public sealed record Chain(ChainConfig Previous, ChainConfig Current) : ConfigChange
    {
        /// <summary>True if the RPC endpoint rate limit changed. A connection keeps the rate that it was created with.</summary>
        public bool HasOtherRate { get; init; }

        public override string Subject => $"chain {Current.Name}";

        public override ConfigChange After(ConfigChange earlier) =>
            this with { Previous = ((Chain)earlier).Previous, HasOtherRate = HasOtherRate || ((Chain)earlier).HasOtherRate };
    }

    /// <summary>The gateway's credentials or limits changed.</summary>
    public sealed record Access(GatewaySettings Current) : ConfigChange;

    /// <summary>The rates, upstream headers, alert receivers or HA pair settings changed.</summary>
    public sealed record Silo(SiloSettings Current) : ConfigChange;

    /// <summary>The cluster's TLS certificate or CA changed.</summary>
    public sealed record Certificate(ClusterTls Current) : ConfigChange;
}

/// <summary>The difference between the running configuration and the one currently in the files.</summary>
/// <param name="Plan">The running configuration after the steps are applied.</param>
/// <param name="Names">Human-readable names of the changed settings.</param>
/// <param name="Restart">Changed settings that require a restart.</param>
internal sealed record ConfigDiff(
    ServiceConfig Plan, IReadOnlyList<ConfigChange> Steps, IReadOnlyList<string> Names, IReadOnlyList<string> Restart)
{
    /// <summary>Messages about changes that were not applied and are probably unintended.</summary>
    public IReadOnlyList<string> Warnings { get; init; } = [];

    /// <param name="started">The configuration at process start.</param>
    /// <param name="running">The configuration currently in effect.</param>
    /// <param name="wanted">The configuration in the files.</param>
    /// <param name="clock">Determines which hardforks have activated; null for the system clock.</param>
    public static ConfigDiff Find(ServiceConfig started, ServiceConfig running, ServiceConfig wanted, TimeProvider? clock = null)
    {
        ulong time = (ulong)(clock ?? TimeProvider.System).GetUtcNow().ToUnixTimeSeconds();
        List<string> restart = [.. Diff(started, wanted).Where(f => !CanChange(f))
            .Select(f => IsNewOrGone(f.Owner, started, wanted) ? f.Owner : f.Path).Distinct()];
        ChainConfig[] chains = [.. running.Chains.Select(c => Current(c, wanted, time, restart))];
        bool hasNewChain = wanted.Chains.Any(w => running.Chains.All(c => c.Spec.ChainId != w.Spec.ChainId));
        ChainConfig[] replaced = [.. running.Chains.Where(c => wanted.Chains.Any(w => Replaces(w, c))
            || (hasNewChain && wanted.Chains.All(w => w.Spec.ChainId != c.Spec.ChainId)))];

        // Chains that the file cannot update keep their fingerprints, so that edits made meanwhile are applied later.
        HashSet<string> frozen = [.. running.Chains
            .Where(c => !wanted.Chains.Any(w => w.Name == c.Name && w.Spec.ChainId == c.Spec.ChainId))
            .Select(static c => $"chains[{c.Name}]")];
        SettingFingerprint[] fingerprints =
        [
            .. wanted.Fingerprints.Where(f => !frozen.Contains(f.Owner)),
            .. running.Fingerprints.Where(f => frozen.Contains(f.Owner)),
        ];
        HashSet<string> changed = [.. Diff(running, wanted with { Fingerprints = fingerprints })
            .Where(f => CanChange(f) && !(IsRollup(f) && restart.Contains(f.Path)))
            .Where(static f => !f.Owner.StartsWith("nodes[", StringComparison.Ordinal))   // nodes are compared by value
            .Select(static f => f.Owner.Length > 0 ? f.Owner : f.Setting.Path)];
        changed.UnionWith(running.Chains.Zip(chains).Where(static c => !RollupOf(c.First).SequenceEqual(RollupOf(c.Second)))
            .Select(static c => $"chains[{c.First.Name}]"));

        // A node stays as it is while the file assigns it to a chain that is not running, or replaces its chain.
        Dictionary<string, NodeSetup> nodes = wanted.Nodes.Where(n => IsServed(n.Value))
            .ToDictionary(static n => n.Key, n => WithSecret(n.Value, running.Nodes.GetValueOrDefault(n.Key)));
        foreach ((string name, NodeSetup node) in running.Nodes)
        {
            if (wanted.Nodes.ContainsKey(name) || IsReplaced(node)) nodes.TryAdd(name, node);
        }

        NodeGroup[] groups =
        [
            .. wanted.NodeGroups.Where(g => IsServed(g.Setup))
                .Select(
                    g => g with { Setup = WithSecret(g.Setup, running.NodeGroups.FirstOrDefault(f => f.Name == g.Name)?.Setup) })
                .Concat(running.NodeGroups.Where(g => wanted.NodeGroups.Any(w => w.Name == g.Name) || IsReplaced(g.Setup)))
                .DistinctBy(static g => g.Name),
        ];
        List<string> warnings =
        [
            .. replaced.Select(static c => $"The configuration now has another chain instead of chain {c.Spec.ChainId} "
                + $"'{c.Name}', which keeps running with its nodes. Check 'network' and the rollup file, or restart to switch."),
        ];
        GatewaySettings? gateway = wanted.Gateway is { } given
            ? running.Gateway!.WithReloaded(given with { Chains = [.. chains.Select(static c => c.Gateway)] })
            : null;
        if (gateway is { HasCredentials: true } && !wanted.Gateway!.HasCredentials)
        {
            restart.Add(Settings.Tokens);
            warnings.Add("The last token was removed, so the gateway rejects all requests that need one. Add a token, or restart "
                + "to give local callers full access.");
        }

        List<ConfigChange> steps = [];
        if (Has("cluster.tls.")) steps.Add(new ConfigChange.Certificate(wanted.ClusterTls!));
        bool hasOtherRate = changed.Contains(Settings.FetchEndpointRate.Path);
        SiloSettings silo = wanted.Silo with { Pair = started.Silo.Pair is null ? null : wanted.Silo.Pair ?? running.Silo.Pair };
        if (Has("fetch.") || Has("p2p.") || Has("pair.") || Has("alerts.")) steps.Add(new ConfigChange.Silo(silo));
        foreach ((ChainConfig previous, ChainConfig current) in running.Chains.Zip(chains))
        {
            if (previous != current
                && (changed.Contains($"chains[{current.Name}]") || changed.Contains(Settings.FetchPrefer.Path) || hasOtherRate))
            {
                steps.Add(new ConfigChange.Chain(previous, current) { HasOtherRate = hasOtherRate });
            }
        }

        if (gateway is not null && (Has("http.") || Has("chains["))) steps.Add(new ConfigChange.Access(gateway));
        foreach (string name in running.Nodes.Keys.Union(nodes.Keys))
        {
            NodeSetup? previous = running.Nodes.GetValueOrDefault(name);
            NodeSetup? current = nodes.GetValueOrDefault(name);
            if (AreEqual(previous, current)) continue;
            changed.Add($"nodes[{name}]");
            steps.Add(new ConfigChange.Node(name, current) { AppliesAfterClientRestart = HasOtherSecret(previous, current) });
        }

        foreach (string name in running.NodeGroups.Concat(groups).Select(static g => g.Name).Distinct())
        {
            NodeGroup? previous = running.NodeGroups.FirstOrDefault(g => g.Name == name);
            NodeGroup? current = Array.Find(groups, g => g.Name == name);
            if (AreEqual(previous?.Setup, current?.Setup)) continue;
            changed.Add($"nodes[{name}]");
            steps.Add(new ConfigChange.Group(previous, current)
            {
                AppliesAfterClientRestart = HasOtherSecret(previous?.Setup, current?.Setup)
            });
        }

        ServiceConfig config = wanted with
        {
            Chains = chains,
            Nodes = nodes,
            NodeGroups = groups,
            Gateway = gateway,
            Silo = silo,
            Fingerprints = fingerprints,
        };
        return new ConfigDiff(config, steps, [.. changed.Order(StringComparer.Ordinal)], restart) { Warnings = warnings };

        // Adding or removing a chain, the HA pair or TLS requires a restart.
        bool CanChange(SettingFingerprint fingerprint) =>
            fingerprint.Setting.IsLive && fingerprint.Setting.Path.Split('.')[0] switch
            {
                "chains[]" => !IsNewOrGone(fingerprint.Owner, started, wanted),
                "pair" => started.Silo.Pair is null == wanted.Silo.Pair is null,
                "cluster" => started.ClusterTls is not null && wanted.ClusterTls is not null,
                _ => true,
            };

        static ReadOnlySpan<byte> RollupOf(ChainConfig chain) => chain.Rollup.GetValueOrDefault().Span;

        static bool IsRollup(SettingFingerprint fingerprint) => fingerprint.Setting == Settings.ChainRollup.Declaration;

        bool Has(string start) => changed.Any(c => c.StartsWith(start, StringComparison.Ordinal));

        bool IsReplaced(NodeSetup node) => replaced.Any(c => c.Spec.ChainId == node.ChainId);

        static bool Replaces(ChainConfig given, ChainConfig chain) =>
            given.Name == chain.Name && given.Spec.ChainId != chain.Spec.ChainId;

        bool IsServed(NodeSetup node) => running.Chains.Any(c => c.Spec.ChainId == node.ChainId)
            && !wanted.Chains.Any(w => w.Spec.ChainId == node.ChainId && running.Chains.Any(c => Replaces(w, c)));
    }

    /// <summary>Returns the settings that differ between two configurations.</summary>
    /// <remarks>
    /// Two fingerprints can share a path: a gateway does not validate node names, and a silo does not validate token names.
    /// </remarks>
    private static IEnumerable<SettingFingerprint> Diff(ServiceConfig one, ServiceConfig other) =>
        other.Fingerprints.Except(one.Fingerprints).Concat(one.Fingerprints.Except(other.Fingerprints));

    private static bool IsNewOrGone(string owner, ServiceConfig one, ServiceConfig other) => owner.Length > 0
        && (one.Fingerprints.All(f => f.Owner != owner) || other.Fingerprints.All(f => f.Owner != owner));

    /// <summary>Returns the new configuration of a running chain. A removed chain is unchanged until a restart.</summary>
    private static ChainConfig Current(ChainConfig previous, ServiceConfig wanted, ulong time, List<string> restart)
    {
        if (wanted.Chains.FirstOrDefault(c => c.Name == previous.Name) is not { } current) return previous;

        // Only a rollup file is reloaded. Switching between a file and a known network requires a restart.
        if (previous.Rollup is null || current.Rollup is null || !previous.Spec.DiffersOnlyInFutureForks(current.Spec, time))
        {
            if (previous.Rollup is not null || current.Rollup is not null) restart.Add($"chains[{current.Name}].rollup");
            if (current.Spec.ChainId != previous.Spec.ChainId) return previous;
            current = current with
            {
                Spec = previous.Spec,
                Rollup = previous.Rollup,
                RollupFile = previous.RollupFile,
                Gateway = current.Gateway with { LiveSpec = previous.Spec, RollupConfigJson = previous.Gateway.RollupConfigJson },
            };
        }

        if (current.Following.IsOn == previous.Following.IsOn) return current;
        restart.Add($"chains[{current.Name}].follow.depth");   // enabling or disabling gossip requires a restart
        return current with
        {
            Following = current.Following with { IsOn = previous.Following.IsOn, Depth = previous.Following.Depth }
        };
    }

    /// <summary>
    /// Keeps the previous secret while the secret file is missing, as happens briefly when a client is reinstalled.
    /// </summary>
    private static NodeSetup WithSecret(NodeSetup current, NodeSetup? previous) =>
        current.Lacks is not null && previous is { JwtSecret: { } secret } && previous.Url == current.Url
            ? current with { JwtSecret = secret, Lacks = null } : current;

    private static bool AreEqual(NodeSetup? previous, NodeSetup? current) => previous == current
        || (HasOtherSecret(previous, current) && previous!.JwtSecret.AsSpan().SequenceEqual(current!.JwtSecret));

    /// <summary>True if both have a secret and nothing but the secret differs.</summary>
    private static bool HasOtherSecret(NodeSetup? previous, NodeSetup? current) =>
        previous is { JwtSecret: not null } && current is { JwtSecret: not null }
        && (previous with { JwtSecret = current.JwtSecret }) == current;
}
