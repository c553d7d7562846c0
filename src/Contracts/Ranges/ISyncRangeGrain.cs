using System.Globalization;
using OpSync.Codec.Primitives;
using Orleans.CodeGeneration;

namespace OpSync.Contracts.Ranges;

/// <summary>Fills one range: feeds events to the range core and carries out its commands. Keyed by <see cref="RangeGrainKey"/>.</summary>
[Alias("opsync.ISyncRangeGrain"), Version(1)]
public interface ISyncRangeGrain : IGrainWithStringKey
{
    /// <summary>Persists the target, then starts. Idempotent for the same target. With another anchor, the range goes on under
    /// that one.</summary>
    [Alias("start")]
    Task<RangeReport> Start(StartRangeRequest request);

    /// <summary>Makes sure that an unfinished range runs: after a restart, a crash, or a lost message.</summary>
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

    /// <summary>The store stopped taking blocks, or takes them again.</summary>
    /// <param name="problem">Why it stopped, in words; null if it takes blocks again.</param>
    [Alias("store")]
    Task StoreChanged(string? problem);

    /// <summary>Another range may have stored blocks that this one waits for. This one looks for them in the store.</summary>
    /// <param name="ended">True if the other range has ended. Then this one looks for all its blocks, not only for those it can
    /// use at once.</param>
    [Alias("others-stored")]
    Task OthersStored(bool ended);

    /// <summary>Pauses or resumes.</summary>
    [Alias("pause")]
    Task Pause(bool on);

    /// <summary>Ends the range, and fails if that cannot be written down. What is durable stays.</summary>
    [Alias("cancel")]
    Task Cancel();

    /// <summary>A snapshot.</summary>
    [Alias("get")]
    Task<RangeReport> GetReport();
}

/// <summary>Builds and parses keys of range grains: <c>chain/range</c>.</summary>
public static class RangeGrainKey
{
    /// <summary>The grain of a range.</summary>
    public static ISyncRangeGrain GetRange(this IGrainFactory grains, ulong chainId, string rangeId) =>
        grains.GetGrain<ISyncRangeGrain>(string.Create(CultureInfo.InvariantCulture, $"{chainId}/{rangeId}"));

    /// <summary>The grain a tag names.</summary>
    public static ISyncRangeGrain GetRange(this IGrainFactory grains, RangeKey tag) => grains.GetRange(tag.ChainId, tag.RangeId);

    /// <summary>Chain and range id of a range grain.</summary>
    public static (ulong ChainId, string RangeId) Parse(IAddressable grain)
    {
        string key = grain.GetPrimaryKeyString();
        int slash = key.IndexOf('/', StringComparison.Ordinal);
        return (ulong.Parse(key.AsSpan(0, slash), CultureInfo.InvariantCulture), key[(slash + 1)..]);
    }
}

/// <summary>What a range must fill, what it trusts, and the context it starts in.</summary>
/// <param name="Anchor">The trusted block, at <paramref name="Last"/> or up to 8,192 above it.</param>
/// <param name="AnchorRank">Who vouches for it; see docs/adr/0003.</param>
/// <param name="LowerLink">The block to which the range must attach below, or null.</param>
/// <param name="Context">Peers and withheld heights.</param>
/// <param name="PreferredPeer">Base58 id of the peer to ask first for everything, or null.</param>
/// <param name="Deadline">When the range ends by itself, done or not; null for never.</param>
/// <param name="IsInternal">True if the service ordered it for itself: nobody asks for it once it has ended.</param>
/// <param name="AnchorReorgReason">Why the anchor is of no use any more, in words for a person: the range ends with that. Null if it
/// is.</param>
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

/// <summary>What a range must know of the peers and of other ranges. Each field replaces its former value.</summary>
/// <param name="Sequence">Raised by the sender with each context; an older one is ignored.</param>
/// <param name="Peers">Peers that may be asked.</param>
/// <param name="Withheld">Heights that other ranges fetch: this one does not ask for them.</param>
/// <param name="Priority">Its own priority, or that of the most urgent range that waits for it; greater is more urgent.</param>
/// <param name="PeerProblems">Peers that may not be asked and why, in words for a person; empty if there are none.</param>
/// <param name="Awaited">Peers of the chain that cannot be asked now and may be later: resting, or being dialled.</param>
/// <param name="PreferredPeer">Base58 id of the peer to ask first for everything; null if that does not change.</param>
[GenerateSerializer, Immutable, Alias("opsync.range-context")]
public sealed record RangeContext(
    [property: Id(0)] long Sequence,
    [property: Id(1)] AvailablePeer[] Peers,
    [property: Id(2)] BlockRange[] Withheld,
    [property: Id(3)] int Priority = 0,
    [property: Id(4)] string PeerProblems = "",
    [property: Id(5)] string[]? Awaited = null,
    [property: Id(6)] string? PreferredPeer = null);

/// <summary>Outcomes of requests of one range.</summary>
/// <param name="Items">At most 64.</param>
[GenerateSerializer, Immutable, Alias("opsync.replies")]
public sealed record ReplyBatch([property: Id(0)] long Generation, [property: Id(1)] FetchReply[] Items);

/// <summary>The store's acknowledgements for one range. They hold for every generation: durable is durable.</summary>
/// <param name="Items">At most 256.</param>
[GenerateSerializer, Immutable, Alias("opsync.acks")]
public sealed record AckBatch([property: Id(0)] StoreAck[] Items);
