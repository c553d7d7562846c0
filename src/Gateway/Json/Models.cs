using System.ComponentModel.DataAnnotations;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;

namespace OpSync.Gateway.Json;

/// <summary>An error (RFC 9457).</summary>
internal sealed record ProblemJson
{
    public required string Type { get; init; }

    public required string Title { get; init; }

    public required int Status { get; init; }

    /// <summary>Stable name of the error, for programs.</summary>
    public required string Code { get; init; }

    /// <summary>What is wrong and what to do, for people.</summary>
    public required string Detail { get; init; }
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
internal sealed record PageJson<T>(T[] Items, string? Next);

/// <summary>What is trusted, and how far.</summary>
internal sealed record AnchorJson
{
    public required ulong Number { get; init; }

    public required string Hash { get; init; }

    /// <summary>How far it is trusted. A caller can claim every one but the first.</summary>
    [AllowedValues("caller", "signed", "configured", "safe", "finalized")]
    public string Rank { get; set; } = "configured";   // generated code gives an init property no default
}

/// <summary>A run of stored, hash-linked blocks.</summary>
internal sealed record IslandJson
{
    public required ulong First { get; init; }

    public required ulong Last { get; init; }

    public required string LastHash { get; init; }
}

/// <summary>A peer, an address or a subnet that every silo keeps out.</summary>
internal sealed record BlockedJson
{
    /// <summary>Peer id, IP address or subnet.</summary>
    public required string Subject { get; init; }

    /// <summary>What it is.</summary>
    [AllowedValues("peer", "address", "subnet")]
    public required string Kind { get; init; }

    /// <summary>True if an operator blocked it, false if it is banned for what it did.</summary>
    public required bool ByOperator { get; init; }

    /// <summary>When that ends; null for until it is unblocked.</summary>
    public required DateTimeOffset? Until { get; init; }

    /// <summary>Addresses that are closed on account of a peer.</summary>
    public required string[] Addresses { get; init; }
}

/// <summary>Something that was told of live and is no more: a peer that was removed, a range that was forgotten.</summary>
internal sealed record GoneJson
{
    /// <summary>peer or range: the type of its events.</summary>
    public required string Kind { get; init; }

    /// <summary>Its id, as in its own JSON.</summary>
    public required string Id { get; init; }

    /// <summary>From a key of the live log.</summary>
    public static GoneJson Of(string key)
    {
        int slash = key.IndexOf('/', StringComparison.Ordinal);
        return new GoneJson { Kind = key[..slash], Id = key[(slash + 1)..] };
    }
}

/// <summary>The service in short.</summary>
internal sealed record StatusJson
{
    public required string Version { get; init; }

    public required DateTimeOffset Now { get; init; }

    public required double UptimeSeconds { get; init; }

    /// <summary>What a caller without a token may do.</summary>
    [AllowedValues("none", "read", "all")]
    public required string Anonymous { get; init; }

    public required ChainJson[] Chains { get; init; }

    /// <summary>Nodes that are kept at the tip, by name; null from a service that does not tell them here.</summary>
    public IReadOnlyList<NodeReport>? Nodes { get; init; }

    /// <summary>Whether all is well; null where that cannot be asked now.</summary>
    public HealthSummary? Verdict { get; init; }
}

/// <summary>Health for probes.</summary>
internal sealed record HealthJson
{
    public required bool Ok { get; init; }

    /// <summary>What is not well, in words.</summary>
    public required string[] Problems { get; init; }
}

/// <summary>The header fields of a block and where it stands.</summary>
internal sealed record HeaderJson
{
    public required ulong Number { get; init; }

    public required string Hash { get; init; }

    public required string ParentHash { get; init; }

    /// <summary>Seconds since 1970.</summary>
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

/// <summary>A block to which a chain is to be complete.</summary>
internal sealed record TargetPostJson
{
    /// <summary>A hash, or one of the heads: <c>safe</c>, <c>finalized</c> or <c>unsafe</c>.</summary>
    public required string To { get; init; }

    /// <summary>Height of the block of a hash, if it is known. With it, peers that know blocks by number only can help.</summary>
    public ulong? Number { get; init; }

    /// <summary>Lowest block that must be there. Left out, the chain is completed down to a stored block.</summary>
    public ulong? First { get; init; }

    /// <summary>Id of the peer or name of the endpoint to ask first.</summary>
    public string? Source { get; init; }

    /// <summary>When to give up; never if left out.</summary>
    public DateTimeOffset? Deadline { get; init; }
}

/// <summary>How the sync to a block stands.</summary>
internal sealed record TargetJson
{
    public required string Hash { get; init; }

    /// <summary>Its height, once that is known.</summary>
    public required ulong? Number { get; init; }

    [AllowedValues("running", "complete", "sourcesFailed", "deadlinePassed", "contradicted")]
    public required string State { get; init; }

    /// <summary>Peers and endpoints that were asked, in this order.</summary>
    public required string[] Asked { get; init; }

    /// <summary>The range that fetches its ancestors, if they are many; or null.</summary>
    public required string? Range { get; init; }

    public required DateTimeOffset Began { get; init; }

    public required DateTimeOffset? Ended { get; init; }

    public required DateTimeOffset? Deadline { get; init; }

    /// <summary>Why it ended so, if the state does not say it; or null.</summary>
    public string? Note { get; init; }
}
