using OpSync.Codec.Primitives;

namespace OpSync.Modules.State.Tries;

/// <summary>A status snapshot of a state fetch, for display and for the API.</summary>
internal sealed record StateFetchStatus
{
    /// <summary>The state root.</summary>
    public required Hash32 Root { get; init; }

    /// <summary>The outcome, if the fetch has ended.</summary>
    public required StateFetchResult Result { get; init; }

    /// <summary>Human-readable reason why the fetch ended or is stalled; empty if there is no problem.</summary>
    public required string Text { get; init; }

    /// <summary>
    /// Fraction of the state that is present, 0 to 1. It drops on a switch to a newer root, and recovers quickly as stored nodes
    /// are found.
    /// </summary>
    public required double ShareDone { get; init; }

    /// <summary>Nodes and codes made durable by this fetch.</summary>
    public required long Stored { get; init; }

    /// <summary>Size of the stored items in bytes.</summary>
    public required long StoredBytes { get; init; }

    /// <summary>Bytes received, including unneeded data.</summary>
    public required long FetchedBytes { get; init; }

    /// <summary>Trie nodes and code items per second, smoothed over the last few seconds.</summary>
    public required double ItemsPerSecond { get; init; }

    /// <summary>The same rate in bytes per second.</summary>
    public required double BytesPerSecond { get; init; }

    /// <summary>Estimated time to completion.</summary>
    public required TimeLeft TimeLeft { get; init; }

    /// <summary>
    /// Whether the fetch is catching up with the chain, based on the root changes so far; null if not yet known.
    /// </summary>
    public required bool? Converges { get; init; }

    /// <summary>Number of current data sources.</summary>
    public required int Sources { get; init; }

    public required int InFlight { get; init; }

    /// <summary>Memory in use, bytes.</summary>
    public required long Bytes { get; init; }

    /// <summary>True if the store works, and every data source has responded that it lacks the state or serves none.</summary>
    public bool IsUnserved { get; init; }
}

/// <summary>How a fetch of a state ended.</summary>
internal enum StateFetchResult
{
    /// <summary>It has not ended.</summary>
    None = 0,

    /// <summary>The entire state is durable.</summary>
    Complete = 1,

    /// <summary>Every data source reports a node as missing. The fetch can resume with a newer root.</summary>
    NobodyHas = 2,

    /// <summary>A node has the expected hash but is invalid at its position, so the root is not a state root.</summary>
    Malformed = 3,
}
