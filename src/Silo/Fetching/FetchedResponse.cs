using OpSync.Libp2p.Protocols.RequestResponse;
using OpSync.Sync.Fetching;

namespace OpSync.Silo.Fetching;

/// <summary>A complete response that is passed to the verifier, which takes ownership.</summary>
/// <param name="Response">The bytes, starting with the result code.</param>
/// <param name="Lease">The memory budget lease for these bytes. The last owner releases it.</param>
/// <param name="Elapsed">Time from opening the stream to the end of the response, excluding waits for the memory budget.</param>
/// <param name="FirstByteAfter">Time from opening the stream to the first byte.</param>
/// <param name="Late">True if the request was already reported as timed out.</param>
/// <param name="Signature">The unverified signature sent with the block, or null.</param>
/// <param name="PlainSize">As in <see cref="SpanPart"/>.</param>
internal readonly record struct FetchedResponse(
    PeerKey Peer, RangeKey Range, BlockRequest Item, PooledResponse Response, BudgetLease Lease, TimeSpan Elapsed,
    TimeSpan FirstByteAfter, bool Late,
    byte[]? Signature = null, int PlainSize = 0);
