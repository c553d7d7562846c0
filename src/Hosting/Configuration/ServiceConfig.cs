using System.Net;
using Microsoft.Extensions.Logging;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Gateway;
using OpSync.Hosting.Cluster;
using OpSync.Hosting.Reload;
using OpSync.Silo.Chains;
using OpSync.Silo.Hosting;
using OpSync.Silo.Storing;
using OpSync.Storage;
using OpSync.Storage.Postgres;
using OpSync.Sync.Chains;
using OpSync.Sync.Peers;
using OpSync.Sync.Storing;

namespace OpSync.Hosting.Configuration;

/// <summary>The resolved and validated configuration of a process.</summary>
internal sealed record ServiceConfig
{
    public static string Version { get; } = typeof(ServiceConfig).Assembly.GetName().Version?.ToString(3) ?? "0";

    public required Role Role { get; init; }

    public required string DataDir { get; init; }

    /// <summary>The database for blocks and grain state, or null if they are stored in directories.</summary>
    public required PostgresOptions? Postgres { get; init; }

    public required IReadOnlyList<ChainConfig> Chains { get; init; }

    /// <summary>True if <c>chains</c> has several entries, including those that failed to load.</summary>
    public bool HasSeveralChains { get; init; }

    /// <summary>The entries of <c>chains</c> that failed to load.</summary>
    public IReadOnlyList<ChainFailure> FailedChains { get; init; } = [];

    /// <summary>Names of the nodes and groups whose chain was left out. Their stored settings and pauses are kept.</summary>
    public IReadOnlyList<string> SkippedNodes { get; init; } = [];

    /// <summary>The entries of <c>nodes</c> that failed to load.</summary>
    public IReadOnlyList<NodeFailure> FailedNodes { get; init; } = [];

    /// <summary>All directories that the process writes to.</summary>
    public DataPaths Paths => new(
        DataDir, Chains.Select(static c => KeyValuePair.Create(c.Spec.ChainId, c.DataDir)), OwnsKeyFile ? KeyFile : null,
        Source?.File);

    public required IReadOnlyDictionary<string, NodeSetup> Nodes { get; init; }

    /// <summary>Entries that expand to one node per address of a DNS name.</summary>
    public required IReadOnlyList<NodeGroup> NodeGroups { get; init; }

    /// <summary>
    /// The silo settings, without the stores and the identity, which are opened at startup. A gateway reads its cluster settings
    /// from here.
    /// </summary>
    public required SiloSettings Silo { get; init; }

    public required string KeyFile { get; init; }

    /// <summary>True if the key file is in the cluster's key directory, in which case it is never generated.</summary>
    public required bool HasKeyDir { get; init; }

    /// <summary>True for a silo that has no key file, and uses a <see cref="DerivedIdentity"/>.</summary>
    public bool DerivesIdentity { get; init; }

    /// <summary>True if the process creates and locks its key file. Otherwise a silo writes no file at all.</summary>
    public bool OwnsKeyFile => !HasKeyDir && !DerivesIdentity;

    public required LogLevel LogLevel { get; init; }

    public required bool JsonLogs { get; init; }

    public required GatewaySettings? Gateway { get; init; }

    /// <summary>The credentials of <c>cluster.tls</c>, or null if it is not set.</summary>
    public required ClusterTls? ClusterTls { get; init; }

    /// <summary>A silo's <c>cluster.secret</c>. Null for other roles, which store no secrets with it.</summary>
    public Secret? ClusterSecret { get; init; }

    /// <summary>A silo's <c>cluster.previousSecret</c>, or null.</summary>
    public Secret? PreviousSecret { get; init; }

    /// <summary>The secrets in the settings and their files, other than those in well-formed URLs.</summary>
    public IReadOnlyList<Secret> Secrets { get; init; } = [];

    /// <summary>Address of a silo's health endpoints. Null for other roles, which use the gateway.</summary>
    public required IPEndPoint? HealthListen { get; init; }

    public required Uri? OtlpEndpoint { get; init; }

    /// <summary>Fingerprints of the supplied settings, for change detection.</summary>
    public IReadOnlyList<SettingFingerprint> Fingerprints { get; init; } = [];

    /// <summary>Non-fatal warnings about likely errors.</summary>
    public IReadOnlyList<string> Warnings { get; init; } = [];

    /// <summary>One message per missing file, describing the fallback in use.</summary>
    public IReadOnlyList<string> Missing { get; init; } = [];

    /// <summary>The source for hot reload, or null to disable it.</summary>
    public ConfigSource? Source { get; init; }

    /// <summary>Creates the checks of <c>opsync doctor</c>, which are part of the CLI; null to omit them.</summary>
    public Func<IServiceProvider, IServiceChecker>? CreateChecker { get; init; }

    /// <summary>Display name of this process in a cluster; empty for a standalone process.</summary>
    public string ProcessName => Role switch
    {
        Role.Silo => Silo.Cluster!.SiloName,
        Role.Gateway => $"gateway {Environment.MachineName}",
        _ => "",
    };

    /// <summary>True if a node belongs to an entry that failed to load.</summary>
    public bool Disables(string node) => FailedNodes.Any(f => f.Covers(node));

    /// <summary>True if a node belongs to a valid entry. A discovered node's name starts with that of its entry.</summary>
    public bool Lists(string node) => Nodes.ContainsKey(node) || NodeGroups.Any(g => g.Has(node))
        || SkippedNodes.Any(s => node == s || node.StartsWith($"{s}-", StringComparison.Ordinal));
}

/// <summary>The resolved configuration of one chain.</summary>
internal sealed record ChainConfig(
    string Name, ChainSpec Spec, string DataDir, IReadOnlyList<NamedPeer> Peers,
    IReadOnlyList<BlockId> Anchors, GatewayChain Gateway)
{
    public required FollowOptions Following { get; init; }

    public required IReadOnlyList<BlockEndpoint> Endpoints { get; init; }

    public RetentionPolicy? Keep { get; init; }

    /// <inheritdoc cref="ChainOptions.CallerQuota"/>
    public long? CallerQuota { get; init; }

    /// <summary>Receipt retention policy. Null retains receipts as long as their blocks.</summary>
    public RetentionPolicy? Receipts { get; init; }

    /// <summary>Content of the rollup file, or null for a known network.</summary>
    public ReadOnlyMemory<byte>? Rollup { get; init; }

    /// <summary>Configured path of the rollup file.</summary>
    public string? RollupFile { get; init; }

    /// <summary>The settings from which the chain was loaded.</summary>
    public ChainEntry? Entry { get; init; }

    /// <summary>The settings that a silo reads while it runs.</summary>
    public ChainOptions Options => new()
    {
        Following = Following,
        Endpoints = Endpoints,
        Peers = [.. Peers.Select(static p => p.Id)],
        PeerAddresses = [.. Peers.Select(static p => p.Address)],
        Retention = Keep,
        CallerQuota = CallerQuota,
        Anchors = Anchors,
        Receipts = Receipts,
    };

    /// <summary>Combines this configuration with a store into a chain that a silo can serve.</summary>
    public ServedChain On(IBlockStore store, StateTries? tries = null) => new(Spec, store) { Tries = tries, Options = Options };
}
