using System.Globalization;
using OpSync.Codec.Primitives;
using Orleans.CodeGeneration;
using Orleans.Concurrency;

namespace OpSync.Contracts.Ranges;

/// <summary>
/// Syncs one range: passes events to the range core and executes its commands. Keyed by <see cref="RangeGrainKey"/>.
/// </summary>
[Alias("opsync.ISyncRangeGrain"), Version(1)]
public interface ISyncRangeGrain : IGrainWithStringKey
{
    /// <summary>
    /// Persists the target, then starts. Idempotent for the same target. If the anchor or the last height differs, the range
    /// continues with the new ones.
    /// </summary>
    [Alias("start")]
    Task<RangeReport> Start(StartRangeRequest request);

    /// <summary>Ensures that an unfinished range is running after a restart, a crash or a lost message.</summary>
    [Alias("poke")]
    Task<RangeReport> Poke(RangeContext context);

    /// <summary>Peers, withheld heights or priority changed.</summary>
    [Alias("context")]
    Task SetContext(RangeContext context);

    /// <summary>Outcomes of requests, batched by the silo.</summary>
    [Alias("deliver")]
    Task Deliver(ReplyBatch batch);

    /// <summary>The store's acknowledgements, batched by the silo.</summary>
    [Alias("ack")]
    Task Acknowledge(AckBatch batch);

    /// <summary>Reports blocks whose commit is delayed. If the notice is lost, the range repeats their promotions.</summary>
    [Alias("queued"), OneWay]
    Task ReportQueued(QueueNotice notice);

    /// <summary>Reports that the store stopped or resumed accepting blocks.</summary>
    /// <param name="problem">Reason why it stopped; null if it accepts blocks again.</param>
    [Alias("store")]
    Task StoreChanged(string? problem);

    /// <summary>Checks the store for awaited blocks that another range may have stored.</summary>
    /// <param name="ended">
    /// True if the other range has ended. This range then checks for all of its blocks, not only those it can use immediately.
    /// </param>
    [Alias("others-stored")]
    Task OthersStored(bool ended);

    /// <summary>Pauses or resumes.</summary>
    /// <param name="by">The caller that pauses the range, for its reports.</param>
    [Alias("pause")]
    Task Pause(bool on, RangePause? by = null);

    /// <summary>Cancels the range, and fails if the cancellation cannot be persisted. Stored blocks remain.</summary>
    [Alias("cancel")]
    Task Cancel();

    /// <summary>Deletes the stored state of an internal range, after canceling the range if it is open. Idempotent.</summary>
    [Alias("delete")]
    Task Delete();

    /// <summary>Returns a status snapshot.</summary>
    [Alias("get")]
    Task<RangeReport> GetReport();
}

/// <summary>Builds and parses keys of range grains: <c>chain/range</c>.</summary>
public static class RangeGrainKey
{
    /// <summary>The grain of a range.</summary>
    public static ISyncRangeGrain GetRange(this IGrainFactory grains, ulong chainId, string rangeId) =>
        grains.GetGrain<ISyncRangeGrain>(string.Create(CultureInfo.InvariantCulture, $"{chainId}/{rangeId}"));

    /// <summary>Returns the grain of the range that a key identifies.</summary>
    public static ISyncRangeGrain GetRange(this IGrainFactory grains, RangeKey tag) => grains.GetRange(tag.ChainId, tag.RangeId);

    /// <summary>Chain and range id of a range grain.</summary>
    public static (ulong ChainId, string RangeId) Parse(IAddressable grain)
    {
        string key = grain.GetPrimaryKeyString();
        int slash = key.IndexOf('/', StringComparison.Ordinal);
        return (ulong.Parse(key.AsSpan(0, slash), CultureInfo.InvariantCulture), key[(slash + 1)..]);
    }
}

/// <summary>Request to start a range: its heights, its anchor and its initial context.</summary>
/// <param name="Anchor">The trusted block, at <paramref name="Last"/> or up to 8,192 above it.</param>
/// <param name="AnchorRank">Trust rank of the anchor; see docs/internals/adr/0003.</param>
/// <param name="LowerLink">The block to which the range must attach below, or null.</param>
/// <param name="Context">Peers and withheld heights.</param>
/// <param name="PreferredPeer">Base58 id of the peer to try first for every request, or null.</param>
/// <param name="Deadline">When the range ends, complete or not; null for never.</param>
/// <param name="IsInternal">True for an internal range, whose status is not needed after it has ended.</param>
/// <param name="AnchorReorgReason">
/// Human-readable reason why the anchor is no longer usable, which ends the range. Null if it is usable.
/// </param>
[GenerateSerializer, Immutable, Alias("opsync.range-order")]
public sealed record StartRangeRequest(
    [property: Id(0)] ulong First,
    [property: Id(1)] ulong Last,
    [property: Id(2)] BlockId Anchor,
    [property: Id(3)] TrustRank AnchorRank,
    [property: Id(4)] BlockId? LowerLink,
    [property: Id(5)] RangeContext Context,
    [property: Id(6)] string? PreferredPeer = null,
    [property: Id(7)] DateTimeOffset? Deadline = null,
    [property: Id(8)] bool IsInternal = false,
    [property: Id(9)] string? AnchorReorgReason = null);

/// <summary>A range's view of the peers and other ranges. Each field replaces its previous value.</summary>
/// <param name="Sequence">Incremented by the sender for each context; an older context is ignored.</param>
/// <param name="Peers">Available peers.</param>
/// <param name="Withheld">Heights that other ranges fetch, which this range does not request.</param>
/// <param name="Priority">Its own priority, or that of the most urgent range that waits for it; higher is more urgent.</param>
/// <param name="PeerProblems">Human-readable list of unusable peers and the reasons; empty if there are none.</param>
/// <param name="Awaited">Peers of the chain that are temporarily unavailable: in cooldown, or being dialed.</param>
/// <param name="PreferredPeer">Base58 id of the peer to try first for every request; null if unchanged.</param>
[GenerateSerializer, Immutable, Alias("opsync.range-context")]
public sealed record RangeContext(
    [property: Id(0)] long Sequence,
    [property: Id(1)] AvailablePeer[] Peers,
    [property: Id(2)] BlockRange[] Withheld,
    [property: Id(3)] int Priority = 0,
    [property: Id(4)] string PeerProblems = "",
    [property: Id(5)] string[]? Awaited = null,
    [property: Id(6)] string? PreferredPeer = null)
{
    /// <summary>When completed ranges must stop delaying pruning; null while they do not delay it.</summary>
    [Id(7)] public DateTimeOffset? ReadLimit { get; init; }

    /// <summary>True if the range must not run, because its heights are about to be pruned.</summary>
    [Id(8)] public bool AwaitsPruning { get; init; }

    /// <summary>The caller whose share of each peer the range uses.</summary>
    [Id(20)] public string Caller { get; init; } = "";

    /// <inheritdoc cref="RangePost.IsConfirmed"/>
    [Id(21)] public bool IsConfirmed { get; init; }

    /// <summary>The value for <see cref="RangeReport.PostedBy"/>; null to keep the previous one.</summary>
    [Id(50)] public string[]? PostedBy { get; init; }

    /// <summary>Why the range must send no requests for now, such as a lack of disk space; null if it may send them.</summary>
    [Id(51)] public string? DiskWait { get; init; }

    /// <summary>Why the range that must fetch this range's next block is stalled; null if there is none, or it is not.</summary>
    [Id(70)] public string? AwaitedStall { get; init; }
}

/// <summary>Outcomes of requests of one range.</summary>
/// <param name="Items">At most 256.</param>
[GenerateSerializer, Immutable, Alias("opsync.replies")]
public sealed record ReplyBatch([property: Id(0)] long Generation, [property: Id(1)] FetchReply[] Items);

/// <summary>
/// The store's acknowledgments for one range. They apply to every generation, because the blocks are durable regardless of which
/// one wrote them.
/// </summary>
/// <param name="Items">At most 256.</param>
[GenerateSerializer, Immutable, Alias("opsync.acks")]
public sealed record AckBatch([property: Id(0)] StoreAck[] Items);

/// <summary>The blocks of one range that a silo's store writer has not made durable yet.</summary>
/// <param name="IsReleased">True if that silo has lost the store, so the range must fetch the blocks again.</param>
[GenerateSerializer, Immutable, Alias("opsync.queue-notice")]
public sealed record QueueNotice([property: Id(0)] ulong[] Heights, [property: Id(1)] bool IsReleased);
