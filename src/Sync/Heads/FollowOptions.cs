using OpSync.Codec.Primitives;

namespace OpSync.Sync.Heads;

/// <summary>How a chain is to be followed, and whom to believe about its tip. From the configuration.</summary>
public sealed record FollowOptions
{
    /// <summary>The value of <see cref="Depth"/> for the whole chain.</summary>
    public const ulong All = ulong.MaxValue;

    /// <summary>False if the chain is not to be followed: only posted ranges are filled then.</summary>
    public bool IsOn { get; init; } = true;

    /// <summary>Blocks to keep below the first head that was ever heard of; 0 to begin at that head.</summary>
    public ulong Depth { get; init; }

    /// <summary>True if the states of its newest safe blocks are fetched and kept too, whether it is followed or its blocks come
    /// by posted ranges.</summary>
    public bool KeepsStates { get; init; }

    /// <summary>Whose signatures on blocks count, or null if <see cref="L1"/> tells or nobody's count.</summary>
    public Address? Signer { get; init; }

    /// <summary>True if the signer is the one that a known network had when this program was made, and nobody configured
    /// it.</summary>
    public bool IsNetworkSigner { get; init; }

    /// <summary>L1 endpoint that is asked for the signer, or null.</summary>
    public Uri? L1 { get; init; }

    /// <summary>The contract on L1 that names the signer, or null if unknown.</summary>
    public Address? SystemConfig { get; init; }

    /// <summary>The trusted sources; safe and final is what most of them say.</summary>
    public IReadOnlyList<SourceEndpoint> Sources { get; init; } = [];

    /// <summary>The first of them, or null.</summary>
    public SourceEndpoint? Source => Sources.Count > 0 ? Sources[0] : null;

    /// <summary>True if the two differ at most in the headers that sources get: then whoever follows the chain goes on as
    /// before.</summary>
    public bool IsEquivalentTo(FollowOptions other) =>
        ReferenceEquals(this, other) || (this with { Sources = other.Sources } == other
            && Sources.Select(static s => (s.Url, s.Kind)).SequenceEqual(other.Sources.Select(static s => (s.Url, s.Kind))));
}

/// <summary>An endpoint that is believed about a chain's heads.</summary>
/// <param name="Url">HTTP endpoint of JSON-RPC. A user and password in it are sent as such.</param>
/// <param name="Kind">What answers there; null if that has to be found out.</param>
/// <param name="Headers">Headers that each request carries, for endpoints that want a key there.</param>
public sealed record SourceEndpoint(Uri Url, SourceKind? Kind, IReadOnlyList<(string Name, string Value)> Headers)
{
    /// <summary>Its name within the cluster.</summary>
    public string Key => Url.AbsoluteUri;

    /// <summary><see cref="Key"/> of an earlier source that speaks with the same voice, such as another name of one op-node: they
    /// have one vote together. Null if there is none.</summary>
    public string? DuplicateOf { get; init; }

    /// <summary>Host and port for people, and the chain where a supernode has it in its path. Other paths may be
    /// keys.</summary>
    public string DisplayAddress =>
        ulong.TryParse(Url.AbsolutePath.AsSpan(1), out _) ? Url.Authority + Url.AbsolutePath : Url.Authority;
}
