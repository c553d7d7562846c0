using Microsoft.Extensions.Logging;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Ranges;
using OpSync.Hosting.Configuration;
using OpSync.Silo.Fetching;
using OpSync.Silo.Http;
using OpSync.Sync.Heads;
using OpSync.Sync.Peers;

namespace OpSync.Cli.Sync;

/// <summary>What a <see cref="SyncSession"/> is to do.</summary>
internal sealed record SyncPlan
{
    public required ulong First { get; init; }

    /// <summary>Highest block, or <see cref="RangePost.ToHead"/>.</summary>
    public required ulong Last { get; init; }

    /// <summary>The trusted block; null for the newest one that the signer signed.</summary>
    public required BlockId? Anchor { get; init; }

    /// <summary>Whose signature makes a block trusted where no anchor is given.</summary>
    public Address? Signer { get; init; }

    /// <summary>Who is believed about the heads, or null.</summary>
    public SourceEndpoint? Source { get; init; }

    /// <summary>How far the anchor is trusted.</summary>
    public TrustRank AnchorRank { get; init; } = TrustRank.Configured;

    /// <summary>Who is asked for blocks. One peer may be there with several addresses.</summary>
    public required IReadOnlyList<NamedPeer> Addresses { get; init; }

    /// <summary>RPC endpoints that are asked for blocks too.</summary>
    public IReadOnlyList<BlockEndpoint> Endpoints { get; init; } = [];

    /// <summary>Headers for endpoints and sources that want a key there.</summary>
    public ServerHeaders Keys { get; init; } = ServerHeaders.None;

    /// <summary>When to give up; null as soon as nothing has moved for a minute.</summary>
    public TimeSpan? Timeout { get; init; }

    public PeerPolicyOptions Peers { get; init; } = new();

    public PeerLinkOptions Links { get; init; } = new();

    public long MemoryBudget { get; init; } = 128L << 20;

    public LogLevel LogLevel { get; init; } = LogLevel.Error;
}
