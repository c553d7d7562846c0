using OpSync.Libp2p.Protocols.RequestResponse;
using OpSync.Sync.Fetching;

namespace OpSync.Silo.Fetching;

/// <summary>A complete answer on its way to the verifier, which then owns it.</summary>
/// <param name="Response">The bytes, from the result code on.</param>
/// <param name="Lease">The same bytes, to be given back by whoever has them last.</param>
/// <param name="Elapsed">Time from opening the stream to the end of the answer, without waits for our own byte budget.</param>
/// <param name="FirstByteAfter">Time from opening the stream to the first byte.</param>
/// <param name="Late">True if the request was already reported as timed out.</param>
/// <param name="Signature">The signature that came with the block, not checked yet; or null.</param>
/// <param name="PlainSize">As in <see cref="SpanPart"/>.</param>
internal readonly record struct FetchedResponse(
    PeerKey Peer, RangeKey Range, BlockRequest Item, PooledResponse Response, BudgetLease Lease, TimeSpan Elapsed,
    TimeSpan FirstByteAfter, bool Late,
    byte[]? Signature = null, int PlainSize = 0);
