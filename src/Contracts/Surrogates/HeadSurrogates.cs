using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;

namespace OpSync.Contracts.Surrogates;

[GenerateSerializer, Immutable, Alias("opsync.l2-block-ref")]
internal readonly record struct L2BlockRefSurrogate(
    [property: Id(0)] BlockId Id, [property: Id(1)] Hash32 ParentHash, [property: Id(2)] ulong Timestamp,
    [property: Id(3)] BlockId? L1Origin,
    [property: Id(4)] ulong SequenceNumber);

[RegisterConverter]
internal sealed class L2BlockRefConverter : IConverter<L2BlockRef, L2BlockRefSurrogate>
{
    public L2BlockRef ConvertFromSurrogate(in L2BlockRefSurrogate surrogate) =>
        new(surrogate.Id, surrogate.ParentHash, surrogate.Timestamp, surrogate.L1Origin, surrogate.SequenceNumber);

    public L2BlockRefSurrogate ConvertToSurrogate(in L2BlockRef value) =>
        new(value.Id, value.ParentHash, value.Timestamp, value.L1Origin, value.SequenceNumber);
}

[GenerateSerializer, Immutable, Alias("opsync.head")]
internal readonly record struct HeadSurrogate(
    [property: Id(0)] L2BlockRef Block, [property: Id(1)] byte By, [property: Id(2)] DateTimeOffset Since);

[RegisterConverter]
internal sealed class HeadConverter : IConverter<Head, HeadSurrogate>
{
    public Head ConvertFromSurrogate(in HeadSurrogate surrogate) =>
        new(surrogate.Block, (HeadSource)surrogate.By, surrogate.Since);

    public HeadSurrogate ConvertToSurrogate(in Head value) => new(value.Block, (byte)value.By, value.Since);
}

[GenerateSerializer, Immutable, Alias("opsync.reorganisation")]
internal readonly record struct ReorgSurrogate(
    [property: Id(0)] long Sequence, [property: Id(1)] ulong First, [property: Id(2)] BlockId Left,
    [property: Id(3)] BlockId Taken,
    [property: Id(4)] DateTimeOffset At);

[RegisterConverter]
internal sealed class ReorgConverter : IConverter<Reorg, ReorgSurrogate>
{
    public Reorg ConvertFromSurrogate(in ReorgSurrogate surrogate) =>
        new(surrogate.Sequence, surrogate.First, surrogate.Left, surrogate.Taken, surrogate.At);

    public ReorgSurrogate ConvertToSurrogate(in Reorg value) =>
        new(value.Sequence, value.First, value.Left, value.Taken, value.At);
}

[GenerateSerializer, Immutable, Alias("opsync.source-progress")]
internal readonly record struct SourceProgressSurrogate(
    [property: Id(0)] int Weight, [property: Id(1)] ulong Height, [property: Id(2)] ulong? ReadBefore,
    [property: Id(3)] bool NeedsTimeout, [property: Id(4)] bool IsDiverged);

[RegisterConverter]
internal sealed class SourceProgressConverter : IConverter<SourceProgress, SourceProgressSurrogate>
{
    public SourceProgress ConvertFromSurrogate(in SourceProgressSurrogate surrogate) =>
        new(surrogate.Weight, surrogate.Height, surrogate.ReadBefore, surrogate.NeedsTimeout, surrogate.IsDiverged);

    public SourceProgressSurrogate ConvertToSurrogate(in SourceProgress value) =>
        new(value.Weight, value.Height, value.ReadBefore, value.NeedsTimeout, value.IsDiverged);
}
