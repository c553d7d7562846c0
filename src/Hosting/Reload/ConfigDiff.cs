using System.Net;
using OpSync.Contracts.Nodes;
using OpSync.Gateway;
using OpSync.Hosting.Cluster;
using OpSync.Hosting.Configuration;
using OpSync.Silo.Hosting;
using OpSync.Silo.Http;
using OpSync.Silo.Monitoring;
using OpSync.Silo.Nodes;

namespace OpSync.Hosting.Reload;

/// <summary>One thing that a process does to go on with a newer plan.</summary>
internal abstract record ConfigChange
{
    /// <summary>What it is about: a later one takes the place of one that is not done yet.</summary>
    public virtual string Subject => GetType().Name;

    /// <summary>True if only the secret of clients has changed. They read it when they are started: until then they want the
    /// former one.</summary>
    public bool AppliesAfterClientRestart { get; init; }

    /// <summary>The same after an earlier one that was not done.</summary>
    public virtual ConfigChange After(ConfigChange earlier) =>
        this with { AppliesAfterClientRestart = AppliesAfterClientRestart && earlier.AppliesAfterClientRestart };

    /// <summary>A node is new or is set up in another way; or it has left, and has no setup.</summary>
    public sealed record Node(string Name, NodeSetup? Setup) : ConfigChange
    {
        public override string Subject => $"node {Name}";
    }

    /// <summary>The same for an entry that stands for a node at each address.</summary>
    public sealed record Group(NodeGroup? Previous, NodeGroup? Current) : ConfigChange
    {
        public override string Subject => $"group {(Previous ?? Current)!.Name}";

        public override ConfigChange After(ConfigChange earlier) =>
            (Group)base.After(earlier) with { Previous = ((Group)earlier).Previous ?? Previous };
    }

    /// <summary>A chain is followed or kept in another way, or others are asked for its blocks.</summary>
    public sealed record Chain(ChainConfig Previous, ChainConfig Current) : ConfigChange
    {
        /// <summary>True if endpoints are called at another rate. A link has the one that it was made with.</summary>
        public bool HasOtherRate { get; init; }

        public override string Subject => $"chain {Current.Name}";

        public override ConfigChange After(ConfigChange earlier) =>
            this with { Previous = ((Chain)earlier).Previous, HasOtherRate = HasOtherRate || ((Chain)earlier).HasOtherRate };
    }

    /// <summary>Others get in, or there are other limits.</summary>
    public sealed record Access(GatewaySettings Current) : ConfigChange;

    /// <summary>Peers and endpoints have other rates, or the second service is reached in another way.</summary>
    public sealed record Others(SiloSettings Current) : ConfigChange;

    /// <summary>The members of the cluster see another certificate, or others are believed.</summary>
    public sealed record Certificate(ClusterTls Current) : ConfigChange;

    /// <summary>Servers get other headers.</summary>
    public sealed record Keys(ServerHeaders Current) : ConfigChange;

    /// <summary>Others hear of incidents.</summary>
    public sealed record Alerts(WebhookSettings Current) : ConfigChange;
}

/// <summary>The way from the plan that a process runs to the one that its files say now.</summary>
/// <param name="Plan">What it runs then.</param>
/// <param name="Names">What is different, for people.</param>
/// <param name="Restart">What is different and counts only after a restart.</param>
internal sealed record ConfigDiff(
    ServiceConfig Plan, IReadOnlyList<ConfigChange> Steps, IReadOnlyList<string> Names, IReadOnlyList<string> Restart)
{
    /// <param name="started">With what the process was started.</param>
    /// <param name="running">What it runs now.</param>
    /// <param name="wanted">What the files say.</param>
    /// <param name="clock">Tells which forks have passed; null for that of the system.</param>
    public static ConfigDiff Find(ServiceConfig started, ServiceConfig running, ServiceConfig wanted, TimeProvider? clock = null)
    {
        ulong time = (ulong)(clock ?? TimeProvider.System).GetUtcNow().ToUnixTimeSeconds();
        List<string> restart = [.. Diff(started, wanted).Where(f => !CanChange(f))
            .Select(f => IsNewOrGone(f.Owner, started, wanted) ? f.Owner : f.Path).Distinct()];
        ChainConfig[] chains = [.. running.Chains.Select(c => Current(c, wanted, time, restart))];
        SettingFingerprint[] live = [.. Diff(running, wanted).Where(f => CanChange(f) && !(IsRollup(f) && restart.Contains(f.Path)))];
        HashSet<string> changed = [.. live.Select(static f => f.Owner.Length > 0 ? f.Owner : f.Setting.Path)];
        changed.UnionWith(running.Chains.Zip(chains).Where(static c => !RollupOf(c.First).SequenceEqual(RollupOf(c.Second)))
            .Select(static c => $"chains[{c.First.Name}]"));

        Dictionary<string, NodeSetup> nodes = wanted.Nodes.Where(n => IsServed(n.Value))
            .ToDictionary(static n => n.Key, n => WithSecret(n.Value, running.Nodes.GetValueOrDefault(n.Key)));
        NodeGroup[] groups = [.. wanted.NodeGroups.Where(g => IsServed(g.Setup)).Select(
            g => g with { Setup = WithSecret(g.Setup, running.NodeGroups.FirstOrDefault(f => f.Name == g.Name)?.Setup) })];
        GatewaySettings? gateway = wanted.Gateway is { } given
            ? PreserveCredentials(given, started.Gateway!, running.Gateway!, restart) with
            {
                Chains = [.. chains.Select(static c => c.Gateway)],
            }
            : null;

        List<ConfigChange> steps = [];
        if (Has("cluster.tls.")) steps.Add(new ConfigChange.Certificate(wanted.ClusterTls!));
        bool hasOtherRate = changed.Contains("fetch.endpointRate");
        SiloSettings silo = wanted.Silo with { Pair = started.Silo.Pair is null ? null : wanted.Silo.Pair ?? running.Silo.Pair };
        if (hasOtherRate || Has("p2p.") || Has("pair.")) steps.Add(new ConfigChange.Others(silo));
        if (changed.Contains("fetch.headers")) steps.Add(new ConfigChange.Keys(wanted.Silo.Keys));
        if (Has("alerts."))
            steps.Add(new ConfigChange.Alerts(wanted.Silo.Webhooks));
        foreach ((ChainConfig previous, ChainConfig current) in running.Chains.Zip(chains))
        {
            if (previous != current && (changed.Contains($"chains[{current.Name}]") || changed.Contains("fetch.prefer") || hasOtherRate))
                steps.Add(new ConfigChange.Chain(previous, current) { HasOtherRate = hasOtherRate });
        }

        if (gateway is not null && (Has("http.") || Has("chains["))) steps.Add(new ConfigChange.Access(gateway));
        foreach (string name in running.Nodes.Keys.Union(nodes.Keys))
        {
            // One that was left out as the client of another one comes and goes with that one.
            NodeSetup? previous = running.Nodes.GetValueOrDefault(name), current = nodes.GetValueOrDefault(name);
            if (changed.Contains($"nodes[{name}]") || (previous is null) != (current is null))
                steps.Add(new ConfigChange.Node(name, current) { AppliesAfterClientRestart = HasOtherSecret(previous, current) });
        }

        foreach (string name in running.NodeGroups.Concat(groups).Select(static g => g.Name).Distinct())
        {
            NodeGroup? previous = running.NodeGroups.FirstOrDefault(g => g.Name == name);
            NodeGroup? current = Array.Find(groups, g => g.Name == name);
            if (changed.Contains($"nodes[{name}]"))
                steps.Add(new ConfigChange.Group(previous, current) { AppliesAfterClientRestart = HasOtherSecret(previous?.Setup, current?.Setup) });
        }

        ServiceConfig plan = wanted with { Chains = chains, Nodes = nodes, NodeGroups = groups, Gateway = gateway, Silo = silo };
        return new ConfigDiff(plan, steps, [.. changed.Order(StringComparer.Ordinal)], restart);

        // Chains, the second service and TLS begin and end with the process.
        bool CanChange(SettingFingerprint fingerprint) => fingerprint.Setting.IsLive && fingerprint.Setting.Path.Split('.')[0] switch
        {
            "chains[]" => !IsNewOrGone(fingerprint.Owner, started, wanted),
            "pair" => started.Silo.Pair is null == wanted.Silo.Pair is null,
            "cluster" => started.ClusterTls is not null && wanted.ClusterTls is not null,
            _ => true,
        };

        static ReadOnlySpan<byte> RollupOf(ChainConfig chain) => chain.Rollup.GetValueOrDefault().Span;

        static bool IsRollup(SettingFingerprint fingerprint) => fingerprint.Setting.Path == "chains[].rollup";

        bool Has(string start) => changed.Any(c => c.StartsWith(start, StringComparison.Ordinal));

        bool IsServed(NodeSetup node) => running.Chains.Any(c => c.Spec.ChainId == node.ChainId);
    }

    /// <summary>What was given in one of the plans and not in the same way in the other.</summary>
    /// <remarks>Two facts may have one path: a gateway does not check the names of nodes, nor a silo those of tokens.</remarks>
    private static IEnumerable<SettingFingerprint> Diff(ServiceConfig one, ServiceConfig other) =>
        other.Fingerprints.Except(one.Fingerprints).Concat(one.Fingerprints.Except(other.Fingerprints));

    private static bool IsNewOrGone(string owner, ServiceConfig one, ServiceConfig other) => owner.Length > 0
        && (one.Fingerprints.All(f => f.Owner != owner) || other.Fingerprints.All(f => f.Owner != owner));

    /// <summary>How a chain of this process goes on. One that was taken out stays as it is until a restart.</summary>
    private static ChainConfig Current(ChainConfig previous, ServiceConfig wanted, ulong time, List<string> restart)
    {
        if (wanted.Chains.FirstOrDefault(c => c.Name == previous.Name) is not { } current) return previous;

        // The rules of a known network are shared, and stay as they are.
        if (previous.Rollup is null || current.Rollup is null || !previous.Spec.CanAdoptForkTimes(current.Spec, time))
        {
            if (previous.Rollup is not null || current.Rollup is not null) restart.Add($"chains[{current.Name}].rollup");
            if (current.Spec.ChainId != previous.Spec.ChainId) return previous;
            current = current with
            {
                Spec = previous.Spec,
                Rollup = previous.Rollup,
                RollupFile = previous.RollupFile,
                Gateway = current.Gateway with { Spec = previous.Spec, RollupConfigJson = previous.Gateway.RollupConfigJson },
            };
        }

        if (current.Following.IsOn == previous.Following.IsOn) return current;
        restart.Add($"chains[{current.Name}].follow.depth");   // gossip begins and ends with the process
        return current with { Following = current.Following with { IsOn = previous.Following.IsOn, Depth = previous.Following.Depth } };
    }

    /// <summary>A client that is set up anew has no secret file for a while. Until it has one, the former secret is as good as
    /// any.</summary>
    private static NodeSetup WithSecret(NodeSetup current, NodeSetup? previous) =>
        current.Lacks is not null && previous is { JwtSecret: { } secret } && previous.Url == current.Url
            ? current with { JwtSecret = secret, Lacks = null } : current;

    /// <summary>True if a secret has taken the place of another one, and nothing else is different.</summary>
    private static bool HasOtherSecret(NodeSetup? previous, NodeSetup? current) =>
        previous is { JwtSecret: not null } && current is { JwtSecret: not null } && (previous with { JwtSecret = current.JwtSecret }) == current;

    /// <summary>The addresses stay until a restart. While others can reach them, the last token does, too.</summary>
    private static GatewaySettings PreserveCredentials(
        GatewaySettings wanted, GatewaySettings started, GatewaySettings running, List<string> restart)
    {
        if (wanted.HasCredentials || started.Listen.All(static e => IPAddress.IsLoopback(e.Address))) return wanted;
        restart.Add("http.tokens");
        return wanted with { Tokens = running.Tokens, JwtSecret = running.JwtSecret };
    }
}
