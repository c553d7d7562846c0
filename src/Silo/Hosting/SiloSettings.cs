using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Multiaddrs;
using OpSync.Libp2p.Protocols.Gossipsub;
using OpSync.Silo.Chains;
using OpSync.Silo.Fetching;
using OpSync.Silo.Http;
using OpSync.Silo.Peers;
using OpSync.Silo.Serving;
using OpSync.Silo.Storing;
using OpSync.Storage;
using OpSync.Storage.Postgres;
using OpSync.Sync.Fetching;
using OpSync.Sync.Peers;
using OpSync.Sync.Ranges;

namespace OpSync.Silo.Hosting;

/// <summary>
/// All settings of a silo. The process's composition root fills them in; lower layers do not read configuration.
/// </summary>
public sealed record SiloSettings
{
    public const long DefaultMemoryBudget = 128L << 20;

    /// <summary>Chains with their open stores. The caller closes the stores after the silo has stopped.</summary>
    public required IReadOnlyList<ServedChain> Chains { get; init; }

    /// <summary>
    /// Grain state and reminders of a standalone silo. Null if they are in <see cref="Database"/>. The caller closes the store
    /// after the silo has stopped.
    /// </summary>
    public IStateStore? State { get; init; }

    /// <summary>The database with grain state, reminders and, in a cluster, the members. Null if <see cref="State"/> has the
    /// state and the reminders. The caller closes it after the silo has stopped.</summary>
    public PostgresDatabase? Database { get; init; }

    /// <summary>Identity of the silo's swarm.</summary>
    public required PeerIdentity Identity { get; init; }

    /// <summary>The cluster to join, which needs <see cref="Database"/>. Null for a silo that is alone in its process.</summary>
    public SiloCluster? Cluster { get; init; }

    /// <summary>Addresses to listen on. If empty, the silo accepts no inbound connections.</summary>
    public IReadOnlyList<Multiaddr> Listen { get; init; } = [];

    /// <summary>How this silo finds peers, and whether execution clients may connect.</summary>
    public NetworkSettings Network { get; init; } = new();

    /// <summary>
    /// Memory budget for payloads, 32 MiB or more. Covers payloads being read, quarantined, stored or sent to nodes.
    /// </summary>
    public long MemoryBudget { get; init; } = DefaultMemoryBudget;

    /// <summary>
    /// Maximum total number of heights in the windows of all ranges, 64 or more. Each may be an active grain with its payload.
    /// </summary>
    public int WindowBlocksMax { get; init; } = WindowShares.BlocksDefault;

    /// <summary>Per-peer request limits.</summary>
    public PeerPolicyOptions Peers { get; init; } = new();

    /// <summary>Per-endpoint request limits for RPC endpoints.</summary>
    public RpcEndpointLimits Endpoints { get; init; } = new();

    /// <summary>Authentication headers for RPC endpoints, trusted sources, L1 and nodes.</summary>
    public ServerHeaders Keys { get; init; } = ServerHeaders.None;

    /// <summary>The key that a cluster's silos share for stored secrets; null to derive one from the identity.</summary>
    public byte[]? SecretKey { get; init; }

    /// <summary>Limits of a range.</summary>
    public RangeSyncOptions Ranges { get; init; } = new();

    /// <summary>Grouping of commits.</summary>
    public StoreWriterOptions Writer { get; init; } = new();

    /// <summary>Limits of the serve protocol.</summary>
    public ServeOptions Serve { get; init; } = new();

    /// <summary>
    /// Allowlist of peers and networks, which overrides other rules. A peer rule takes precedence over a network rule.
    /// </summary>
    public IReadOnlyList<AccessEntry> Allow { get; init; } = [];

    /// <summary>Peers and networks that may not connect and are not dialled.</summary>
    public IReadOnlyList<AccessEntry> Block { get; init; } = [];

    /// <summary>True if only those in <see cref="Allow"/> may connect.</summary>
    public bool AllowOnly { get; init; }

    /// <summary>Limits of the cluster-wide blocklist.</summary>
    public BlocklistOptions Access { get; init; } = new();

    /// <summary>
    /// True if other silos serve the same peers, as in a cluster. Each peer then has one token bucket shared by all silos.
    /// </summary>
    public bool SharesServeRates { get => field || Cluster is not null; init; }

    /// <summary>Limits of the block gossip.</summary>
    public GossipsubOptions Gossip { get; init; } = new();

    /// <summary>Polling intervals for trusted sources and L1 endpoints.</summary>
    public HeadSourcePollerOptions Sources { get; init; } = new();

    /// <summary>Webhook receivers for incident notifications.</summary>
    public WebhookSettings Webhooks { get; init; } = new();

    /// <summary>The other instance of the HA pair, or null.</summary>
    public PairSettings? Pair { get; init; }

    /// <summary>Use of the fleet's execution clients as data sources. The configuration turns it on by default.</summary>
    public NodeSourceOptions NodeSources { get; init; } = new(IsOn: false);

    /// <summary>True if OpSync must not change any node.</summary>
    public bool IsObserving { get; init; }

    /// <summary>Names of the configured nodes that are in observe mode, or whose entry is invalid.</summary>
    public IReadOnlyList<string> ObservedNodes { get; init; } = [];

    /// <summary>The DNS discovery entries that are in observe mode, or invalid.</summary>
    public IReadOnlyList<NodeGroup> ObservedGroups { get; init; } = [];

    /// <summary>Limits of links.</summary>
    public PeerLinkOptions Links { get; init; } = new();

    /// <summary>Returns a copy with the settings that support hot reload taken from another snapshot.</summary>
    public SiloSettings WithReloaded(SiloSettings updated) => this with
    {
        Peers = updated.Peers,
        Endpoints = updated.Endpoints,
        NodeSources = updated.NodeSources,
        IsObserving = updated.IsObserving,
        ObservedNodes = updated.ObservedNodes,
        ObservedGroups = updated.ObservedGroups,
        Keys = updated.Keys,
        Serve = updated.Serve,
        Webhooks = updated.Webhooks,
        Pair = updated.Pair,
    };
}
