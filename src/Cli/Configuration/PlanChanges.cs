using System.Net;
using OpSync.Cli.Local;
using OpSync.Contracts.Nodes;
using OpSync.Gateway;
using OpSync.Silo.Asking;
using OpSync.Silo.Hosting;
using OpSync.Silo.Nodes;
using OpSync.Silo.Watching;

namespace OpSync.Cli.Configuration;

/// <summary>One thing that a process does to go on with a newer plan.</summary>
internal abstract record PlanChange
{
    /// <summary>What it is about: a later one takes the place of one that is not done yet.</summary>
    public virtual string Subject => GetType().Name;

    /// <summary>True if only the secret of clients has changed. They read it when they are started: until then they want the
    /// former one.</summary>
    public bool IsForRestarted { get; init; }

    /// <summary>The same after an earlier one that was not done.</summary>
    public virtual PlanChange After(PlanChange earlier) =>
        this with { IsForRestarted = IsForRestarted && earlier.IsForRestarted };

    /// <summary>A node is new or is set up in another way; or it has left, and has no setup.</summary>
    public sealed record Node(string Name, NodeSetup? Setup) : PlanChange
    {
        public override string Subject => $"node {Name}";
    }

    /// <summary>The same for an entry that stands for a node at each address.</summary>
    public sealed record Group(NodeGroup? Former, NodeGroup? Now) : PlanChange
    {
        public override string Subject => $"group {(Former ?? Now)!.Name}";

        public override PlanChange After(PlanChange earlier) =>
            (Group)base.After(earlier) with { Former = ((Group)earlier).Former ?? Former };
    }

    /// <summary>A chain is followed or kept in another way, or others are asked for its blocks.</summary>
    public sealed record Chain(ChainPlan Former, ChainPlan Now) : PlanChange
    {
        /// <summary>True if endpoints are called at another rate. A link has the one that it was made with.</summary>
        public bool HasOtherRate { get; init; }

        public override string Subject => $"chain {Now.Name}";

        public override PlanChange After(PlanChange earlier) =>
            this with { Former = ((Chain)earlier).Former, HasOtherRate = HasOtherRate || ((Chain)earlier).HasOtherRate };
    }

    /// <summary>Others get in, or there are other limits.</summary>
    public sealed record Access(GatewaySettings Now) : PlanChange;

    /// <summary>Peers and endpoints have other rates, or the second service is reached in another way.</summary>
    public sealed record Others(SiloSettings Now) : PlanChange;

    /// <summary>The members of the cluster see another certificate, or others are believed.</summary>
    public sealed record Certificate(ClusterTls Now) : PlanChange;

    /// <summary>Servers get other headers.</summary>
    public sealed record Keys(ServerHeaders Now) : PlanChange;

    /// <summary>Others hear of incidents.</summary>
    public sealed record Alerts(WebhookSettings Now) : PlanChange;
}

/// <summary>The way from the plan that a process runs to the one that its files say now.</summary>
/// <param name="Plan">What it runs then.</param>
/// <param name="Names">What is different, for people.</param>
/// <param name="Restart">What is different and counts only after a restart.</param>
internal sealed record PlanChanges(
    UpPlan Plan, IReadOnlyList<PlanChange> Steps, IReadOnlyList<string> Names, IReadOnlyList<string> Restart)
{
    /// <param name="started">With what the process was started.</param>
    /// <param name="running">What it runs now.</param>
    /// <param name="wanted">What the files say.</param>
    /// <param name="clock">Tells which forks have passed; null for that of the system.</param>
    public static PlanChanges Find(UpPlan started, UpPlan running, UpPlan wanted, TimeProvider? clock = null)
    {
        ulong time = (ulong)(clock ?? TimeProvider.System).GetUtcNow().ToUnixTimeSeconds();
        List<string> restart = [.. Differ(started, wanted).Where(f => !CanChange(f))
            .Select(f => IsNewOrGone(f.Owner, started, wanted) ? f.Owner : f.Path).Distinct()];
        ChainPlan[] chains = [.. running.Chains.Select(c => Now(c, wanted, time, restart))];
        PlanFact[] live = [.. Differ(running, wanted).Where(f => CanChange(f) && !(IsRollup(f) && restart.Contains(f.Path)))];
        HashSet<string> changed = [.. live.Select(static f => f.Owner.Length > 0 ? f.Owner : f.Setting.Path)];
        changed.UnionWith(running.Chains.Zip(chains).Where(static c => !RollupOf(c.First).SequenceEqual(RollupOf(c.Second)))
            .Select(static c => $"chains[{c.First.Name}]"));

        Dictionary<string, NodeSetup> nodes = wanted.Nodes.Where(n => IsServed(n.Value))
            .ToDictionary(static n => n.Key, n => WithSecret(n.Value, running.Nodes.GetValueOrDefault(n.Key)));
        NodeGroup[] groups = [.. wanted.NodeGroups.Where(g => IsServed(g.Setup)).Select(
            g => g with { Setup = WithSecret(g.Setup, running.NodeGroups.FirstOrDefault(f => f.Name == g.Name)?.Setup) })];
        GatewaySettings? gateway = wanted.Gateway is { } given
            ? Guarded(given, started.Gateway!, running.Gateway!, restart) with
            {
                Chains = [.. chains.Select(static c => c.Gateway)],
            }
            : null;

        List<PlanChange> steps = [];
        if (Has("cluster.tls.")) steps.Add(new PlanChange.Certificate(wanted.ClusterTls!));
        bool hasOtherRate = changed.Contains("fetch.endpointRate");
        SiloSettings silo = wanted.Silo with { Pair = started.Silo.Pair is null ? null : wanted.Silo.Pair ?? running.Silo.Pair };
        if (hasOtherRate || Has("p2p.") || Has("pair.")) steps.Add(new PlanChange.Others(silo));
        if (changed.Contains("fetch.headers")) steps.Add(new PlanChange.Keys(wanted.Silo.Keys));
        if (Has("alerts."))
            steps.Add(new PlanChange.Alerts(wanted.Silo.Webhooks));
        foreach ((ChainPlan former, ChainPlan now) in running.Chains.Zip(chains))
        {
            if (former != now && (changed.Contains($"chains[{now.Name}]") || changed.Contains("fetch.prefer") || hasOtherRate))
                steps.Add(new PlanChange.Chain(former, now) { HasOtherRate = hasOtherRate });
        }

        if (gateway is not null && (Has("http.") || Has("chains["))) steps.Add(new PlanChange.Access(gateway));
        foreach (string name in running.Nodes.Keys.Union(nodes.Keys))
        {
            // One that was left out as the client of another one comes and goes with that one.
            NodeSetup? former = running.Nodes.GetValueOrDefault(name), now = nodes.GetValueOrDefault(name);
            if (changed.Contains($"nodes[{name}]") || (former is null) != (now is null))
                steps.Add(new PlanChange.Node(name, now) { IsForRestarted = HasOtherSecret(former, now) });
        }

        foreach (string name in running.NodeGroups.Concat(groups).Select(static g => g.Name).Distinct())
        {
            NodeGroup? former = running.NodeGroups.FirstOrDefault(g => g.Name == name);
            NodeGroup? now = Array.Find(groups, g => g.Name == name);
            if (changed.Contains($"nodes[{name}]"))
                steps.Add(new PlanChange.Group(former, now) { IsForRestarted = HasOtherSecret(former?.Setup, now?.Setup) });
        }

        UpPlan plan = wanted with { Chains = chains, Nodes = nodes, NodeGroups = groups, Gateway = gateway, Silo = silo };
        return new PlanChanges(plan, steps, [.. changed.Order(StringComparer.Ordinal)], restart);

        // Chains, the second service and TLS begin and end with the process.
        bool CanChange(PlanFact fact) => fact.Setting.IsLive && fact.Setting.Path.Split('.')[0] switch
        {
            "chains[]" => !IsNewOrGone(fact.Owner, started, wanted),
            "pair" => started.Silo.Pair is null == wanted.Silo.Pair is null,
            "cluster" => started.ClusterTls is not null && wanted.ClusterTls is not null,
            _ => true,
        };

        static ReadOnlySpan<byte> RollupOf(ChainPlan chain) => chain.Rollup.GetValueOrDefault().Span;

        static bool IsRollup(PlanFact fact) => fact.Setting.Path == "chains[].rollup";

        bool Has(string start) => changed.Any(c => c.StartsWith(start, StringComparison.Ordinal));

        bool IsServed(NodeSetup node) => running.Chains.Any(c => c.Spec.ChainId == node.ChainId);
    }

    /// <summary>What was given in one of the plans and not in the same way in the other.</summary>
    /// <remarks>Two facts may have one path: a gateway does not check the names of nodes, nor a silo those of tokens.</remarks>
    private static IEnumerable<PlanFact> Differ(UpPlan one, UpPlan other) =>
        other.Facts.Except(one.Facts).Concat(one.Facts.Except(other.Facts));

    private static bool IsNewOrGone(string owner, UpPlan one, UpPlan other) => owner.Length > 0
        && (one.Facts.All(f => f.Owner != owner) || other.Facts.All(f => f.Owner != owner));

    /// <summary>How a chain of this process goes on. One that was taken out stays as it is until a restart.</summary>
    private static ChainPlan Now(ChainPlan former, UpPlan wanted, ulong time, List<string> restart)
    {
        if (wanted.Chains.FirstOrDefault(c => c.Name == former.Name) is not { } now) return former;

        // The rules of a known network are shared, and stay as they are.
        if (former.Rollup is null || now.Rollup is null || !former.Spec.CanTake(now.Spec, time))
        {
            if (former.Rollup is not null || now.Rollup is not null) restart.Add($"chains[{now.Name}].rollup");
            if (now.Spec.ChainId != former.Spec.ChainId) return former;
            now = now with
            {
                Spec = former.Spec,
                Rollup = former.Rollup,
                RollupFile = former.RollupFile,
                Gateway = now.Gateway with { Spec = former.Spec, RollupConfigJson = former.Gateway.RollupConfigJson },
            };
        }

        if (now.Following.IsOn == former.Following.IsOn) return now;
        restart.Add($"chains[{now.Name}].follow.depth");   // gossip begins and ends with the process
        return now with { Following = now.Following with { IsOn = former.Following.IsOn, Depth = former.Following.Depth } };
    }

    /// <summary>A client that is set up anew has no secret file for a while. Until it has one, the former secret is as good as
    /// any.</summary>
    private static NodeSetup WithSecret(NodeSetup now, NodeSetup? former) =>
        now.Lacks is not null && former is { JwtSecret: { } secret } && former.Url == now.Url
            ? now with { JwtSecret = secret, Lacks = null } : now;

    /// <summary>True if a secret has taken the place of another one, and nothing else is different.</summary>
    private static bool HasOtherSecret(NodeSetup? former, NodeSetup? now) =>
        former is { JwtSecret: not null } && now is { JwtSecret: not null } && (former with { JwtSecret = now.JwtSecret }) == now;

    /// <summary>The addresses stay until a restart. While others can reach them, the last token does, too.</summary>
    private static GatewaySettings Guarded(
        GatewaySettings wanted, GatewaySettings started, GatewaySettings running, List<string> restart)
    {
        if (wanted.HasCredentials || started.Listen.All(static e => IPAddress.IsLoopback(e.Address))) return wanted;
        restart.Add("http.tokens");
        return wanted with { Tokens = running.Tokens, JwtSecret = running.JwtSecret };
    }
}
