using OpSync.Codec.Primitives;

namespace OpSync.Sync.StateSync;

/// <summary>How a request for nodes and code ended.</summary>
/// <param name="RequestId">As given in the ask.</param>
/// <param name="Outcome">What became of it. <see cref="FetchOutcome.Good"/> also if the source lacks some, or all.</param>
/// <param name="Items">What came and was asked for. It counts whatever the outcome is.</param>
/// <param name="Covered">Of the items asked for, how many the answer is about, from the first on: a source that stops early says
/// nothing of the rest. What is covered and did not come, it lacks.</param>
/// <param name="Elapsed">From sending the request to the end of the answer, measured at the connection. What waits here slows
/// nobody down.</param>
/// <param name="RetryAfter">Not to be asked again before this has passed.</param>
public sealed record StateReply(
    ulong RequestId, PeerKey Peer, FetchOutcome Outcome, IReadOnlyList<StateItem> Items, int Covered, TimeSpan Elapsed,
    TimeSpan RetryAfter = default);

/// <summary>A node, or code, as it came.</summary>
/// <param name="Hash">Keccak-256 of the bytes, computed here.</param>
/// <param name="Bytes">The bytes, in an array of their own: it is kept until they are stored.</param>
public readonly record struct StateItem(Hash32 Hash, ReadOnlyMemory<byte> Bytes);
