using OpSync.Codec.Primitives;

namespace OpSync.Sync.StateSync;

/// <summary>A snapshot of a fetch of a state, for people and for the API.</summary>
public sealed record StateFetchStatus
{
    /// <summary>The state root.</summary>
    public required Hash32 Root { get; init; }

    /// <summary>How it ended, if it did.</summary>
    public required StateFetchResult Result { get; init; }

    /// <summary>Why it ended or does not move, in words; empty if all is well.</summary>
    public required string Text { get; init; }

    /// <summary>Part of the state that is here, 0 to 1. It goes back when a newer root takes over, and then finds quickly what is
    /// stored.</summary>
    public required double ShareDone { get; init; }

    /// <summary>Nodes and codes made durable by this fetch.</summary>
    public required long Stored { get; init; }

    /// <summary>Bytes of those.</summary>
    public required long StoredBytes { get; init; }

    /// <summary>Bytes that came, of use or not.</summary>
    public required long FetchedBytes { get; init; }

    /// <summary>Nodes and codes per second, smoothed over the last seconds.</summary>
    public required double ItemsPerSecond { get; init; }

    /// <summary>Bytes of those per second.</summary>
    public required double BytesPerSecond { get; init; }

    /// <summary>When it will probably be done.</summary>
    public required TimeLeft TimeLeft { get; init; }

    /// <summary>Whether it gets ahead of the chain, as far as roots have moved; null if that cannot be told yet.</summary>
    public required bool? Converges { get; init; }

    /// <summary>Sources that are there.</summary>
    public required int Sources { get; init; }

    public required int InFlight { get; init; }

    /// <summary>Memory in use, bytes.</summary>
    public required long Bytes { get; init; }
}

/// <summary>How a fetch of a state ended.</summary>
public enum StateFetchResult
{
    /// <summary>It has not ended.</summary>
    None = 0,

    /// <summary>The whole state is durable.</summary>
    Complete = 1,

    /// <summary>Every source says that it lacks a node. A newer root may go on.</summary>
    NobodyHas = 2,

    /// <summary>A node has the right hash and cannot stand where it does: the root is no state root.</summary>
    Malformed = 3,
}
