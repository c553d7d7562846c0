using OpSync.Contracts.Nodes;
using OpSync.Gateway;
using OpSync.Hosting.Cluster;
using OpSync.Hosting.Configuration;
using OpSync.Silo.Hosting;

namespace OpSync.Hosting.Reload;

/// <summary>One step in applying a reloaded configuration.</summary>
internal closed record ConfigChange
{
    /// <summary>Identifies what the step changes. A later step replaces a pending one with the same subject.</summary>
    public virtual string Subject => GetType().Name;

    /// <summary>
    /// True if the clients' JWT secret changed. Clients read it at startup, so each keeps the secret in use until it rejects
    /// that one, or gets another URL. The step stays pending meanwhile, but its other changes apply immediately.
    /// </summary>
    public bool HasNewSecret { get; init; }

    /// <summary>True if nothing but the new secret remains to be applied.</summary>
    public bool AppliesAfterClientRestart { get; init; }

    /// <summary>True if the step leaves its clients with a JWT secret.</summary>
    protected virtual bool HasSecret => false;

    /// <summary>Combines this step with an earlier one that is still pending.</summary>
    public virtual ConfigChange After(ConfigChange earlier) => this with
    {
        HasNewSecret = HasNewSecret || (HasSecret && earlier.HasNewSecret),
        AppliesAfterClientRestart = AppliesAfterClientRestart && earlier.AppliesAfterClientRestart,
    };

    /// <summary>A node was added or changed, or was removed, in which case the setup is null.</summary>
    public sealed record Node(string Name, NodeSetup? Setup) : ConfigChange
    {
        /// <summary>True if the name is new, is removed, or stands for another client.</summary>
        public bool ChangesClient { get; init; }

        public override string Subject => $"node {Name}";

        protected override bool HasSecret => Setup?.JwtSecret is not null;

        public override ConfigChange After(ConfigChange earlier) => (Node)base.After(earlier) with
        {
            ChangesClient = ChangesClient || earlier is Node { ChangesClient: true, AppliesAfterClientRestart: false },
        };
    }

    /// <summary>A DNS-discovered node group was added, changed or removed.</summary>
    public sealed record Group(NodeGroup? Previous, NodeGroup? Current) : ConfigChange
    {
        public override string Subject => $"group {(Previous ?? Current)!.Name}";

        protected override bool HasSecret => Current?.Setup.JwtSecret is not null;

        /// <summary>True for the name of a node that only the previous group has.</summary>
        public bool Removes(string node) => Previous?.Has(node) == true && Current?.Has(node) != true;

        public override ConfigChange After(ConfigChange earlier) => (Group)base.After(earlier) with
        {
            Previous = earlier.AppliesAfterClientRestart ? Previous : ((Group)earlier).Previous ?? Previous,
        };
    }

    /// <summary>Removes the stored nodes of invalid entries once their entry is gone, or another one has their client.</summary>
    /// <param name="Entries">The entries that were invalid before the edit, or are now.</param>
    public sealed record FailedNodes(IReadOnlyList<NodeFailure> Entries) : ConfigChange
    {
        public bool Covers(string node) => Entries.Any(f => f.Covers(node));

        public override ConfigChange After(ConfigChange earlier) =>
            this with { Entries = [.. Entries.Union(((FailedNodes)earlier).Entries)] };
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
