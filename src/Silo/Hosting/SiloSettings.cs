using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Multiaddrs;
using OpSync.Libp2p.Protocols.Gossipsub;
using OpSync.Silo.Chains;
using OpSync.Silo.Fetching;
using OpSync.Silo.Heads;
using OpSync.Silo.Http;
using OpSync.Silo.Monitoring;
using OpSync.Silo.Nodes;
using OpSync.Silo.Peers;
using OpSync.Silo.Serving;
using OpSync.Silo.Storing;
using OpSync.Storage;
using OpSync.Storage.Postgres;
using OpSync.Sync.Fetching;
using OpSync.Sync.Peers;
using OpSync.Sync.Ranges;

namespace OpSync.Silo.Hosting;

/// <summary>Everything a silo needs to know. The composition root of the process fills it; nothing below reads configuration.</summary>
public sealed record SiloSettings
{
    private volatile SiloSettings? _reloaded;   // what was taken since

    /// <summary>Chains with their open stores. The caller closes the stores after the silo has stopped.</summary>
    public required IReadOnlyList<ServedChain> Chains { get; init; }

    /// <summary>Grain state and reminders of a silo that is alone. Null if <see cref="Database"/> has them. The caller closes it
    /// after the silo has stopped.</summary>
    public IStateStore? State { get; init; }

    /// <summary>The database with grain state, reminders and, in a cluster, the members. Null if <see cref="State"/> has the
    /// state and the reminders. The caller closes it after the silo has stopped.</summary>
    public PostgresDatabase? Database { get; init; }

    /// <summary>Identity of the silo's swarm.</summary>
    public required PeerIdentity Identity { get; init; }

    /// <summary>The cluster to join, which needs <see cref="Database"/>. Null for a silo that is alone in its process.</summary>
    public SiloCluster? Cluster { get; init; }

    /// <summary>Addresses to listen on. If there are none, nobody can connect to this silo.</summary>
    public IReadOnlyList<Multiaddr> Listen { get; init; } = [];

    /// <summary>How this silo finds peers, and whether execution clients may connect.</summary>
    public NetworkSettings Network { get; init; } = new();

    /// <summary>Most bytes of payloads in memory, 32 MiB or more: read, in quarantine, or waiting for the store.</summary>
    public long MemoryBudget { get; init; } = 128L << 20;

    /// <summary>Most heights in the windows of all ranges, 64 or more. Each may be an active grain with its payload.</summary>
    public int WindowBlocksMax { get; init; } = WindowShares.BlocksDefault;

    /// <summary>Limits for each peer that is asked.</summary>
    public PeerPolicyOptions Peers { get => _reloaded?.Peers ?? field; init; } = new();

    /// <summary>Limits for each RPC endpoint that is asked.</summary>
    public RpcEndpointLimits Endpoints { get => _reloaded?.Endpoints ?? field; init; } = new();

    /// <summary>Headers for endpoints, sources, L1 and nodes that want a key there.</summary>
    public ServerHeaders Keys { get; init; } = ServerHeaders.None;

    /// <summary>Keys that all silos have, to seal secrets with before they are stored; none where they share none.</summary>
    public IReadOnlyList<byte[]> SecretKeys { get; init; } = [];

    /// <summary>Limits of a range.</summary>
    public RangeSyncOptions Ranges { get; init; } = new();

    /// <summary>Grouping of commits.</summary>
    public StoreWriterOptions Writer { get; init; } = new();

    /// <summary>Limits of the serve protocol.</summary>
    public ServeOptions Serve { get; init; } = new();

    /// <summary>Peers and networks that may connect even if another rule blocks them. But a rule about a peer counts more than
    /// one about its network.</summary>
    public IReadOnlyList<AccessEntry> Allow { get; init; } = [];

    /// <summary>Peers and networks that may not connect and are not dialled.</summary>
    public IReadOnlyList<AccessEntry> Block { get; init; } = [];

    /// <summary>True if only those in <see cref="Allow"/> may connect.</summary>
    public bool AllowOnly { get; init; }

    /// <summary>Limits for what all silos keep out together.</summary>
    public BlocklistOptions Access { get; init; } = new();

    /// <summary>True if other silos serve the same peers, as in a cluster. Then each peer has one bucket for all silos, and not
    /// one at each.</summary>
    public bool SharesServeRates { get => field || Cluster is not null; init; }

    /// <summary>Limits of the block gossip.</summary>
    public GossipsubOptions Gossip { get; init; } = new();

    /// <summary>How often trusted sources and L1 endpoints are asked.</summary>
    public HeadSourcePollerOptions Sources { get; init; } = new();

    /// <summary>Who hears of incidents over HTTP.</summary>
    public WebhookSettings Webhooks { get; init; } = new();

    /// <summary>The second service for the same fleet; null for none.</summary>
    public PairSettings? Pair { get => _reloaded?.Pair ?? field; init; }

    /// <summary>Limits of links.</summary>
    public PeerLinkOptions Links { get; init; } = new();

    /// <summary>Goes on with other rates towards peers and endpoints, and with another way to the second service.</summary>
    public void Reload(SiloSettings updated)
    {
        _reloaded = updated;
        Serve.Reload(updated.Serve);
    }
}
