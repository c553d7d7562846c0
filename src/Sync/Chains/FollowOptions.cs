using OpSync.Codec.Primitives;

namespace OpSync.Sync.Chains;

/// <summary>Configures how a chain is followed, and which signer and sources are trusted.</summary>
public sealed record FollowOptions
{
    /// <summary>The value of <see cref="Depth"/> for the whole chain.</summary>
    public const ulong All = ulong.MaxValue;

    /// <summary>False if the chain is not followed, in which case only requested ranges are synced.</summary>
    public bool IsOn { get; init; } = true;

    /// <summary>Number of blocks to keep below the first known head.</summary>
    public ulong Depth { get; init; }

    /// <summary>True if the world states of the latest safe blocks are fetched and stored too.</summary>
    public bool KeepsStates { get; init; }

    /// <summary>The sequencer's address; null if it is read from <see cref="L1"/> or there is none.</summary>
    public Address? Signer { get; init; }

    /// <summary>True if the signer is the built-in one of a known network.</summary>
    public bool IsNetworkSigner { get; init; }

    /// <summary>L1 endpoint from which the signer is read, or null.</summary>
    public Uri? L1 { get; init; }

    /// <summary>The L1 contract that stores the signer address, or null if unknown.</summary>
    public Address? SystemConfig { get; init; }

    /// <summary>The trusted sources, whose majority decides the safe and finalized heads.</summary>
    public IReadOnlyList<SourceEndpoint> Sources { get; init; } = [];

    /// <summary>An execution client that is trusted for the hashes of finalized blocks, but has no vote; or null.</summary>
    public Uri? HistorySource { get; init; }

    /// <summary>True if the operator has decided that the sources win a conflict with the sequencer.</summary>
    public bool FollowsSourcesInConflict { get; init; }

    /// <summary>The configured finality mode; null if it is unset, which means <see cref="FinalityMode.Proven"/>.</summary>
    public FinalityMode? Finality { get; init; }

    /// <summary>The first trusted source, or null.</summary>
    public SourceEndpoint? Source => Sources.Count > 0 ? Sources[0] : null;

    /// <summary>True if the two differ only in the sources' headers or the history source, which fork choice ignores.</summary>
    public bool IsEquivalentTo(FollowOptions other) =>
        ReferenceEquals(this, other) || (this with { Sources = other.Sources, HistorySource = other.HistorySource } == other
            && Sources.Select(static s => (s.Url, s.Kind)).SequenceEqual(other.Sources.Select(static s => (s.Url, s.Kind))));
}

/// <summary>An endpoint that is trusted for a chain's heads.</summary>
/// <param name="Url">HTTP endpoint of JSON-RPC. A user and password in it are sent as such.</param>
/// <param name="Kind">The kind of source; null to detect it.</param>
/// <param name="Headers">Headers that each request carries, for endpoints that want a key there.</param>
public sealed record SourceEndpoint(Uri Url, SourceKind? Kind, IReadOnlyList<(string Name, string Value)> Headers)
{
    /// <summary>Identifies the source within the cluster.</summary>
    public string Key => Url.AbsoluteUri;

    /// <summary>The <see cref="Key"/> of an earlier source that this one duplicates and shares a vote with; or null.</summary>
    public string? DuplicateOf { get; init; }

    /// <summary>Host and port for display, with a supernode's chain path. Other paths may contain API keys.</summary>
    public string DisplayAddress =>
        ulong.TryParse(Url.AbsolutePath.AsSpan(1), out _) ? Url.Authority + Url.AbsolutePath : Url.Authority;
}
