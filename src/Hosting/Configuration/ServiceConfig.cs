using System.Net;
using Microsoft.Extensions.Logging;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Nodes;
using OpSync.Gateway;
using OpSync.Hosting.Cluster;
using OpSync.Hosting.Reload;
using OpSync.Silo.Chains;
using OpSync.Silo.Hosting;
using OpSync.Silo.Nodes;
using OpSync.Silo.StateSync;
using OpSync.Storage;
using OpSync.Storage.Postgres;
using OpSync.Sync.Heads;
using OpSync.Sync.Peers;
using OpSync.Sync.Storing;

namespace OpSync.Hosting.Configuration;

/// <summary>What a process runs, with every value checked.</summary>
internal sealed record ServiceConfig
{
    public static string Version { get; } = typeof(ServiceConfig).Assembly.GetName().Version?.ToString(3) ?? "0";

    public required Role Role { get; init; }

    public required string DataDir { get; init; }

    /// <summary>The database that keeps blocks and state; null where directories do.</summary>
    public required PostgresOptions? Postgres { get; init; }

    public required IReadOnlyList<ChainConfig> Chains { get; init; }

    /// <summary>Every directory that it writes to.</summary>
    public DataPaths Paths => new(
        DataDir, Chains.Select(static c => KeyValuePair.Create(c.Spec.ChainId, c.DataDir)), HasKeyDir ? null : KeyFile,
        Source?.File);

    public required IReadOnlyDictionary<string, NodeSetup> Nodes { get; init; }

    /// <summary>Entries that stand for a node at each address of a name.</summary>
    public required IReadOnlyList<NodeGroup> NodeGroups { get; init; }

    /// <summary>What its silo has to know. The stores and the identity are missing: they are there once the process starts. A
    /// gateway takes its cluster from here.</summary>
    public required SiloSettings Silo { get; init; }

    public required string KeyFile { get; init; }

    /// <summary>True if the key file is one of the cluster's: then it is never made here.</summary>
    public required bool HasKeyDir { get; init; }

    public required LogLevel LogLevel { get; init; }

    public required bool JsonLogs { get; init; }

    public required GatewaySettings? Gateway { get; init; }

    /// <summary>The certificate for other members of the cluster; null if they talk without TLS.</summary>
    public required ClusterTls? ClusterTls { get; init; }

    /// <summary>What all silos know, to seal stored secrets with; null for nothing.</summary>
    public string? ClusterSecret { get; init; }

    /// <summary>Where a silo tells how it is; null for the others, whose gateway does.</summary>
    public required IPEndPoint? HealthListen { get; init; }

    public required Uri? OtlpEndpoint { get; init; }

    /// <summary>What was given for it.</summary>
    public IReadOnlyList<SettingFingerprint> Fingerprints { get; init; } = [];

    /// <summary>What may be a mistake and stops nothing.</summary>
    public IReadOnlyList<string> Warnings { get; init; } = [];

    /// <summary>Files that are missing, and what counts meanwhile: a sentence or two for each.</summary>
    public IReadOnlyList<string> Missing { get; init; } = [];

    /// <summary>Where it is read again while the process runs; null for nowhere.</summary>
    public ConfigSource? Source { get; init; }

    /// <summary>Which process of a cluster this is, for people; empty for one that is alone.</summary>
    public string ProcessName => Role switch
    {
        Role.Silo => Silo.Cluster!.SiloName,
        Role.Gateway => $"gateway {Environment.MachineName}",
        _ => "",
    };
}

/// <summary>One chain of a plan.</summary>
internal sealed record ChainConfig(string Name, ChainSpec Spec, string DataDir, IReadOnlyList<NamedPeer> Peers, IReadOnlyList<BlockId> Anchors, GatewayChain Gateway)
{
    public required FollowOptions Following { get; init; }

    public required IReadOnlyList<BlockEndpoint> Endpoints { get; init; }

    public RetentionPolicy? Keep { get; init; }

    /// <summary>For how long its receipts are kept; null for as long as its blocks.</summary>
    public RetentionPolicy? Receipts { get; init; }

    /// <summary>What its rollup file says; null for a known network.</summary>
    public ReadOnlyMemory<byte>? Rollup { get; init; }

    /// <summary>Where that file is to be.</summary>
    public string? RollupFile { get; init; }

    /// <summary>The chain as a silo serves it.</summary>
    public ServedChain On(IBlockStore store, StateTries? tries = null) => new(Spec, store)
    {
        Tries = tries,
        Following = Following,
        Endpoints = Endpoints,
        Peers = [.. Peers.Select(static p => p.Id)],
        Retention = Keep,
        Receipts = Receipts,
    };
}
