using Microsoft.Extensions.Logging;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Ranges;
using OpSync.Hosting.Configuration;
using OpSync.Silo.Fetching;
using OpSync.Silo.Http;
using OpSync.Sync.Chains;
using OpSync.Sync.Peers;

namespace OpSync.Cli.Sync;

/// <summary>Parameters of a <see cref="SyncSession"/>.</summary>
internal sealed record SyncPlan
{
    public required ulong First { get; init; }

    /// <summary>Highest block, or <see cref="RangePost.ToHead"/>.</summary>
    public required ulong Last { get; init; }

    /// <summary>The trusted block, or null to use the latest block signed by the signer.</summary>
    public required BlockId? Anchor { get; init; }

    /// <summary>The address whose signature makes a block trusted if no anchor is given.</summary>
    public Address? Signer { get; init; }

    /// <summary>True if the user gave <see cref="Signer"/>. Otherwise it is the built-in one, which may be suspended.</summary>
    public bool HasSignerOption { get; init; }

    /// <summary>The trusted source for the heads, or null.</summary>
    public SourceEndpoint? Source { get; init; }

    /// <summary>Trust rank of the anchor.</summary>
    public TrustRank AnchorRank { get; init; } = TrustRank.Configured;

    /// <summary>Peers to request blocks from. A peer may appear with several addresses.</summary>
    public required IReadOnlyList<NamedPeer> Addresses { get; init; }

    /// <summary>ID of a peer that is used alone until it sends a wrong block, so that the demo shows one; or null.</summary>
    public string? FirstPeer { get; init; }

    /// <summary>RPC endpoints to request blocks from.</summary>
    public IReadOnlyList<BlockEndpoint> Endpoints { get; init; } = [];

    /// <summary>Headers for RPC endpoints and trusted sources that require an API key.</summary>
    public ServerHeaders Keys { get; init; } = ServerHeaders.None;

    /// <summary>Overall timeout. If null, the sync stops after one minute without progress.</summary>
    public TimeSpan? Timeout { get; init; }

    public PeerPolicyOptions Peers { get; init; } = new();

    public PeerLinkOptions Links { get; init; } = new();

    public long MemoryBudget { get; init; } = 128L << 20;

    public LogLevel LogLevel { get; init; } = LogLevel.Error;
}
