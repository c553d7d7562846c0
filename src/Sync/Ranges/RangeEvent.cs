using OpSync.Codec.Primitives;
using OpSync.Sync.Fetching;

namespace OpSync.Sync.Ranges;

/// <summary>An input event of a range.</summary>
public closed record RangeEvent
{
    /// <summary>Time passed; nothing else happened. Steps are idempotent under extra ticks.</summary>
    public sealed record Tick : RangeEvent;

    /// <summary>Replaces the entire set of usable peers.</summary>
    /// <param name="Peers">Usable peers; at most <see cref="RequestOptions.PeersMax"/> are kept.</param>
    /// <param name="PeerProblems">Human-readable description of which peers are unavailable and why; empty if none are.</param>
    /// <param name="Awaited">Known peers that are temporarily unavailable: in cooldown, or being dialed. Null for none.</param>
    public sealed record PeersChanged(
        IReadOnlyList<AvailablePeer> Peers, string PeerProblems = "", IReadOnlyList<PeerKey>? Awaited = null)
        : RangeEvent;

    /// <summary>Reports the items of a <see cref="RequestBatch"/> that the peer did not accept.</summary>
    /// <param name="RequestIds">The rejected requests. The other requests of the batch are in flight.</param>
    /// <param name="RetryAfter">Minimum delay before the next request to the peer.</param>
    public sealed record Refused(PeerKey Peer, IReadOnlyList<ulong> RequestIds, TimeSpan RetryAfter, RefusalReason Reason)
        : RangeEvent;

    /// <summary>A silo has accepted requests for a peer, and so will store that peer's blocks.</summary>
    public sealed record PeerLocated(PeerKey Peer, string Silo) : RangeEvent;

    /// <summary>Outcomes of requests, in any order; unknown and repeated ones are ignored.</summary>
    public sealed record Replied(IReadOnlyList<FetchReply> Items) : RangeEvent;

    /// <summary>The quarantine's responses to a batch of promotions.</summary>
    public sealed record PromoteAnswered(IReadOnlyList<PromoteReply> Items) : RangeEvent;

    /// <summary>Blocks that are durable now, or that the store refused.</summary>
    public sealed record Acknowledged(IReadOnlyList<StoreAck> Items) : RangeEvent;

    /// <summary>A store writer has the verified blocks at these heights, and has not made them durable yet.</summary>
    /// <param name="IsReleased">True if its silo has lost the store, so the blocks must be fetched again.</param>
    public sealed record StoreQueued(IReadOnlyList<ulong> Heights, bool IsReleased) : RangeEvent;

    /// <summary>Canonical blocks were stored by something other than this range: another range, an import or gossip.</summary>
    /// <remarks>
    /// A run can be linked only through its highest block, so a run that ends above the cursor is ignored. Query the store for
    /// runs within the range and no higher than the cursor.
    /// </remarks>
    public sealed record RunStored(BlockRun Run) : RangeEvent;

    /// <summary>
    /// Headers have linked heights below the cursor to the anchor, so their hashes are as trusted as the anchor.
    /// </summary>
    /// <remarks>
    /// The range keeps the hashes within <see cref="KnownHashes.AheadMax"/> of its window and drops the others.
    /// </remarks>
    /// <param name="Hashes">The hashes in descending order of height, without gaps.</param>
    public sealed record HashesKnown(ulong Top, IReadOnlyList<Hash32> Hashes) : RangeEvent;

    /// <summary>Headers were requested. Most heights without a known hash wait for them, for at most this long.</summary>
    /// <param name="Within">Zero if the headers are no longer expected.</param>
    public sealed record HashesExpected(TimeSpan Within) : RangeEvent;

    /// <summary>Heights that another range fetches. They are not requested until they are released.</summary>
    /// <param name="Ranges">The entire set, which replaces the previous one.</param>
    public sealed record Withheld(IReadOnlyList<BlockRange> Ranges) : RangeEvent;

    /// <summary>The store stopped or resumed accepting blocks.</summary>
    /// <param name="Reason">Human-readable reason for the stop, or null on resume.</param>
    public sealed record StoreState(string? Reason) : RangeEvent;

    /// <summary>A silo has died, with any requests that its peers had accepted and any blocks that it had not stored.</summary>
    public sealed record SiloLost : RangeEvent;

    /// <summary>
    /// The owner pauses or resumes the range. A paused range sends no new requests but still processes responses.
    /// </summary>
    public sealed record Pause(bool On) : RangeEvent;

    /// <summary>The range starts or stops waiting for disk space. While it waits, it behaves as a paused one.</summary>
    /// <param name="Reason">Human-readable reason for the wait, or null at its end.</param>
    public sealed record DiskWait(string? Reason) : RangeEvent;

    /// <summary>
    /// The range's memory share has changed. Its own limits still apply, and blocks that are already in memory may stay.
    /// </summary>
    /// <param name="Share">Its share of the memory for all ranges of the silo.</param>
    public sealed record WindowResized(WindowShare Share) : RangeEvent;

    /// <summary>Sets the peer to use first for all heights, as long as it responds.</summary>
    public sealed record Preferred(PeerKey Peer) : RangeEvent;

    /// <summary>The range ends by itself at this time, unless it has ended before.</summary>
    /// <param name="At">Monotonic time; <see cref="TimeSpan.MaxValue"/> for never.</param>
    public sealed record Deadline(TimeSpan At) : RangeEvent;

    /// <summary>The owner ends the range: it cancels, or a deadline passed.</summary>
    /// <param name="Result"><see cref="RangeResult.Cancelled"/> or <see cref="RangeResult.DeadlinePassed"/>.</param>
    public sealed record Cancel(RangeResult Result = RangeResult.Cancelled) : RangeEvent;

    /// <summary>The anchor was reorged out, which ends the range.</summary>
    /// <param name="Reason">Human-readable reason.</param>
    public sealed record AnchorReorged(string Reason) : RangeEvent;
}
