using System.Net;
using Microsoft.Extensions.Logging;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Nodes;
using OpSync.Gateway;
using OpSync.Gateway.Rpc;
using OpSync.Hosting.Cluster;
using OpSync.Hosting.Stores;
using OpSync.Libp2p.Multiaddrs;
using OpSync.Silo.Hosting;
using OpSync.Silo.Peers;
using OpSync.Storage;
using OpSync.Storage.Postgres;
using OpSync.Sync.Storing;

namespace OpSync.Hosting.Configuration;

/// <summary>
/// Parses setting values into a resolved configuration. Errors are recorded in the values. Settings that the role does not use
/// are ignored.
/// </summary>
internal sealed class ServiceConfigParser(SettingValues values, Role role, TimeProvider? time = null)
{
    private const int ChainsMax = 128;

    private readonly ClusterConfigParser _cluster = new(values);
    private readonly RpcEndpointConfigParser _endpoints = new(values);
    private readonly Dictionary<int, string> _chainNames = [];   // by list index
    private readonly Dictionary<string, ReadOnlyMemory<byte>> _rollups = [];   // rollup file contents, by setting path
    private readonly List<string> _missing = [];

    /// <summary>True if invalid entries were removed from <c>chains</c>, so that nodes may refer to a missing chain.</summary>
    public bool HasSkippedChains { get; init; }

    /// <summary>True if an error in an entry of <c>nodes</c> disables only that entry, as in a running service.</summary>
    public bool IsolatesNodes { get; init; }

    /// <summary>The table of mounted file systems.</summary>
    public MountCheck Mounts { get; init; } = new();

    public ServiceConfig? Parse()
    {
        Secret[] secrets = [.. values.FindSecrets()];
        Secret.Register(secrets);   // even if the configuration is invalid
        values.RejectEmptyValues(role);
        string dataDir = values.DataDir;
        if (role == Role.Up && !values.Has(Settings.Postgres) && !values.HasUnreadFile) InferChains(dataDir);
        IReadOnlyList<ChainConfig> chains = Chains(dataDir);
        NodeConfigParser nodeParser = new(values) { HasSkippedChains = HasSkippedChains, IsolatesNodes = IsolatesNodes };
        IReadOnlyDictionary<string, NodeSetup> nodes = role == Role.Gateway
            ? new Dictionary<string, NodeSetup>() : nodeParser.Parse(chains);
        SiloCluster? cluster = role == Role.Up ? null : _cluster.Cluster(role);
        SiloSettings silo = Silo(chains, cluster) with
        {
            ObservedNodes =
            [
                .. nodes.Where(static n => n.Value.Driver == NodeSetup.Observe).Select(static n => n.Key),
                .. nodeParser.Failures.Select(static f => f.Name),
            ],
            ObservedGroups =
            [
                .. nodeParser.Groups.Where(static g => g.HasObservedNodes),
                .. nodeParser.Failures.Select(static f => f.Group).OfType<NodeGroup>(),
            ],
        };
        LogLevel level = values.Get(Settings.LogLevel, Level);
        string keyFile = KeyFile(dataDir, cluster);
        Uri? otlp = Url(Settings.OtlpEndpoint);
        GatewaySettings? gateway = role == Role.Silo ? null : Gateway(chains, otlp);
        IPEndPoint? health = role == Role.Silo ? _cluster.HealthListen() : null;
        PostgresOptions? postgres = Postgres();
        if (role == Role.Up && postgres is null) CheckNetworkDisk(dataDir, chains);

        _cluster.IgnoreUnusedSecrets(role);
        bool isolates = IsolatesNodes && !nodeParser.HasUnknownName;
        if (values.Problems.Exists(p => !isolates || SettingValues.NodeIndexOf(p.Path) is null)) return null;
        return new ServiceConfig
        {
            Role = role,
            DataDir = dataDir,
            Postgres = WithMemberSettings(postgres, cluster),
            Chains = chains,
            Nodes = nodes,
            NodeGroups = nodeParser.Groups,
            SkippedNodes = nodeParser.Skipped,
            FailedNodes = nodeParser.Failures,
            Silo = silo,
            KeyFile = keyFile,
            HasKeyDir = role == Role.Silo && values.Has(Settings.P2pKeyDir),
            DerivesIdentity = role == Role.Silo && DerivedIdentity.Applies(values, keyFile),
            LogLevel = level,
            JsonLogs = values.Get(Settings.LogJson),
            Gateway = gateway,
            ClusterTls = _cluster.Tls,
            ClusterSecret = role == Role.Silo ? values.Get(Settings.ClusterSecret, static t => new Secret(t)) : null,
            PreviousSecret = role == Role.Silo ? values.Get(Settings.ClusterPreviousSecret, static t => new Secret(t)) : null,
            HealthListen = health,
            OtlpEndpoint = otlp,
            Fingerprints = [.. values.Fingerprints(_chainNames, _rollups)],
            Warnings = [.. values.Warnings.Select(static w => w.ToString())],
            Missing = _missing,
            Secrets = secrets,
        };
    }

    private PostgresOptions? WithMemberSettings(PostgresOptions? postgres, SiloCluster? cluster)
    {
        if (postgres is null || cluster is null) return postgres;
        return postgres with
        {
            Manner = _cluster.SharedSettings(role, cluster),
            ConnectionsMax = role == Role.Silo ? PostgresOptions.SiloConnectionsMax : postgres.ConnectionsMax,
        };
    }

    /// <summary>Parses the silo settings. A gateway uses only the cluster part.</summary>
    private SiloSettings Silo(IReadOnlyList<ChainConfig> chains, SiloCluster? cluster)
    {
        SiloSettings settings = new() { Chains = [], Identity = null!, Cluster = cluster };
        if (role == Role.Gateway) return settings;
        IReadOnlyList<Multiaddr> listen = P2pListen();
        bool allowOnly = values.Get(Settings.P2pAllowOnly);
        if (allowOnly && !values.Has(Settings.P2pAllow))
            values.AddError(Settings.P2pAllowOnly, "requires p2p.allow. Otherwise no peer could connect or be dialed.");
        return settings with
        {
            Listen = listen,
            Allow = Access(Settings.P2pAllow),
            Block = Access(Settings.P2pBlock),
            AllowOnly = allowOnly,
            Network = new NetworkConfigParser(values).Parse(chains, listen),
            Peers = RateSettings.PeerOptions(values.Get(Settings.P2pPeerRate)),
            Endpoints = _endpoints.Limits(),
            NodeSources = _endpoints.NodeSources(),
            IsObserving = values.Get(Settings.Observe),
            Keys = new HeaderFile(values).ReadServers(Settings.FetchHeaders),
            Webhooks = new WebhookConfigParser(values).Parse(chains, cluster?.ServiceId),
            Pair = new PairConfigParser(values).Parse(),
            Serve = RateSettings.ServeOptions(values.Get(Settings.P2pServeRate)),
            MemoryBudget = (long)values.Get(Settings.MemoryBudgetMib) << 20,
        };
    }

    private void CheckNetworkDisk(string dataDir, IEnumerable<ChainConfig> chains)
    {
        bool isAllowed = values.Get(Settings.AllowNetworkDisk);
        string? warning = Mounts.FindNetworkDisk(dataDir) ?? chains.Select(CheckChain).FirstOrDefault(static w => w is not null);
        if (warning is null) return;
        if (isAllowed) values.Warnings.Add(new ConfigProblem(Settings.DataDir.Path, "", warning));
        else values.AddError(Settings.DataDir, $"{warning} {NetworkDisk.Override}");

        // A chain's disk may hang, so access it only before a refusal: a symlink may lead to a local disk.
        string? CheckChain(ChainConfig chain)
        {
            string? listed = NetworkDisk.Warning(chain.DataDir, Mounts.FormatOf(chain.DataDir));
            return listed is null || isAllowed ? listed : Mounts.FindNetworkDisk(chain.DataDir);
        }
    }

    private string KeyFile(string dataDir, SiloCluster? cluster)
    {
        string fallback = Path.Combine(dataDir, IdentityFile.DefaultName);
        string file = role == Role.Silo ? _cluster.KeyFile(fallback, cluster!.SiloName) : values.Get(Settings.P2pKey) ?? fallback;
        if (values.Has(Settings.P2pKey) && Path.Exists(file))
        {
            try
            {
                IdentityFile.Load(file).Dispose();
            }
            catch (Exception e) when (e is UsageException or IOException or UnauthorizedAccessException)
            {
                values.AddError(Settings.P2pKey, e.Message);
            }
        }

        return file;
    }

    private PostgresOptions? Postgres()
    {
        if (values.Get(Settings.Postgres) is not { } connection)
        {
            if (role != Role.Up)
            {
                values.AddError(
                    Settings.Postgres,
                    "A cluster requires a database: set it here or with OPSYNC_POSTGRES. "
                        + "For a single process, use 'opsync up'.");
            }

            return null;
        }

        PostgresOptions options = new()
        {
            ConnectionString = connection,
            MigrateAtStart = values.Get(Settings.PostgresMigrate)
        };
        try
        {
            options.CheckConnectionString();
        }
        catch (DatabaseRefusedException e)
        {
            values.AddError(Settings.Postgres, e.Message);
        }

        return options;
    }

    private List<ChainConfig> Chains(string dataDir)
    {
        List<ChainConfig> chains = [];
        IReadOnlyList<int> entries = values.Entries(Settings.Chains);
        if (entries.Count == 0 && !values.HasUnreadFile
            && !values.Problems.Exists(static p => p.Path.StartsWith(Settings.Chains, StringComparison.Ordinal)))
        {
            values.AddErrorAt(
                Settings.Chains,
                "At least one chain is needed: {\"network\": \"op-mainnet\"} or {\"rollup\": \"rollup.json\"}; "
                    + "on the command line --network or --rollup. 'opsync init' creates a configuration from your nodes.");
        }

        if (entries.Count > ChainsMax)
            values.AddErrorAt(Settings.Chains, $"{entries.Count} chains exceed the limit of {ChainsMax}.");
        foreach (int index in entries.Take(ChainsMax))
        {
            if (Spec(index, out ReadOnlyMemory<byte>? rollup) is not { } spec) continue;
            string name = ReadChainName(index, spec);
            if (chains.Find(
                c => c.Spec.ChainId == spec.ChainId || c.Name.Equals(name, StringComparison.OrdinalIgnoreCase)) is { } duplicate)
            {
                values.AddErrorAt(
                    EntryPath(index), $"Chain {spec.ChainId} '{name}' has the same ID or name as chain '{duplicate.Name}'.");
            }

            _chainNames[index] = name;
            string directory = Path.GetFullPath(
                values.Get(Settings.ChainDataDir[index]) ?? ChainDirectory.Of(dataDir, spec.ChainId));
            if (chains.Find(c => c.DataDir == directory) is { } other)
            {
                values.AddError(
                    Settings.ChainDataDir[index],
                    $"'{directory}' is the directory of chain '{other.Name}'. Each chain needs its own.");
            }

            GatewayChain served = Served(index, name, spec, rollup);
            FollowConfigParser follow = new(values);
            RetentionPolicy? keep = follow.Keep(index);
            chains.Add(new ChainConfig(
                name, spec, directory, values.Get(Settings.ChainPeers[index], static t => NamedPeer.Read("Peer", t)), values.Get(
                    Settings.ChainAnchors[index], t => Anchor(t, spec)), served)
            {
                Keep = keep,
                CallerQuota = values.Has(Settings.Postgres) && !values.Has(Settings.ChainKeep[index])
                    ? CallerQuotaRules.PostgresBytes : null,
                Receipts = follow.Receipts(index),
                Following = follow.Parse(
                    index, spec, rollup, served.Sources,
                    values.Get(Settings.ChainL1[index], SourceConfigParser.ReadEndpoint), keep),
                Endpoints = _endpoints.Parse(index, served.Sources, chains),
                Rollup = values.Has(Settings.ChainRollup[index]) ? rollup : null,
                RollupFile = values.Get(Settings.ChainRollup[index]),
                Entry = ChainEntry.Read(values, index, rollup),
            });
        }

        return chains;
    }

    private string ReadChainName(int index, ChainSpec spec)
    {
        string name = values.Get(Settings.ChainName[index]) ?? values.Get(Settings.ChainNetwork[index])?.Replace('_', '-')
            ?? $"chain-{spec.ChainId}";
        if (name.Length > 64 || name.Any(c => !char.IsAsciiLetterOrDigit(c) && c != '-') || name.All(char.IsAsciiDigit))
        {
            values.AddError(
                Settings.ChainName[index], $"'{name}' must consist of letters, digits and dashes, and not only of digits.");
        }

        return name;
    }

    /// <summary>
    /// Infers the chains from the data directory if none are configured: all of them, or the single one that other settings refer
    /// to.
    /// </summary>
    private void InferChains(string dataDir)
    {
        IReadOnlyList<int> entries = values.Entries(Settings.Chains);
        if (entries.Count > 1
            || (entries is [int first] && (values.Has(Settings.ChainNetwork[first]) || values.Has(Settings.ChainRollup[first]))))
        {
            return;
        }

        List<string> known = [.. ChainDirectory.In(dataDir)];
        if (ChainMove.FindUnmoved(dataDir) is { } unmoved) known.Add(unmoved);
        if (entries.Count == 1 && known.Count > 1) return;
        for (int i = 0; i < known.Count; i++)
        {
            int index = entries.Count == 1 ? entries[0] : i;
            try
            {
                (string? network, string? rollup) = ChainDirectory.NameOf(known[i]);
                Setting setting = network is null ? Settings.ChainRollup[index] : Settings.ChainNetwork[index];
                values.SetDerived(setting.Path, network ?? rollup!, known[i]);
            }
            catch (UsageException e)
            {
                values.AddErrorAt(Settings.Chains, e.Message);
            }
        }
    }

    private static string EntryPath(int index) => $"{Settings.Chains}[{index}]";

    private static BlockId Anchor(string text, ChainSpec spec)
    {
        BlockId anchor = ValueParser.Block("Anchor", text);
        return anchor.Number > spec.Genesis.Number || anchor == spec.Genesis
            ? anchor
            : throw new UsageException($"Anchor '{text}' does not belong to this chain, whose genesis block is {spec.Genesis}.");
    }

    private GatewayChain Served(int index, string name, ChainSpec spec, ReadOnlyMemory<byte>? rollup) => new(name, spec)
    {
        RollupConfigJson = rollup,   // callers also need the keys that do not affect blocks
        Sources = new SourceConfigParser(values, time ?? TimeProvider.System).Parse(index),
        TrustPostedBlocks = values.Get(Settings.ChainTrustPosted[index]),
    };

    private ChainSpec? Spec(int index, out ReadOnlyMemory<byte>? rollup)
    {
        rollup = null;
        Setting<string?> network = Settings.ChainNetwork[index];
        Setting<string?> file = Settings.ChainRollup[index];
        try
        {
            List<string> notes = [];
            ChainSpec chain = ValueParser.Chain(values.Get(network), RollupFile(index), notes.Add, out rollup);
            if (RollupWarnings.FindMilliseconds(chain) is { } error) throw new UsageException(error);
            foreach (string note in notes) values.AddWarning(values.Has(file) ? file : network, note);
            if (values.Has(file) && rollup is { } rules) _rollups[file.Path] = rules;
            return chain;
        }
        catch (UsageException e)
        {
            string path = Array.Find([network, file], values.Has)?.Path ?? EntryPath(index);
            values.AddErrorAt(path, e.Message.Replace("--", "", StringComparison.Ordinal));
            return null;
        }
    }

    /// <summary>
    /// Returns a chain's rollup file. While it is missing, for example on a disk that is not mounted yet, returns the copy saved
    /// at the last start.
    /// </summary>
    private string? RollupFile(int index)
    {
        string? file = values.Get(Settings.ChainRollup[index]);
        if (file is null || role != Role.Up || values.Has(Settings.Postgres)
            || TextFile.TryRead(file, out _, out string? error) || error != TextFile.Missing)
        {
            return file;
        }

        IReadOnlyList<string> directories =
            values.Get(Settings.ChainDataDir[index]) is { } own ? [own] : ChainDirectory.In(values.DataDir);
        if (ChainDirectory.FindSavedRollup(directories, file) is not { } kept) return file;
        string text = $"The rollup file '{file}' {error}. The copy from the last start is used until it appears.";
        _missing.Add(text);
        values.AddWarning(Settings.ChainRollup[index], text);
        return kept;
    }

    private IReadOnlyList<Multiaddr> P2pListen() => values.Get(Settings.P2pListen) is ["none"]
        ? [] : values.Get(Settings.P2pListen, static t => ValueParser.ListenAddress(t, "Address"));

    private List<AccessEntry> Access(Setting<IReadOnlyList<string>> setting) => values.Get(setting, static t =>
        AccessEntry.TryParse(t, out AccessEntry? entry) ? entry : throw new UsageException(
            $"'{t}' is neither a peer id nor an IP address nor a subnet such as 192.0.2.0/24."));

    private static LogLevel Level(string text) => text.ToLowerInvariant() switch
    {
        "info" => LogLevel.Information,
        "warn" => LogLevel.Warning,
        _ when Enum.TryParse(text, ignoreCase: true, out LogLevel level) && level is >= LogLevel.Trace and <= LogLevel.Error =>
            level,
        _ => throw new UsageException($"'{text}' is not trace, debug, information, warning or error."),
    };

    private GatewaySettings Gateway(IReadOnlyList<ChainConfig> chains, Uri? otlp)
    {
        GatewayLimits defaults = new();
        List<GatewayToken> tokens = new TokenConfigParser(values).Parse();
        JwtSecret? secret = null;
        string? secretFile = values.Get(Settings.HttpJwtSecret);
        if (secretFile is not null && !TextFile.TryReadSecret(secretFile, out secret, out string? error))
            values.AddError(Settings.HttpJwtSecret, $"the file {error}.");
        List<IPEndPoint> listen = HttpListen();
        IPEndPoint? open = listen.Find(static e => !IPAddress.IsLoopback(e.Address));
        bool openAdmin = values.Get(Settings.HttpOpenAdmin);
        if (open is not null && openAdmin)
            values.AddError(Settings.HttpOpenAdmin, $"it is only for loopback, but {open} can be reached from other machines.");
        if (open is not null && tokens.Count == 0 && secret is null)
        {
            values.AddError(
                Settings.HttpListen,
                $"{open} can be reached from other machines: "
                    + $"configure a token first ('opsync token new'), or listen on 127.0.0.1.");
        }

        long blockBytes = (long)values.Get(Settings.LimitBlockBytesMib) << 20;
        int rpcBlocks = values.Get(Settings.LimitRpcBlocks);
        return new GatewaySettings
        {
            Chains = [.. chains.Select(static c => c.Gateway)],
            Listen = listen,
            Tokens = tokens,
            JwtSecret = secret,
            Hosts = HttpHosts(),
            CorsOrigins = CorsOrigins(),
            OpenRead = values.Get(Settings.HttpOpenRead),
            OpenAdmin = openAdmin,
            OtlpEndpoint = otlp,
            Limits = defaults with
            {
                AnonymousRate = values.Get(Settings.LimitAnonymousRate),
                TokenRate = values.Get(Settings.LimitTokenRate),
                ConnectionsMax = values.Get(Settings.LimitConnections),
                BodyBytesMax = values.Get(Settings.LimitBodyBytes),
                StreamsMax = values.Get(Settings.LimitStreams),
                CallerStreamsMax = values.Get(Settings.LimitCallerStreams),
                SubscribersMax = values.Get(Settings.LimitSubscribers),
                CallerSubscribersMax = values.Get(Settings.LimitCallerSubscribers),
                BlockBytesMax = blockBytes,
                CallerBlockBytesMax = Math.Min(defaults.CallerBlockBytesMax, blockBytes),
            },
            RpcLimits = new RpcLimits
            {
                AnswersBytesMax = (long)values.Get(Settings.LimitRpcAnswersMib) << 20,
                BlocksMax = rpcBlocks,
                CallerBlocksMax = (rpcBlocks + 1) / 2,
            },
            Version = ServiceConfig.Version,
        };
    }

    private IReadOnlyList<string> CorsOrigins()
    {
        IReadOnlyList<string> origins = values.Get(Settings.HttpCorsOrigins);
        foreach (string origin in origins.Where(static o => o != GatewaySettings.EveryOrigin && !IsOrigin(o)))
        {
            values.AddError(
                Settings.HttpCorsOrigins,
                $"'{origin}' is not an origin: expected * or, for example, https://app.example without a path or slash.");
        }

        return origins;

        // Browser extensions have their own URL schemes.
        static bool IsOrigin(string text) =>
            Uri.TryCreate(text, UriKind.Absolute, out Uri? uri) && uri is { Host.Length: > 0, UserInfo: "" }
            && text.Equals($"{uri.Scheme}://{uri.Authority}", StringComparison.OrdinalIgnoreCase);
    }

    private IReadOnlyList<string> HttpHosts()
    {
        IReadOnlyList<string> hosts = values.Get(Settings.HttpHosts);
        foreach (string host in hosts.Where(static h => Uri.CheckHostName(h) == UriHostNameType.Unknown))
            values.AddError(Settings.HttpHosts, $"'{host}' is not a host name. Omit the scheme and port.");
        return [.. hosts.Select(static h => h.TrimEnd('.'))];   // a trailing dot denotes the DNS root
    }

    private List<IPEndPoint> HttpListen()
    {
        List<IPEndPoint> listen = values.Get(Settings.HttpListen, static t =>
            SettingValues.TryEndPoint(t, out IPEndPoint? endpoint) ? endpoint
                : throw new UsageException($"'{t}' is not ADDRESS:PORT, for example 127.0.0.1:8645 or [::1]:8645."));
        if (values.Get(Settings.HttpListen).Count == 0) values.AddError(Settings.HttpListen, "At least one address is needed.");
        return listen;
    }

    private Uri? Url(Setting<string?> setting) => values.Get(setting, static t =>
        Uri.TryCreate(t, UriKind.Absolute, out Uri? url) && url.Scheme is "http" or "https" ? url : throw new UsageException(
            "This is not an http or https URL. In a user name or password, write %23 for # and %2F for /."));
}
