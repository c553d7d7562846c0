using OpSync.Gateway;
using OpSync.Gateway.Rpc;
using OpSync.Silo.Hosting;
using OpSync.Silo.Serving;
using OpSync.Sync.Storing;

namespace OpSync.Hosting.Configuration;

/// <summary>
/// Declares all settings of <c>opsync up</c>, <c>silo</c> and <c>gateway</c>. Defaults, bounds, flags, variables, help,
/// docs/configuration.md and the JSON Schema come from this table.
/// </summary>
internal static class SettingTable
{
    private static readonly GatewayLimits s_limits = new();
    private static readonly RpcLimits s_rpcLimits = new();

    public static IReadOnlyList<Setting> All { get; } =
    [
        new("dataDir", SettingKind.Path, "opsync-data", "Directory for all stored data"),
        new("postgres", SettingKind.Text, null,
            "Connection string of a PostgreSQL database that stores blocks and state instead of dataDir")
        { Secrecy = Secrecy.ConnectionString },
        new("postgresMigrate", SettingKind.Switch, "true", "Migrate an older database schema at startup"),
        new("memoryBudgetMib", SettingKind.Whole, $"{SiloSettings.DefaultMemoryBudget >> 20}",
            "Memory for payloads that are being fetched, in MiB") { Min = 32, Max = 1 << 20 },
        new("chains[].network", SettingKind.Text, null, "Name of a known network; for any other chain, set rollup"),
        new("chains[].rollup", SettingKind.Path, null, "Rollup config file, in op-node's format") { IsLive = true },
        new("chains[].name", SettingKind.Text, null, "Name in URL paths and messages: letters, digits and dashes")
        { DefaultText = "the network's name, or chain-ID" },
        new("chains[].dataDir", SettingKind.Path, null, "Directory for this chain's blocks")
        { DefaultText = "dataDir/CHAIN-ID" },
        new("chains[].peers", SettingKind.List, null,
            "Static peers, dialed at startup and never evicted: multiaddrs with peer IDs, or enode://... of execution clients")
        { IsLive = true },
        new("chains[].endpoints", SettingKind.List, null,
            "URLs of execution clients or RPC providers to fetch blocks from: http, https, ws or wss")
        { IsLive = true, Secrecy = Secrecy.Url },
        new("chains[].anchors", SettingKind.List, null, "Trusted blocks as NUMBER:HASH") { IsLive = true },
        new("chains[].source", SettingKind.List, null,
            "URLs of trusted op-nodes, op-supernodes or execution clients; their majority sets the safe and finalized heads")
        { IsLive = true, Secrecy = Secrecy.Url },
        new("chains[].sourceKind", SettingKind.Text, null,
            "Kind of trusted source: opNode, execution, or supernode for an op-supernode and nodes that follow one")
        { DefaultText = "detected", IsLive = true },
        new("chains[].sourceHeaders", SettingKind.Path, null,
            "File with request headers for a single trusted source, one NAME: VALUE per line")
        { IsLive = true, Secrecy = Secrecy.File },
        new("chains[].signer", SettingKind.Text, null,
            "Address that signs the chain's new blocks; required to follow the chain by gossip")
        { DefaultText = "the known network's signer", IsLive = true },
        new("chains[].l1", SettingKind.Text, null, "URL of an L1 endpoint, from which the signer is read every 10 minutes")
        { IsLive = true, Secrecy = Secrecy.Url },
        new("chains[].follow.depth", SettingKind.Text, "0",
            "Blocks to backfill below the first head seen: a number, all, or none to disable following") { IsLive = true },
        new("chains[].follow.onConflict", SettingKind.Text, "sequencer",
            "Whose branch to follow while the trusted sources conflict with the sequencer: sequencer or sources")
        { IsLive = true },
        new("chains[].keep", SettingKind.Text, "all",
            "Block retention: a number of blocks (100000), days (30d), a size (50GB) or all. The oldest blocks are pruned")
        { IsLive = true },
        new("chains[].receipts", SettingKind.Text, $"{RetentionPolicy.Day}",
            "Retention of receipts and logs, which are fetched once from a node that executed the block: days, a number of "
            + "blocks, all or none") { IsLive = true },
        new("chains[].state.follow", SettingKind.Switch, "false",
            "Also fetch and store the states of the latest safe blocks, from other OpSync instances") { IsLive = true },
        new("chains[].trustPosted", SettingKind.Switch, "false",
            "Trust and store blocks that an administrator posts by JSON-RPC") { IsLive = true },
        new("nodes[].name", SettingKind.Text, null,
            "Name of a node to keep at the tip: letters, digits, dots, dashes and underscores")
        { DefaultText = "node-N", IsLive = true },
        new("nodes[].chain", SettingKind.Text, null, "Name or ID of the node's chain")
        { DefaultText = "the only chain", IsLive = true },
        new("nodes[].engine", SettingKind.Text, null, "Engine API of an execution client, for example http://10.0.0.21:8551")
        { IsLive = true, Secrecy = Secrecy.Url },
        new("nodes[].jwtSecret", SettingKind.Path, null, "File with the JWT secret of the Engine API, 32 bytes in hex")
        { IsLive = true, Secrecy = Secrecy.File },
        new("nodes[].rpc", SettingKind.Text, null,
            "The client's JSON-RPC endpoint, for example http://10.0.0.21:8545; used to check hardfork readiness")
        { IsLive = true, Secrecy = Secrecy.Url },
        new("nodes[].opNode", SettingKind.Text, null, "RPC of an op-node that runs with --rpc.enable-admin, instead of engine")
        { IsLive = true, Secrecy = Secrecy.Url },
        new("nodes[].eachAddress", SettingKind.Switch, "false",
            "DNS discovery, as for a headless Kubernetes Service: each address of the URL's host is a node named NAME-ADDRESS")
        { IsLive = true },
        new("nodes[].head", SettingKind.Text, "newest",
            "Head that the client follows: newest, safe, finalized, or a delay behind the tip, such as 1h") { IsLive = true },
        new("nodes[].driver", SettingKind.Text, null,
            "opsync if the client has no other driver; op-supernode if one drives it and OpSync must only monitor")
        { DefaultText = "any", IsLive = true },
        new("nodes[].syncMode", SettingKind.Text, "consensus-layer",
            "How a client that is far behind gets its blocks: consensus-layer (from OpSync) or execution-layer (from its own "
            + "peers)") { IsLive = true },
        new("nodes[].skipSyncStartCheck", SettingKind.Switch, "false",
            "Do not search for a common L1 block below the client's safe head") { IsLive = true },
        new("fetch.prefer", SettingKind.Text, "trusted",
            "Data sources to use first: trusted (endpoints on a trusted source's host), p2p (endpoints last), or fastest")
        { IsLive = true },
        new("fetch.endpointRate", SettingKind.Decimal, null, "Calls per second to one endpoint; a block is one call")
        { DefaultText = "adaptive", IsLive = true, Max = 1_000_000 },
        new("fetch.headers", SettingKind.Path, null,
            "File with request headers for endpoints, sources, L1 and nodes: a line with a URL, then NAME: VALUE lines")
        { IsLive = true, Secrecy = Secrecy.File },
        new("p2p.listen", SettingKind.List, "/ip4/0.0.0.0/tcp/9223", "Listen addresses for libp2p; 'none' for no listener"),
        new("p2p.key", SettingKind.Path, null, "Identity file, created on first use")
        { DefaultText = "dataDir/identity.key", Secrecy = Secrecy.File },
        new("p2p.keyDir", SettingKind.Path, null,
            "Directory with the identities of a cluster's silos, opsync-silo-N.key for the silo whose name ends in -N"),
        new("p2p.peerRate", SettingKind.Decimal, null, "Blocks per second to request from one peer; op-node allows 4")
        { DefaultText = "adaptive, starting at 4", IsLive = true, Max = 1_000_000 },
        new("p2p.serveRate", SettingKind.Decimal, $"{new ServeOptions().PeerRate:F0}",
            "Blocks per second served to one peer; the total for all peers is 20 times that") { IsLive = true, Max = 1_000_000 },
        new("p2p.allow", SettingKind.List, null,
            "Peer IDs, IP addresses and subnets that may always connect, even if blocked or banned"),
        new("p2p.block", SettingKind.List, null, "Peer IDs, IP addresses and subnets that may not connect and are not dialed"),
        new("p2p.allowOnly", SettingKind.Switch, "false", "Accept and dial only the peers in p2p.allow"),
        new("p2p.discovery", SettingKind.Switch, null, "Enable discv5 discovery, on the UDP port of p2p.listen")
        { DefaultText = "true for a known network" },
        new("p2p.bootnodes", SettingKind.List, null,
            "Discovery bootnodes, as enr:... or enode://...; setting them enables discovery for any chain")
        { DefaultText = "those of op-reth and op-node" },
        new("p2p.advertise", SettingKind.Text, null, "Public IP address of this instance")
        { DefaultText = "the address that peers observe" },
        new("eth.listen", SettingKind.Text, null,
            "Port on which execution clients fetch blocks; a separate port suits a fixed fleet. 'none' disables it")
        { DefaultText = "the port of p2p.listen" },
        new("eth.basePort", SettingKind.Whole, null,
            "UDP port for discovery of Base's execution clients, which have their own network")
        { DefaultText = "the port of p2p.listen plus 1", Min = 0, Max = ushort.MaxValue },
        new("http.listen", SettingKind.List, $"127.0.0.1:{GatewaySettings.DefaultPort}",
            "Listen addresses of the gateway; any other than loopback requires a token"),
        new("http.hosts", SettingKind.List, null,
            "Allowed host names, in addition to IP addresses and localhost; if unset, any name is allowed") { IsLive = true },
        new("http.corsOrigins", SettingKind.List, null,
            "Origins that may call from a browser, for example https://app.example; * for any"),
        new("http.openRead", SettingKind.Switch, "false", "Allow reads without a token") { IsLive = true },
        new("http.jwtSecret", SettingKind.Path, null,
            "File with 32 bytes in hex; an HS256 JWT with iat within 60 s has every scope")
        { IsLive = true, Secrecy = Secrecy.File },
        new("http.tokens[].name", SettingKind.Text, null, "Name of a token, for logs and limits") { IsLive = true },
        new("http.tokens[].hash", SettingKind.Text, null, "SHA-256 of the token in hex, as 'opsync token new' prints it")
        { IsLive = true, Secrecy = Secrecy.Value },
        new("http.tokens[].hashFile", SettingKind.Path, null, "File with that hash, for example from a mounted Secret")
        { IsLive = true, Secrecy = Secrecy.File },
        new("http.tokens[].scopes", SettingKind.List, null, "Granted scopes: read, sync, admin") { IsLive = true },
        new("http.limits.anonymousRate", SettingKind.Whole, $"{s_limits.AnonymousRate}",
            "Requests per second for a caller without a token") { IsLive = true, Min = 1, Max = 1_000_000 },
        new("http.limits.tokenRate", SettingKind.Whole, $"{s_limits.TokenRate}",
            "Requests per second for a caller with a token") { IsLive = true, Min = 1, Max = 1_000_000 },
        new("http.limits.connections", SettingKind.Whole, $"{s_limits.ConnectionsMax}",
            "Maximum open connections; lower if the open file limit is low") { IsLive = true, Min = 16, Max = 1_000_000 },
        new("http.limits.bodyBytes", SettingKind.Whole, $"{s_limits.BodyBytesMax}", "Maximum size of a request body, in bytes")
        { IsLive = true, Min = 1 << 10, Max = 16 << 20 },
        new("http.limits.streams", SettingKind.Whole, $"{s_limits.StreamsMax}", "Maximum block streams in total")
        { IsLive = true, Min = 1, Max = 100_000 },
        new("http.limits.callerStreams", SettingKind.Whole, $"{s_limits.CallerStreamsMax}", "Maximum block streams per caller")
        { IsLive = true, Min = 1, Max = 100_000 },
        new("http.limits.subscribers", SettingKind.Whole, $"{s_limits.SubscribersMax}", "Maximum event subscribers in total")
        { IsLive = true, Min = 1, Max = 100_000 },
        new("http.limits.callerSubscribers", SettingKind.Whole, $"{s_limits.CallerSubscribersMax}",
            "Maximum event subscribers per caller") { IsLive = true, Min = 1, Max = 100_000 },
        new("http.limits.blockBytesMib", SettingKind.Whole, $"{s_limits.BlockBytesMax >> 20}",
            "Memory for blocks that are being sent to callers, in MiB") { IsLive = true, Min = 16, Max = 1 << 20 },
        new("http.limits.rpcAnswersMib", SettingKind.Whole, $"{s_rpcLimits.AnswersBytesMax >> 20}",
            "Memory for JSON-RPC responses that callers have not read yet, in MiB") { IsLive = true, Min = 48, Max = 1 << 20 },
        new("http.limits.rpcBlocks", SettingKind.Whole, $"{s_rpcLimits.BlocksMax}",
            "Blocks that JSON-RPC decodes concurrently, half of them per caller. Each uses one core")
        { IsLive = true, Min = 1, Max = 1_024 },
        new("cluster.id", SettingKind.Text, "opsync", "Silos and gateways with the same ID and database form one cluster"),
        new("cluster.service", SettingKind.Text, "opsync",
            "Service name that stays the same across successive clusters; used for reminders and in webhooks"),
        new("cluster.siloName", SettingKind.Text, null, "Name of a silo, for messages and to select its identity")
        { DefaultText = "the host name" },
        new("cluster.address", SettingKind.Text, null, "IP address at which silos and gateways reach this silo")
        { DefaultText = "the host's address" },
        new("cluster.siloPort", SettingKind.Whole, "11111", "Port of a silo for other silos") { Min = 1, Max = ushort.MaxValue },
        new("cluster.gatewayPort", SettingKind.Whole, "30000", "Port of a silo for gateways") { Min = 1, Max = ushort.MaxValue },
        new("cluster.fastFailover", SettingKind.Switch, "false",
            "Declare an unresponsive silo dead after 4 s instead of 7. Must match on all members, so stop the cluster to change "
            + "it"),
        new("cluster.secret", SettingKind.Text, null,
            "Long random string, the same for all silos, that encrypts stored secrets. Not needed with p2p.keyDir")
        { Secrecy = Secrecy.Value },
        new("cluster.tls.certificate", SettingKind.Path, null,
            "PEM certificate of a silo or gateway; enables mutual TLS between cluster members") { IsLive = true },
        new("cluster.tls.key", SettingKind.Path, null, "PEM private key of that certificate")
        { IsLive = true, Secrecy = Secrecy.File },
        new("cluster.tls.ca", SettingKind.Path, null, "CA that signs the certificates of all cluster members and no others")
        { IsLive = true },
        new("health.listen", SettingKind.Text, "127.0.0.1:8646", "Address of a silo's /healthz, /readyz and /metrics"),
        new("log.level", SettingKind.Text, "information", "trace, debug, information (info), warning (warn) or error"),
        new("log.json", SettingKind.Switch, "false", "Log one JSON object per line"),
        new("alerts.webhook", SettingKind.List, null,
            "URLs that receive a POST when an incident opens or closes; works with Slack and similar services")
        { IsLive = true, Secrecy = Secrecy.Url },
        new("alerts.heartbeat", SettingKind.Text, null,
            "URL that is called every minute while OpSync is working, for services that alert when the calls stop")
        { IsLive = true, Secrecy = Secrecy.Url },
        new("alerts.page", SettingKind.Text, null,
            "Public URL of the dashboard, for example https://opsync.example; webhooks link to it") { IsLive = true },
        new("pair.url", SettingKind.Text, null,
            "Gateway of the other instance of an HA pair, which must point back to this one. Commands apply to both")
        { IsLive = true, Secrecy = Secrecy.Url },
        new("pair.token", SettingKind.Path, null, "File with a token of the other instance, with the scopes read and admin")
        { IsLive = true, Secrecy = Secrecy.File },
        new("otlp.endpoint", SettingKind.Text, null,
            "OTLP/gRPC endpoint for metrics and traces, for example http://127.0.0.1:4317") { Secrecy = Secrecy.Url },
    ];

    private static readonly Dictionary<string, Setting> s_byPath = All.ToDictionary(static s => s.Path);

    /// <summary>Returns the setting for a path with indices, or null.</summary>
    public static Setting? Find(string path) => s_byPath.GetValueOrDefault(Setting.Generic(path));

    /// <summary>Returns the setting for a path with indices that is known to exist.</summary>
    public static Setting Get(string path) => s_byPath[Setting.Generic(path)];
}
