using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.StateTrie;

// Codec defines the shared value types of a chain but does not reference Orleans. These surrogates carry them between grains.
// Silos of other versions read the same bytes, so never change the number or type of a member. Each surrogate must also stay a
// record, because Orleans serializes records differently.
namespace OpSync.Contracts.Surrogates;

[GenerateSerializer, Immutable, Alias("opsync.anchor")]
internal readonly record struct AnchorSurrogate([property: Id(0)] BlockId Block, [property: Id(1)] byte Rank);

[RegisterConverter]
internal sealed class AnchorConverter : IConverter<Anchor, AnchorSurrogate>
{
    public Anchor ConvertFromSurrogate(in AnchorSurrogate surrogate) => new(surrogate.Block, (TrustRank)surrogate.Rank);

    public AnchorSurrogate ConvertToSurrogate(in Anchor value) => new(value.Block, (byte)value.Rank);
}

[GenerateSerializer, Immutable, Alias("opsync.span")]
internal readonly record struct BlockRangeSurrogate([property: Id(0)] ulong First, [property: Id(1)] ulong Last);

[RegisterConverter]
internal sealed class BlockRangeConverter : IConverter<BlockRange, BlockRangeSurrogate>
{
    public BlockRange ConvertFromSurrogate(in BlockRangeSurrogate surrogate) => new(surrogate.First, surrogate.Last);

    public BlockRangeSurrogate ConvertToSurrogate(in BlockRange value) => new(value.First, value.Last);
}

[GenerateSerializer, Immutable, Alias("opsync.island")]
internal readonly record struct BlockRunSurrogate(
    [property: Id(0)] ulong First, [property: Id(1)] ulong Last,
    [property: Id(2)] Hash32 LastHash, [property: Id(3)] Hash32 FirstParentHash);

[RegisterConverter]
internal sealed class BlockRunConverter : IConverter<BlockRun, BlockRunSurrogate>
{
    public BlockRun ConvertFromSurrogate(in BlockRunSurrogate surrogate) =>
        new(new BlockRange(surrogate.First, surrogate.Last), surrogate.LastHash, surrogate.FirstParentHash);

    public BlockRunSurrogate ConvertToSurrogate(in BlockRun value) =>
        new(value.Range.First, value.Range.Last, value.LastHash, value.FirstParentHash);
}

[GenerateSerializer, Immutable, Alias("opsync.contradiction")]
internal readonly record struct HashConflictSurrogate(
    [property: Id(0)] ulong Number, [property: Id(1)] Hash32 Expected,
    [property: Id(2)] Hash32 Found, [property: Id(3)] string Source);

[RegisterConverter]
internal sealed class HashConflictConverter : IConverter<HashConflict, HashConflictSurrogate>
{
    public HashConflict ConvertFromSurrogate(in HashConflictSurrogate surrogate) =>
        new(surrogate.Number, surrogate.Expected, surrogate.Found, surrogate.Source);

    public HashConflictSurrogate ConvertToSurrogate(in HashConflict value) =>
        new(value.Number, value.Expected, value.Found, value.Source);
}

[GenerateSerializer, Immutable, Alias("opsync.ack")]
internal readonly record struct StoreAckSurrogate([property: Id(0)] BlockId Block, [property: Id(1)] Hash32? Conflict);

[RegisterConverter]
internal sealed class StoreAckConverter : IConverter<StoreAck, StoreAckSurrogate>
{
    public StoreAck ConvertFromSurrogate(in StoreAckSurrogate surrogate) => new(surrogate.Block, surrogate.Conflict);

    public StoreAckSurrogate ConvertToSurrogate(in StoreAck value) => new(value.Block, value.Conflict);
}

[GenerateSerializer, Immutable, Alias("opsync.range-tag")]
internal readonly record struct RangeKeySurrogate(
    [property: Id(0)] ulong ChainId, [property: Id(1)] string RangeId, [property: Id(2)] long Generation);

[RegisterConverter]
internal sealed class RangeKeyConverter : IConverter<RangeKey, RangeKeySurrogate>
{
    public RangeKey ConvertFromSurrogate(in RangeKeySurrogate surrogate) =>
        new(surrogate.ChainId, surrogate.RangeId, surrogate.Generation);

    public RangeKeySurrogate ConvertToSurrogate(in RangeKey value) => new(value.ChainId, value.RangeId, value.Generation);
}

[GenerateSerializer, Immutable, Alias("opsync.peer-share")]
internal readonly record struct PeerContributionSurrogate(
    [property: Id(0)] string PeerId, [property: Id(1)] long Blocks, [property: Id(2)] long Bytes)
{
    [Id(50)] public string? Silo { get; init; }
}

[RegisterConverter]
internal sealed class PeerContributionConverter : IConverter<PeerContribution, PeerContributionSurrogate>
{
    public PeerContribution ConvertFromSurrogate(in PeerContributionSurrogate surrogate) =>
        new(new PeerKey(surrogate.PeerId), surrogate.Blocks, surrogate.Bytes) { Silo = surrogate.Silo };

    public PeerContributionSurrogate ConvertToSurrogate(in PeerContribution value) =>
        new(value.Peer.Value, value.Blocks, value.Bytes) { Silo = value.Silo };
}

[GenerateSerializer, Immutable, Alias("opsync.peer-offer")]
internal readonly record struct AvailablePeerSurrogate(
    [property: Id(0)] string PeerId,
    [property: Id(1)] int InFlightMax,
    [property: Id(2)] bool Headers,
    [property: Id(3)] string? Site,
    [property: Id(4)] bool IsOperators,
    [property: Id(5)] long Pardons,
    [property: Id(7)] PeerPreference Order = PeerPreference.Usual,
    [property: Id(8)] bool ServesRuns = false);

[RegisterConverter]
internal sealed class AvailablePeerConverter : IConverter<AvailablePeer, AvailablePeerSurrogate>
{
    public AvailablePeer ConvertFromSurrogate(in AvailablePeerSurrogate surrogate) => new(
        new PeerKey(surrogate.PeerId),
        surrogate.InFlightMax,
        new PeerOrigin(surrogate.Site, surrogate.IsOperators),
        surrogate.Pardons,
        surrogate.Headers,
        surrogate.Order,
        surrogate.ServesRuns);

    public AvailablePeerSurrogate ConvertToSurrogate(in AvailablePeer value) => new(
        value.Peer.Value, value.InFlightMax, value.Headers, value.Origin.Site, value.Origin.IsOperatorConfigured, value.Pardons,
        value.Order, value.ServesRuns);
}

[GenerateSerializer, Immutable, Alias("opsync.fetch-item")]
internal readonly record struct BlockRequestSurrogate(
    [property: Id(0)] ulong RequestId, [property: Id(1)] ulong Number,
    [property: Id(2)] bool Urgent, [property: Id(3)] int SizeExpected,
    [property: Id(4)] Hash32 Trusted);

/// <summary>Omits priority and rank, which the enclosing batch carries.</summary>
[RegisterConverter]
internal sealed class BlockRequestConverter : IConverter<BlockRequest, BlockRequestSurrogate>
{
    public BlockRequest ConvertFromSurrogate(in BlockRequestSurrogate surrogate) =>
        new(surrogate.RequestId, surrogate.Number, surrogate.Urgent, surrogate.SizeExpected, Trusted: surrogate.Trusted);

    public BlockRequestSurrogate ConvertToSurrogate(in BlockRequest value) =>
        new(value.RequestId, value.Number, value.Urgent, value.SizeExpected, value.Trusted);
}

/// <summary>If the reply has no block, the block's members have default values.</summary>
[GenerateSerializer, Immutable, Alias("opsync.reply")]
internal readonly record struct FetchReplySurrogate(
    [property: Id(0)] ulong RequestId,
    [property: Id(1)] string PeerId,
    [property: Id(2)] ulong Number,
    [property: Id(3)] FetchOutcome Outcome,
    [property: Id(4)] Hash32 Hash,
    [property: Id(5)] Hash32 ParentHash,
    [property: Id(6)] ulong Timestamp,
    [property: Id(7)] int Size,
    [property: Id(8)] ChainRulesMismatch? Gap,
    [property: Id(9)] bool IsQueued);

[RegisterConverter]
internal sealed class FetchReplyConverter : IConverter<FetchReply, FetchReplySurrogate>
{
    public FetchReply ConvertFromSurrogate(in FetchReplySurrogate surrogate) => new(
        surrogate.RequestId,
        new PeerKey(surrogate.PeerId),
        surrogate.Number,
        surrogate.Outcome,
        surrogate.Outcome == FetchOutcome.Good
            ? new BlockRecord(surrogate.Number, surrogate.Hash, surrogate.ParentHash, surrogate.Timestamp, surrogate.Size)
            : null,
        surrogate.Gap,
        surrogate.IsQueued);

    public FetchReplySurrogate ConvertToSurrogate(in FetchReply value)
    {
        BlockRecord block = value.Block.GetValueOrDefault();
        return new(
            value.RequestId, value.Peer.Value, value.Number, value.Outcome, block.Hash,
            block.ParentHash, block.Timestamp, block.Size, value.RulesMismatch, value.IsQueued);
    }
}

[GenerateSerializer, Immutable, Alias("opsync.piece-key")]
internal readonly record struct StateItemKeySurrogate([property: Id(0)] Hash32 Hash, [property: Id(1)] bool IsCode);

[RegisterConverter]
internal sealed class StateItemKeyConverter : IConverter<StateItemKey, StateItemKeySurrogate>
{
    public StateItemKey ConvertFromSurrogate(in StateItemKeySurrogate surrogate) => new(surrogate.Hash, surrogate.IsCode);

    public StateItemKeySurrogate ConvertToSurrogate(in StateItemKey value) => new(value.Hash, value.IsCode);
}
