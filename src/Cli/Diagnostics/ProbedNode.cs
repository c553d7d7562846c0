using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Contracts.Peers;

namespace OpSync.Cli.Diagnostics;

/// <summary>The kind of node found at a URL.</summary>
internal enum ProbedNodeKind
{
    /// <summary>No usable node.</summary>
    None,

    OpNode,

    /// <summary>The Engine API of an execution client.</summary>
    Engine,

    /// <summary>The JSON-RPC of an execution client or provider.</summary>
    Execution,
}

/// <summary>The result of probing a URL.</summary>
/// <param name="Url">The probed URL.</param>
internal sealed record ProbedNode(Uri Url, ProbedNodeKind Kind)
{
    /// <summary>The URL for display, without path and user info, which may be secret.</summary>
    public string DisplayUrl => Url.GetComponents(UriComponents.SchemeAndServer, UriFormat.UriEscaped);

    /// <summary>Client name and version, if reported.</summary>
    public string Software { get; init; } = "";

    /// <summary>The reported version, such as <c>v1.10.2-8e3b5e6</c>; empty if there is none.</summary>
    public string Version { get; init; } = "";

    public ulong ChainId { get; init; }

    /// <summary>The chain spec, which only an op-node reports.</summary>
    public ChainSpec? Chain { get; init; }

    /// <summary>The rollup config in op-node's format.</summary>
    public byte[]? Rollup { get; init; }

    /// <summary>Address of the L1 SystemConfig contract, which holds the block signer, if op-node reports it.</summary>
    public string? SystemConfig { get; init; }

    /// <summary>Number and timestamp of the latest block, or null if unavailable.</summary>
    public (ulong Number, DateTimeOffset Time)? Head { get; init; }

    /// <summary>True if the node accepts payloads.</summary>
    public bool AcceptsPayloads { get; init; }

    /// <summary>True for an execution client that has no op-node on its host and whose head is old and not advancing.</summary>
    public bool HasNoDriver { get; init; }

    /// <summary>True for an op-supernode, which must be the only driver of its clients.</summary>
    public bool IsSupernode { get; init; }

    /// <summary>True for a JSON-RPC URL that also serves an op-node's methods, which no single client does.</summary>
    public bool IsProvider { get; init; }

    /// <summary>True for the gateway of another OpSync. It reports heads like an op-node, and also serves blocks.</summary>
    public bool IsGateway { get; init; }

    /// <summary>For a gateway: the reachable P2P addresses of its silos.</summary>
    public IReadOnlyList<string> SiloPeers { get; init; } = [];

    /// <summary>Why <see cref="SiloPeers"/> lacks a silo, or null.</summary>
    public string? SiloProblem { get; init; }

    /// <summary>True for a source without P2P, and for its execution client. Their head advances once per batch.</summary>
    public bool HasOnlyBatchedBlocks { get; init; }

    /// <summary>True for a consensus client whose status shows that it derives blocks from L1 itself.</summary>
    public bool DerivesBlocks { get; init; }

    /// <summary>For the root URL of an op-supernode: the IDs of its chains, each of which is served at /ID.</summary>
    public IReadOnlyList<ulong> SupernodeChains { get; init; } = [];

    /// <summary>True for an op-node that reports its heads but not its chain. That suffices for a trusted source.</summary>
    public bool HidesChain { get; init; }

    /// <summary>The secret file that its Engine API accepted.</summary>
    public string? SecretFile { get; init; }

    /// <summary>The node's P2P address in OpSync's peer format, or null if it is unreachable.</summary>
    public string? Peer { get; init; }

    /// <summary>The node's advertised P2P address, if it is unreachable from here.</summary>
    public string? UnreachablePeer { get; init; }

    /// <summary>Dialable addresses of the node's connected peers.</summary>
    public IReadOnlyList<string> ConnectedPeers { get; init; } = [];

    /// <summary>True if the node requires a JWT secret that was not supplied.</summary>
    public bool RequiresSecret { get; init; }

    /// <summary>URL of an earlier entry for the same node, or null if this is not a duplicate.</summary>
    public string? DuplicateOf { get; init; }

    /// <summary>Why the node is unusable and how to fix it, or null if it is usable.</summary>
    public string? Fault { get; init; }

    /// <summary>The error with which the server rejects all calls, or null.</summary>
    public SourceError? Error { get; init; }

    /// <summary>Sets <see cref="HasOnlyBatchedBlocks"/> if this node has the same head as such a source.</summary>
    public ProbedNode CompareWithSources(IEnumerable<ProbedNode> all) =>
        all.Any(n => n.HasOnlyBatchedBlocks && n.Head == Head) ? this with { HasOnlyBatchedBlocks = true } : this;
}

/// <summary>A JWT secret and its file path.</summary>
internal sealed record SecretFile(string Path, JwtSecret Secret);
