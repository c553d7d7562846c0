using System.ComponentModel.DataAnnotations;
using OpSync.Contracts.Nodes;

namespace OpSync.Gateway.Json;

/// <summary>A request to fetch a range of blocks.</summary>
internal sealed record RangePostJson
{
    /// <summary>Maximum priority. The minimum is its negative.</summary>
    public const int PriorityMax = RangePriority.CallerMax;

    /// <summary>Chain id or name.</summary>
    public required string Chain { get; init; }

    /// <summary>Lowest height, included; at least that of the genesis block, which peers serve as any other.</summary>
    public required ulong First { get; init; }

    /// <summary>Highest height, inclusive. Defaults to the chain's latest trusted block.</summary>
    public ulong? Last { get; init; }

    /// <summary>Trusted block at <c>last</c> or up to 8,192 above. Without it the chain's own anchors or its newest known block
    /// must cover the range.</summary>
    public BlockIdJson? Anchor { get; init; }

    /// <summary>The required parent of the lowest block, at <c>first - 1</c>.</summary>
    public BlockIdJson? LowerLink { get; init; }

    /// <summary>
    /// Priority from -100 to 100, default 0; higher is more urgent. Posting an open range again updates it, unless omitted.
    /// </summary>
    [Range(-PriorityMax, PriorityMax)]
    public int? Priority { get; init; }

    /// <summary>ID of the peer to try first. Posting an open range again updates it, unless omitted.</summary>
    public string? PreferredPeer { get; init; }

    /// <summary>
    /// When the range ends, whether complete or not. Ranges with different deadlines are distinct but share downloads.
    /// </summary>
    public DateTimeOffset? Deadline { get; init; }
}

/// <summary>A request to block an address or subnet.</summary>
internal sealed record BlockPostJson
{
    /// <summary>IP address or subnet: 192.0.2.7, 192.0.2.0/24.</summary>
    public required string Network { get; init; }

    /// <summary>Duration of the block; null to block until it is lifted.</summary>
    public int? Seconds { get; init; }
}

/// <summary>A request to add a peer.</summary>
internal sealed record PeerPostJson
{
    /// <summary>Chain id or name.</summary>
    public required string Chain { get; init; }

    /// <summary>TCP multiaddr that ends in the peer id: <c>/ip4/10.0.0.7/tcp/9222/p2p/16Uiu2HA...</c>.</summary>
    public required string Address { get; init; }
}

/// <summary>A node to keep at the tip. It has <c>engine</c> or <c>opNode</c>.</summary>
internal sealed record NodePostJson
{
    /// <summary>Its name: letters, digits, dots, dashes and underscores.</summary>
    public required string Name { get; init; }

    /// <summary>Name or id of its chain.</summary>
    public required string Chain { get; init; }

    /// <summary>URL of the Engine API of an execution client.</summary>
    public string? Engine { get; init; }

    /// <summary>Secret of that Engine API: 64 hex digits.</summary>
    public string? JwtSecret { get; init; }

    /// <summary>URL of the client's regular JSON-RPC endpoint, used to check which hardforks it supports.</summary>
    public string? Rpc { get; init; }

    /// <summary>URL of the RPC of an op-node.</summary>
    public string? OpNode { get; init; }

    /// <summary>
    /// The head that an execution client follows: <c>newest</c>, <c>safe</c>, <c>finalized</c>, or a delay behind the latest
    /// block, such as <c>1h</c>.
    /// </summary>
    public string? Head { get; init; }

    /// <summary>
    /// The client's only driver: <c>opsync</c>, or <c>op-supernode</c>, in which case OpSync only monitors the client. By
    /// default, OpSync stays on standby while another driver advances the client. With <c>observe</c>, OpSync cannot change the
    /// client or op-node, and a client needs only <c>rpc</c>.
    /// </summary>
    [AllowedValues(null, NodeSetup.Supernode, NodeSetup.SoleDriver, NodeSpec.AnyDriver, NodeSetup.Observe)]
    public string? Driver { get; init; }

    /// <summary>Whether OpSync or the execution client itself fetches blocks when the client is far behind.</summary>
    [AllowedValues(null, "consensus-layer", "execution-layer")]
    public string? SyncMode { get; init; }

    /// <summary>True to skip to the safe head when checking the client's heads against L1 at sync start.</summary>
    public bool SkipSyncStartCheck { get; init; }
}

/// <summary>A request to download the state of a block.</summary>
internal sealed record StatePostJson
{
    /// <summary><c>safe</c> for the newest safe block, or a stored block as <c>NUMBER:HASH</c>.</summary>
    public required string Block { get; init; }
}

/// <summary>A request to prune old blocks.</summary>
internal sealed record PrunePostJson
{
    /// <summary>Blocks below this height are deleted.</summary>
    public required ulong Below { get; init; }

    /// <summary>True to delete also what a node, a range or a state still needs.</summary>
    public bool Force { get; init; }
}

/// <summary>The response to a prune request.</summary>
internal sealed record PruneJson
{
    /// <summary>Number of blocks to be deleted.</summary>
    public required ulong Blocks { get; init; }
}
