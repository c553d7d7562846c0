using OpSync.Codec.Primitives;

namespace OpSync.Modules.State.Tries;

/// <summary>The result of a request for trie nodes and code.</summary>
/// <param name="RequestId">ID of the request.</param>
/// <param name="Outcome"><see cref="FetchOutcome.Good"/> even if the source lacks some or all of the items.</param>
/// <param name="Items">The requested items that arrived. They are used regardless of the outcome.</param>
/// <param name="Covered">
/// Number of leading requested items that the response covers. The source does not have a covered item that it did not return;
/// nothing is known about the remaining items.
/// </param>
/// <param name="Elapsed">
/// Time from sending the request to the end of the response. Measured at the connection, so that local queueing does not count
/// against the source.
/// </param>
/// <param name="RetryAfter">Minimum delay before the next request to this source.</param>
internal sealed record StateReply(
    ulong RequestId, PeerKey Peer, FetchOutcome Outcome, IReadOnlyList<StateItem> Items, int Covered, TimeSpan Elapsed,
    TimeSpan RetryAfter = default);

/// <summary>A trie node or code, as received.</summary>
/// <param name="Hash">Keccak-256 hash of the bytes, computed locally.</param>
/// <param name="Bytes">The bytes, in a dedicated array, which is retained until they are stored.</param>
internal readonly record struct StateItem(Hash32 Hash, ReadOnlyMemory<byte> Bytes);
