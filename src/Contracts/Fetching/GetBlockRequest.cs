using OpSync.Codec.Bulk;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;

namespace OpSync.Contracts.Fetching;

/// <summary>Asks for one block by its height, which every node understands. The answer is a list of one
/// <see cref="CheckedBlock"/>.</summary>
/// <param name="Hash">Hash of the block that is wanted; null for whatever the source has there.</param>
[GenerateSerializer, Immutable, Alias("opsync.block-question")]
public sealed record GetBlockRequest([property: Id(0)] ulong Number, [property: Id(1)] Hash32? Hash = null) : PeerRequest
{
    /// <inheritdoc/>
    public override bool IsForBlocks => true;

    /// <inheritdoc/>
    public override ulong Height => Number;

    /// <inheritdoc/>
    public override int SizeMax => PayloadByNumber.SizeMax;

    /// <inheritdoc/>
    public override IReadOnlyList<string> ProtocolsOf(ulong chainId) =>
        [PayloadByNumber.ProtocolId(chainId), PayloadByNumber.ProtocolIdOfSpec(chainId)];

    /// <inheritdoc/>
    public override byte[] Write()
    {
        byte[] bytes = new byte[PayloadByNumber.RequestSize];
        PayloadByNumber.WriteRequest(Number, bytes);
        return bytes;
    }

    /// <inheritdoc/>
    public override ParsedResponse Check(ReadOnlySpan<byte> response, ChainSpec chain)
    {
        PayloadResponseReader reader = new(chain);
        PayloadFault fault = reader.Read(response, Number, out BlockInfo info);

        // A block of another fork is no lie.
        if (fault == PayloadFault.NotFound || (fault == PayloadFault.None && Hash is { } hash && hash != info.Hash))
            return new ParsedResponse(BulkFault.None, BulkCode.NotFound);
        if (fault != PayloadFault.None) return new ParsedResponse(fault.IsMalformed() ? BulkFault.BadBlock : BulkFault.Truncated);
        return new ParsedResponse(BulkFault.None, Value: new[] { CheckedBlock.Of(info, reader.ToWire(response)) });
    }
}

/// <summary>A block whose content and hash were checked.</summary>
/// <param name="ParentHash">Hash of the block below.</param>
/// <param name="Timestamp">Seconds since 1970.</param>
/// <param name="Wire">The success response of payload_by_number. Exact size, never changed, never pooled.</param>
/// <param name="Signature">The 65-byte signature that came with it, not checked; null if none came.</param>
[GenerateSerializer, Immutable, Alias("opsync.checked-block")]
public sealed record CheckedBlock(
    [property: Id(0)] BlockId Id, [property: Id(1)] Hash32 ParentHash, [property: Id(2)] ulong Timestamp,
    [property: Id(3)] byte[] Wire, [property: Id(4)] byte[]? Signature = null)
{
    /// <summary>A block as the check of its bytes leaves it.</summary>
    public static CheckedBlock Of(in BlockInfo info, byte[] wire) => new(info.Id, info.ParentHash, info.Timestamp, wire);
}
