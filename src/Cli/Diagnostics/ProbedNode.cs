using OpSync.Codec.Json;
using OpSync.Codec.OpStack;

namespace OpSync.Cli.Diagnostics;

/// <summary>What kind of program answers at a URL.</summary>
internal enum ProbedNodeKind
{
    /// <summary>None that can be used.</summary>
    Nobody,

    OpNode,

    /// <summary>The Engine API of an execution client.</summary>
    Engine,

    /// <summary>The JSON-RPC of an execution client or provider.</summary>
    Execution,
}

/// <summary>What answers at a URL.</summary>
/// <param name="Url">Where it was asked.</param>
internal sealed record ProbedNode(Uri Url, ProbedNodeKind Kind)
{
    /// <summary>Its address for people. A path or a user may be a secret, and is left out.</summary>
    public string DisplayUrl => Url.GetComponents(UriComponents.SchemeAndServer, UriFormat.UriEscaped);

    /// <summary>Name and version of its program, as far as it tells.</summary>
    public string Software { get; init; } = "";

    public ulong ChainId { get; init; }

    /// <summary>The rules of its chain, which only an op-node tells.</summary>
    public ChainSpec? Chain { get; init; }

    /// <summary>The same as op-node writes it.</summary>
    public byte[]? Rollup { get; init; }

    /// <summary>The contract on L1 that names who signs the chain's blocks, if its op-node says so.</summary>
    public string? SystemConfig { get; init; }

    /// <summary>Number and time of its newest block; null if it has none or does not say.</summary>
    public (ulong Number, DateTimeOffset Time)? Head { get; init; }

    /// <summary>True if blocks can be handed to it.</summary>
    public bool AcceptsPayloads { get; init; }

    /// <summary>True for an op-supernode: its clients bear no other driver.</summary>
    public bool IsSupernode { get; init; }

    /// <summary>True for an op-node that tells its heads, and not its chain. That is enough for a trusted source.</summary>
    public bool HidesChain { get; init; }

    /// <summary>The file whose secret opened its Engine API.</summary>
    public string? SecretFile { get; init; }

    /// <summary>Where its own network reaches it, as OpSync takes peers; null if nobody answers there.</summary>
    public string? Peer { get; init; }

    /// <summary>What it says of its own address, if that cannot be reached from here.</summary>
    public string? UnreachablePeer { get; init; }

    /// <summary>Peers that it is connected to, with addresses that can be dialled.</summary>
    public IReadOnlyList<string> ConnectedPeers { get; init; } = [];

    /// <summary>True if it wants a secret that it was not given.</summary>
    public bool RequiresSecret { get; init; }

    /// <summary>The address by which the same node was named before; null for the first.</summary>
    public string? DuplicateOf { get; init; }

    /// <summary>Why it cannot be used, and what to do; null if it can.</summary>
    public string? Fault { get; init; }
}

/// <summary>A secret with the file that it is from.</summary>
internal sealed record SecretFile(string Path, JwtSecret Secret);
