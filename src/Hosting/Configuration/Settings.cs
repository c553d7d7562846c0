using OpSync.Gateway;
using OpSync.Gateway.Rpc;
using OpSync.Silo.Hosting;
using OpSync.Silo.Serving;
using OpSync.Sync.Storing;
using static OpSync.Hosting.Configuration.SettingFactory;

namespace OpSync.Hosting.Configuration;

/// <summary>
/// Declares all settings of <c>opsync up</c>, <c>silo</c> and <c>gateway</c>. Parsed types, defaults, bounds, flags, variables,
/// help, docs/reference/configuration.md and the JSON Schema come from these fields, in this order.
/// </summary>
internal static class Settings
{
    // Paths of the lists whose entries have settings.
    public const string Chains = "chains";
    public const string Nodes = "nodes";
    public const string Tokens = "http.tokens";

    private static readonly GatewayLimits Limits = new();
    private static readonly RpcLimits RpcDefaults = new();
    private static readonly Role[] AllRoles = Enum.GetValues<Role>();

    public static readonly Setting<string> DataDir = FilePath("dataDir", "opsync-data", "Directory for all stored data");
    public static readonly Setting<bool> AllowNetworkDisk = Switch(
        "allowNetworkDisk", false, "Write to a store on a network file system, although SQLite can corrupt its files there") with
    { Roles = [Role.Up] };
    public static readonly Setting<string?> Postgres = Text(
        "postgres", "Connection string of a PostgreSQL database that stores blocks and state instead of dataDir") with
    {
        Secrecy = Secrecy.ConnectionString,
        Roles = AllRoles,
    };
    public static readonly Setting<bool> PostgresMigrate = Switch(
        "postgresMigrate", true, "Migrate an older database schema at startup");
    public static readonly Setting<int> MemoryBudgetMib = Whole(
        "memoryBudgetMib", SiloSettings.DefaultMemoryBudget >> 20,
        "Memory for payloads that are being fetched or sent to nodes, in MiB") with
    {
        Min = 32,
        Max = 1 << 20,
    };

    public static readonly EntrySetting<string?> ChainNetwork = Text(
        "chains[].network", "Name of a known network; for any other chain, set rollup") with
    { Roles = AllRoles };
    public static readonly EntrySetting<string?> ChainRollup = FilePath(
        "chains[].rollup", "Rollup config file, in op-node's format") with
    {
        IsLive = true,
        Roles = AllRoles,
    };
    public static readonly EntrySetting<string?> ChainName = Text(
        "chains[].name", "Name in URL paths and messages: letters, digits and dashes") with
    {
        DefaultText = "the network's name, or chain-ID",
        Roles = AllRoles,
    };
    public static readonly EntrySetting<string?> ChainDataDir = FilePath(
        "chains[].dataDir", "Directory for this chain's blocks") with
    {
        DefaultText = "dataDir/CHAIN-ID",
        Roles = [Role.Up],
    };
    public static readonly EntrySetting<IReadOnlyList<string>> ChainPeers = List(
        "chains[].peers",
        "Static peers, dialed at startup and never evicted: multiaddrs with peer IDs, or enode://... of execution clients") with
    { IsLive = true };
    public static readonly EntrySetting<IReadOnlyList<string>> ChainEndpoints = List(
        "chains[].endpoints", "URLs of execution clients or RPC providers to fetch blocks from: http, https, ws or wss") with
    {
        IsLive = true,
        Secrecy = Secrecy.Url,
    };
    public static readonly EntrySetting<IReadOnlyList<string>> ChainAnchors = List(
        "chains[].anchors", "Trusted blocks as NUMBER:HASH") with
    { IsLive = true };
    public static readonly EntrySetting<IReadOnlyList<string>> ChainSource = List(
        "chains[].source",
        "URLs of trusted op-nodes, op-supernodes or execution clients; their majority sets the safe and finalized heads") with
    {
        IsLive = true,
        Secrecy = Secrecy.Url,
        Roles = AllRoles,
    };
    public static readonly EntrySetting<string?> ChainSourceKind = Text(
        "chains[].sourceKind",
        "Kind of trusted source: opNode, execution, or supernode for an op-supernode and nodes that follow one") with
    {
        DefaultText = "detected",
        IsLive = true,
        Roles = AllRoles,
    };
    public static readonly EntrySetting<string?> ChainSourceHeaders = FilePath(
        "chains[].sourceHeaders", "File with request headers for a single trusted source, one NAME: VALUE per line") with
    {
        IsLive = true,
        Secrecy = Secrecy.File,
    };
    public static readonly EntrySetting<string?> ChainHistorySource = Text(
        "chains[].historySource",
        "JSON-RPC URL of one execution client, not a load balancer, trusted for finalized hashes that no source supplies") with
    {
        IsLive = true,
        Secrecy = Secrecy.Url,
    };
    public static readonly EntrySetting<string?> ChainSigner = Text(
        "chains[].signer", "Address that signs the chain's new blocks; required to follow the chain by gossip") with
    {
        DefaultText = "the known network's signer",
        IsLive = true,
    };
    public static readonly EntrySetting<string?> ChainL1 = Text(
        "chains[].l1", "URL of an L1 endpoint, from which the signer is read every 10 minutes") with
    {
        IsLive = true,
        Secrecy = Secrecy.Url,
    };
    public static readonly EntrySetting<string> ChainFollowDepth = Text(
        "chains[].follow.depth", "0",
        "Blocks to backfill below the first head seen: a number, all, or none to disable following") with
    { IsLive = true };
    public static readonly EntrySetting<string> ChainFollowOnConflict = Text(
        "chains[].follow.onConflict", "sequencer",
        "Whose branch to follow while the trusted sources conflict with the sequencer: sequencer or sources") with
    { IsLive = true };
    public static readonly EntrySetting<string?> ChainFollowFinality = Text(
        "chains[].follow.finality",
        "When to finalize: proven (after the chain has grown on top) or source (as reported; for static chains and mocks)") with
    {
        IsLive = true,
        DefaultText = "proven",
    };
    public static readonly EntrySetting<string> ChainKeep = Text(
        "chains[].keep", "all",
        "Block retention: a number of blocks (100000), days (30d), a size (50GB) or all. The oldest blocks are pruned. "
            + "On PostgreSQL, callers and peers may add only 10 GB until it is set") with
    { IsLive = true };
    public static readonly EntrySetting<string> ChainReceipts = Text(
        "chains[].receipts", $"{RetentionPolicy.Day}",
        "Retention of receipts and logs, which are fetched once from a node that executed the block: days, a number of "
        + "blocks, all or none") with
    { IsLive = true };
    public static readonly EntrySetting<bool> ChainStateFollow = Switch(
        "chains[].state.follow", false, "Also fetch and store the states of the latest safe blocks, from other OpSync instances")
        with
    { IsLive = true };
    public static readonly EntrySetting<bool> ChainTrustPosted = Switch(
        "chains[].trustPosted", false, "Trust and store blocks that an administrator posts by JSON-RPC") with
    {
        IsLive = true,
        Roles = [Role.Up, Role.Gateway],
    };

    public static readonly Setting<bool> Observe = Switch(
        "observe", false, "Observe mode for all nodes, whatever their driver: OpSync monitors them, but cannot change them") with
    { IsLive = true };

    public static readonly EntrySetting<string?> NodeName = Text(
        "nodes[].name", "Name of a node to keep at the tip: letters, digits, dots, dashes and underscores") with
    {
        DefaultText = "node-N",
        IsLive = true,
    };
    public static readonly EntrySetting<string?> NodeChain = Text(
        "nodes[].chain", "Name or ID of the node's chain") with
    {
        DefaultText = "the only chain",
        IsLive = true,
    };
    public static readonly EntrySetting<string?> NodeEngine = Text(
        "nodes[].engine", "Engine API of an execution client, for example http://10.0.0.21:8551") with
    {
        IsLive = true,
        Secrecy = Secrecy.Url,
    };
    public static readonly EntrySetting<string?> NodeJwtSecret = FilePath(
        "nodes[].jwtSecret", "File with the JWT secret of the Engine API, 32 bytes in hex") with
    {
        IsLive = true,
        Secrecy = Secrecy.File,
    };
    public static readonly EntrySetting<string?> NodeRpc = Text(
        "nodes[].rpc",
        "The client's JSON-RPC, for example http://10.0.0.21:8545, for health and hardfork checks; enough to observe it") with
    {
        IsLive = true,
        Secrecy = Secrecy.Url,
    };
    public static readonly EntrySetting<string?> NodeOpNode = Text(
        "nodes[].opNode", "RPC of an op-node that runs with --rpc.enable-admin, instead of engine") with
    {
        IsLive = true,
        Secrecy = Secrecy.Url,
    };
    public static readonly EntrySetting<bool> NodeEachAddress = Switch(
        "nodes[].eachAddress", false,
        "DNS discovery, as for a headless Kubernetes Service: each address of the URL's host is a node named NAME-ADDRESS") with
    { IsLive = true };
    public static readonly EntrySetting<bool> NodePodNames = Switch(
        "nodes[].podNames", false,
        "With eachAddress: name the nodes after the pods of the StatefulSet NAME, whose Service is the URL's host") with
    { IsLive = true };
    public static readonly EntrySetting<string> NodeHead = Text(
        "nodes[].head", "newest",
        "Head that the client follows: newest (or latest), safe, finalized, or a delay behind the tip, such as 1h") with
    { IsLive = true };
    public static readonly EntrySetting<string?> NodeDriver = Text(
        "nodes[].driver",
        "observe if OpSync must not change the node; opsync if the client has no other driver; op-supernode if one drives it")
        with
    {
        DefaultText = "any",
        IsLive = true,
    };
    public static readonly EntrySetting<IReadOnlyList<string>> NodeCanaryPods = List(
        "nodes[].canary.pods", "With podNames: the pods that get canary.driver instead of driver, for example op-reth-0") with
    { IsLive = true };
    public static readonly EntrySetting<string?> NodeCanaryDriver = Text(
        "nodes[].canary.driver", "Driver of the pods in canary.pods: observe, any, opsync or op-supernode") with
    { IsLive = true };
    public static readonly EntrySetting<string> NodeSyncMode = Text(
        "nodes[].syncMode", "consensus-layer",
        "How a client that is far behind gets its blocks: consensus-layer (from OpSync) or execution-layer (from its own peers)")
        with
    { IsLive = true };
    public static readonly EntrySetting<bool> NodeReplica = Switch(
        "nodes[].replica", true,
        "The node takes user traffic. If false, it never counts for fail-open or rolling restarts") with
    { IsLive = true };
    public static readonly EntrySetting<bool> NodeSkipSyncStartCheck = Switch(
        "nodes[].skipSyncStartCheck", false, "Do not search for a common L1 block below the client's safe head") with
    { IsLive = true };

    public static readonly Setting<string> FetchPrefer = Text(
        "fetch.prefer", "trusted",
        "Data sources to use first: trusted (endpoints on a trusted source's host), p2p (endpoints last), or fastest") with
    { IsLive = true };
    public static readonly Setting<bool> FetchFromNodes = Switch(
        "fetch.fromNodes", true, "Fetch missing blocks and receipts from the nodes' own execution clients") with
    { IsLive = true };
    public static readonly Setting<double?> FetchEndpointRate = Number(
        "fetch.endpointRate", "Calls per second to one endpoint; a block is one call, and its receipts another") with
    {
        DefaultText = "adaptive",
        IsLive = true,
        Max = 1_000_000,
    };
    public static readonly Setting<string?> FetchHeaders = FilePath(
        "fetch.headers",
        "File with request headers for endpoints, sources, L1 and nodes: a line with a URL, then NAME: VALUE lines") with
    {
        IsLive = true,
        Secrecy = Secrecy.File,
    };

    public static readonly Setting<IReadOnlyList<string>> P2pListen = List(
        "p2p.listen", "/ip4/0.0.0.0/tcp/9223", "Listen addresses for libp2p; 'none' for no listener");
    public static readonly Setting<string?> P2pKey = FilePath(
        "p2p.key", "Identity file, created on first use") with
    {
        DefaultText = "dataDir/identity.key",
        Secrecy = Secrecy.File,
    };
    public static readonly Setting<string?> P2pKeyDir = FilePath(
        "p2p.keyDir", "Directory with the identities of a cluster's silos, opsync-silo-N.key for the silo whose name ends in -N")
        with
    { Roles = [Role.Silo] };
    public static readonly Setting<double?> P2pPeerRate = Number(
        "p2p.peerRate", "Blocks per second to request from one peer; op-node allows 4") with
    {
        DefaultText = "adaptive, starting at 4",
        IsLive = true,
        Max = 1_000_000,
    };
    public static readonly Setting<double> P2pServeRate = Number(
        "p2p.serveRate", new ServeOptions().PeerRate,
        "Blocks per second served to one peer; the total for all peers is 20 times that") with
    {
        IsLive = true,
        Max = 1_000_000,
    };
    public static readonly Setting<IReadOnlyList<string>> P2pAllow = List(
        "p2p.allow", "Peer IDs, IP addresses and subnets that may always connect, even if blocked or banned");
    public static readonly Setting<IReadOnlyList<string>> P2pBlock = List(
        "p2p.block", "Peer IDs, IP addresses and subnets that may not connect and are not dialed");
    public static readonly Setting<bool> P2pAllowOnly = Switch(
        "p2p.allowOnly", false, "Accept and dial only the peers in p2p.allow");
    public static readonly Setting<bool?> P2pDiscovery = Switch(
        "p2p.discovery", "Enable discv5 discovery, on the UDP port of p2p.listen") with
    {
        DefaultText = "true for a known network",
    };
    public static readonly Setting<IReadOnlyList<string>> P2pBootnodes = List(
        "p2p.bootnodes", "Discovery bootnodes, as enr:... or enode://...; setting them enables discovery for any chain") with
    {
        DefaultText = "those of op-reth and op-node",
    };
    public static readonly Setting<string?> P2pAdvertise = Text(
        "p2p.advertise", "Public IP address of this instance") with
    {
        DefaultText = "the address that peers observe",
    };

    public static readonly Setting<string?> EthListen = Text(
        "eth.listen",
        "Port on which execution clients fetch blocks; a separate port suits a fixed fleet. 'none' disables it") with
    {
        DefaultText = "the port of p2p.listen",
    };
    public static readonly Setting<int?> EthBasePort = Whole(
        "eth.basePort", "UDP port for discovery of Base's execution clients, which have their own network") with
    {
        DefaultText = "the port of p2p.listen plus 1",
        Min = 0,
        Max = ushort.MaxValue,
    };

    public static readonly Setting<IReadOnlyList<string>> HttpListen = List(
        "http.listen", $"127.0.0.1:{GatewaySettings.DefaultPort}",
        "Listen addresses of the gateway; any other than loopback requires a token");
    public static readonly Setting<IReadOnlyList<string>> HttpHosts = List(
        "http.hosts", "Allowed host names, in addition to IP addresses and localhost; if unset, any name is allowed") with
    { IsLive = true };
    public static readonly Setting<IReadOnlyList<string>> HttpCorsOrigins = List(
        "http.corsOrigins", "Origins that may call from a browser, for example https://app.example; * for any");
    public static readonly Setting<bool> HttpOpenRead = Switch(
        "http.openRead", false, "Allow reads without a token") with
    { IsLive = true };
    public static readonly Setting<bool> HttpOpenAdmin = Switch(
        "http.openAdmin", false, "While no token is configured, give every local caller the scope admin; for tests on loopback");
    public static readonly Setting<string?> HttpJwtSecret = FilePath(
        "http.jwtSecret", "File with 32 bytes in hex; an HS256 JWT with iat within 60 s has every scope") with
    {
        IsLive = true,
        Secrecy = Secrecy.File,
    };
    public static readonly EntrySetting<string?> TokenName = Text(
        "http.tokens[].name", "Team that owns the token; tokens with one name share limits and ranges") with
    { IsLive = true };
    public static readonly EntrySetting<string?> TokenHash = Text(
        "http.tokens[].hash", "SHA-256 of the token in hex, as 'opsync token new' prints it") with
    {
        IsLive = true,
        Secrecy = Secrecy.Value,
    };
    public static readonly EntrySetting<string?> TokenHashFile = FilePath(
        "http.tokens[].hashFile", "File with that hash, for example from a mounted Secret") with
    {
        IsLive = true,
        Secrecy = Secrecy.File,
    };
    public static readonly EntrySetting<string?> TokenFile = FilePath(
        "http.tokens[].tokenFile", "File with the token itself, instead of a hash: at least 16 random characters") with
    {
        IsLive = true,
        Secrecy = Secrecy.File,
    };
    public static readonly EntrySetting<IReadOnlyList<string>> TokenScopes = List(
        "http.tokens[].scopes", "Granted scopes: read, stream, sync, admin") with
    { IsLive = true };
    public static readonly Setting<int> LimitAnonymousRate = Whole(
        "http.limits.anonymousRate", Limits.AnonymousRate, "Requests per second for a caller without a token") with
    {
        IsLive = true,
        Min = 1,
        Max = 1_000_000,
    };
    public static readonly Setting<int> LimitTokenRate = Whole(
        "http.limits.tokenRate", Limits.TokenRate, "Requests per second for a caller with a token") with
    {
        IsLive = true,
        Min = 1,
        Max = 1_000_000,
    };
    public static readonly Setting<int> LimitConnections = Whole(
        "http.limits.connections", Limits.ConnectionsMax, "Maximum open connections; lower if the open file limit is low") with
    {
        IsLive = true,
        Min = 16,
        Max = 1_000_000,
    };
    public static readonly Setting<int> LimitBodyBytes = Whole(
        "http.limits.bodyBytes", Limits.BodyBytesMax, "Maximum size of a request body, in bytes") with
    {
        IsLive = true,
        Min = 1 << 10,
        Max = 16 << 20,
    };
    public static readonly Setting<int> LimitStreams = Whole(
        "http.limits.streams", Limits.StreamsMax, "Maximum block streams in total") with
    {
        IsLive = true,
        Min = 1,
        Max = 100_000,
    };
    public static readonly Setting<int> LimitCallerStreams = Whole(
        "http.limits.callerStreams", Limits.CallerStreamsMax, "Maximum block streams per caller") with
    {
        IsLive = true,
        Min = 1,
        Max = 100_000,
    };
    public static readonly Setting<int> LimitSubscribers = Whole(
        "http.limits.subscribers", Limits.SubscribersMax, "Maximum event subscribers in total") with
    {
        IsLive = true,
        Min = 1,
        Max = 100_000,
    };
    public static readonly Setting<int> LimitCallerSubscribers = Whole(
        "http.limits.callerSubscribers", Limits.CallerSubscribersMax, "Maximum event subscribers per caller") with
    {
        IsLive = true,
        Min = 1,
        Max = 100_000,
    };
    public static readonly Setting<int> LimitBlockBytesMib = Whole(
        "http.limits.blockBytesMib", Limits.BlockBytesMax >> 20,
        "Memory for blocks that are being sent to callers, in MiB") with
    {
        IsLive = true,
        Min = 16,
        Max = 1 << 20,
    };
    public static readonly Setting<int> LimitRpcAnswersMib = Whole(
        "http.limits.rpcAnswersMib", RpcDefaults.AnswersBytesMax >> 20,
        "Memory for JSON-RPC responses that callers have not read yet, in MiB") with
    {
        IsLive = true,
        Min = 48,
        Max = 1 << 20,
    };
    public static readonly Setting<int> LimitRpcBlocks = Whole(
        "http.limits.rpcBlocks", RpcDefaults.BlocksMax,
        "Blocks that JSON-RPC decodes concurrently, half of them per caller. Each uses one core") with
    {
        IsLive = true,
        Min = 1,
        Max = 1_024,
    };

    public static readonly Setting<string> ClusterId = Text(
        "cluster.id", "opsync", "Silos and gateways with the same ID and database form one cluster");
    public static readonly Setting<string> ClusterService = Text(
        "cluster.service", "opsync",
        "Service name that stays the same across successive clusters; used for reminders and in webhooks") with
    { Roles = AllRoles };
    public static readonly Setting<string?> ClusterSiloName = Text(
        "cluster.siloName", "Name of a silo, for messages and to select its identity") with
    {
        DefaultText = "the host name",
        Roles = [Role.Silo],
    };
    public static readonly Setting<string?> ClusterAddress = Text(
        "cluster.address", "IP address at which silos and gateways reach this silo") with
    {
        DefaultText = "the host's address",
        Roles = [Role.Silo],
    };
    public static readonly Setting<int> ClusterSiloPort = Whole(
        "cluster.siloPort", 11111, "Port of a silo for other silos") with
    {
        Min = 1,
        Max = ushort.MaxValue,
        Roles = [Role.Silo],
    };
    public static readonly Setting<int> ClusterGatewayPort = Whole(
        "cluster.gatewayPort", 30000, "Port of a silo for gateways") with
    {
        Min = 1,
        Max = ushort.MaxValue,
        Roles = [Role.Silo],
    };
    public static readonly Setting<bool> ClusterFastFailover = Switch(
        "cluster.fastFailover", false,
        "Declare an unresponsive silo dead after 4 s instead of 7. Must match on all members, so stop the cluster to change it");
    public static readonly Setting<string?> ClusterSecret = Text(
        "cluster.secret",
        "Random string of at least 32 characters that authenticates members, encrypts stored secrets and derives identities")
        with
    {
        Secrecy = Secrecy.Value,
    };
    public static readonly Setting<string?> ClusterPreviousSecret = Text(
        "cluster.previousSecret", "The cluster.secret before its replacement, with which silos only decrypt stored secrets") with
    {
        Secrecy = Secrecy.Value,
        Roles = [Role.Silo],
    };
    public static readonly Setting<string?> ClusterTlsCertificate = FilePath(
        "cluster.tls.certificate", "PEM certificate of a silo or gateway, for mutual TLS instead of cluster.secret") with
    { IsLive = true };
    public static readonly Setting<string?> ClusterTlsKey = FilePath(
        "cluster.tls.key", "PEM private key of that certificate") with
    {
        IsLive = true,
        Secrecy = Secrecy.File,
    };
    public static readonly Setting<string?> ClusterTlsCa = FilePath(
        "cluster.tls.ca", "CA that signs the certificates of all cluster members and no others") with
    { IsLive = true };

    public static readonly Setting<string> HealthListen = Text(
        "health.listen", "127.0.0.1:8646", "Address of a silo's /healthz, /readyz and /metrics");

    public static readonly Setting<string> LogLevel = Text(
        "log.level", "information", "trace, debug, information (info), warning (warn) or error");
    public static readonly Setting<bool> LogJson = Switch("log.json", false, "Log one JSON object per line");

    public static readonly Setting<IReadOnlyList<string>> AlertsWebhook = List(
        "alerts.webhook", "URLs that receive a POST when an incident opens or closes; works with Slack and similar services") with
    {
        IsLive = true,
        Secrecy = Secrecy.Url,
    };
    public static readonly Setting<string?> AlertsHeartbeat = Text(
        "alerts.heartbeat",
        "URL that is called every minute while OpSync is working, for services that alert when the calls stop") with
    {
        IsLive = true,
        Secrecy = Secrecy.Url,
    };
    public static readonly Setting<string?> AlertsPage = Text(
        "alerts.page", "Public URL of the dashboard, for example https://opsync.example; webhooks link to it") with
    { IsLive = true };

    public static readonly Setting<string?> PairUrl = Text(
        "pair.url", "Gateway of the other instance of an HA pair, which must point back to this one. Commands apply to both") with
    {
        IsLive = true,
        Secrecy = Secrecy.Url,
    };
    public static readonly Setting<string?> PairToken = FilePath(
        "pair.token", "File with a token of the other instance, with the scopes read and admin") with
    {
        IsLive = true,
        Secrecy = Secrecy.File,
    };

    public static readonly Setting<string?> OtlpEndpoint = Text(
        "otlp.endpoint", "OTLP/gRPC endpoint for metrics and traces, for example http://127.0.0.1:4317") with
    {
        Secrecy = Secrecy.Url,
    };
}
