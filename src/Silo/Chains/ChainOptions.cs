using OpSync.Codec.Primitives;
using OpSync.Sync.Chains;
using OpSync.Sync.Peers;
using OpSync.Sync.Storing;

namespace OpSync.Silo.Chains;

/// <summary>An immutable snapshot of a chain's settings that support hot reload.</summary>
public sealed record ChainOptions
{
    /// <summary>Options for following the chain's tip. Off by default.</summary>
    public FollowOptions Following { get; init; } = new() { IsOn = false };

    /// <summary>Block retention policy; null to retain all blocks.</summary>
    public RetentionPolicy? Retention { get; init; }

    /// <summary>The <see cref="CallerQuotaRules">caller quota</see> in bytes; null for none.</summary>
    public long? CallerQuota { get; init; }

    /// <summary>The configured anchors.</summary>
    public IReadOnlyList<BlockId> Anchors { get; init; } = [];

    /// <summary>Receipt retention policy. Null retains receipts as long as their blocks.</summary>
    public RetentionPolicy? Receipts { get; init; } = RetentionPolicy.Day;

    /// <summary>RPC endpoints to fetch blocks from.</summary>
    public IReadOnlyList<BlockEndpoint> Endpoints { get; init; } = [];

    /// <summary>Peers and execution clients configured for this chain.</summary>
    public IReadOnlyList<string> Peers { get; init; } = [];

    /// <summary>The configured addresses of <see cref="Peers"/>.</summary>
    public IReadOnlyList<string> PeerAddresses { get; init; } = [];

    /// <summary>Peer IDs of all configured data sources: peers, execution clients and RPC endpoints.</summary>
    public IEnumerable<string> ConfiguredSourceIds => Peers.Concat(Endpoints.Select(static e => e.Key.Value));
}
