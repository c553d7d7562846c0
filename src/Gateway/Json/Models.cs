using System.ComponentModel.DataAnnotations;
using System.Text.Json.Serialization;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;

namespace OpSync.Gateway.Json;

/// <summary>An error (RFC 9457).</summary>
internal sealed record ProblemJson
{
    public required string Type { get; init; }

    public required string Title { get; init; }

    public required int Status { get; init; }

    /// <summary>Stable, machine-readable error code.</summary>
    public required string Code { get; init; }

    /// <summary>Human-readable description of the error and its fix.</summary>
    public required string Detail { get; init; }

    /// <summary>True if the same request can succeed later.</summary>
    public bool Retry { get; init; }
}

/// <summary>A block by height and hash.</summary>
internal sealed record BlockIdJson
{
    public required ulong Number { get; init; }

    public required string Hash { get; init; }
}

/// <summary>One page of a list.</summary>
/// <param name="Items">In the order of the list.</param>
/// <param name="Next">Give it as <c>cursor</c> for the next page; null on the last.</param>
internal sealed record PageJson<T>(T[] Items, string? Next)
{
    /// <summary>The number of items on all pages. Absent if the route does not count them.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] public int? Total { get; init; }
}

/// <summary>A silo as a libp2p peer.</summary>
/// <param name="Name">Its <c>cluster.siloName</c>; empty for a single instance.</param>
/// <param name="PeerId">Its libp2p identity in base58.</param>
/// <param name="Addresses">The multiaddrs on which it listens, with its peer ID.</param>
internal sealed record SiloPeerJson(string Name, string PeerId, string[] Addresses);

/// <summary>A trusted block and its trust rank.</summary>
internal sealed record AnchorJson
{
    public required ulong Number { get; init; }

    public required string Hash { get; init; }

    /// <summary>The trust rank. Any value except <c>caller</c> can be posted.</summary>
    [AllowedValues("caller", "signed", "configured", "safe", "finalized")]
    public string Rank { get; set; } = "configured";   // the source generator ignores the default of an init property
}

/// <summary>A run of stored, hash-linked blocks.</summary>
internal sealed record IslandJson
{
    public required ulong First { get; init; }

    public required ulong Last { get; init; }

    public required string LastHash { get; init; }
}

/// <summary>A peer, address or subnet that is blocked on all silos.</summary>
internal sealed record BlockedJson
{
    /// <summary>Peer id, IP address or subnet.</summary>
    public required string Subject { get; init; }

    /// <summary>The type of this entry.</summary>
    [AllowedValues("peer", "address", "subnet")]
    public required string Kind { get; init; }

    /// <summary>True if blocked by an operator, false if banned for misbehavior.</summary>
    public required bool ByOperator { get; init; }

    /// <summary>When the block expires; null if it lasts until it is lifted.</summary>
    public required DateTimeOffset? Until { get; init; }

    /// <summary>Addresses that are blocked because of this peer.</summary>
    public required string[] Addresses { get; init; }
}

/// <summary>Event payload for an item that no longer exists, such as a removed peer or an expired range.</summary>
internal sealed record GoneJson
{
    /// <summary>The item's event type, such as peer or range.</summary>
    public required string Kind { get; init; }

    /// <summary>Its id, as in its own JSON.</summary>
    public required string Id { get; init; }

    /// <summary>Creates the payload from a key of the event log.</summary>
    public static GoneJson Of(string key)
    {
        int slash = key.IndexOf('/', StringComparison.Ordinal);
        return new GoneJson { Kind = key[..slash], Id = key[(slash + 1)..] };
    }
}

/// <summary>The service's status summary.</summary>
internal sealed record StatusJson
{
    public required string Version { get; init; }

    public required DateTimeOffset Now { get; init; }

    public required double UptimeSeconds { get; init; }

    /// <summary>What a caller without a token may do; "sync" includes reading.</summary>
    [AllowedValues("none", "read", "sync", "all")]
    public required string Anonymous { get; init; }

    /// <summary>What the caller of this request may do.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] public AccessJson? Access { get; init; }

    public required ChainJson[] Chains { get; init; }

    /// <summary>Nodes that are kept at the tip, by name; null if the service does not include them in its status.</summary>
    public IReadOnlyList<NodeReport>? Nodes { get; init; }

    /// <summary>The health status, or null if unavailable.</summary>
    public HealthSummary? Verdict { get; init; }
}

/// <summary>The permissions of a caller.</summary>
/// <param name="Name">The name of its token; null without a token.</param>
/// <param name="Scopes">Its scopes, from read, stream, sync and admin.</param>
internal sealed record AccessJson(string? Name, string[] Scopes);

/// <summary>Health for probes.</summary>
internal sealed record HealthJson
{
    public required bool Ok { get; init; }

    /// <summary>Human-readable descriptions of the failures.</summary>
    public required string[] Problems { get; init; }
}

/// <summary>A block's header fields and metadata.</summary>
internal sealed record HeaderJson
{
    public required ulong Number { get; init; }

    public required string Hash { get; init; }

    public required string ParentHash { get; init; }

    /// <summary>Unix time in seconds.</summary>
    public required ulong Timestamp { get; init; }

    public required string StateRoot { get; init; }

    public required string ReceiptsRoot { get; init; }

    public required string TransactionsRoot { get; init; }

    public required string FeeRecipient { get; init; }

    public required string PrevRandao { get; init; }

    public required ulong GasLimit { get; init; }

    public required ulong GasUsed { get; init; }

    public required string BaseFeePerGas { get; init; }

    public required string ExtraData { get; init; }

    public required int TransactionCount { get; init; }

    /// <summary>Bytes of the payload in SSZ.</summary>
    public required int Size { get; init; }

    /// <summary>RLP of the header: its Keccak-256 is the block hash.</summary>
    public required string Rlp { get; init; }

    /// <summary>The sequencer's signature, where known.</summary>
    public required string? Signature { get; init; }
}

/// <summary>A request to sync a chain up to a target block.</summary>
internal sealed record TargetPostJson
{
    /// <summary>A hash, or one of the heads: <c>safe</c>, <c>finalized</c> or <c>unsafe</c>.</summary>
    public required string To { get; init; }

    /// <summary>Height of the block given by hash, if known. Allows using peers that serve blocks only by number.</summary>
    public ulong? Number { get; init; }

    /// <summary>Lowest required block. If omitted, the chain is backfilled down to a stored block.</summary>
    public ulong? First { get; init; }

    /// <summary>Peer ID or RPC endpoint name to try first.</summary>
    public string? Source { get; init; }

    /// <summary>When to give up; never if left out.</summary>
    public DateTimeOffset? Deadline { get; init; }
}

/// <summary>Status of a sync to a target block.</summary>
internal sealed record TargetJson
{
    public required string Hash { get; init; }

    /// <summary>Its height, once that is known.</summary>
    public required ulong? Number { get; init; }

    [AllowedValues("running", "complete", "sourcesFailed", "deadlinePassed", "contradicted")]
    public required string State { get; init; }

    /// <summary>Peers and RPC endpoints that were queried, in order.</summary>
    public required string[] Asked { get; init; }

    /// <summary>The range that backfills its ancestors if there are many; or null.</summary>
    public required string? Range { get; init; }

    public required DateTimeOffset Began { get; init; }

    public required DateTimeOffset? Ended { get; init; }

    public required DateTimeOffset? Deadline { get; init; }

    /// <summary>Additional explanation of the outcome, or null.</summary>
    public string? Note { get; init; }

    /// <summary>Names of the tokens that posted it; an empty one is a caller without a token. Absent if not recorded.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] public string[]? PostedBy { get; init; }
}
